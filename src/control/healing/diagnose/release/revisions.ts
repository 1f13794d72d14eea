// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the revisions of a workload, and plans its rollback: which revision to return to, and with which patch. The
 * verdict and the action `rollback` both use `planRollback`. As in the rollback itself, `from` is the current revision,
 * and `to` the older one.
 */

import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import {
  collectionOf,
  hasOrdinals,
  isUndoneByAbort,
  workloadKind,
} from '../../../../base/domain/cluster/workload-kinds.ts';
import { DEPLOYMENTS } from '../../../../base/domain/cluster/workloads/deployment.ts';
import { ARGO_HASH, argoTemplateOf } from '../../../../kubernetes/objects/argo-rollout.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import {
  at,
  countAt,
  listAt,
  textAt,
  textsAt,
  timeAt,
} from '../../../../kubernetes/objects/raw-json.ts';
import { managersOf } from '../../../../kubernetes/objects/replica-owner.ts';
import type { Place } from '../../../gather/reads.ts';
import { labelled } from '../../../gather/workloads.ts';
import { difference, type PatchOperation, rebased } from './difference.ts';
import type { VerdictFacts } from './facts.ts';
import { furtherBack, type HealthFacts, type Revision, revisionBefore } from './last-healthy.ts';
import type { Undo } from './undo.ts';

/** What `kubectl rollout history` shows of a revision. */
export const CHANGE_CAUSE = 'kubernetes.io/change-cause';

const NO_PREVIOUS = 'has no previous revision (see `revisionHistoryLimit`)';

/** The source and target revisions of a rollback, and the patch between them. */
export interface RollbackPlan {
  /** The workload as the API server returned it. */
  readonly raw: unknown;
  /** The object that has the template: the workload, or the Deployment of its `workloadRef`. */
  readonly holder: unknown;
  /** The rollback aborts the update of an Argo Rollout, and leaves its template alone. */
  readonly isAbort?: true;
  /** For an Argo Rollout: it is not certain that `to` was the last stable revision. */
  readonly isGuess?: boolean;
  readonly from: Revision;
  readonly to: Revision;
  /** The revision that the fault began with, if more than the last release is undone. That needs approval. */
  readonly beganWith?: Revision;
  /** All revisions that the workload keeps, newest first. */
  readonly revisions: readonly Revision[];
  readonly changes: readonly PatchOperation[];
}

/**
 * Returns the objects that `planRollback` needs in `read`, by name. An Argo Rollout with a `workloadRef` has its
 * template in a Deployment, the `holder`. Its `siblings` are the Rollouts of the namespace, which may refer to that
 * Deployment too.
 */
export const reads = ({
  ref: { kind, namespace, name },
  podLabels,
  argo,
}: WorkloadFacts): Record<string, Place> & { readonly revisions: Place } => ({
  workload: { ...collectionOf(kind), namespace, name },
  ...(argo?.workloadRef?.kind === DEPLOYMENTS.kind && {
    holder: { ...collectionOf(DEPLOYMENTS.kind), namespace, name: argo.workloadRef.name },
    siblings: { ...collectionOf(kind), namespace },
  }),
  revisions: {
    group: 'apps',
    version: 'v1',
    namespace,
    isWhole: true,
    ...labelled(podLabels),
    resource: workloadKind(kind)?.revisions ?? 'replicasets',
  },
});

/** Removes what a controller adds to its copy of the template. */
const asWritten = (template: unknown): unknown => {
  const { 'pod-template-hash': _, ...labels } = textsAt(template, 'metadata', 'labels');
  return {
    metadata: { ...(at(template, 'metadata') as object), labels },
    spec: at(template, 'spec'),
  };
};

