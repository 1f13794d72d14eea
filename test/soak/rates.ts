// SPDX-License-Identifier: Apache-2.0
/** The recorded failure rates, and the test of whether a run is worse than they are. */
import { readFileSync, writeFileSync } from 'node:fs';
import { Random } from '../../src/theory/series/random.ts';
import type { Suite } from './suites.ts';

const FILE = new URL('./rates.json', import.meta.url);
/** `make soak` makes about 200 different comparisons, so chance alone fails at most 4 % of its runs. */
const SIGNIFICANCE = 0.0002;
const SHUFFLES = 100_000;

/** For one rate, the number of episodes with each result, which is written as `failed/checked`. */
export type Sample = Readonly<Record<string, number>>;

export interface Rates {
  readonly from: number;
  readonly episodes: number;
  /** By oracle, and then by `all`, `clear` or the name of a part. */
  readonly oracles: Readonly<Record<string, Readonly<Record<string, Sample>>>>;
  /** By oracle, the seeds with a case that did not pass. `--recorded` needs them. */
  readonly missedSeeds?: Readonly<Record<string, readonly number[]>>;
}

/** A suite has rates of its own with `--no-resize`. */
export type RatesName = Suite | `${Suite}-no-resize`;

export const readRates = (): Partial<Record<RatesName, Rates>> =>
  JSON.parse(readFileSync(FILE, 'utf8'));

export const recordRates = (suite: RatesName, rates: Rates): void =>
  writeFileSync(FILE, `${JSON.stringify({ ...readRates(), [suite]: rates }, null, 2)}\n`);

const episodesOf = (sample: Sample) =>
  Object.entries(sample).flatMap(([result, count]) => {
    const [failed = 0, checked = 0] = result.split('/').map(Number);
    return Array.from({ length: count }, () => ({ failed, checked }));
  });

export const totalOf = (sample: Sample) =>
  episodesOf(sample).reduce(
    (sum, each) => ({ failed: sum.failed + each.failed, checked: sum.checked + each.checked }),
    { failed: 0, checked: 0 },
  );

/**
 * A one-sided permutation test. If nothing has changed, each episode could as well have been in the other sample.
 * Whole episodes are shuffled, because one cause often fails several checks of an episode. The record is shuffled
 * too, because it is only a sample: no failure in it does not mean a rate of zero.
 */
export const isWorse = (fresh: Sample, recorded: Sample, significance = SIGNIFICANCE): boolean => {
  const [now, before] = [totalOf(fresh), totalOf(recorded)];
  const [allFailed, allChecked] = [now.failed + before.failed, now.checked + before.checked];
  // Failures beyond the pooled rate, scaled to whole numbers so that ties are exact.
  const excessOf = ({ failed, checked }: typeof now): number =>
    failed * allChecked - checked * allFailed;
  const own = episodesOf(fresh);
  const pool = [...own, ...episodesOf(recorded)].map(excessOf);
  const random = new Random(1);
  // The observed split counts as one of the shuffles.
  let asBad = 1;
  for (let shuffle = 1; shuffle < SHUFFLES; shuffle += 1) {
    let excess = 0;
    for (let at = 0; at < own.length; at += 1) {
      const other = Math.floor(random.between(at, pool.length));
      const drawn = pool[other]!;
      pool[other] = pool[at]!;
      pool[at] = drawn;
      excess += drawn;
    }
    if (excess >= excessOf(now)) asBad += 1;
    if (asBad > significance * SHUFFLES) return false;
  }
  return true;
};
