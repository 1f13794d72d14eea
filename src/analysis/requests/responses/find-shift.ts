// SPDX-License-Identifier: Apache-2.0
/**
 * Tests whether good responses have turned into others. The rise of the others dates the onset, since it is sharp. The
 * good ones must then have fallen at that very time, by more than chance explains: a scanner's requests only come on
 * top. A server error counts with the good responses here, because it is left to the trigger `errorRate`.
 */

import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { DENIED, FAILED, GOOD, LIMITED, type Responses, STEADY, STEP_MS } from './responses.ts';

/** A shift has lasted for at least this long, so that users who have to log in again are none. */
const LASTING_MS = 60_000;
/** The others must still be risen in this last part of the time. */
export const NEWEST_MS = 30_000;
/** Of the usual good responses: so many are lost, and so many others are gained. Less is one client's business. */
export const LEAST_PART = 0.15;
/** The others rise by this factor, and by so many responses and standard deviations. */
const RISE = { factor: 1.4, responses: 10, deviations: 4 } as const;
/**
 * By how many standard deviations good responses must fall, by the most others that come for each lost one. Clients
 * retry, but the less the numbers match, the likelier is a scanner beside a quiet minute.
 */
const FALL = [
  { gainedPerLost: 1.5, deviations: 1.5 },
  { gainedPerLost: 4, deviations: 2.2 },
  { gainedPerLost: Number.POSITIVE_INFINITY, deviations: 5 },
] as const;
/** Each half of the time since the onset shows a part of the loss, and so does a comparison with just before. */
const AT_ONSET = { part: 0.3, partOfBefore: 0.5, beforeMs: 90_000 } as const;
/** An outage this shortly before the onset, in which this share of the requests failed, belongs to the shift. */
const OUTAGE = { ms: 90_000, failed: 0.05 } as const;
/** A rate limit that meets this many times the usual requests only does its job. */
const FLOOD = 1.3;
/** The variance of the past counts is measured in blocks, and begins with so many blocks of random arrivals. */
const BLOCK = { ms: 30_000, assumed: 3 } as const;
/** A scrape is spread over two blocks, which leaves about this part of its variance. */
const SMOOTHED = 0.67;

/** The responses before a shift. Rates are by the millisecond. */
export interface Usual {
  readonly served: number;
  readonly others: number;
  /** The variance of a count of served requests, as a multiple of that of random arrivals. */
  readonly dispersion: number;
  readonly ms: number;
}

export const servedIn = (responses: Responses, fromMs: UnixMs, toMs: UnixMs): number =>
  responses.sum(GOOD, fromMs, toMs) + responses.sum(FAILED, fromMs, toMs);

export const othersIn = (responses: Responses, fromMs: UnixMs, toMs: UnixMs): number =>
  responses.sum(DENIED, fromMs, toMs) + responses.sum(LIMITED, fromMs, toMs);

const usualIn = (responses: Responses, fromMs: UnixMs, toMs: UnixMs): Usual => {
  const ms = toMs - fromMs;
  const served = servedIn(responses, fromMs, toMs) / ms;
  const blockMs = Math.max(BLOCK.ms, Math.round(responses.intervalMs / STEP_MS) * STEP_MS);
  const expected = served * blockMs;
  const kept = responses.intervalMs > STEP_MS ? SMOOTHED : 1;
  let [squares, blocks] = [0, 0];
  for (let atMs = toMs; atMs - blockMs >= fromMs; atMs -= blockMs, blocks += 1)
    squares += (servedIn(responses, atMs - blockMs, atMs) - expected) ** 2 / expected / kept;
  const dispersion = (squares + BLOCK.assumed) / (blocks - 1 + BLOCK.assumed);
  return { served, others: othersIn(responses, fromMs, toMs) / ms, dispersion, ms };
};

/** A shift often begins with a short outage, as when a broker restarts, or with a rollout. That time is no part of what is usual. */
const calmUntilMs = (responses: Responses, fromMs: UnixMs, onsetMs: UnixMs): UnixMs => {
  const earliestMs = Math.max(onsetMs - OUTAGE.ms, fromMs + AT_ONSET.beforeMs);
  const failedShare = (startMs: UnixMs, endMs: UnixMs): number =>
    responses.sum(FAILED, startMs, endMs) / Math.max(1, servedIn(responses, startMs, endMs));
  const usual = failedShare(fromMs, earliestMs);
  const { gap } = responses;
  for (let atMs = earliestMs; atMs < onsetMs; atMs += STEP_MS) {
    const isInGap = gap !== undefined && atMs + STEP_MS > gap.fromMs && atMs < gap.toMs;
    if (isInGap || failedShare(atMs, atMs + STEP_MS) > 2 * usual + OUTAGE.failed) return atMs;
  }
  return onsetMs;
};

