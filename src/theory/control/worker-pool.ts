// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the queue in front of a pool of workers. Servers such as gunicorn, Puma, PHP-FPM and Tomcat begin to measure a
 * request when a worker takes it, so an overload shows in their own telemetry only as workers that are all busy.
 *
 * Callers wait for the network too, retry, and sample as they like, and a proxy's gauge counts streams. So neither proves
 * a queue: the workers must be busy, and must have served more than usual since they became so. That also leaves out the
 * backlog of a slowdown, which only makes up for what was not served before.
 */
import {
  admittedFor,
  growthOf,
  isInTime,
  meanSeconds,
  type QueueSample,
  RISEN,
} from './queue-sample.ts';

/** Shares of their time that busy workers report: a span leaves out reading the request and sending the response. */
export const BUSY = 0.8;
const SATURATED = 0.92;
/** Standard deviations by which a measure must exceed what is usual; fewer for a rise whose queue is reported. */
const DEVIATIONS = 3;
const REPORTED_DEVIATIONS = 2;
/** Where nothing reports the queue, this multiple of the served requests is assumed to arrive, after so many samples. */
const ASSUMED_FACTOR = 3;
const ASSUMED_AFTER = 2;
/** Workers that are busy but not saturated may be so by chance for this many samples. */
const STEADY_AFTER = 4;
const STEEP = 1.3;
const GAP_MEMORY_SECONDS = 120;

/** The time since the workers became busy, with the requests that they served, and would usually have served. */
export type BusyPeriod = Readonly<Record<'seconds' | 'served' | 'usual' | 'fullSeconds', number>>;

/** By how many seconds callers usually wait longer than the server works. */
export type Gap = Readonly<Record<'observedSeconds' | 'mean' | 'variance', number>>;

export const NO_GAP: Gap = { observedSeconds: 0, mean: 0, variance: 0 };

export interface PoolFacts {
  readonly sample: QueueSample;
  /** Workers of all Ready pods. */
  readonly servers: number;
  /** Seconds since the last sample. */
  readonly passed: number;
  readonly usual: {
    readonly perSecond: number;
    readonly duration: number;
    readonly heldOpen: number | null;
    readonly gap: Gap;
  };
}

export interface HiddenQueue {
  /** `workers`: it is only assumed. */
  readonly shownBy: 'callers' | 'proxy' | 'workers';
  readonly arrivals: number;
  readonly inFlight: number;
}

/** `null`: some workers are free. */
export const busyPeriod = (before: BusyPeriod | null, facts: PoolFacts): BusyPeriod | null => {
  const { sample, servers, passed, usual } = facts;
  const { newest, previous, seconds } = sample;
  // An export that is still on its way must not end the period.
  const share = Math.max(newest.seconds, before ? previous.seconds : 0) / seconds / servers;
  const usualShare = (usual.perSecond * usual.duration) / servers;
  if (share < Math.min(SATURATED, Math.max(BUSY, (1 + usualShare) / 2))) return null;
  const added = before ? passed : seconds;
  const completed = (newest.served * usual.duration) / seconds / servers;
  // Requests take a little longer under load, so saturated workers may complete fewer than their usual pace promises.
  const hasNotRested = newest.seconds + previous.seconds >= SATURATED * 2 * seconds * servers;
  const isFull = share >= SATURATED && completed >= (hasNotRested ? BUSY : SATURATED);
  return {
    seconds: (before?.seconds ?? 0) + added,
    served: (before?.served ?? 0) + (added * newest.served) / seconds,
    usual: (before?.usual ?? 0) + added * usual.perSecond,
    fullSeconds: Math.max(0, (before?.fullSeconds ?? 0) + (isFull ? passed : -passed)),
  };
};

/** Failed calls beyond the requests that the pods know of. A server also works on those whose caller has given up. */
const refusedCalls = ({ newest, callers }: QueueSample): number => {
  const { served = 0, failed = 0 } = callers?.newest ?? {};
  return Math.max(0, Math.min(failed, served + failed - newest.served - newest.failed));
};

