// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { FlagVariants } from '../../../../src/analysis/signals/flag-variants.ts';
import { Random } from '../../../../src/theory/series/random.ts';

/** The changes that a flag shows if it is reported every five seconds. */
const flipsOf = (reports: readonly string[]) => {
  const variants = new FlagVariants();
  return reports
    .flatMap((variant, at) => variants.note('cart', variant, 5_000 * at) ?? [])
    .filter(({ earliestMs }) => earliestMs !== undefined);
};
const times = (count: number, variant: string): string[] => Array(count).fill(variant);

describe('the variants of a flag', () => {
  it('show each time that it is switched, also to a variant that it has had', () => {
    const reports = ['off', 'on', 'off', 'on'].flatMap((variant) => times(20, variant));
    expect(flipsOf(reports)).toMatchObject([
      { from: 'off', to: 'on', earliestMs: 95_000 },
      { from: 'on', to: 'off', earliestMs: 195_000 },
      { from: 'off', to: 'on', earliestMs: 295_000 },
    ]);
  });

  it.each([0.5, 0.1, 0.02])('show a split that gives one to a share of %f only once', (share) => {
    const counts = Array.from({ length: 40 }, (_, seed) => {
      const random = new Random(seed + 1);
      const reports = Array.from({ length: 2_000 }, () => (random.uniform() < share ? 'b' : 'a'));
      return flipsOf(reports).length;
    });
    expect(counts.filter((count) => count === 1).length).toBeGreaterThanOrEqual(38);
  });

  it('stop counting if each user has another, and do not reveal values', () => {
    const flips = flipsOf(Array.from({ length: 1_000 }, (_, user) => `#${user}`));
    expect(flips).toHaveLength(7);
    expect(flips.flatMap(({ from, to }) => from ?? to ?? [])).toEqual([]);
  });
});
