// SPDX-License-Identifier: Apache-2.0
/** A reader that asks more often than its source looks sends figures again, each time as of now. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { GaugeSeries } from '../../../../src/analysis/windows/gauge-series.ts';

const START = 1_700_000_010_000;
const SPEC = { resolutionMs: 15_000, windowBuckets: 90 };
const INTERVAL = 10_000;
const MIB = 2 ** 20;

/** What a kubelet told of a leaking container through a Collector, every 10 s, in MiB. */
const TOLD = [
  20.3, 30.75, 41.9, 41.9, 66.07, 79.18, 79.18, 96.97, 112.77, 112.77, 135.93, 152.34, 165.35,
  165.35, 180.81, 194.15, 207.56, 222.75, 222.75, 238.49,
];

const timeOf = (index: number): number => START + index * INTERVAL;

const series = (values: readonly (number | null)[]): GaugeSeries => {
  const made = new GaugeSeries(new Map([[SPEC.resolutionMs, SPEC.windowBuckets]]));
  for (const [index, value] of values.entries()) {
    if (value !== null) expect(made.add(timeOf(index), value)).toBe('accepted');
  }
  return made;
};

/** The buckets as plain numbers; empty ones at the end do not count. */
const bucketsOf = (made: GaugeSeries) => {
  const view = made.view(SPEC);
  if (view === null) return null;
  const { startMs, count, min, max, median } = view.buckets;
  const filled = [...count].flatMap((number, i) =>
    number === 0 ? [] : [[startMs + i * SPEC.resolutionMs, number, min[i], max[i], median[i]]],
  );
  return { filled, samples: view.samples, newestValue: view.newestValue };
};

/** Keeps the first telling of each figure. */
const firstOnly = (values: readonly number[]): readonly (number | null)[] =>
  values.map((value, i) => (value === values[i - 1] ? null : value));

describe('a repeated value', () => {
  it('of a real kubelet is no new sample', () => {
    const bytes = TOLD.map((mebibytes) => mebibytes * MIB);
    const made = series(bytes);
    expect(made.view(SPEC)?.samples).toBe(TOLD.length - 5);
    expect(bucketsOf(made)).toEqual(bucketsOf(series(firstOnly(bytes))));
    expect(made.since(timeOf(9))).toMatchObject({ count: 8 });
  });

  it('never counts, whatever the source sees and when it looks', async () => {
    const looks = fc.array(fc.tuple(fc.integer({ min: 1, max: 1e9 }), fc.boolean()), {
      minLength: 1,
      maxLength: 60,
    });
    await fc.assert(
      fc.property(looks, (figures) => {
        // A figure differs from the one before it, and is told once or twice.
        const told = figures.flatMap(([figure, isTwice], i) => {
          const value = figure * 2 + (i % 2);
          return isTwice ? [value, value] : [value];
        });
        const made = series(told);
        expect(bucketsOf(made)).toEqual(bucketsOf(series(firstOnly(told))));
        expect(made.view(SPEC)?.newestSampleMs).toBe(timeOf(told.length - 1));
      }),
    );
  });

  it('keeps the series fresh, and a figure that stays is told by every other sample', () => {
    const made = series(new Array<number>(30).fill(50 * MIB));
    const view = made.view(SPEC);
    expect(view?.newestSampleMs).toBe(timeOf(29));
    expect(view?.samples).toBe(15);
    expect(view?.sampleIntervalMs).toBe(2 * INTERVAL);
    expect(made.since(timeOf(27))).toMatchObject({ count: 1, newestMs: timeOf(29) });
    expect(made.at(timeOf(15))).toBe(50 * MIB);
  });

  it('that comes again by a retry is a duplicate, and another value at its time contradicts', () => {
    const made = series([1, 2, 2]);
    expect(made.add(timeOf(2), 2)).toBe('duplicate');
    expect(made.add(timeOf(2), 3)).toBe('contradiction');
    expect(made.add(timeOf(3), 3)).toBe('accepted');
    expect(made.view(SPEC)?.samples).toBe(3);
  });

  it('says nothing about another life', () => {
    const made = series([5, 5]);
    made.beginRun(timeOf(2));
    expect(made.view(SPEC)).toBeNull();
    expect(made.add(timeOf(2), 5)).toBe('accepted');
    expect(made.view(SPEC)?.samples).toBe(1);
  });
});