/** A refused call counts as the work that it would have been. `null`: there is nothing to compare. */
const gapSeconds = (sample: QueueSample): number | null => {
  const { newest, callers } = sample;
  if (!callers || newest.served === 0 || callers.newest.served + callers.newest.failed === 0)
    return null;
  const own = meanSeconds(newest);
  const longer = callers.newest.served > 0 ? meanSeconds(callers.newest) - own : 0;
  return longer + (own * refusedCalls(sample)) / newest.served;
};

export const learnGap = (known: Gap, sample: QueueSample, passed: number): Gap => {
  const gap = gapSeconds(sample);
  if (gap === null) return known;
  const observedSeconds = Math.min(GAP_MEMORY_SECONDS, known.observedSeconds + passed);
  const [share, off] = [passed / observedSeconds, gap - known.mean];
  const variance = (1 - share) * (known.variance + share * off ** 2);
  return { observedSeconds, mean: known.mean + share * off, variance };
};

/** `none`: it would show a queue, and shows none. `null`: it cannot tell. */
type Witness = (busy: BusyPeriod, facts: PoolFacts) => HiddenQueue | 'none' | null;

const byCallers: Witness = (busy, { sample, usual }) => {
  const [{ newest, seconds, callers }, gap] = [sample, gapSeconds(sample)];
  if (callers === null || gap === null) return null;
  const least = usual.duration / 2;
  if (gap - usual.gap.mean < Math.max(least, DEVIATIONS * Math.sqrt(usual.gap.variance))) {
    const isClear = gap < least && callers.newest.failed <= newest.failed;
    return isClear && isInTime(callers) ? 'none' : null;
  }
  const own = meanSeconds(newest);
  // No request has waited for longer than the workers have been busy.
  const wait = Math.min(
    busy.seconds,
    Math.max(0, meanSeconds(callers.newest) - own - usual.gap.mean),
  );
  // Both periods may lie within one export of a metric, and then show no growth.
  const hasGrowth = isInTime(callers) && callers.newest.served > 0 && growthOf(callers) !== 0;
  const admitted = hasGrowth
    ? admittedFor(newest.served / seconds, growthOf(callers))
    : admittedFor(busy.served / busy.seconds, wait / busy.seconds);
  const refused = refusedCalls(sample);
  const inFlight = admitted * (own + wait) + refused;
  return { shownBy: 'callers', arrivals: admitted + refused / seconds, inFlight };
};

const byProxy: Witness = (busy, { sample: { active, isProxied }, servers, usual }) => {
  if (!isProxied || active === null || usual.heldOpen === null) return null;
  if (active < servers) return 'none';
  const inFlight = active - usual.heldOpen;
  const waiting = inFlight - servers;
  return waiting > DEVIATIONS * Math.sqrt(servers)
    ? { shownBy: 'proxy', arrivals: (busy.served + waiting) / busy.seconds, inFlight }
    : null;
};

/** With very short requests, workers that never rest do not look saturated. Then the rise must be steep, and last longer. */
const isSaturated = (busy: BusyPeriod, { sample, usual, servers }: PoolFacts): boolean => {
  if (busy.fullSeconds >= ASSUMED_AFTER * sample.seconds) return busy.served > RISEN * busy.usual;
  return (
    busy.seconds >= 2 * STEADY_AFTER * sample.seconds &&
    busy.served > STEEP * busy.usual &&
    busy.served * usual.duration >= BUSY * servers * busy.seconds
  );
};

/** `none`: no request waits for the busy workers. `null`: that is not known. */
export const hiddenQueue: Witness = (busy, facts) => {
  const { sample, usual } = facts;
  const reports = [byCallers(busy, facts), byProxy(busy, facts)];
  const found = reports.find((each) => each !== null && each !== 'none');
  if (found === undefined && reports.includes('none')) return 'none';
  const rise = (busy.served - busy.usual) / Math.sqrt(sample.weight * busy.usual);
  const isSteady = busy.fullSeconds > 0 || busy.seconds >= STEADY_AFTER * sample.seconds;
  if (found !== undefined) return isSteady && rise >= REPORTED_DEVIATIONS ? found : null;
  const arrivals = (ASSUMED_FACTOR * busy.served) / busy.seconds;
  const isAssumed = rise >= DEVIATIONS && isSaturated(busy, facts);
  return isAssumed ? { shownBy: 'workers', arrivals, inFlight: arrivals * usual.duration } : null;
};
