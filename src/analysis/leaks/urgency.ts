// SPDX-License-Identifier: Apache-2.0
/**
 * Decides when to act. Waiting distinguishes leaks from caches and warm-ups, and a replacement is cheap, so the best
 * moment is the last safe one. The closer it is, the fewer confirmations are needed.
 */

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { CONFIRMATIONS } from '../triggers/confirmations.ts';
import type { Assessment } from './assess.ts';
import type { FactsAfterStartup } from './startup.ts';

export interface Urgency {
  /** The shortest horizon, used when the growth is unknown. */
  readonly leastMs: number;
  /** This close to an OOM kill, growth counts even if it follows the load. */
  readonly anyGrowthMs: number;
  /** Action is due when the lower bound of the 80 % interval of the time to OOM is below this. */
  horizonMs(found: Assessment, resolutionMs: number): number;
  confirmations(found: Assessment, resolutionMs: number): number;
}

/** Acts within a horizon that the user set. In its final `lastMs`, any growth counts. */
export const within = (horizonMs: number, lastMs: number): Urgency => ({
  leastMs: horizonMs,
  anyGrowthMs: Math.min(horizonMs, lastMs),
  horizonMs: () => horizonMs,
  confirmations: () => CONFIRMATIONS,
});

/** Fraction of the limit reserved for unseen peaks: a slow leak leaves time for many of them. */
export const SPARE_SHARE = 0.03;

/** A tall sawtooth hides more between two samples: this fraction of the highest observed peak. */
const UNSEEN_SHARE = 0.3;

/** How often the countdown of an evaluation is updated, at any resolution. */
export const COUNTDOWN_STEP_MS = 10_000;

/** Growth is steady if the earliest likely OOM kill is at least this fraction of the expected time away. */
const PREDICTABLE = 0.75;

/** Memory has fallen behind its trend if it is this many standard deviations below it. */
const BEHIND = 2.5;

/** Start-up is over at an age of this multiple of `neededMs`. */
const SETTLED = 4;
/** Fraction of the safety margin that the youngest run gets. */
const MIN_SPARE = 0.25;

/**
 * Returns how long before the OOM kill to act. Growth in a young run usually ends by itself (warm-ups, caches), so it
 * gets only part of the safety margin. The time for the replacement itself is never reduced.
 */
const leadMs = (neededMs: number, ageMs: number): number => {
  const spare = (ageMs / neededMs - 1) / (SETTLED - 1);
  return (neededMs / 2) * (1 + Math.min(1, Math.max(MIN_SPARE, spare)));
};

/**
 * Returns the longest lead for steady growth. The countdown runs on between samples, so with more than this a cache that
 * has just become full would be replaced although twice the replacement time was left.
 */
export const longestLeadMs = (neededMs: number, sampleIntervalMs: number): number =>
  neededMs - (sampleIntervalMs || 0) - 2 * COUNTDOWN_STEP_MS;

/** Returns how long before the OOM kill to act on a steady rise that has been observed for `observedMs`. */
export const steadyLeadMs = (neededMs: number, observedMs: number, intervalMs: number): number =>
  Math.min(leadMs(neededMs, 2 * observedMs), longestLeadMs(neededMs, intervalMs));

/**
 * Acts when the expected time left is twice the replacement time, and at the latest when the risk of being too late
 * reaches 10 %. The second half of `neededMs` is a safety margin, so only slow leaks need more for unseen peaks. Acting
 * earlier would replace pods whose growth would have ended by itself.
 */
