// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { estimateTrend, recentTrend, type Trend } from '../../../../src/analysis/leaks/trend.ts';
import { tabulate } from '../../../../src/theory/series/element.ts';

const x = tabulate(61, (i) => i);
const trendOf = (curve: (x: number) => number) =>
  estimateTrend(
    x,
    x.map((i) => curve(i) + 0.1 * (-1) ** i),
    null,
  ) as Trend;

describe('recentTrend', () => {
  it.each([-0.005, 0.01])(
    'is nearer to the end of a curve that bends by %f than the line is',
    (bend) => {
      const whole = trendOf((i) => i + bend * i * i);
      const late = recentTrend(x, whole);
      const truth = { slope: 1 + 120 * bend, level: 60 + 3_600 * bend };
      for (const name of ['slope', 'level'] as const) {
        expect(Math.abs(late[name] - truth[name])).toBeLessThan(
          Math.abs(whole[name] - truth[name]) / 2,
        );
      }
    },
  );

  it('leaves a line as it is', () => {
    const whole = trendOf((i) => i);
    expect(recentTrend(x, whole)).toBe(whole);
  });
});
