// SPDX-License-Identifier: Apache-2.0
/**
 * A slow leak takes hours of samples to show, so a process that has just started finds none. Its verdict counts once
 * it has watched the container for as long as the recorded trend was and sees no leak, or when memory contradicts
 * that trend.
 */
import { LEAK_CLASSES } from '../../../analysis/leaks/assess.ts';
import type { Evidence } from '../../../base/domain/evidence.ts';
import { measuresOf } from '../../incidents/evidence.ts';

/** A smaller change of the memory baseline, as a share of the limit, may be noise. */
const MEASURABLE_SHARE = 0.05;
/** Windows move on by whole buckets, so even one process sees a trend become a little shorter. */
const OF_TREND = 0.9;

/** The evidence of an Incident, or the cause of a HealingAction. */
interface RecordedLeak {
  readonly measures: Readonly<Record<string, string>>;
  readonly observedAt: string;
}

/** Returns whether evidence that does not fire rests on too little to end a recorded leak. */
export const isLeakUnseen = (row: RecordedLeak | undefined, now: Evidence | null): boolean => {
  if (row === undefined || now === null || now.firing) return false;
  const then = measuresOf(row.measures);
  const { trendAgeMs = 0, floorBytes = 0, limitBytes = 0, slopeBytesPerSecond = 0 } = then;
  const { ageMs = Infinity, floorBytes: nowBytes, restartCount } = now.measures;
  if (restartCount !== then['restartCount']) return false;
  const sinceMs = now.newestSampleMs - Date.parse(row.observedAt);
  // It has missed the recorded trend and sees the growth go on, but is not sure of it yet.
  const isRelearning =
    ageMs < sinceMs + (1 - OF_TREND) * trendAgeMs &&
    (LEAK_CLASSES as ReadonlySet<string>).has(now.classification);
  if (ageMs >= OF_TREND * trendAgeMs && !isRelearning) return false;
  if (nowBytes === undefined || now.classification === 'unknown') return true;
  const [grown, measurable] = [nowBytes - floorBytes, MEASURABLE_SHARE * limitBytes];
  const expected = (slopeBytesPerSecond * sinceMs) / 1e3;
  return !(grown < expected / 2 && expected - grown > measurable);
};
