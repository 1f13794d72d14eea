// SPDX-License-Identifier: Apache-2.0
/**
 * When to act. Time tells leaks from caches and warm-ups, and a replacement costs little: so the right moment is
 * the last safe one, and the nearer it comes, the fewer looks must agree.
 */
import type { ContainerFacts } from '../../base/domain/entity.ts';
import type { Evidence } from '../../base/domain/evidence.ts';
import { CONFIRMATIONS } from '../triggers/confirmations.ts';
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

/** Where teeth are high, more of them falls between two figures: this part of the highest that was seen. */
const UNSEEN_SHARE = 0.3;

/** What a look has found is counted down this often, whatever its resolution. */
export const GLANCE_MS = 10_000;

/** Growth is even if the soonest likely end is at least this fraction of the expected one. */
const PREDICTABLE = 0.75;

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
 * Returns the longest lead for steady growth. The countdown runs on between samples, so with more than this a cache that
 * has just become full would be replaced although twice the replacement time was left.
 */
export const longestLeadMs = (neededMs: number, sampleIntervalMs: number): number =>
  neededMs - (sampleIntervalMs || 0) - 2 * GLANCE_MS;

/**
 * Acts when the time that is probably left is what a replacement needs, twice, and at the latest when one time in ten
 * it would come too late. The second half of the needed time is there for surprises, so that only slow leaks want more
 * for unseen peaks; who acts earlier replaces pods whose growth would have ended by itself.
 */
export const asLateAsSafe = (
  neededMs: number,
  limitBytes: number,
  mostLeadMs = neededMs,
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
      trend: { slope },
      time: { median, lower80 },
    },
    resolutionMs,
  ) => {
    const replacementMs = neededMs / 2;
    if (!Number.isFinite(median)) return replacementMs;
    const timeOf = (bytes: number): number => (slope > 0 ? (resolutionMs * bytes) / slope : 0);
    const unseenBytes = Math.max(SPARE_SHARE * limitBytes, UNSEEN_SHARE * (highBytes - floorBytes));
    // Uneven growth can speed up, so it keeps the whole lead. The rise within a bucket counts as a peak.
    const isUneven = byLoad || lower80 < PREDICTABLE * median;
    const longestMs = isUneven ? neededMs : mostLeadMs - (resolutionMs - GLANCE_MS) / 2;
    const spareMs = Math.max(
      Math.min(longestMs, leadMs(neededMs, age * resolutionMs)),
      replacementMs + timeOf(unseenBytes),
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
/** No start takes this long: such a pod has been Ready before, and says nothing of the time that a new one needs. */
const NO_START_MS = 3_600_000;

type Replica = Partial<
  Pick<
    ContainerFacts,
    'readyAfterMs' | 'graceMs' | 'restartCount' | 'startedAtMs' | 'podCreatedAtMs'
  >
>;

/** From the new start of a container to its pod's being Ready again; `undefined`: no restart has cost its readiness. */
const readyAgainMs = (replica: Replica): number | undefined => {
  const { restartCount, podCreatedAtMs, readyAfterMs, startedAtMs } = replica;
  const ms =
    (podCreatedAtMs ?? Number.NaN) + (readyAfterMs ?? Number.NaN) - (startedAtMs ?? Number.NaN);
  return restartCount && ms >= 0 ? ms : undefined;
};

const least = (times: readonly (number | undefined)[], otherwise: number): number => {
  const known = times.filter((ms) => ms !== undefined);
  return known.length === 0 ? otherwise : known.reduce((a, b) => Math.min(a, b));
};

/** How long a replacement of a pod of a workload usually takes: until it is Ready, and the old one has ended. */
export const usualReplacementMs = (replicas: readonly Replica[]): number => {
  const firstMs = least(
    replicas.map(({ readyAfterMs }) => readyAfterMs),
    READY_AFTER_MS,
  );
  // After a restart that time includes the former lives. A new start lacks scheduling and the pull, so it counts last.
  const readyMs =
    firstMs < MOST_READY_AFTER_MS ? firstMs : least(replicas.map(readyAgainMs), firstMs);
  return (
    (readyMs < NO_START_MS ? Math.min(readyMs, MOST_READY_AFTER_MS) : READY_AFTER_MS) +
    least(
      replicas.map(({ graceMs }) => graceMs),
      GRACE_MS,
    )
  );
};

/** What must be left for a replacement to come in time: all that it has to wait for, twice. */
export const neededMs = (replacementMs: number, sampleIntervalMs: number): number =>
  2 *
  (replacementMs + SECOND_SOURCE_MS + (Number.isFinite(sampleIntervalMs) ? sampleIntervalMs : 0));

/** Adds to firing evidence how long a replacement takes, which an approver has less to decide. */
export const withReplacementTime = (evidence: Evidence, needed: number): Evidence =>
  evidence.firing
    ? { ...evidence, measures: { ...evidence.measures, replacementMs: needed / 2 } }
    : evidence;
