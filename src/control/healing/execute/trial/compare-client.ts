// SPDX-License-Identifier: Apache-2.0
/** What the pods of a client say about the restart of its backend. Their probes often fail with the backend. Pure. */

import { serves } from '../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Compared, Comparison } from './comparison.ts';

/** A running process finds its backend again, and passes its probe, within this time. */
const RECONNECT_MS = 90_000;

/** Since when the client has had a Ready pod; Infinity: it has none. */
export const servesSinceMs = (pods: readonly ObservedPod[]): UnixMs =>
  Math.min(...pods.flatMap(({ facts, readySinceMs }) => (serves(facts) && readySinceMs) || []));

/** A container that waits in its back-off has not seen the new backend yet. */
const hasHadItsChance = ({ facts }: ObservedPod, { sinceMs, nowMs }: Compared): boolean =>
  nowMs - sinceMs >= RECONNECT_MS &&
  facts.containers.some(
    ({ lastTermination: end }) => end !== null && end.finishedAtMs - (end.ranMs ?? 0) > sinceMs,
  );

const hasRunInVain = ({ facts }: ObservedPod, { sinceMs, nowMs }: Compared): boolean =>
  nowMs >= (facts.startsUntilMs ?? 0) &&
  facts.containers.every(
    ({ startedAtMs }) => nowMs - Math.max(sinceMs, startedAtMs ?? Infinity) >= RECONNECT_MS,
  );

export const byClientPods = (input: Compared, pods: readonly ObservedPod[]): Comparison => {
  const { spec, actedMs, sinceMs, nowMs } = input;
  const name = spec.client?.name;
  const living = pods.filter(({ facts }) => !facts.deleting);
  const back = living.filter(({ readySinceMs }) => (readySinceMs ?? 0) > actedMs);
  const forMs = nowMs - Math.max(sinceMs, servesSinceMs(back));
  if (forMs >= 1_000 * spec.minSeconds)
    return {
      verdict: 'Better',
      summary: `its client ${name} has been Ready again for ${humanDuration(forMs)}`,
      isFinal: true,
    };
  const down = living.filter(({ facts }) => !facts.ready);
  if (living.length > 0 && down.length + back.length === 0)
    return {
      verdict: 'OthersRecovered',
      summary: `its client ${name} was Ready before the restart`,
      isFinal: true,
    };
  const hasFailed =
    back.length === 0 &&
    down.some((pod) => hasHadItsChance(pod, input) || hasRunInVain(pod, input));
  return {
    verdict: hasFailed ? 'NotBetter' : 'Unclear',
    summary: `its client ${name} has not become and stayed Ready`,
    isFinal: hasFailed,
  };
};