export const asLateAsSafe = (
  neededMs: number,
  limitBytes: number,
  maxLeadMs = neededMs,
): Urgency => ({
  leastMs: neededMs,
  anyGrowthMs: 2 * neededMs,
  horizonMs: (
    {
      reserveBytes,
      highBytes,
      floorBytes,
      age,
      byLoad,
      trend: { slope, lastResidual, deviation },
      time: { median, lower80 },
    },
    resolutionMs,
  ) => {
    const replacementMs = neededMs / 2;
    if (!Number.isFinite(median)) return replacementMs;
    const timeOf = (bytes: number): number => (slope > 0 ? (resolutionMs * bytes) / slope : 0);
    const unseenBytes = Math.max(SPARE_SHARE * limitBytes, UNSEEN_SHARE * (highBytes - floorBytes));
    // Uneven growth can speed up, so it keeps the whole lead; the interval includes how much the load varies.
    // The rise within a bucket counts as a peak.
    const isUneven = lower80 < PREDICTABLE * median;
    const longestMs = isUneven ? neededMs : maxLeadMs - (resolutionMs - COUNTDOWN_STEP_MS) / 2;
    const spareMs = Math.max(
      Math.min(longestMs, leadMs(neededMs, age * resolutionMs)),
      replacementMs + timeOf(unseenBytes),
    );
    const wantedMs = spareMs + timeOf(reserveBytes) + COUNTDOWN_STEP_MS;
    // Growth that has just fallen behind its trend widens the interval, but has not become more urgent.
    const earlyMs = median * resolutionMs - wantedMs;
    if (earlyMs > 0 && !byLoad && lastResidual < -BEHIND * deviation)
      return Math.max(COUNTDOWN_STEP_MS, lower80 * resolutionMs - earlyMs);
    // The horizon is compared with the lower bound of the interval.
    return Math.max(replacementMs, median > 0 ? wantedMs * (lower80 / median) : wantedMs);
  },
  confirmations: ({ time }, resolutionMs) => {
    // A resolution coarser than the needed time cannot establish urgency.
    if (resolutionMs > neededMs) return CONFIRMATIONS;
    return time.lower80 * resolutionMs < neededMs ? CONFIRMATIONS - 1 : CONFIRMATIONS;
  },
});

/** The sampling interval of metrics.k8s.io, the second source that must confirm the telemetry. */
const SECOND_SOURCE_MS = 30_000;
/** Defaults while no pod of the workload provides a value. */
const READY_AFTER_MS = 30_000;
const GRACE_MS = 30_000;
/** A pod that took longer was blocked, or lost its readiness in between. */
const MAX_READY_AFTER_MS = 600_000;
/** No start takes this long: the pod was Ready before, and says nothing about a new pod's start-up time. */
const NO_START_MS = 3_600_000;

type Replica = Partial<
  Pick<
    FactsAfterStartup,
    'startupMs' | 'readyAfterMs' | 'graceMs' | 'restartCount' | 'startedAtMs' | 'podCreatedAtMs'
  >
>;

/** Time from a container's restart until its pod is Ready again; `undefined` if no restart cost its readiness. */
const readyAgainMs = (replica: Replica): number | undefined => {
  const { restartCount, podCreatedAtMs, readyAfterMs, startedAtMs, startupMs = 0 } = replica;
  const ms =
    (podCreatedAtMs ?? Number.NaN) + (readyAfterMs ?? Number.NaN) - (startedAtMs ?? Number.NaN);
  return restartCount && ms >= 0 ? ms + startupMs : undefined;
};

const least = (times: readonly (number | undefined)[], otherwise: number): number => {
  const known = times.filter((ms) => ms !== undefined);
  return known.length === 0 ? otherwise : known.reduce((a, b) => Math.min(a, b));
};

/** The usual time to replace a pod: until the new one is Ready and the old one has terminated. */
export const usualReplacementMs = (replicas: readonly Replica[]): number => {
  const firstMs = least(
    replicas.map(({ readyAfterMs }) => readyAfterMs),
    READY_AFTER_MS,
  );
  // After a restart, `firstMs` includes previous runs. The fallback omits scheduling and the image pull.
  const readyMs =
    firstMs < MAX_READY_AFTER_MS ? firstMs : least(replicas.map(readyAgainMs), firstMs);
  return (
    (readyMs < NO_START_MS ? Math.min(readyMs, MAX_READY_AFTER_MS) : READY_AFTER_MS) +
    least(
      replicas.map(({ graceMs }) => graceMs),
      GRACE_MS,
    )
  );
};

/** The time that must remain for a replacement: twice the sum of everything it waits for. */
export const neededMs = (replacementMs: number, sampleIntervalMs: number): number =>
  2 *
  (replacementMs + SECOND_SOURCE_MS + (Number.isFinite(sampleIntervalMs) ? sampleIntervalMs : 0));

/** Adds the replacement time to firing evidence, because it shortens the time an approver has to decide. */
export const withReplacementTime = (evidence: Evidence, needed: number): Evidence =>
  evidence.firing
    ? { ...evidence, measures: { ...evidence.measures, replacementMs: needed / 2 } }
    : evidence;
