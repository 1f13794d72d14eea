// SPDX-License-Identifier: Apache-2.0
/**
 * A leak that grows in bursts has a mean rate that says little: it stands still, and then takes what is left at once.
 * So it gets the margin of its fastest stretch. Only growth counts that rose above everything before it and was never
 * given back, which rules out garbage collection, spikes and memory that follows the load.
 */

import type { UnixMs } from '../../base/domain/clock.ts';
import { at } from '../../theory/series/element.ts';
import { median } from '../../theory/series/quantile.ts';
import type { BucketSeries } from '../core/gauge-view.ts';
import { figuresSince } from './pace.ts';

/** Share of the limit that a burst must add within one replacement time. */
const LEAST_SHARE = 0.02;
/** Share of the limit that memory must have grown by before a single burst. */
const EARLIER_SHARE = 0.05;
/** Between two bursts, growth falls below this share of both. */
const PAUSE = 0.4;
/** The later half of the bursts adds at least this share of the earlier half, or memory is levelling off. */
const KEPT_UP = 0.4;
/** Memory never falls back by more than this share of its fastest stretch, or the pauses may be noise. */
const SETBACK = 0.12;
/** Growth is even if its fastest stretch is less than this many times its mean. */
const EVEN = 1.25;
/** Samples are missing where two are more than this many usual intervals apart. */
const GAP = 2.5;
const SHORT_PAUSE_MS = 20_000;
/** The kubelet's figures and our buckets shift samples by up to this much. The trend has room for steps so small. */
const STALE_MS = 30_000;
/** The bursts have ended when there has been none for so many times the longest pause. */
const OVERDUE = 3;

/** The bursts of one container run. */
export interface Bursts {
  readonly count: number;
  /** False when they shrink. */
  readonly keepsUp: boolean;
  /** When the first began. */
  readonly fromMs: UnixMs;
  /** Without another burst, they count as ended after this moment. */
  readonly untilMs: UnixMs;
  /** The most that was added within the time that a replacement needs, see `neededMs`. */
  readonly fastestBytes: number;
  /** The growth since the second began; 0 with only one. */
  readonly repeatedBytes: number;
  readonly meanBytesPerMs: number;
  readonly points: number;
}

/** Memory over time, with the highest value up to each point and the lowest from it on. */
interface History {
  readonly x: readonly UnixMs[];
  readonly highest: readonly number[];
  readonly kept: readonly number[];
}

/** Joins windows, the finest first: a coarser one adds only what is older. */
const historyOf = (windows: readonly BucketSeries[], bornMs: UnixMs): History => {
  const x: number[] = [];
  const y: number[] = [];
  for (const window of windows) {
    const samples = figuresSince(window, bornMs);
    const untilMs = (x[0] ?? Number.POSITIVE_INFINITY) - window.stepMs;
    const older = samples.x.findLastIndex((timeMs) => timeMs <= untilMs) + 1;
    const usualMs = median(samples.x.subarray(1).map((timeMs, i) => timeMs - at(samples.x, i)));
    for (let i = older - 1; i >= 0; i -= 1) {
      const [timeMs, bytes] = [at(samples.x, i), at(samples.y, i)];
      const [nextMs = timeMs, nextBytes = bytes] = [x[0], y[0]];
      // Growth during a gap in the samples counts as even, or it would look like a burst.
      const steps = nextMs - timeMs > GAP * usualMs ? Math.round((nextMs - timeMs) / usualMs) : 1;
      for (let step = steps - 1; step >= 0; step -= 1) {
        x.unshift(timeMs + ((nextMs - timeMs) * step) / steps);
        y.unshift(bytes + ((nextBytes - bytes) * step) / steps);
      }
    }
  }
  const [highest, kept] = [[...y], [...y]];
  for (let i = 1, back = y.length - 2; i < y.length; i += 1, back -= 1) {
    highest[i] = Math.max(at(highest, i - 1), at(y, i));
    kept[back] = Math.min(at(kept, back + 1), at(y, back));
  }
  return { x, highest, kept };
};

/** For each point, the first one that is so much later, or else the last. */
const endsOf = ({ x }: History, spanMs: number): number[] => {
  let end = 0;
  return x.map((timeMs) => {
    while (end < x.length - 1 && at(x, end) < timeMs + spanMs) end += 1;
    return end;
  });
};

