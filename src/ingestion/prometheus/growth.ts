// SPDX-License-Identifier: Apache-2.0
/** Subtracts the totals of one scrape from those of the next. */
import type { Labels } from './source.ts';

/** The part of a source that a value is, or the upper bound of its bucket. */
export type Part = string | number;

/** One series of a target. */
export interface Series {
  readonly labels: Labels;
  /** The level, the total, or what the counter grew by. */
  readonly values: ReadonlyMap<Part, number>;
}

/** The series of a target, by the labels that tell them apart. */
export type ScrapedSeries = ReadonlyMap<string, Scraped>;

/** One series as Prometheus returned it. */
export interface Scraped extends Series {
  /** The totals of each bucket whose bound is written in several ways, by spelling. */
  readonly spellings?: ReadonlyMap<number, ReadonlyMap<string, number>> | undefined;
}

/** The totals of a target, by series. */
export type Totals = ReadonlyMap<string, Omit<Scraped, 'labels'>>;

/** Exporters estimate the sum, or round the durations in it. */
const SUM_TOLERANCE = 1.25;

/** Prometheus 3 writes `1.0` where Prometheus 2 writes `1`, and some exporters write the nearest 32-bit number. */
export const boundOf = (le = ''): number =>
  /^\+?inf/i.test(le) ? Number.POSITIVE_INFINITY : Number(Number(le).toPrecision(7));

/**
 * Picks one total for each bucket. Prometheus repeats a spelling that is no longer written for five minutes, and two of
 * its replicas may each write their own. So the right total is the largest of those that have changed.
 */
export const withLiveSpellings = (scraped: Scraped, before?: Omit<Scraped, 'labels'>): Scraped => {
  if (scraped.spellings === undefined) return scraped;
  const values = new Map(scraped.values);
  const all = values.get(Number.POSITIVE_INFINITY) ?? Number.POSITIVE_INFINITY;
  for (const [bound, spellings] of scraped.spellings) {
    const last = before?.values.get(bound);
    const changed = [...spellings]
      .filter(([le, total]) => total !== (before?.spellings?.get(bound)?.get(le) ?? last))
      .map(([, total]) => total)
      .filter((total) => total <= all || bound === Number.POSITIVE_INFINITY);
    const total = changed.length > 0 ? Math.max(...changed) : last;
    if (total === undefined) values.delete(bound);
    else values.set(bound, total);
  }
  return { ...scraped, values };
};

/** Returns whether the buckets hold longer durations than the sum allows, as when some are no longer written. */
const exceedsSum = ({ values }: Series): boolean => {
  const bounds = [...values.keys()].filter((part) => typeof part === 'number');
  let [least, lowerBound, below] = [0, 0, 0];
  for (const bound of bounds.sort((a, b) => a - b)) {
    const upTo = Math.max(below, values.get(bound) ?? 0);
    least += lowerBound * (upTo - below);
    [lowerBound, below] = [bound, upTo];
  }
  const sum = values.get('sum') ?? 0;
  return sum > 0 && least > SUM_TOLERANCE * sum;
};

/** What the counters grew by; negative where one fell. A series that is new in a known target counts whole. */
export const growthOf = (series: ScrapedSeries, before: Totals): ReadonlyMap<string, Series> =>
  new Map(
    [...series].map(([key, { labels, values }]) => {
      const known = before.get(key)?.values;
      const grown = new Map<Part, number>();
      for (const [part, total] of values) {
        const last = known?.get(part);
        // A bucket that was not read last time has counted all along.
        if (typeof part === 'string' || known === undefined || last !== undefined)
          grown.set(part, total - (last ?? 0));
      }
      return [key, { labels, values: grown }];
    }),
  );

/** Leaves out all buckets if those of one series are unknown or wrong: the others would be no fair sample. */
export const withSoundBuckets = (grown: ReadonlyMap<string, Series>, of: Totals): Series[] => {
  const isUnsound = ([key, each]: readonly [string, Series]): boolean =>
    exceedsSum(each) || (of.get(key)?.values.has(Infinity) === true && !each.values.has(Infinity));
  if (![...grown].some(isUnsound)) return [...grown.values()];
  return [...grown.values()].map(({ labels, values }) => ({
    labels,
    values: new Map([...values].filter(([part]) => typeof part === 'string')),
  }));
};

/** Calls `test` with each total that can only grow. A sum can also fall, by rounding or a negative duration. */
export const someCounter = (
  totals: Totals,
  test: (value: number, key: string, part: Part) => boolean,
): boolean => {
  for (const [key, { values }] of totals)
    for (const [part, value] of values) if (part !== 'sum' && test(value, key, part)) return true;
  return false;
};

/** A series that is missing once must not count whole when it is back. */
export const withMissing = (series: ScrapedSeries, before: Totals): Totals => {
  const missing = [...before].filter(([key]) => !series.has(key)).slice(-2 * series.size - 16);
  return new Map([...missing, ...totalsOf(series)]);
};

/** Drops the labels, which are large. */
export const totalsOf = (series: ScrapedSeries): Totals =>
  new Map([...series].map(([key, { values, spellings }]) => [key, { values, spellings }]));