/** Reads a ReplicaSet or a ControllerRevision. */
const revisionOf = (raw: unknown): Revision => {
  const annotations = textsAt(raw, 'metadata', 'annotations');
  const labels = textsAt(raw, 'metadata', 'labels');
  const belongsToArgo = ARGO_HASH in labels;
  // A workload that was converted between Deployment and Rollout may still have the annotation of the other kind.
  const prefix = belongsToArgo ? 'rollout.argoproj.io' : 'deployment.kubernetes.io';
  const annotatedNumber = Number(annotations[`${prefix}/revision`]);
  const hashLabel =
    labels['pod-template-hash'] ?? labels[ARGO_HASH] ?? labels['controller-revision-hash'];
  // A ControllerRevision has its template under `data`.
  const templateHolder = at(raw, 'data') ?? raw;
  return {
    // A ControllerRevision has its number in the field `revision`. A ReplicaSet has it in the annotation.
    number: countAt(raw, annotatedNumber, 'revision'),
    hash: hashLabel ?? textAt(raw, 'metadata', 'name'),
    createdAtMs: timeAt(raw, 'metadata', 'creationTimestamp') ?? Number.NaN,
    replicas: countAt(raw, 0, 'spec', 'replicas'),
    // `managedFields` records when each manager last wrote the replicas.
    scaledAtMs: Math.max(
      0,
      ...managersOf(raw, 'replicas').map((each) => timeAt(each, 'time') ?? 0),
    ),
    // The controller adds this annotation, with the earlier numbers, when it returns to an old ReplicaSet.
    isReused: Object.keys(annotations).some((name) => name.endsWith('/revision-history')),
    template: belongsToArgo
      ? argoTemplateOf(raw)
      : asWritten(at(templateHolder, 'spec', 'template')),
    changeCause: annotations[CHANGE_CAUSE],
  };
};

/** Picks the revisions of a workload from a list of ReplicaSets or ControllerRevisions; newest first. */
export const revisionsOf = (list: readonly unknown[], workloadUid: string): readonly Revision[] =>
  list
    .filter((each) => controllerOf(each)?.uid === workloadUid)
    .map(revisionOf)
    .filter(({ number, template }) => number > 0 && at(template, 'spec') !== undefined)
    .toSorted((a, b) => b.number - a.number);

/**
 * Finds the revision of an Argo Rollout that was stable before `from`. A Rollout does not record that, and the previous
 * revision may be a canary that was aborted. The stable revision still had pods when `from` began, and was scaled down
 * last. The result is a guess unless exactly one revision fits, or the Rollout has only ever had two.
 */
const lastStable = (from: Revision, revisions: readonly Revision[]) => {
  const previous = revisions.filter((each) => each !== from);
  const hadPods = previous
    .filter(({ replicas, scaledAtMs }) => replicas > 0 || scaledAtMs >= from.createdAtMs)
    .toSorted((a, b) => b.replicas - a.replicas || b.scaledAtMs - a.scaledAtMs);
  const isFirstUpdate = previous.length === 1 && from.number === 2;
  return { to: hadPods[0] ?? previous[0], isGuess: hadPods.length !== 1 && !isFirstUpdate };
};

/** Like `lastStable`, but goes further back if that revision already had the fault. */
const stableBeforeFault = (from: Revision, revisions: readonly Revision[], facts: HealthFacts) => {
  const stable = lastStable(from, revisions);
  const beganWith = from.isReused ? undefined : furtherBack(revisions, facts)?.beganWith;
  // A fault that began with a later revision than the stable one is undone by returning to the stable one.
  if (beganWith === undefined || beganWith.number > (stable.to?.number ?? 0)) return stable;
  const upToFaulty = revisions.slice(revisions.indexOf(beganWith));
  return { ...lastStable(beganWith, upToFaulty), beganWith };
};

/**
 * Aborts the update of an Argo Rollout, or restores its template if the update is over. An abort is preferred: the
 * controller then rolls back by itself, and GitOps tools do not manage a status.
 * @param referenced the Deployment of its `workloadRef`, if it has one
 */
