// SPDX-License-Identifier: Apache-2.0
/** The progress of the rollout that follows a write to a pod template. */

import { isUndo } from '../../../../../base/domain/actions/action-traits.ts';
import {
  type PodFacts,
  serves,
  type WorkloadFacts,
} from '../../../../../base/domain/actions/healing.ts';
import { isUndoneByAbort } from '../../../../../base/domain/cluster/workload-kinds.ts';
import { durationMs } from '../../../../../base/domain/text/duration.ts';
import { actionIdOf } from '../../../../../kubernetes/objects/healing-action.ts';
import { hasNoClaim, startingWithData } from '../../../../safety/pod-data.ts';
import type { SettleInput, SettleResult } from '../../action.ts';
import { evictionOfStuckPod, type Undone } from './stuck-pods.ts';

/** Returns whether all replicas that the rollout covers have the new template and serve. */
const isComplete = (workload: WorkloadFacts, pods: readonly PodFacts[]): boolean => {
  const { ref, update, desiredReplicas, updatedReplicas, presentReplicas } = workload;
  const serving = pods.filter(serves);
  // An Argo Rollout is aborted and keeps the bad template, so its pods are counted by the hash of the stable revision.
  if (isUndoneByAbort(ref.kind))
    return (
      serving.filter(({ templateHash }) => templateHash === update.revision).length >=
      desiredReplicas
    );
  return (
    serving.length >= desiredReplicas &&
    presentReplicas <= desiredReplicas &&
    // With `OnDelete`, the pods that serve keep their template.
    (update.mode === 'OnDelete' || updatedReplicas >= desiredReplicas - update.partition)
  );
};

/**
 * Decides whether the next write may be sent or, after the last write, whether all replicas are updated and Ready.
 * `limits.settle` applies to each pod, and not to the whole rollout.
 */
export const settleRollout = (
  { record, workload, pods: observedPods, done, nowMs }: SettleInput,
  undone?: Undone,
): SettleResult => {
  const { spec } = record;
  const next = spec.intents[done];
  const areAllWritesDone = next === undefined;
  if (workload === null)
    return { kind: 'obsolete', what: `${spec.workload.kind} ${spec.workload.name} was deleted` };
  // Until the fields are handed back, the deploy tool's next apply would conflict with Homeostat. So that write is sent
  // at once, without waiting for the rollout.
  if (next?.verb === 'handBack') return { kind: 'settled' };
  if (workload.observedGeneration < workload.generation)
    return { kind: 'waiting', what: "the workload's controller has not seen the change" };
  const pods = observedPods.map(({ facts }) => facts);
  // A pod with data may have begun to start since the guards ran, and must get its time. If an eviction is next, only
  // the pod to be evicted is checked, so that the pods that this action has started do not delay it.
  // In a total outage, an approved undo does not wait for the pods of the bad release that have no claim.
  const isApprovedInOutage =
    spec.mode === 'Approve' && isUndo(actionIdOf(record)) && !pods.some(serves);
  const starting = startingWithData(
    pods
      .filter(({ uid }) => areAllWritesDone || uid === next.preconditions.uid)
      .filter(
        (pod) =>
          !(isApprovedInOutage && hasNoClaim(pod) && pod.templateHash !== workload.update.revision),
      ),
    nowMs,
  );
  if (starting !== null) return { kind: 'waiting', what: starting, keepWaiting: true };
  if (areAllWritesDone) {
    const isPromoting = spec.intents.at(-1)?.verb === 'promote' && workload.argo?.isUpdating;
    if (isComplete(workload, pods) && !isPromoting) return { kind: 'settled' };
  } else {
    // The next write evicts a stuck pod, and `settled` lets it go out. If that pod has become Ready, it no longer
    // blocks the rollout, so the action goes on waiting while the controller replaces it.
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
    ...evictionOfStuckPod(record, workload, pods, undone),
  };
};
