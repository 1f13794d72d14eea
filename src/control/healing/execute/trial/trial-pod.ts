// SPDX-License-Identifier: Apache-2.0
/** Whether a pod has failed, and whether that says anything about its remedy. */
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { startObstacle } from '../shared/pod-start.ts';

/** The kubelet reports a change about this much later, in whole seconds. */
const REPORT_MS = 2_000;

const hasEndedSince = ({ facts }: ObservedPod, sinceMs: UnixMs): boolean =>
  facts.containers.some(({ lastTermination: end }) => end !== null && end.finishedAtMs > sinceMs);

/** Returns whether a pod is not Ready, or has restarted since a time. */
export const hasFailedSince = (pod: ObservedPod, sinceMs: UnixMs): boolean =>
  !pod.facts.ready || hasEndedSince(pod, sinceMs);

/** True if the pod was already not Ready at `atMs`, so the status that showed it as Ready then was outdated. */
export const wasNotReadyAt = (pod: ObservedPod, atMs: UnixMs): boolean =>
  !pod.facts.ready &&
  !hasEndedSince(pod, atMs) &&
  (pod.facts.notReadySinceMs ?? 0) <= atMs + REPORT_MS;

/**
 * Says what keeps a pod from being Ready, if that is outside its program. `null` if one of its containers has
 * terminated since that time, because the pod has then failed by itself, whatever else it waits for.
 */
export const externalObstacle = (pod: ObservedPod, sinceMs: UnixMs): string | null =>
  hasEndedSince(pod, sinceMs) ? null : startObstacle(pod);
