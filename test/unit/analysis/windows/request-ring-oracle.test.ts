// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OPEN_BUCKETS } from '../../../../src/analysis/core/bucket-frame.ts';
import { RequestRing } from '../../../../src/analysis/windows/request-ring.ts';

const STEP = 10;

interface Sample {
  readonly t: number;
  readonly v: number;
}

/** Steps through time: mostly forward, sometimes back, sometimes far ahead. */
const samples = fc
  .array(
    fc.record({
      move: fc.oneof(
        { weight: 40, arbitrary: fc.integer({ min: 0, max: 12 }) },
        { weight: 6, arbitrary: fc.integer({ min: -100, max: 0 }) },
        { weight: 1, arbitrary: fc.integer({ min: 0, max: 900 }) },
      ),
      v: fc.integer({ min: 0, max: 1e12 }),
    }),
    { maxLength: 400, size: 'max' },
  )
  .map((moves) => {
    let t = 1_000_000;
    return moves.map(({ move, v }): Sample => {
      t += move;
      return { t, v };
    });
  });

/** The window as a plain map from bucket to values. */
class NaiveRing {
  readonly window: number;
  readonly buckets = new Map<number, number[]>();
  constructor(window: number) {
    this.window = window;
  }
  get newest(): number {
    return Math.max(...this.buckets.keys());
  }
  admits(t: number): boolean {
    const open = Math.min(OPEN_BUCKETS, this.window);
    return this.buckets.size === 0 || Math.floor(t / STEP) > this.newest - open;
  }
  dropBefore(bucket: number): void {
    for (const old of this.buckets.keys()) if (old < bucket) this.buckets.delete(old);
  }
  add(t: number, v: number): void {
    const bucket = Math.floor(t / STEP);
    this.buckets.set(bucket, [...(this.buckets.get(bucket) ?? []), v]);
    for (const old of this.buckets.keys()) {
      if (old <= this.newest - this.window) this.buckets.delete(old);
    }
  }
}

describe('RequestRing', () => {
  const totals = (ring: RequestRing, window: number): [number, number][] => {
    const series = ring.series(window);
    if (series === null) return [];
    return [...series.count].map((count, index) => [series.startMs + index * STEP, count]);
  };

  it('adds up increments per bucket, shows 0 where none were reported, and forgets on demand', async () => {
    const drops = fc.array(fc.integer({ min: 0, max: 60 }), { minLength: 1, maxLength: 6 });
    await fc.assert(
      fc.property(samples, drops, fc.integer({ min: 5, max: 90 }), (input, back, every) => {
        const ring = new RequestRing({ resolutionMs: STEP, windowBuckets: 30 });
        const naive = new NaiveRing(30);
        for (const [index, { t, v }] of input.entries()) {
          if (naive.admits(t)) {
            ring.add(t, Math.floor(v));
            naive.add(t, Math.floor(v));
          }
          if (index % every !== 0) continue;
          const bucket = naive.newest - back[index % back.length]!;
          ring.dropBefore(bucket * STEP);
          naive.dropBefore(bucket);
        }
        const shown = totals(ring, 30).filter(([, count]) => count > 0);
        const expected = [...naive.buckets]
          .map(([bucket, values]) => [bucket * STEP, values.reduce((sum, each) => sum + each, 0)])
          .filter(([, count]) => count! > 0)
          .sort(([a], [b]) => a! - b!);
        expect(shown).toEqual(expected);
      }),
      { numRuns: 150 },
    );
  });

  it('forgets what came before a time, also for buckets that open again', () => {
    const ring = new RequestRing({ resolutionMs: STEP, windowBuckets: 30 });
    for (let t = 0; t < 100; t += STEP) ring.add(t, 1);
    ring.dropBefore(55);
    expect(totals(ring, 30)).toEqual([
      [50, 1],
      [60, 1],
      [70, 1],
      [80, 1],
      [90, 1],
    ]);
    ring.add(20, 5);
    expect(totals(ring, 30).slice(0, 4)).toEqual([
      [20, 5],
      [30, 0],
      [40, 0],
      [50, 1],
    ]);
    ring.dropBefore(1_000);
    expect(ring.series(30)).toBeNull();
  });

  it('still has room for an open bucket when it moves right after it forgot', () => {
    const ring = new RequestRing({ resolutionMs: STEP, windowBuckets: 30 });
    for (let bucket = 0; bucket < 46; bucket++) ring.add(bucket * STEP, 1);
    ring.dropBefore(40 * STEP);
    ring.add(46 * STEP, 1);
    ring.add(35 * STEP, 7);
    expect(totals(ring, 30).filter(([, count]) => count > 0)).toEqual([
      [350, 7],
      [400, 1],
      [410, 1],
      [420, 1],
      [430, 1],
      [440, 1],
      [450, 1],
      [460, 1],
    ]);
  });
});
