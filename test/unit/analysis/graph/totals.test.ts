// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { TOTAL_BOUNDS_MS, Totals } from '../../../../src/analysis/graph/totals.ts';

it('counts a duration in the first bucket whose bound it does not exceed', () => {
  const totals = new Totals();
  const near = TOTAL_BOUNDS_MS.flatMap((ms) => [-1, 0, 1].map((ns) => 1e6 * ms + ns));
  for (const durationNs of [0, 1, ...near, 1e18]) {
    totals.begin(0, 1);
    totals.add(0, durationNs, 1);
    const expected = TOTAL_BOUNDS_MS.filter((ms) => 1e6 * ms < durationNs).length;
    expect(totals.get(0).buckets.indexOf(1)).toBe(expected);
  }
});
