// SPDX-License-Identifier: Apache-2.0
/**
 * When to act. Time tells leaks from caches and warm-ups, and a replacement costs little: so the right moment is
 * the last safe one, and the nearer it comes, the fewer looks must agree.
 */
import type { ContainerFacts } from '../../../domain/entity.ts';
import { CONFIRMATIONS } from '../../confirmations.ts';
import type { Assessment } from './assess.ts';

/** How near the end must be to act, and how many looks must agree by then. */
export interface Urgency {
  /** Shortest horizon, for when nothing is known of the growth. */
  readonly leastMs: number;
  /** So near the end it does not count whether memory follows its load: a load that still rises ends it too. */
  readonly anyGrowthMs: number;
  /** Evidence is to be acted on when the lower end of its 80 % interval is shorter than this. */
  horizonMs(found: Assessment, resolutionMs: number): number;
  confirmations(found: Assessment, resolutionMs: number): number;
}

/** Acts within the time that a person has set; `lastMs`: the part of it in which it is the last chance. */
export const within = (horizonMs: number, lastMs: number): Urgency => ({
  leastMs: horizonMs,
  anyGrowthMs: Math.min(horizonMs, lastMs),
  horizonMs: () => horizonMs,
  confirmations: () => CONFIRMATIONS,
});

/** Part of the limit that is left to peaks that were never seen: a slow leak has time for many before its end. */
export const SPARE_SHARE = 0.03;

/** What a look has found is counted down this often, whatever its resolution. */
export const GLANCE_MS = 10_000;

/** A life of so many needed times has started up. */
const SETTLED = 4;
/** Part of the time for surprises that the youngest life gets. */
const LEAST_SPARE = 0.25;

/**
 * Returns how long before its end a life of an age is acted on. Growth of a young one mostly ends by itself, as warm-ups and
 * caches do: it is given part of the time that is there for surprises, and never any that the replacement takes.
 */
export const leadMs = (neededMs: number, ageMs: number): number => {
  const spare = (ageMs / neededMs - 1) / (SETTLED - 1);
  return (neededMs / 2) * (1 + Math.min(1, Math.max(LEAST_SPARE, spare)));
};

/**
 * Acts when the time that is probably left is what a replacement needs, twice, and at the latest when one time in ten
 * it would come too late. The second half of the needed time is there for surprises, so that only slow leaks want more
 * for unseen peaks; who acts earlier replaces pods whose growth would have ended by itself.
 */
export const asLateAsSafe = (neededMs: number, limitBytes: number): Urgency => ({
  leastMs: neededMs,
  anyGrowthMs: 2 * neededMs,
  horizonMs: ({ reserveBytes, age, trend: { slope }, time: { median, lower80 } }, resolutionMs) => {
    const replacementMs = neededMs / 2;
    if (!Number.isFinite(median)) return replacementMs;
    const timeOf = (bytes: number): number => (slope > 0 ? (resolutionMs * bytes) / slope : 0);
    const spareMs = Math.max(
      leadMs(neededMs, age * resolutionMs),
      replacementMs + timeOf(SPARE_SHARE * limitBytes),
    );
    const wantedMs = spareMs + timeOf(reserveBytes) + GLANCE_MS;
    // It is compared with the lower end of the interval.
    return Math.max(replacementMs, median > 0 ? wantedMs * (lower80 / median) : wantedMs);
  },
  confirmations: ({ time }, resolutionMs) => {
    // Who looks once an hour cannot tell that minutes count.
    if (resolutionMs > neededMs) return CONFIRMATIONS;
    return time.lower80 * resolutionMs < neededMs ? CONFIRMATIONS - 1 : CONFIRMATIONS;
  },
});

/** Until a second source, the metrics API, has seen what telemetry tells: its figures are this far apart. */
const SECOND_SOURCE_MS = 30_000;
/** Assumed while no pod of the workload has told. */
const READY_AFTER_MS = 30_000;
const GRACE_MS = 30_000;
/** A pod that took longer was hindered, or has lost its readiness meanwhile. */
const MOST_READY_AFTER_MS = 600_000;

/** How long a replacement of a pod of a workload usually takes: until it is Ready, and the old one has ended. */
export const usualReplacementMs = (
  replicas: readonly Pick<ContainerFacts, 'readyAfterMs' | 'graceMs'>[],
): number => {
  let [readyMs, graceMs] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  for (const replica of replicas) {
    readyMs = Math.min(readyMs, replica.readyAfterMs ?? readyMs);
    graceMs = Math.min(graceMs, replica.graceMs ?? graceMs);
  }
  return (
    Math.min(Number.isFinite(readyMs) ? readyMs : READY_AFTER_MS, MOST_READY_AFTER_MS) +
    (Number.isFinite(graceMs) ? graceMs : GRACE_MS)
  );
};

/** What must be left for a replacement to come in time: all that it has to wait for, twice. */
export const neededMs = (replacementMs: number, sampleIntervalMs: number): number =>
  2 *
  (replacementMs + SECOND_SOURCE_MS + (Number.isFinite(sampleIntervalMs) ? sampleIntervalMs : 0));
