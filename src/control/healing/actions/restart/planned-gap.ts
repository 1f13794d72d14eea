// SPDX-License-Identifier: Apache-2.0
/**
 * Offers a "planned gap": the restart of a leaking pod that has to stop before its replacement starts, in a workload
 * of one or two replicas. The default `minHealthy` forbids that. But the OOM kill would interrupt the pod anyway, and
 * without a graceful shutdown, so an approver may choose the moment. A `minHealthy` that the user has changed still
 * refuses.
 */
import { DEFAULT_MIN_HEALTHY } from '../../../../api/safety.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { recentlyUndone } from '../../execute/shared/replacement/surge.ts';
import { type RestartParams, resolveOrder } from './order.ts';

/** Returns what the approver accepts; `null`: the restart needs no gap, or none is offered. */
export const plannedGap = (facts: ActionFacts<RestartParams>): string | null => {
  const { evidence, minHealthy, target, workload, params, surroundings } = facts;
  // Evidence with a `symptom` is about the whole workload, and not about one leaking container.
  const isLeak = evidence?.detector === 'MemoryLeak' && evidence.symptom === undefined;
  if (!isLeak || minHealthy !== DEFAULT_MIN_HEALTHY || workload.desiredReplicas > 2) return null;
  const undoneRestarts = recentlyUndone(facts);
  // If a recent replacement could not even start, the OOM kill is the smaller risk, because a killed container starts
  // again. A replacement that did run may only have waited for the old pod.
  const hasFailedToStart = undoneRestarts.some(({ replacementRan }) => !replacementRan);
  if (!target.ready || hasFailedToStart) return null;
  // A failed read must not be the reason why the pod has to stop first.
  if (params.order !== 'EvictFirst' && surroundings.kind === 'unknown') return null;
  const variant = resolveOrder(facts, null);
  // There is no gap if the restart is refused, or if its replacement starts first.
  if (!('params' in variant) || variant.params.order !== 'EvictFirst') return null;

  const readyPods = workload.desiredReplicas === 2 ? 'only one' : 'no';
  // `Recreate` keeps old and new pods apart only in a rollout, not after an eviction.
  const overlap =
    workload.rollout?.strategy === 'Recreate'
      ? '; as in a node drain, the replacement can start while the pod still terminates'
      : '';
  const doubt =
    undoneRestarts.length > 0
      ? '; a new pod did not become Ready beside it, as when it needs the Lease or a lock of the old one, and if that had another cause the replacement stays down too'
      : '';
  return `pod ${target.name} has to stop first, so ${workload.ref.kind} ${workload.ref.name} has ${readyPods} Ready pod until the replacement is Ready, and files outside persistent volumes are lost${overlap}${doubt}; without a restart it is OOM-killed`;
};
