// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { BucketSeries } from '../../../../src/analysis/core/gauge-view.ts';
import { sampleCap } from '../../../../src/analysis/windows/bucket-sample.ts';
import { GaugeSeries } from '../../../../src/analysis/windows/gauge-series.ts';

/** Each is open for five minutes, and the bucket that has begun. */
const FINE = { resolutionMs: 10_000, windowBuckets: 180, open: 31 };
const COARSE = { resolutionMs: 300_000, windowBuckets: 40, open: 2 };

const specsOf = (...windows: readonly (typeof FINE)[]) =>
  new Map(windows.map(({ resolutionMs, windowBuckets }) => [resolutionMs, windowBuckets]));

const type7 = (values: readonly number[], p: number): number => {
  const sorted = [...values].sort((a, b) => a - b);
  const place = (sorted.length - 1) * p;
  const low = sorted[Math.floor(place)]!;
  const high = sorted[Math.ceil(place)]!;
  return low + (high - low) * (place - Math.floor(place));
};

const expectBucket = (
  series: BucketSeries,
  index: number,
  values: readonly number[],
  open: number,
): void => {
  expect(series.count[index]).toBe(values.length);
  if (values.length === 0) {
    for (const column of [series.min, series.p30, series.median, series.max]) {
      expect(column[index]).toBeNaN();
    }
    return;
  }
  expect(series.min[index]).toBe(Math.fround(Math.min(...values)));
  expect(series.max[index]).toBe(Math.fround(Math.max(...values)));
  if (values.length > sampleCap(open)) return;
  const expectNear = (found: number, expected: number): void =>
    expect(Math.abs(found - expected)).toBeLessThanOrEqual(2 ** -22 * Math.max(...values));
  expectNear(series.p30[index]!, type7(values, 0.3));
  expectNear(series.median[index]!, type7(values, 0.5));
};

/** Samples at one pace, of which every ninth comes late. */
const stretch = fc.record({
  count: fc.integer({ min: 1, max: 200 }),
  apartMs: fc.constantFrom(3_000, 10_000, 14_000, 15_000, 30_000, 700_000),
  lateMs: fc.integer({ min: 0, max: 330_000 }),
});

const expectWindow = (
  series: GaugeSeries,
  taken: ReadonlyMap<number, number>,
  window: typeof FINE,
): void => {
  const plain = Map.groupBy(taken, ([timeMs]) => Math.floor(timeMs / window.resolutionMs));
  const newest = Math.max(...plain.keys());
  const first = Math.min(
    ...[...plain.keys()].filter((each) => each > newest - window.windowBuckets),
  );
  const { buckets } = series.view(window)!;
  expect([buckets.startMs, buckets.length]).toEqual([
    first * window.resolutionMs,
    newest - first + 1,
  ]);
  for (let index = 0; index < buckets.length; index += 1) {
    const values = (plain.get(first + index) ?? []).map(([, value]) => value);
    expectBucket(buckets, index, values, window.open);
  }
};

const offer = (series: GaugeSeries, taken: Map<number, number>, timeMs: number): void => {
  if (taken.has(timeMs)) return;
  const bucketOf = (ms: number): number => Math.floor(ms / FINE.resolutionMs);
  const isOpen = bucketOf(timeMs) > bucketOf(Math.max(...taken.keys())) - FINE.open;
  const value = 4_096 * ((taken.size * 7_919) % 100_003);
  expect(series.add(timeMs, value)).toBe(isOpen ? 'accepted' : 'late');
  if (isOpen) taken.set(timeMs, value);
};

/** A thousand samples from time 0 on, each with its number as its value. */
const counting = (apartMs: number): GaugeSeries => {
  const series = new GaugeSeries(specsOf(FINE));
  for (let index = 0; index < 1_000; index += 1) series.add(index * apartMs, index);
  return series;
};

describe('GaugeSeries', () => {
  it('takes and shows what a plain map of all samples does, whatever their pace and order', async () => {
    await fc.assert(
      fc.property(fc.array(stretch, { maxLength: 5 }), (stretches) => {
        const series = new GaugeSeries(specsOf(FINE, COARSE));
        const taken = new Map<number, number>();
        let nowMs = 1e12;
        for (const { count, apartMs, lateMs } of stretches) {
          for (let index = 1; index <= count; index += 1) {
            nowMs += apartMs;
            offer(series, taken, index % 9 === 0 ? nowMs - lateMs : nowMs);
          }
          expectWindow(series, taken, FINE);
          expectWindow(series, taken, COARSE);
        }
      }),
    );
  });

  it('shows only the newest buckets when a shorter window is asked for', () => {
    const { buckets } = counting(10_000).view({ ...FINE, windowBuckets: 3 })!;
    expect([buckets.startMs, ...buckets.min]).toEqual([9_970_000, 997, 998, 999]);
  });

  it('estimates percentiles from a uniform sample when a bucket overflows, the same at each look', () => {
    const series = counting(10);
    const { buckets } = series.view(FINE)!;
    expect([...buckets.count, ...buckets.min, ...buckets.max]).toEqual([1_000, 0, 999]);
    // Two standard errors of a quantile of 16 uniform draws: 2 * sqrt(p(1-p)/16) * 1000.
    expect(Math.abs(buckets.median[0]! - 500)).toBeLessThan(250);
    expect(Math.abs(buckets.p30[0]! - 300)).toBeLessThan(230);
    expect(series.view(FINE)!.buckets).toEqual(buckets);
  });

  it('begins a window that is asked for later with its first whole bucket', () => {
    const series = counting(10_000);
    series.adopt(specsOf(FINE, COARSE));
    for (let index = 1_000; index < 1_200; index += 1) {
      const { buckets } = series.view(COARSE)!;
      expect([buckets.min[0], buckets.count[0]]).toEqual([900, 30]);
      series.add(index * 10_000, index);
    }
  });
});
