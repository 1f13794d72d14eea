// SPDX-License-Identifier: Apache-2.0
/** Fits one line to the newest samples, for leaks that end before a trend is confirmed, or outrun their trend. */
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import { MIN_T_STATISTIC, type Pace, type RecentMemory } from './pace.ts';

/** Both halves of a rise have this fraction of its slope, or it is a jump or a warm-up. */
const EVEN = 0.6;
const MIN_POINTS = 5;

/** Returns the index of the sample from which a steady rise would be a leak; negative if there is none. */
type Stretch = (memory: RecentMemory) => number;

/** No program should run above `share` of its limit. The stretch is `length` times the needed time. */
const LATEST = { share: 0.96, length: 1.5, points: 8 };

/** The last minutes of a proven leak, or of any memory at a new high just below the limit. */
const latest: Stretch = ({ x, gauge, limitBytes, neededMs, isProven, usualHighBytes }) => {
  if (!(isProven || gauge.newestValue > LATEST.share * limitBytes)) return -1;
  if (gauge.newestValue < usualHighBytes()) return -1;
  const fromMs = at(x, x.length - 1) - LATEST.length * neededMs;
  const from = x.findLastIndex((timeMs) => timeMs <= fromMs);
  return Math.min(from, x.length - LATEST.points);
};

/** The slope must be `straight` times its standard error, and the newest samples must keep `kept` of it. */
const YOUNG = { maxSamples: 11, loadingMs: 20_000, leastMs: 230_000, straight: 15, kept: 0.9 };

/** The whole of a run that has too few samples for a trend, if it is a straight line. */
const young: Stretch = ({ x, y, gauge, startedAtMs }) => {
  const from = x.findIndex((timeMs) => timeMs >= startedAtMs + YOUNG.loadingMs);
  if (gauge.samples > YOUNG.maxSamples || from < 0 || x.length - from < MIN_POINTS) return -1;
  // The first samples of a long-running container may be one tooth of a sawtooth.
  const seenMs = at(x, x.length - 1) - at(x, from);
  if (seenMs < Math.max(YOUNG.leastMs, at(x, from) - startedAtMs)) return -1;
  const { slope, slopeError } = fitLine(x, y, from);
  const keepsUp = fitLine(x, y, x.length - 3).slope > YOUNG.kept * slope;
  return keepsUp && slope > YOUNG.straight * slopeError ? from : -1;
};

/** The rise adds `share` of the limit. Growth before it was at most `faster` times as fast, unlike in a warm-up. */
const LARGE = { share: 0.3, leastMs: 150_000, startingMs: 120_000, faster: 1.2 };

/** A large gain, half of it above all earlier peaks, which is neither garbage nor noise. */
const large: Stretch = ({ x, y, gauge, startedAtMs, limitBytes, usualHighBytes }) => {
  const riseBytes = LARGE.share * limitBytes;
  const from = Math.min(
    y.findLastIndex((bytes) => bytes <= gauge.newestValue - riseBytes),
    x.findLastIndex((timeMs) => timeMs <= gauge.newestSampleMs - LARGE.leastMs),
    x.length - MIN_POINTS,
  );
  if (from < 0 || at(x, from) < startedAtMs + LARGE.startingMs) return -1;
  const { slope } = fitLine(x, y, from);
  if (at(y, from) - at(y, 0) > LARGE.faster * slope * (at(x, from) - at(x, 0))) return -1;
  const earlierBytes = Math.max(usualHighBytes(), ...y.subarray(0, from));
  return gauge.newestValue < earlierBytes + riseBytes / 2 ? -1 : from;
};

export const steadyRises = (memory: RecentMemory): Pace[] =>
  [latest, young, large].flatMap((stretch) => {
    const from = stretch(memory);
    if (from < 0) return [];
    const { gauge, limitBytes, nowMs } = memory;
    const [x, y] = [memory.x.subarray(from), memory.y.subarray(from)];
    const { slope, slopeError, intercept } = fitLine(x, y);
    const half = x.length >> 1;
    const slower = Math.min(fitLine(x, y, 0, half + 1).slope, fitLine(x, y, half).slope);
    if (!(slope > MIN_T_STATISTIC * slopeError && slower > EVEN * slope)) return [];
    // The line would overshoot a cache that has just become full, and it is a peak that ends a leak.
    const peakBytes = Math.max(...y) + slope * (nowMs - gauge.newestSampleMs);
    const floorBytes = Math.min(intercept + slope * nowMs, peakBytes);
    const leftMs = Math.max(0, limitBytes - peakBytes) / slope;
    return { bytesPerMs: slope, fromMs: at(x, 0), floorBytes, points: x.length, leftMs };
  });