/** The points at which bursts begin. What grows before the first pause is the start-up. */
const startsOf = (history: History, spanMs: number, leastBytes: number): number[] => {
  const { x, highest, kept } = history;
  const starts: number[] = [];
  let steepest = leastBytes;
  /** The least growth since the last burst ended; Infinity: it has not. */
  let calmest = Number.POSITIVE_INFINITY;
  for (const [i, end] of endsOf(history, spanMs).entries()) {
    const gained = at(kept, end) - at(highest, i);
    if (gained >= leastBytes && PAUSE * gained > calmest) {
      starts.push(i);
      [calmest, steepest] = [Number.POSITIVE_INFINITY, 0];
    }
    // Across buckets that are longer than the span, a slow rise is not a burst that goes on.
    const share = Math.min(1, spanMs / (at(x, end) - at(x, i)));
    const risen = share * (at(kept, end) - at(kept, i));
    steepest = Math.max(steepest, gained);
    if (risen < PAUSE * steepest) calmest = Math.min(calmest, risen);
  }
  return starts;
};

/** By how much time the points from one on run ahead of, and lag behind, growth at an even rate. */
const spreadMs = ({ x, kept }: History, from: number, bytesPerMs: number): number => {
  const lagsMs = x.map((timeMs, i) => timeMs - at(kept, i) / bytesPerMs).slice(from);
  return Math.max(...lagsMs) - Math.min(...lagsMs);
};

/** The run in which bursts are sought. */
interface Search extends Readonly<Record<'bornMs' | 'limitBytes' | 'neededMs', number>> {
  /** Its template has leaked before, so short pauses count, and a burst need only exceed what garbage collection frees. */
  readonly isExpected?: boolean;
}

/** Finds the bursts in which a container's memory keeps growing; `null`: it does not grow that way. */
export const findBursts = (
  windows: readonly BucketSeries[],
  { bornMs, limitBytes, neededMs, isExpected = false }: Search,
): Bursts | null => {
  const history = historyOf(windows, bornMs);
  const { x, highest, kept } = history;
  const setbacks = highest.map((high, i) => high - at(kept, i));
  // No pause is shorter than the time between two samples, or even growth would be one burst after another.
  const shortPauseMs = Math.max(SHORT_PAUSE_MS, (x.at(-1) ?? 0) - (x.at(-2) ?? 0));
  const leastBytes = LEAST_SHARE * limitBytes;
  const starts = isExpected
    ? startsOf(history, shortPauseMs, leastBytes + Math.max(0, ...setbacks))
    : startsOf(history, neededMs / 2, leastBytes);
  if (starts.length === 0) return null;
  const [first, last] = [at(starts, 0), x.length - 1];
  const grown = (from: number, to: number): number => at(kept, to) - at(kept, from);
  // A first rise after a flat start may be the onset of even growth, or of a wave.
  if (starts.length === 1 && grown(0, first) < EARLIER_SHARE * limitBytes) return null;
  const middle = at(starts, starts.length >> 1);
  const gains = endsOf(history, neededMs).map((end, i) => at(kept, end) - at(highest, i));
  const fastestBytes = Math.max(...gains.slice(first));
  if (!(isExpected || Math.max(...setbacks.slice(first)) < SETBACK * fastestBytes)) return null;
  const lastedMs = at(x, last) - at(x, first);
  const meanBytesPerMs = grown(first, last) / lastedMs;
  // Stale samples make short pauses in even growth too, which the trend predicts better.
  const isEven =
    (lastedMs > 2 * neededMs && fastestBytes < EVEN * meanBytesPerMs * neededMs) ||
    (starts.length > 1 && spreadMs(history, first, meanBytesPerMs) <= STALE_MS);
  if (isExpected && isEven) return null;
  const pausesMs = starts.map((start, i) => at(x, start) - at(x, starts[i - 1] ?? 0));
  return {
    count: starts.length,
    keepsUp: grown(middle, last) >= KEPT_UP * grown(first, middle),
    fromMs: at(x, first),
    untilMs: at(x, at(starts, starts.length - 1)) + OVERDUE * Math.max(...pausesMs),
    fastestBytes,
    repeatedBytes: grown(starts[1] ?? last, last),
    meanBytesPerMs,
    points: x.length - first,
  };
};
