// SPDX-License-Identifier: Apache-2.0
/**
 * Judges the restart of a backend by the pods of its client. Their probes often fail while the backend does, so the
 * restart has helped if they become Ready again.
 */

import { serves } from '../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Compared, Comparison } from './comparison.ts';

/** A running process finds its backend again, and passes its probe, within this time. */
const RECONNECT_MS = 90_000;

/** Since when the client has had a Ready pod; Infinity if it has none. */
export const servesSinceMs = (pods: readonly ObservedPod[]): UnixMs =>
  Math.min(
    ...pods
      .filter(({ facts }) => serves(facts))
      .map(({ readySinceMs }) => readySinceMs || Infinity),
  );

/**
 * True if a container has started with the new backend and failed again, and the time to reconnect is over. One that is
 * still in its back-off has not tried yet.
 */
const hasCrashedAgain = ({ facts }: ObservedPod, { sinceMs, nowMs }: Compared): boolean =>
  nowMs - sinceMs >= RECONNECT_MS &&
  facts.containers.some(
    ({ lastTermination: end }) => end !== null && end.finishedAtMs - (end.ranMs ?? 0) > sinceMs,
  );

/** True if all containers have run for long enough to reconnect to the new backend. */
const hadTimeToReconnect = ({ facts }: ObservedPod, { sinceMs, nowMs }: Compared): boolean =>
  nowMs >= (facts.startsUntilMs ?? 0) &&
  facts.containers.every(
    ({ startedAtMs }) => nowMs - Math.max(sinceMs, startedAtMs ?? Infinity) >= RECONNECT_MS,
  );

/**
 * `Better` once a pod of the client has become and stayed Ready; `NotBetter` if none has, despite time to reconnect.
 * `OthersRecovered` if all its pods were Ready before the restart, which therefore has cured nothing.
 */
export const byClientPods = (input: Compared, pods: readonly ObservedPod[]): Comparison => {
  const { spec, actedMs, sinceMs, nowMs } = input;
  const name = spec.client?.name;
  const living = pods.filter(({ facts }) => !facts.deleting);
  const recovered = living.filter(({ readySinceMs }) => (readySinceMs ?? 0) > actedMs);
  const readyForMs = nowMs - Math.max(sinceMs, servesSinceMs(recovered));
  if (readyForMs >= 1_000 * spec.minSeconds)
    return {
      verdict: 'Better',
      summary: `its client ${name} has been Ready again for ${humanDuration(readyForMs)}`,
      isFinal: true,
    };
  const down = living.filter(({ facts }) => !facts.ready);
  if (living.length > 0 && down.length === 0 && recovered.length === 0)
    return {
      verdict: 'OthersRecovered',
      summary: `its client ${name} was Ready before the restart`,
      isFinal: true,
    };
  const hasFailed =
    recovered.length === 0 &&
    down.some((pod) => hasCrashedAgain(pod, input) || hadTimeToReconnect(pod, input));
  return {
    verdict: hasFailed ? 'NotBetter' : 'Unclear',
    summary: `its client ${name} has not become and stayed Ready`,
    isFinal: hasFailed,
  };
};
