// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { PackedBuckets } from '../../../../src/analysis/windows/packed-buckets.ts';
import { Random } from '../../../../src/theory/series/random.ts';

const WINDOW = 30;

const row = fc.record({
  later: fc.constantFrom(1, 1, 1, 1, 2, 7, 1e9),
  count: fc.integer({ min: 1 }),
  figures: fc.float32Array({ minLength: 4, maxLength: 4 }),
});

describe('PackedBuckets', () => {
  it('gives back every figure of a sliding window as it came, within its bound', async () => {
    await fc.assert(
      fc.property(fc.array(row, { maxLength: 100, size: 'max' }), (rows) => {
        const packed = new PackedBuckets();
        const plain: number[][] = [];
        let newest = 0;
        for (const { later, count, figures } of rows) {
          newest += later;
          packed.dropBefore(newest - WINDOW + 1);
          packed.push(newest, count, figures);
          plain.push([newest, count, ...figures]);
        }
        const found: number[][] = [];
        packed.unpack((bucket, count, figures) => found.push([bucket, count, ...figures]));
        expect(found).toEqual(plain.filter(([bucket]) => bucket! > newest - WINDOW));
        expect(packed.bytes).toBeLessThanOrEqual(PackedBuckets.maxBytes(WINDOW));
      }),
    );
  });

  it('needs half the bytes for pages of memory that move by a few MiB', () => {
    const random = new Random(1);
    const pages = (): number => 4_096 * (25_000 + Math.floor(1_000 * random.uniform()));
    const packed = new PackedBuckets();
    for (let bucket = 0; bucket < 1_000; bucket += 1) {
      packed.push(bucket, 10, Float32Array.from({ length: 4 }, pages).sort());
    }
    expect(packed.bytes).toBeLessThan(10 * 1_000);
  });
});
