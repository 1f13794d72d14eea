// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether the replacement or the eviction comes first. Starting the replacement first costs no ready
 * replica, so it is preferred wherever a second pod is harmless.
 */

import { z } from 'zod';
import { blocksReplacement } from '../../../../base/domain/evidence/deadlock.ts';
import type { Objection } from '../../../safety/gathered-facts.ts';
import { isZero } from '../../../safety/second-pod.ts';
import type { ActionFacts, ActionVariant } from '../../execute/action.ts';
import { criticalDaemonSets } from '../../execute/shared/node-at-risk.ts';
import { surgeBlocker } from '../../execute/shared/replacement/surge.ts';
import { exceededBudget } from './deadlock.ts';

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
        'What mode Auto does with a pod that may hold data: one of a StatefulSet or of a known data store, or with a writable volume claim, `emptyDir` or `hostPath` that is no scratch space. RequireApproval (the default): its restart waits for approval, unless a policy names its workload as a `quorum` target. Allow: it is restarted like any other pod.',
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

/**
 * True if `maxUnavailable: 0` forbids evicting first. It does not protect a deadlocked pod that is unavailable already,
 * and that would keep its replacement from working.
 */
const keepsAvailable = ({ workload, target, evidence }: ActionFacts<RestartParams>): boolean =>
  isZero(workload.rollout?.maxUnavailable ?? '') &&
  (target.ready || !blocksReplacement(evidence?.deadlock));

/**
 * Says why a deadlock keeps the replacement from starting first; `null` if it does not.
 *
 * In a call cycle it always does, because the new pods would only get stuck too. If the pod holds a lock, a replacement
 * would wait for that lock and may never become Ready, so evicting first is better. The replacement is still tried
 * first where the policy, `maxUnavailable: 0` or a PodDisruptionBudget forbids that eviction.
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

/**
 * Chooses the order of the restart. Refuses if the replacement cannot start first and the pod must not be evicted first
 * either.
 * @param denied why the API server denied the dry run of ReplacementFirst; `null` on the first call
 */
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
