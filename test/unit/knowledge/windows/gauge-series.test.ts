// SPDX-License-Identifier: Apache-2.0
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { BucketSeries } from '../../../../src/knowledge/view.ts';
import { GaugeRing } from '../../../../src/knowledge/windows/bucket-ring.ts';
import { GaugeSeries } from '../../../../src/knowledge/windows/gauge-series.ts';

const SPEC = { resolutionMs: 10_000, windowBuckets: 180 };
/** Five minutes, and the bucket that has begun. */
const OPEN = 31;

const filled = ({ startMs, stepMs, count, min, p30, median, max }: BucketSeries) =>
  Array.from(count, (samples, at) => ({
    ...{ samples, timeMs: startMs + at * stepMs },
    figures: [min[at], p30[at], median[at], max[at]],
  })).filter(({ samples }) => samples > 0);

/** Samples at one pace, of which every ninth comes late. */
const stretch = fc.record({
  count: fc.integer({ min: 1, max: 200 }),
  apartMs: fc.constantFrom(3_000, 10_000, 14_000, 15_000, 30_000, 700_000),
  lateMs: fc.integer({ min: 0, max: 330_000 }),
});

const offer = (series: GaugeSeries, ring: GaugeRing, timeMs: number, value: number): void => {
  const fate = series.add(timeMs, value);
  if (fate !== 'contradiction') expect(fate === 'accepted').toBe(ring.admits(timeMs));
  if (fate === 'accepted') ring.add(timeMs, value);
};

describe('GaugeSeries', () => {
  it('takes and shows what a ring does that is always kept, whatever the pace', () => {
    fc.assert(
      fc.property(fc.array(stretch, { maxLength: 4 }), (stretches) => {
        const series = new GaugeSeries(new Map([[SPEC.resolutionMs, SPEC.windowBuckets]]));
        const ring = new GaugeRing(SPEC, OPEN);
        let nowMs = 1e12;
        let value = 0;
        for (const { count, apartMs, lateMs } of stretches) {
          for (let index = 0; index < count; index += 1) {
            nowMs += apartMs;
            value += 1;
            offer(series, ring, value % 9 === 0 ? nowMs - lateMs : nowMs, value);
          }
          expect(filled(series.view(SPEC)!.buckets)).toEqual(
            filled(ring.series(SPEC.windowBuckets)!),
          );
        }
      }),
    );
  });
});
