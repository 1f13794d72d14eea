// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { ratioChart } from '../../../bench/ingest/chart.ts';
import type { Row } from '../../../bench/ingest/rows.ts';

const row = (id: string, value: number, goal: number | null, unit = 'x pdata'): Row => ({
  id: `ingest.${id}`,
  value,
  unit,
  goal,
  better: 'higher',
});

const bars = (svg: string) =>
  [...svg.matchAll(/width="([\d.]+)" height="14" fill="(#\w+)"/g)].map(([, width, colour]) => ({
    width: Number(width),
    colour,
  }));

describe('ratioChart', () => {
  it('draws bars in proportion, coloured by the verdict, and only ratios', () => {
    const svg = ratioChart(
      [row('a', 3, 1.5), row('b', 1, 1.5), row('c', 1.5, null), row('d', 900, 1_000, 'MiB')],
      'conditions <of> the run',
    );
    const [a, b, c, ...others] = bars(svg);
    expect(others).toEqual([]);
    expect(a!.width / b!.width).toBeCloseTo(3, 1);
    expect(a!.width / c!.width).toBeCloseTo(2, 1);
    expect(new Set([a!.colour, b!.colour, c!.colour]).size).toBe(3);
    expect(svg).toContain('conditions &lt;of&gt; the run');
    expect(svg).not.toContain('>d<');
    expect(svg.match(/stroke-width="2"/g)).toHaveLength(2);
  });
});
