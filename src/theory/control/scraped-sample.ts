// SPDX-License-Identifier: Apache-2.0
/**
 * Makes a sample from the counters of a proxy. Its periods are whole scrape intervals: two periods within one interval
 * would have the same mean duration, and hide how fast the wait grows.
 */
import type { QueueSample } from './queue-sample.ts';

/** The requests that one pod of a proxy counted between two scrapes, whose times are in seconds. */
export type ScrapedInterval = Readonly<
  Record<'from' | 'to' | 'served' | 'failed' | 'seconds', number>
>;

/** Enough for two periods of the longest sample, at a scrape every second. */
export const KEPT_INTERVALS = 20;
/** A pod that is this many intervals behind the others has gone. */
const GONE_INTERVALS = 2.5;

type Periods = NonNullable<QueueSample['callers']>;

const endOf = (intervals: readonly ScrapedInterval[]): number => intervals.at(-1)?.to ?? 0;

/**
 * Each pod is read up to its own last scrape. `null`: there is none.
 * @param pods the intervals of each, oldest first
 * @param wantedSeconds the length of a period, which is rounded to whole intervals
 * @param arrived when the last of them was received
 */
export const scrapedSample = (
  pods: readonly (readonly ScrapedInterval[])[],
  wantedSeconds: number,
  arrived: number,
): Periods | null => {
  const last = pods.flatMap((intervals) => intervals.at(-1) ?? []);
  if (last.length === 0) return null;
  const interval = Math.max(1, Math.min(...last.map(({ from, to }) => to - from)));
  const seconds = interval * Math.max(1, Math.round(wantedSeconds / interval));
  const newestTo = Math.max(...last.map(({ to }) => to));
  const present = pods.filter((each) => newestTo - endOf(each) <= GONE_INTERVALS * interval);
  const ended = (ago: number) => {
    const sum = { served: 0, failed: 0, seconds: 0, callSeconds: 0 };
    for (const intervals of present) {
      const end = endOf(intervals) - ago;
      for (const each of intervals) {
        const overlap = Math.min(end, each.to) - Math.max(end - seconds, each.from);
        const share = overlap > 0 ? overlap / (each.to - each.from) : 0;
        sum.served += share * each.served;
        sum.failed += share * each.failed;
        sum.seconds += share * each.seconds;
      }
    }
    return sum;
  };
  const delaySeconds = arrived - newestTo + interval;
  return { newest: ended(0), previous: ended(seconds), seconds, delaySeconds };
};

/** The sample of a workload whose pods report nothing. They are taken to share the requests evenly. */
export const asOnlySample = (periods: Periods, readyPods: number): QueueSample => ({
  ...periods,
  weight: 1,
  busiest:
    Math.min(periods.newest.seconds, periods.previous.seconds) /
    periods.seconds /
    Math.max(1, readyPods),
  active: null,
  isProxied: false,
  callers: null,
});
