// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether the replacement or the eviction comes first. Starting the replacement first costs no ready
 * replica, so it is preferred wherever a second pod is harmless.
 */
import { z } from 'zod';
import { blocksReplacement } from '../../../../base/domain/deadlock.ts';
import type { Fact } from '../../../../base/domain/fact.ts';
import type { Surroundings } from '../../../../base/domain/healing.ts';
import { selectorMatches } from '../../../../base/domain/label-selector.ts';
import { ARGO_HASH } from '../../../../kubernetes/objects/argo-rollout.ts';
import type { Objection } from '../../../safety/gathered-facts.ts';
import type { ActionFacts, ActionVariant } from '../../execute/action.ts';
import { criticalDaemonSets } from '../../execute/shared/node-at-risk.ts';
import { exceededBudget } from './deadlock.ts';

/** Label that ties a pod to its ReplicaSet. */
export const HASH = 'pod-template-hash';

/** Schema of `restart` in a policy's step. */
export const restartParams = z
  .object({
    order: z
      .enum(['ReplacementFirst', 'EvictFirst'])
      .optional()
      .describe(
        'ReplacementFirst: the pod is evicted only once its replacement is Ready. EvictFirst: it is evicted immediately. By default, the replacement starts first where possible; otherwise the pod is evicted first, unless the Deployment sets `maxUnavailable: 0`. A pod that holds a database lock is evicted first where possible, and the pods of a call cycle always are.',
      ),
    metricsServerOnly: z
      .enum(['RequireApproval', 'AllowAfterOOMKill'])
      .optional()
      .describe(
        'What mode Auto does about a leak that only metrics-server shows, which may be page cache. RequireApproval (the default): the restart waits for approval. AllowAfterOOMKill: it needs none while a pod of the same template reports an OOM kill of that container.',
      ),
    stateful: z
      .enum(['RequireApproval', 'Allow'])
      .optional()
      .describe(
        'What mode Auto does with a pod that may hold state: one of a StatefulSet, or with a writable volume claim, unless a policy names its workload as a `quorum` target. RequireApproval: its restart waits for approval. Allow: it is restarted like any other pod. If not set, it is restarted too, and the condition `StateProtected` names its workload.',
      ),
    criticalDaemonSets,
    argoRollouts: z
      .enum(['RequireApproval', 'Allow'])
      .optional()
      .describe(
        'What mode Auto does with a pod of an Argo Rollout. RequireApproval (the default): its restart waits for approval. Allow: it is restarted like a pod of a Deployment.',
      ),
  })
  .describe(
    'Evicts the pod through the API server, after its replacement is Ready where possible.',
  );

/** The restart parameters of a policy, or the order that a record uses. */
export type RestartParams = z.output<typeof restartParams>;

/** How long ReplacementFirst is avoided after a replacement did not become Ready, in ms. */
const SURGE_BACKOFF_MS = 15 * 60_000;

/** Access modes that let several nodes mount a volume. */
const SHARED: ReadonlySet<string> = new Set(['ReadWriteMany', 'ReadOnlyMany']);

const isZero = (share: string): boolean => /^0+%?$/.test(share);

/** `maxUnavailable: 0` does not protect a deadlocked pod that is unavailable already. */
const keepsAvailable = ({ workload, target, evidence }: ActionFacts<RestartParams>): boolean =>
  isZero(workload.rollout?.maxUnavailable ?? '') &&
  (target.ready || !blocksReplacement(evidence?.deadlock));

const rollout = ({ workload }: ActionFacts): string | null => {
  const { ref, rollout: strategy, update, updatedReplicas, desiredReplicas } = workload;
  if (strategy === null) return `a ${ref.kind} cannot run a replacement next to the pod`;
  // Of two ReplicaSets with replicas, only the current one can take a pod back.
  if (update.mode === 'Paused' && updatedReplicas !== desiredReplicas) {
    return `${ref.kind} ${ref.name} is paused in the middle of a rollout`;
  }
  if (strategy.strategy !== 'RollingUpdate' && workload.argo === undefined) {
    return `\`spec.strategy.type\` of Deployment ${ref.name} is ${strategy.strategy}`;
  }
  const section = workload.argo ? 'canary' : 'rollingUpdate';
  return isZero(strategy.maxSurge)
    ? `\`spec.strategy.${section}.maxSurge\` of ${ref.kind} ${ref.name} is ${strategy.maxSurge}`
    : null;
};

const identity = ({ target, workload }: ActionFacts): string | null =>
  target.controller?.kind === 'ReplicaSet' &&
  Object.hasOwn(target.labels, workload.argo ? ARGO_HASH : HASH)
    ? null
    : `pod ${target.name} is not owned by a ReplicaSet of a ${workload.ref.kind}`;

const exclusive = ({ target }: ActionFacts): string | null =>
  target.exclusive[0] === undefined
    ? null
    : `only one pod at a time can have ${target.exclusive[0]}`;

const claims = ({ target }: ActionFacts, known: Surroundings): string | null => {
  const single = target.claims.find(
    (name) => known.claims[name]?.some((mode) => SHARED.has(mode)) !== true,
  );
  return single === undefined
    ? null
    : `only one node at a time can mount PersistentVolumeClaim ${single}: its access mode is neither ReadWriteMany nor ReadOnlyMany`;
};

