// SPDX-License-Identifier: Apache-2.0
/** When a backlog is a symptom, whether spans or a broker's metrics show it. */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Finding } from '../triggers/symptom.ts';
import type { BacklogSample } from './backlog.ts';

/** Messages may wait three times as long as usual, and always for longer than a Kafka rebalance takes. */
export const ALLOWED_WAIT = { times: 3, leastMs: 50_000 } as const;
/** Telemetry that is older than this does not show what happens now. */
export const RECENT_MS = 90_000;
/** A backlog grows if it has risen by a tenth, and by ten messages, in each of three successive periods. */
export const GROWTH = { periods: 3, periodMs: 40_000, factor: 1.1, messages: 10 } as const;
/** A new pod gets `ready` to join its consumer group once it is Ready, and `starting` to become Ready. */
const JOIN_MS = { ready: 60_000, starting: 300_000 } as const;
/** Pods that keep being replaced, or never finish terminating, excuse waiting messages for no longer than this. */
const EXCUSED_MS = 300_000;

/** Returns the samples at the ends of the last periods, newest first; fewer if there are none so old. */
export const spaced = (samples: readonly BacklogSample[]): readonly BacklogSample[] => {
  const ends: BacklogSample[] = [];
  for (const sample of samples.toReversed()) {
    const laterMs = ends.at(-1)?.atMs ?? Number.POSITIVE_INFINITY;
    if (laterMs - sample.atMs >= GROWTH.periodMs) ends.push(sample);
  }
  return ends.slice(0, GROWTH.periods + 1);
};

/**
 * Returns whether a backlog keeps growing. A burst that is being drained does not count, however long that takes.
 * @param ends from {@link spaced}
 * @param isFiring it then counts until it shrinks
 */
export const isGrowing = (ends: readonly BacklogSample[], isFiring: boolean): boolean => {
  const [newest, previous] = ends;
  if (newest === undefined || previous === undefined) return false;
  const hasGrown = ({ messages }: BacklogSample, at: number): boolean =>
    (ends[at]?.messages ?? 0) >= Math.max(GROWTH.factor * messages, messages + GROWTH.messages);
  return isFiring
    ? newest.messages >= previous.messages
    : ends.length > GROWTH.periods && ends.slice(1).every(hasGrown);
};

const isJoining = (facts: ContainerFacts, nowMs: UnixMs): boolean => {
  const { podLeaving, podReady, podCreatedAtMs, readyAfterMs = 0 } = facts;
  const joinMs = podReady ? readyAfterMs + JOIN_MS.ready : JOIN_MS.starting;
  return podLeaving === true || nowMs < podCreatedAtMs + joinMs;
};

/** Finds what is wrong with one destination now. */
type Find = (wasFiring: boolean) => Finding | undefined;

/** Follows the destinations of one consumer. While its pods change, none begins to fire. */
export class BacklogAlarms {
  /** The destinations that have fired and not yet recovered. */
  #firing: ReadonlySet<string> = new Set();
  /** Since when a change of pods has excused each destination. */
  #excused: ReadonlyMap<string, UnixMs> = new Map();

  next(
    destinations: readonly (readonly [name: string, find: Find])[],
    containers: readonly ContainerFacts[],
    nowMs: UnixMs,
  ): readonly Finding[] {
    const isRolling = containers.some((facts) => isJoining(facts, nowMs));
    const findings = new Map<string, Finding>();
    const excused = new Map<string, UnixMs>();
    for (const [name, find] of destinations) {
      const wasFiring = this.#firing.has(name);
      const finding = find(wasFiring);
      if (finding === undefined) continue;
      const sinceMs = this.#excused.get(name) ?? nowMs;
      excused.set(name, sinceMs);
      const isExcused = isRolling && nowMs - sinceMs < EXCUSED_MS;
      if (finding.state === 'firing' && !isExcused) findings.set(name, finding);
      // Neither a restart nor a pause in publishing shows that the messages were consumed.
      else if (wasFiring)
        findings.set(name, finding.state === 'firing' ? { ...finding, state: 'suspect' } : finding);
    }
    this.#excused = isRolling ? excused : new Map();
    this.#firing = new Set(findings.keys());
    return [...findings.values()];
  }
}
