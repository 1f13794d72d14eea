// SPDX-License-Identifier: Apache-2.0
/** The progress of the rollout that follows a write to a pod template. */

import {
  type PodFacts,
  serves,
  type WorkloadFacts,
} from '../../../../../base/domain/actions/healing.ts';
import { hasOrdinals, isUndoneByAbort } from '../../../../../base/domain/cluster/workload-kinds.ts';
import { durationMs } from '../../../../../base/domain/text/duration.ts';
import { revertedAtMs } from '../../../../../kubernetes/objects/healing-action.ts';
import { startingWithData } from '../../../../safety/pod-data.ts';
import { stuckPods } from '../../../diagnose/restart/pods.ts';
import type { Intent, SettleInput, SettleResult } from '../../action.ts';
import { evict } from '../writes.ts';

/** Returns whether all replicas that the rollout covers have the new template and serve. */
const isComplete = (workload: WorkloadFacts, pods: readonly PodFacts[]): boolean => {
  const { ref, update, desiredReplicas, updatedReplicas, presentReplicas } = workload;
  const serving = pods.filter(serves);
  if (isUndoneByAbort(ref.kind))
    return (
      serving.filter(({ templateHash }) => templateHash === update.revision).length >=
      desiredReplicas
    );
  return (
    serving.length >= desiredReplicas &&
    presentReplicas <= desiredReplicas &&
    updatedReplicas >= desiredReplicas - update.partition
  );
};

/** A pod's timestamp is in whole seconds, and comes from a different clock than ours. */
const CLOCK_SLACK_MS = 5_000;

/**
 * Evicts a pod of the bad release that got stuck after the rollback was planned. It waits while another pod is
 * being replaced, since group members may be unready just because of that, and skips pods created after the
 * rollback.
 */
const evictionOfStuckPod = (
  record: SettleInput['record'],
  workload: WorkloadFacts,
  pods: readonly PodFacts[],
): { readonly unblock?: Intent } => {
  const { mode, revision } = workload.update;
  if (!hasOrdinals(workload.ref.kind) || mode !== 'Rolling' || revision === '') return {};
  if (pods.some((pod) => pod.deleting || (!pod.ready && pod.templateHash === revision))) return {};
  const { spec, status } = record;
  const revertedMs = revertedAtMs(record) ?? Date.parse(status?.actedAt ?? '');
  const target = stuckPods(workload, pods, revision).find(
    ({ createdAtMs }) => createdAtMs <= revertedMs + CLOCK_SLACK_MS,
  );
  return target === undefined ? {} : { unblock: evict({ target }, spec.intents.length) };
};

/** A rollout has settled when all replicas are updated and Ready. `limits.settle` applies to each pod. */
export const settleRollout = ({
  record,
  workload,
  pods: observedPods,
  done,
  nowMs,
}: SettleInput): SettleResult => {
  const { spec } = record;
  const next = spec.intents[done];
  if (workload === null)
    return { kind: 'obsolete', what: `${spec.workload.kind} ${spec.workload.name} was deleted` };
  // A deploy fails until the fields are handed back, so that write is not delayed.
  if (next?.verb === 'handBack') return { kind: 'settled' };
  if (workload.observedGeneration < workload.generation)
    return { kind: 'waiting', what: "the workload's controller has not seen the change" };
  const pods = observedPods.map(({ facts }) => facts);
  // A pod with data may have begun to start since the guards ran. Before an eviction only that eviction's pod counts,
  // so that the pods that this action has started do not delay it.
  const starting = startingWithData(
    pods.filter(({ uid }) => next === undefined || uid === next.preconditions.uid),
    nowMs,
  );
  if (starting !== null) return { kind: 'waiting', what: starting, keepWaiting: true };
  if (next === undefined) {
    const isPromoting = spec.intents.at(-1)?.verb === 'promote' && workload.argo?.isUpdating;
    if (isComplete(workload, pods) && !isPromoting) return { kind: 'settled' };
  } else {
    // The next write evicts a stuck pod. If that has become Ready, it blocks nothing, and the controller replaces it.
    const hasBecomeReady = pods.some((pod) => pod.uid === next.preconditions.uid && serves(pod));
    if (!hasBecomeReady) return { kind: 'settled' };
  }
  const { desiredReplicas, readyReplicas, updatedReplicas } = workload;
  // The time limit is suspended while new pods keep becoming Ready.
  const isProgressing = pods.some(
    (pod) =>
      serves(pod) &&
      !spec.peersBefore.includes(pod.uid) &&
      nowMs - pod.createdAtMs < 2 * durationMs(spec.limits.settle),
  );
  return {
    kind: 'waiting',
    what: `${updatedReplicas} of ${desiredReplicas} replicas are up to date and ${readyReplicas} are Ready`,
    keepWaiting: isProgressing,
    ...evictionOfStuckPod(record, workload, pods),
  };
};