const likelihood = (count: number, ms: number): number =>
  count > 0 ? count * Math.log(count / ms) : 0;

/** The time that best divides few other responses from many. */
const riseMs = (responses: Responses, fromMs: UnixMs, toMs: UnixMs): UnixMs | undefined => {
  const all = othersIn(responses, fromMs, toMs);
  let [before, most, onsetMs] = [0, Number.NEGATIVE_INFINITY, undefined as UnixMs | undefined];
  for (let atMs = fromMs + STEP_MS; atMs < toMs; atMs += STEP_MS) {
    before += othersIn(responses, atMs - STEP_MS, atMs);
    const [beforeMs, afterMs] = [atMs - fromMs, toMs - atMs];
    if ((all - before) / afterMs <= before / beforeMs) continue;
    const fit = likelihood(before, beforeMs) + likelihood(all - before, afterMs);
    if (fit > most) [most, onsetMs] = [fit, atMs];
  }
  return onsetMs;
};

/** Returns whether the other responses are risen in the newest part of the time. */
export const goesOn = (responses: Responses, usual: Usual, least = 0): boolean => {
  const toMs = responses.completeMs;
  const gained = othersIn(responses, toMs - NEWEST_MS, toMs) / NEWEST_MS - usual.others;
  return gained >= Math.max(least, (LEAST_PART / 2) * usual.served);
};

const hasShifted = (responses: Responses, usual: Usual, onsetMs: UnixMs): boolean => {
  const toMs = responses.completeMs;
  const ms = toMs - onsetMs;
  const lostIn = (fromMs: UnixMs, untilMs: UnixMs): number =>
    usual.served - servedIn(responses, fromMs, untilMs) / (untilMs - fromMs);
  const lost = lostIn(onsetMs, toMs);
  const gained = othersIn(responses, onsetMs, toMs) / ms - usual.others;
  if (Math.min(lost, gained) < LEAST_PART * usual.served) return false;
  /** The standard deviation of the difference between a past rate and the present one. */
  const chanceOf = (rate: number): number => Math.sqrt(rate / ms + rate / usual.ms);
  const hasRisen =
    gained >= (RISE.factor - 1) * usual.others &&
    gained >= RISE.responses / ms &&
    gained >= RISE.deviations * chanceOf(usual.others);
  const hasFallen = FALL.some(
    ({ gainedPerLost, deviations }) =>
      gained <= gainedPerLost * lost &&
      lost >= deviations * chanceOf(usual.dispersion * usual.served),
  );
  const middleMs = onsetMs + Math.round(ms / 2 / STEP_MS) * STEP_MS;
  const fellAtOnset =
    Math.min(lostIn(onsetMs, middleMs), lostIn(middleMs, toMs)) >= AT_ONSET.part * lost;
  const isFlood =
    2 * responses.sum(LIMITED, onsetMs, toMs) > gained * ms &&
    gained - lost > (FLOOD - 1) * usual.served;
  return hasRisen && hasFallen && fellAtOnset && !isFlood && goesOn(responses, usual, gained / 2);
};

/**
 * @param earliestMs the end of the previous shift
 * @param known what was usual before that one, while too little time has passed to learn it again
 */
export const findShift = (
  responses: Responses,
  earliestMs: UnixMs,
  known?: Usual,
): { readonly onsetMs: UnixMs; readonly usual: Usual } | undefined => {
  const [fromMs, toMs] = [Math.max(earliestMs, responses.oldestMs), responses.completeMs];
  // Most routes end here.
  const newest = [toMs - LASTING_MS, toMs] as const;
  if (othersIn(responses, ...newest) <= (LEAST_PART / 2) * servedIn(responses, ...newest))
    return undefined;
  const onsetMs = riseMs(responses, fromMs, toMs);
  // Scrapes spread a brief burst over up to two intervals.
  const leastMs = Math.max(LASTING_MS, 2 * responses.intervalMs + 2 * STEP_MS);
  if (onsetMs === undefined || toMs - onsetMs < leastMs) return undefined;
  if (onsetMs - fromMs < STEADY.ms)
    return known && hasShifted(responses, known, onsetMs) ? { onsetMs, usual: known } : undefined;
  if (responses.steadyRate(onsetMs) === 0) return undefined;
  const calmMs = calmUntilMs(responses, fromMs, onsetMs);
  const usual = usualIn(responses, fromMs, calmMs);
  // Traffic may have been falling all along.
  const rate = servedIn(responses, onsetMs, toMs) / (toMs - onsetMs);
  const justBefore = servedIn(responses, calmMs - AT_ONSET.beforeMs, calmMs) / AT_ONSET.beforeMs;
  const isStep = justBefore - rate >= AT_ONSET.partOfBefore * (usual.served - rate);
  return isStep && hasShifted(responses, usual, onsetMs) ? { onsetMs, usual } : undefined;
};
