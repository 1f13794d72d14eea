// SPDX-License-Identifier: Apache-2.0
/** A new StatefulSet starts its pods one by one. Until it has been complete once, missing members are no fault. */

import type { PodFacts, WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Finding, Verdict } from '../../../theory/quorum/classify.ts';

/** Counted from the creation of the StatefulSet. A group that is still incomplete then is reported. */
const START_MS = 600_000;

/** No missing member explains these. */
const REPORTED: readonly Verdict[] = ['Healthy', 'TwoPrimaries', 'DataLost'];

const FORMING: Finding = {
  verdict: 'Unknown',
  about: [],
  summary: 'the StatefulSet is new, and its pods are still starting',
  settleMs: 0,
};

/** Tells whether a group that has not been complete before still has time to start. */
export const isStarting = (
  { createdAtMs = Number.NEGATIVE_INFINITY, desiredReplicas }: WorkloadFacts,
  pods: readonly PodFacts[],
  nowMs: UnixMs,
): boolean =>
  nowMs - createdAtMs < START_MS &&
  pods.filter(({ ready }) => ready).length < desiredReplicas &&
  // A StatefulSet that was created again has adopted the pods of a running group.
  pods.every((pod) => nowMs - pod.createdAtMs < START_MS);

/** Replaces what a probe finds while the group forms. */
export const whileForming = (found: Finding): Finding =>
  REPORTED.includes(found.verdict) ? found : FORMING;