const planForArgo = (
  raw: unknown,
  referenced: unknown,
  revisions: readonly Revision[],
  facts: HealthFacts,
): RollbackPlan | string => {
  const revisionInStatus = (field: string) =>
    revisions.find(({ hash }) => hash === textAt(raw, 'status', field));
  const from = revisionInStatus('currentPodHash');
  const stable = revisionInStatus('stableRS');
  if (at(raw, 'status', 'abort') === true) return 'is already aborted';
  if (from === undefined || stable === undefined) return 'has no stable revision';
  const holder = referenced ?? raw;
  const plan = { raw, holder, from, revisions };
  const isUpdating = from !== stable;
  if (isUpdating) {
    const changes: PatchOperation[] = [{ op: 'add', path: '/status/abort', value: true }];
    // A pending full promotion overrides an abort (argo-rollouts#4461).
    if (at(raw, 'status', 'promoteFull') === true)
      changes.push({ op: 'remove', path: '/status/promoteFull' });
    return { ...plan, to: stable, isAbort: true, changes };
  }
  const lacksReferencedDeployment = at(raw, 'spec', 'workloadRef') !== undefined && holder === raw;
  if (lacksReferencedDeployment)
    return 'has a `workloadRef` that is not an existing Deployment: revert the template there';
  // The holder stands in for the workload, because it is the object whose template a GitOps tool may own.
  const { to, ...details } = stableBeforeFault(from, revisions, {
    ...facts,
    read: { workload: holder },
  });
  if (to === undefined) return NO_PREVIOUS;
  const written = at(holder, 'spec', 'template');
  const restored = rebased(written, from.template, to.template);
  return { ...plan, to, ...details, changes: difference(written, restored, '/spec/template') };
};

/** The command that brings a workload to one of its revisions. */
export const undoCommand = (
  { kind, name, namespace }: WorkloadFacts['ref'],
  { number }: Revision,
): string => {
  const undo = isUndoneByAbort(kind)
    ? `argo rollouts undo ${name}`
    : `rollout undo ${kind.toLowerCase()}/${name}`;
  return `kubectl ${undo} -n ${namespace} --to-revision=${number}`;
};

/**
 * The controller copies the Deployment's annotations to the ReplicaSet that it returns to. Without this patch, that
 * revision would get the change cause of the bad release.
 */
const restoreChangeCause = (raw: unknown, to: Revision): readonly PatchOperation[] => {
  const annotations = at(raw, 'metadata', 'annotations');
  // A JSON pointer writes a slash within a key as `~1`.
  const path = `/metadata/annotations/${CHANGE_CAUSE.replace('/', '~1')}`;
  return annotations === undefined
    ? []
    : difference(at(annotations, CHANGE_CAUSE), to.changeCause, path);
};

/**
 * Returns the patch that makes a StatefulSet recreate its pods from the restored template. Without a `rollingUpdate`
 * section it recreates them from `status.currentRevision`, which is the bad revision once its rollout has finished.
 * Writing out the default partition changes that. No patch is needed if `currentRevision` is still the good one.
 */
const recreateFromTemplate = (raw: unknown, to: Revision): readonly PatchOperation[] => {
  const strategy = at(raw, 'spec', 'updateStrategy');
  const lacksSection =
    textAt(strategy, 'type') === 'RollingUpdate' && at(strategy, 'rollingUpdate') === undefined;
  if (!lacksSection || textAt(raw, 'status', 'currentRevision') === to.hash) return [];
  return [{ op: 'add', path: '/spec/updateStrategy/rollingUpdate', value: { partition: 0 } }];
};

type Records = Partial<Pick<VerdictFacts, 'history' | 'record'>>;

/**
 * Returns whether an earlier rollback has acted since a revision was created. Nothing else shows that a StatefulSet has
 * left that revision and come back to it.
 */
export const wasRolledBack = (revision: Revision, { history = [], record }: Records): boolean =>
  history.some(({ name, action, phase, actedAtMs, createdAtMs }) => {
    const isOtherRollback = restoresTemplate(action) && name !== record?.name;
    const hasActed = phase !== 'Blocked' && actedAtMs !== null;
    return isOtherRollback && hasActed && createdAtMs >= revision.createdAtMs;
  });