/** Kubernetes would add the replicas of the Rollout to those of its ReplicaSet, and then refuse the eviction. */
const relativeBudget = ({ target, workload }: ActionFacts, known: Surroundings): string | null => {
  const found = known.selecting.find(
    ({ isRelative, selector }) => isRelative && selectorMatches(selector, target.labels),
  );
  return found === undefined || workload.argo === undefined
    ? null
    : `PodDisruptionBudget ${found.name} would count the replicas of the Rollout twice, because it has no whole number as \`minAvailable\``;
};

const selectors = ({ workload }: ActionFacts, known: Surroundings): string | null => {
  if (workload.argo !== undefined) return null;
  const found = known.selecting.find(
    ({ selector: { matchLabels = {}, matchExpressions = [] } }) =>
      Object.hasOwn(matchLabels, HASH) || matchExpressions.some(({ key }) => key === HASH),
  );
  return found === undefined
    ? null
    : `${found.kind} ${found.name} selects pods by the label ${HASH}, which would have to be removed`;
};

const recentFailure = ({ history, nowMs }: ActionFacts): string | null => {
  const failed = history.find(
    ({ phase, finishedAtMs, trial }) =>
      !trial && phase === 'Undone' && nowMs - (finishedAtMs ?? 0) < SURGE_BACKOFF_MS,
  );
  return failed === undefined
    ? null
    : `the last replacement did not become Ready, and that restart was undone (${failed.name})`;
};

const WORKLOAD_CHECKS = [rollout, identity, exclusive, recentFailure] as const;
const NAMESPACE_CHECKS = [claims, selectors, relativeBudget] as const;

const withSurroundings = (facts: ActionFacts, surroundings: Fact<Surroundings>): string | null => {
  if (surroundings.kind === 'unknown')
    return `the objects related to the pod could not be read: ${surroundings.missing}`;
  for (const blocker of NAMESPACE_CHECKS) {
    const found = blocker(facts, surroundings.value);
    if (found !== null) return found;
  }
  return null;
};

/** Returns why the replacement cannot start first, as a clause; `null` if it can. */
export const surgeBlocker = (facts: ActionFacts): string | null => {
  for (const blocker of WORKLOAD_CHECKS) {
    const found = blocker(facts);
    if (found !== null) return found;
  }
  return withSurroundings(facts, facts.surroundings);
};

/** The API server refuses to evict a pod that has two PodDisruptionBudgets, or one that is not met. */
export const blockingBudget = (facts: ActionFacts): string | null => {
  if (facts.surroundings.kind === 'unknown') return null;
  const { name, labels } = facts.target;
  const budgets = facts.surroundings.value.selecting.filter(
    ({ kind, selector }) => kind === 'PodDisruptionBudget' && selectorMatches(selector, labels),
  );
  if (budgets.length > 1) {
    const names = budgets.map((each) => each.name).join(' and ');
    return `PodDisruptionBudgets ${names} both select pod ${name}, and the API server cannot evict such a pod: change them so that only one selects it`;
  }
  const [budget] = budgets;
  return budget?.isMet === false && facts.target.ready
    ? `PodDisruptionBudget ${budget.name} requires more healthy pods than there are, or cannot be evaluated: none of its pods can be evicted`
    : null;
};

/**
 * A replacement would wait for the same lock, and may never become Ready. It is still tried where the holder must not
 * be evicted first, whereas a call cycle would only lock the new pods too.
 */
const deadlockBlocker = (facts: ActionFacts<RestartParams>): string | null => {
  const { evidence, params } = facts;
  if (!blocksReplacement(evidence?.deadlock)) return null;
  if (evidence.deadlock.kind === 'Cycle') return 'it would join the call cycle';
  const mustSurge =
    params.order === 'ReplacementFirst' ||
    keepsAvailable(facts) ||
    (exceededBudget(facts) !== null && surgeBlocker(facts) === null);
  return mustSurge ? null : 'it would wait for the lock that the pod holds';
};

/** Chooses the order of the restart. */
export const resolveOrder = (
  facts: ActionFacts<RestartParams>,
  denied: string | null,
): ActionVariant<RestartParams> | Objection => {
  const { params, workload } = facts;
  const evictFirst = (fallbackReason: string | null): ActionVariant<RestartParams> => ({
    params: { ...params, order: 'EvictFirst' },
    fallbackReason,
  });
  if (params.order === 'EvictFirst') return evictFirst(null);
  const blocker = denied ?? deadlockBlocker(facts) ?? surgeBlocker(facts);
  if (blocker === null)
    return { params: { ...params, order: 'ReplacementFirst' }, fallbackReason: null };
  const fallbackReason = `the replacement cannot start first: ${blocker}`;
  const isRequired = params.order === 'ReplacementFirst';
  if (!isRequired && !keepsAvailable(facts)) return evictFirst(fallbackReason);
  const { kind, name } = workload.ref;
  const constraint = isRequired
    ? 'the policy requires ReplacementFirst'
    : `\`maxUnavailable\` of ${kind} ${name} is 0`;
  return {
    reason: 'MinHealthy',
    message: `${constraint}, and ${fallbackReason}; to evict the pod anyway, set \`restart.order: EvictFirst\` in the policy's step`,
  };
};
