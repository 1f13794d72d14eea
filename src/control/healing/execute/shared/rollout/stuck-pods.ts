// SPDX-License-Identifier: Apache-2.0
/**
 * Replaces the pods that stay broken after an undo, because their controller does not replace them. A rolling
 * StatefulSet waits for a pod that is not Ready (kubernetes#67250), and `OnDelete` replaces no pod at all. A pod that
 * serves is never evicted here.
 */

import type { PodFacts, WorkloadFacts } from '../../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { revertedAtMs } from '../../../../../kubernetes/objects/healing-action.ts';
import { blockingPods, hasStoppedServing, inOrder } from '../../../diagnose/restart/pods.ts';
import type { Intent, SettleInput } from '../../action.ts';
import { evict } from '../writes.ts';

/** A pod's timestamp is in whole seconds, and comes from a different clock than ours. */
const CLOCK_SLACK_MS = 5_000;

/** What the HealingAction does not show of an undo that another tool has made. */
export interface Undone {
  /** When the previous state was back. */
  readonly atMs?: UnixMs;
  /** Pods get other settings although their template stays, as when only a Secret goes back. */
  readonly restoresSettings?: boolean;
}

/**
 * Whether a pod has not been Ready since its last start. One that has served since then did start with settings that
 * work, and may only have lost its quorum.
 */
export const failsToStart = (pod: PodFacts): boolean =>
  !pod.ready && !pod.deleting && !hasStoppedServing(pod);

/**
 * Plans the eviction of the next stuck pod, one at a time and in the order of their ordinals. Pods that were created
 * after the undo are left alone. `settleRollout` first gives a pod with data its time to start.
 */
export const evictionOfStuckPod = (
  record: SettleInput['record'],
  workload: WorkloadFacts,
  pods: readonly PodFacts[],
  { atMs, restoresSettings = false }: Undone = {},
): { readonly unblock?: Intent } => {
  const { spec, status } = record;
  const { mode, revision } = workload.update;
  const undoneMs = atMs ?? revertedAtMs(record) ?? Date.parse(status?.actedAt ?? '');
  const isKnown = ({ uid }: PodFacts): boolean => spec.peersBefore.includes(uid);
  const isOutdated = ({ templateHash, createdAtMs }: PodFacts): boolean =>
    revision !== '' && templateHash !== revision && createdAtMs <= undoneMs + CLOCK_SLACK_MS;
  // Only an approver lets a pod go that its controller would keep on purpose.
  const replacesAny = spec.mode === 'Approve' && (mode === 'OnDelete' || restoresSettings);
  const isFromBefore = (pod: PodFacts): boolean =>
    isKnown(pod) || isOutdated(pod) || pod.createdAtMs < undoneMs - CLOCK_SLACK_MS;
  const stuck = new Set([
    ...blockingPods(workload, pods).filter(isOutdated),
    ...pods.filter((pod) => replacesAny && isFromBefore(pod) && failsToStart(pod)),
  ]);
  // The members of a group may be unready just because another one is being replaced.
  const isReplacement = (pod: PodFacts): boolean =>
    replacesAny ? !isFromBefore(pod) : pod.templateHash === revision;
  if (pods.some((pod) => pod.deleting || (!pod.ready && isReplacement(pod)))) return {};
  const [target] = [...stuck].sort(inOrder);
  return target === undefined ? {} : { unblock: evict({ target }, spec.intents.length) };
};
