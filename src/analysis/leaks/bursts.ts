// SPDX-License-Identifier: Apache-2.0
/**
 * Finds leaks that grow in bursts. Their mean rate is misleading: memory stays flat, then uses the remaining headroom
 * at once. So the margin comes from the fastest stretch. Only growth that set a new high and was never freed counts,
 * which rules out garbage collection, spikes and memory that follows the load.
 */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at } from '../../theory/series/element.ts';
import { median } from '../../theory/series/quantile.ts';
import type { BucketSeries } from '../core/gauge-view.ts';
import { samplesSince } from './pace.ts';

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
/** Kubelet sampling and our buckets shift samples by up to this much. The trend analysis handles steps this small. */
const STALE_MS = 30_000;
/** The bursts have ended after this multiple of the longest pause without one. */
const OVERDUE = 3;

export interface Bursts {
  readonly count: number;
  /** False when they shrink. */
  readonly keepsUp: boolean;
  readonly fromMs: UnixMs;
  /** Without another burst, they count as ended after this moment. */
  readonly untilMs: UnixMs;
  /** The largest growth within the time that a replacement needs (`neededMs`). */
  readonly fastestBytes: number;
  /** Growth since the second burst began; 0 with only one. */
  readonly repeatedBytes: number;
  readonly meanBytesPerMs: number;
  readonly points: number;
}

/** For each time `x`: the maximum up to that point (`highest`) and the minimum from it on (`kept`). */
interface MemoryHistory {
  readonly x: readonly UnixMs[];
  readonly highest: readonly number[];
  readonly kept: readonly number[];
}

/** Joins windows, finest first. A coarser window contributes only older samples. */
const historyOf = (windows: readonly BucketSeries[], bornMs: UnixMs): MemoryHistory => {
  const x: number[] = [];
  const y: number[] = [];
  for (const window of windows) {
    const samples = samplesSince(window, bornMs);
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

/** For each point, the index of the first point at least `spanMs` later, or else of the last point. */
const endsOf = ({ x }: MemoryHistory, spanMs: number): number[] => {
  let end = 0;
  return x.map((timeMs) => {
    while (end < x.length - 1 && at(x, end) < timeMs + spanMs) end += 1;
    return end;
  });
};

/** The indexes at which bursts begin. Growth before the first pause counts as start-up. */
const startsOf = (history: MemoryHistory, spanMs: number, leastBytes: number): number[] => {
  const { x, highest, kept } = history;
  const starts: number[] = [];
  let steepest = leastBytes;
  /** The smallest growth since the last burst ended; Infinity while it lasts. */
  let slowest = Number.POSITIVE_INFINITY;
  for (const [i, end] of endsOf(history, spanMs).entries()) {
    const gained = at(kept, end) - at(highest, i);
    if (gained >= leastBytes && PAUSE * gained > slowest) {
      starts.push(i);
      [slowest, steepest] = [Number.POSITIVE_INFINITY, 0];
    }
    // Scale to the span, so that a slow rise across long buckets does not look like a continuing burst.
    const share = Math.min(1, spanMs / (at(x, end) - at(x, i)));
    const risen = share * (at(kept, end) - at(kept, i));
    steepest = Math.max(steepest, gained);
    if (risen < PAUSE * steepest) slowest = Math.min(slowest, risen);
  }
  return starts;
};

/** The range of time by which the points from `from` on lead or lag constant growth. */
const spreadMs = ({ x, kept }: MemoryHistory, from: number, bytesPerMs: number): number => {
  const lagsMs = x.map((timeMs, i) => timeMs - at(kept, i) / bytesPerMs).slice(from);
  return Math.max(...lagsMs) - Math.min(...lagsMs);
};

interface BurstSearch extends Readonly<Record<'bornMs' | 'limitBytes' | 'neededMs', number>> {
  /** The template leaked before: short pauses count, and a burst need only exceed what garbage collection frees. */
  readonly isExpected?: boolean;
}

export const findBursts = (
  windows: readonly BucketSeries[],
  { bornMs, limitBytes, neededMs, isExpected = false }: BurstSearch,
): Bursts | null => {
  const history = historyOf(windows, bornMs);
  const { x, highest, kept } = history;
  const setbacks = highest.map((high, i) => high - at(kept, i));
  // A pause must be at least one sample interval, or steady growth would look like a series of bursts.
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