/** A release that is deployed again reuses its old ReplicaSet, so only its oldest pod shows when its rollout began. */
const redeployedAtMs = (revision: Revision, pods: VerdictFacts['peers']): number => {
  const createdTimesMs = pods
    .filter(({ templateHash, deleting }) => templateHash === revision.hash && !deleting)
    .map(({ createdAtMs }) => createdAtMs);
  if (createdTimesMs.length === 0) return revision.createdAtMs;
  return createdTimesMs.reduce((a, b) => Math.min(a, b));
};

interface RollbackFacts extends HealthFacts, Records {
  readonly workload: Pick<WorkloadFacts, 'ref'> & Partial<WorkloadFacts>;
}

/** Plans the rollback, or returns why there is none, as a clause about the workload. */
export const planRollback = (facts: RollbackFacts): RollbackPlan | string => {
  const { read = {}, peers = [] } = facts;
  const { ref, update } = facts.workload;
  const raw = at(read, 'workload');
  const revisions = revisionsOf(listAt(read, 'revisions'), ref.uid);
  if (isUndoneByAbort(ref.kind)) return planForArgo(raw, at(read, 'holder'), revisions, facts);

  const [newest, ...previous] = revisions;
  const before = newest && revisionBefore(newest, revisions);
  if (newest === undefined || before === undefined) return NO_PREVIOUS;
  // Three signs show that the workload has returned to `newest`: its annotation, an earlier rollback, or a revision
  // with a lower number that was created later.
  const isReused =
    newest.isReused ||
    wasRolledBack(newest, facts) ||
    previous.some(({ createdAtMs }) => createdAtMs > newest.createdAtMs);
  // The search for an older healthy revision goes by the times of creation, which mislead for a reused revision. It
  // also goes by old pods that still serve, but those below a partition are old on purpose.
  const mayGoFurther = !isReused && !update?.partition;
  const further = mayGoFurther ? furtherBack(revisions, facts) : undefined;
  const to = further?.to ?? before;

  const changes = [
    ...difference(at(raw, 'spec', 'template'), to.template, '/spec/template'),
    ...(hasOrdinals(ref.kind) ? recreateFromTemplate(raw, to) : restoreChangeCause(raw, to)),
  ];
  // A reused revision that is younger than `to` is a release that was deployed again. One that is older is itself the
  // result of an undo, and keeps its time.
  const isRedeployed = isReused && newest.createdAtMs > to.createdAtMs;
  const createdAtMs = isRedeployed ? redeployedAtMs(newest, peers) : newest.createdAtMs;
  const from = { ...newest, isReused, createdAtMs };
  return { raw, holder: raw, from, to, revisions, changes, ...further };
};

/** The revisions between the present one and the one that a rollback returns to, newest first. */
export const skippedBy = ({
  from,
  to,
  revisions,
}: Pick<RollbackPlan, 'from' | 'to' | 'revisions'>): readonly Revision[] =>
  revisions.filter(({ number }) => number > to.number && number < from.number);

/** Describes a rollback for the checks that it shares with a revert. */
export const undoOf = (
  { from, to, raw, revisions }: RollbackPlan,
  facts: Pick<Undo, 'nowMs' | 'workload' | 'peers' | 'release' | 'deploy' | 'rawTarget'>,
): Undo => ({
  ...facts,
  raw,
  from: from.template,
  to: to.template,
  fromMs: from.createdAtMs,
  previousMs: to.createdAtMs,
  skipped: skippedBy({ from, to, revisions }).map(({ template, createdAtMs }, index, all) => ({
    from: template,
    fromMs: createdAtMs,
    // Each revision lasted until the next newer one came. For the first in the list, that is `from`.
    untilMs: (all[index - 1] ?? from).createdAtMs,
  })),
  isNew: ({ templateHash }) => templateHash === from.hash,
});
