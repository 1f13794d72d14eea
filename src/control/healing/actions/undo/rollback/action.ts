// SPDX-License-Identifier: Apache-2.0
/**
 * The action `rollback`: returns a workload to the pod template that it had before a bad rollout, or aborts the update
 * of an Argo Rollout. The planner calls `propose`, and the executor calls the other members.
 *
 * `planRollback` in `diagnose/release` picks the revisions: `from` is the current one, and `to` the one to restore.
 * Where there is no such plan, it returns the reason as a string. `preconditions.ts` may refuse, `risksWith` says why
 * an approver is needed, and `intents` lists the writes.
 */

import {
  because,
  type Clause,
  type Clauses,
} from '../../../../../base/domain/actions/approval-case.ts';
import type { WorkloadRef } from '../../../../../base/domain/cluster/entity.ts';
import {
  collectionOf,
  hasOrdinals,
  isUndoneByAbort,
  WORKLOAD_KINDS,
} from '../../../../../base/domain/cluster/workload-kinds.ts';
import { DEPLOYMENTS } from '../../../../../base/domain/cluster/workloads/deployment.ts';
import { textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { eviction } from '../../../../change/eviction.ts';
import { bestEffort } from '../../../../gather/reads.ts';
import { hasChange, type PatchOperation } from '../../../diagnose/release/difference.ts';
import { planRollback, reads, undoCommand } from '../../../diagnose/release/revisions.ts';
import { surroundingReads } from '../../../diagnose/release/surroundings.ts';
import { isCompeting, verdictOn } from '../../../diagnose/release/verdict.ts';
import { stuckPods } from '../../../diagnose/restart/pods.ts';
import type { Action, ActionFacts, Intent, IntentTarget } from '../../../execute/action.ts';
import {
  handBack,
  handBackRequest,
  probeHandBack,
} from '../../../execute/shared/rollout/hand-back.ts';
import {
  parentToWeigh,
  probeSuspend,
  suspendIntent,
  suspendRequest,
  suspensionReads,
} from '../../../execute/shared/suspend.ts';
import { evict, evictedBy, guardedPatch, probeEviction } from '../../../execute/shared/writes.ts';
import { unreadLogWarning } from '../data/migration.ts';
import { dependencies } from '../dependencies.ts';
import { undo } from '../propose.ts';
import { risksOf } from '../risks.ts';
import { exchangedConfigMaps } from '../settings/settings.ts';
import { argoDoubt, probePromotion, promotion, promotionRequest } from './argo.ts';
import { guards } from './guards.ts';
import { masking } from './masked-patch.ts';
import { type RollbackParams, rollbackParams } from './params.ts';
import { migrationLogsSince, partOf } from './part.ts';
import { writtenPlan } from './partial.ts';
import { leftBehind, preconditions, writer } from './preconditions.ts';
import { claims, interruption, predict, settle } from './progress.ts';
import { tooManyInARow } from './repeated.ts';
import { doubtAboutExits, riskOfWaiting } from './starting.ts';
import { fluxChanges, revertPreconditions, suspendable, suspension } from './suspend.ts';
import { unreadConfigMaps } from './unread-config-maps.ts';
import { verify } from './verify.ts';

/** The most writes that a HealingAction stores; further pods are evicted while the rollback settles. */
const MAX_INTENTS = 8;

const writeTarget = (
  { kind, namespace, name, uid }: WorkloadRef,
  raw: unknown,
  subresource = '',
) => {
  const { group, version, resource } = collectionOf(kind);
  return {
    // A placeholder: `intents` numbers the writes at the end.
    seq: 0,
    path: `/apis/${group}/${version}/namespaces/${namespace}/${resource}/${name}${subresource}`,
    preconditions: { uid, resourceVersion: textAt(raw, 'metadata', 'resourceVersion') },
  };
};

/** Returns the object that an intent writes: the workload, or the Deployment that has a Rollout's template. */
const placeOf = ({ path }: Intent, { namespace, workload }: IntentTarget) => {
  // The path is `/apis/GROUP/VERSION/namespaces/NAMESPACE/RESOURCE/NAME`.
  const [resource, name = ''] = path.split('/').slice(6);
  return isUndoneByAbort(workload.kind) && resource === DEPLOYMENTS.resource
    ? { ...collectionOf(DEPLOYMENTS.kind), namespace, name }
    : { ...collectionOf(workload.kind), namespace, name: workload.name };
};

/**
 * Lists the writes in order: suspend Git, restore the template (verb `revert`), hand its fields back, promote, evict
 * stuck pods. An abort is a single write instead, and without a plan there is none.
 */
const intents = (facts: ActionFacts<RollbackParams>): readonly Intent[] => {
  const plan = writtenPlan(facts);
  if (typeof plan === 'string') return [];
  const { ref, argo } = facts.workload;
  const { kind } = ref;
  const body = JSON.stringify([...plan.changes, ...fluxChanges(facts)]);
  const statusWrite = writeTarget(ref, plan.raw, '/status');
  if (plan.isAbort) return [{ ...statusWrite, verb: 'abort', body }];
  // The object with the template: the workload itself, unless a Rollout's `workloadRef` names a Deployment.
  const holder = { ...ref, ...argo?.workloadRef, uid: textAt(plan.holder, 'metadata', 'uid') };
  const patch = { ...writeTarget(argo ? holder : ref, plan.holder), verb: 'revert', body };
  const patches = [
    suspendIntent(suspendable(facts)),
    patch,
    handBack(patch, plan.holder),
    argo ? { ...statusWrite, ...promotion(plan) } : null,
  ].filter((each) => each !== null);
  // A StatefulSet does not replace a pod that never became Ready, so such pods are evicted.
  const waitsForStuckPods = hasOrdinals(kind) && facts.workload.update.mode === 'Rolling';
  const stuck = waitsForStuckPods ? stuckPods(facts.workload, facts.peers, plan.to.hash) : [];
  return [...patches, ...stuck.map((target) => evict({ target }, 0))]
    .slice(0, MAX_INTENTS)
    .map((intent, seq) => ({ ...intent, seq }));
};

/**
 * Says why the release may not be the cause; `null` if there is no such doubt. A `Pending` verdict delays only the
 * automatic rollback, so it is a doubt for a plan that asks. Once the verdict is `Cause`, such a request has no reason
 * left and is withdrawn, and the automatic rollback follows.
 */
const doubtAboutRelease = (facts: ActionFacts<RollbackParams>): Clause | null => {
  const { verdict, check, text } = verdictOn(facts);
  const reason = isCompeting(check) ? 'OtherCause' : 'NoContrast';
  if (verdict === 'Pending') {
    const why =
      check === 'SlowStart'
        ? 'its new pods exit before they are Ready, but may only be waiting for something, such as a database'
        : text;
    const unproven = facts.needsApproval === true && `the release is not proven bad yet: ${why}`;
    return because(reason, riskOfWaiting(facts) ?? unproven);
  }
  if (facts.isUnconfirmed && facts.needsApproval && facts.evidence?.deadlock === undefined)
    return because(
      reason,
      `the failure began after the release, but its root cause is not confirmed: ${text}`,
    );
  return verdict === 'Cause' ? null : { reason, text };
};

/**
 * Warns that the release may be the fix of the problem, and not its cause. The check of the timing leaves some slack,
 * within which only a diagnosis can tell the two apart.
 */
const mayBeFixOfProblem = (facts: ActionFacts<RollbackParams>): string | null => {
  const plan = planRollback(facts);
  if (typeof plan === 'string') return null;
  const followsProblem = plan.from.createdAtMs > (facts.sinceMs ?? 0);
  return followsProblem && verdictOn(facts).verdict !== 'Cause'
    ? `the problem may have begun before revision ${plan.from.number}, which could be its fix`
    : null;
};

/**
 * The doubt for a rule, which is a step with its own triggers. A rule needs no confirmed cause, so only three doubts
 * remain: the previous image may not be pullable either, the release may be the fix, or its pods may yet start.
 */
const doubtAboutRule = (facts: ActionFacts<RollbackParams>): Clause | null => {
  const { check, text } = verdictOn(facts);
  const doubt = check === 'CannotPull' ? text : (mayBeFixOfProblem(facts) ?? riskOfWaiting(facts));
  return because('NoContrast', doubt);
};

const risksWith = (doubt: Clause | null, facts: ActionFacts<RollbackParams>): Clauses => [
  ...risksOf(writer, facts),
  because('Migration', unreadLogWarning(facts)),
  because('ServiceGap', interruption(facts)),
  doubt,
  because('NoContrast', doubtAboutExits(facts)),
  argoDoubt(facts),
  ...leftBehind(facts),
  because('UnreadConfigMap', unreadConfigMaps(facts)),
  because('ChangeRepeated', tooManyInARow(facts)),
  because('GitConsent', parentToWeigh(suspendable(facts))),
];

/**
 * Rolls back like `kubectl rollout undo`: the workload's controller replaces the pods with its own strategy.
 * Whether and when there was a rollout is read from the API server, not from telemetry.
 */
export const rollback: Action<'rollback', RollbackParams> = {
  id: 'rollback',
  ...undo,
  fits: 'A symptom whose root cause may be the last release, and deadlocks that the database breaks.',
  title: 'Returns a workload to the template that it had before a bad rollout.',
  params: rollbackParams,
  rbac: [
    { apiGroups: ['apps'], resources: ['controllerrevisions', 'replicasets'], verbs: ['list'] },
    { apiGroups: ['argoproj.io'], resources: ['rollouts'], verbs: ['get', 'list', 'watch'] },
    { apiGroups: ['batch'], resources: ['jobs'], verbs: ['list'] },
    { apiGroups: [''], resources: ['pods/eviction'], verbs: ['create'] },
  ],
  // Permission to write a template allows running anything under any ServiceAccount of the namespace.
  rbacOnRequest: [
    ...[...Map.groupBy(WORKLOAD_KINDS, ({ group }) => group)].map(([group, kinds]) => ({
      apiGroups: [group],
      resources: kinds.flatMap(({ resource, undo }) =>
        undo === 'abort' ? [resource, `${resource}/status`] : [resource],
      ),
      verbs: ['patch'] as const,
    })),
    { apiGroups: [''], resources: ['serviceaccounts'], verbs: ['get'] },
    // To search the logs of the new pods for a migration. Nothing is quoted from them.
    { apiGroups: [''], resources: ['pods/log'], verbs: ['get'] },
  ],
  reads,
  dependencies: (facts) => {
    const part = partOf(facts);
    // The ConfigMaps are read only to compare their settings.
    const configMaps = dependencies(part ? exchangedConfigMaps(part.undo) : [], facts);
    return {
      ...bestEffort({ ...configMaps, ...surroundingReads(facts) }),
      ...dependencies(part?.needs ?? [], facts),
      ...suspensionReads(suspendable(facts)),
    };
  },
  migrationLogsSince,
  claims,
  whyAsk: (facts) => risksWith(doubtAboutRelease(facts), facts),
  asRule: {
    effect: ({ workload }) => `rolls back the last release of ${workload.ref.name}`,
    risks: (facts) => risksWith(doubtAboutRule(facts), facts),
  },
  guards,
  preconditions,
  predict,
  intents,
  masking,
  suspension,
  request: (intent, target, sending) => {
    const { namespace } = target;
    if (intent.verb === 'suspend') return suspendRequest(intent, sending);
    if (intent.verb === 'evict') return eviction({ namespace, name: evictedBy(intent) }, sending);
    const place = placeOf(intent, target);
    if (intent.verb === 'promote') return promotionRequest(place, sending);
    if (intent.verb === 'handBack') return handBackRequest(place, intent, sending);
    return guardedPatch(
      intent.verb === 'abort' ? { ...place, subresource: 'status' } : place,
      intent,
      { ...sending, preconditions: revertPreconditions(intent, target, sending) },
    );
  },
  probe: (intent, object) => {
    if (intent.verb === 'evict') return probeEviction(intent, object);
    if (intent.verb === 'suspend') return probeSuspend(intent, object);
    if (intent.verb === 'handBack') return probeHandBack(intent, object);
    if (intent.verb === 'promote') return probePromotion(intent, object);
    // The update strategy is not compared, because the API server adds its defaults to it.
    const changes = (JSON.parse(intent.body ?? '[]') as readonly PatchOperation[]).filter(
      ({ path }) => !path.startsWith('/spec/updateStrategy/'),
    );
    const isSameObject = textAt(object, 'metadata', 'uid') === intent.preconditions.uid;
    return isSameObject && changes.every((change) => hasChange(object, change))
      ? 'done'
      : 'notDone';
  },
  settle,
  verify,
  undo: {
    reason:
      'The operator never redeploys a suspect release. It stays in the rollout history of the workload.',
    command: (facts) => {
      const plan = planRollback(facts);
      const { namespace, name } = facts.workload.ref;
      if (typeof plan === 'string') return undefined;
      return plan.isAbort
        ? `kubectl argo rollouts retry rollout ${name} -n ${namespace}`
        : undoCommand(facts.workload.ref, plan.from);
    },
  },
};
