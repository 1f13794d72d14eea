// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { BoundedCache, setNewest } from '../../../../../src/base/domain/runtime/bounded-cache.ts';

it('a BoundedCache keeps everything that fits, and never more than its weight', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 30 }), { maxLength: 40 }), (weights) => {
      const cache = new BoundedCache<{ weight: number }>(100, ({ weight }) => weight);
      for (const [key, weight] of weights.entries()) cache.get(`${key}`, () => ({ weight }));
      const kept = weights.map((_, key) => cache.get(`${key}`, () => ({ weight: 0 })).weight);
      const sum = (all: readonly number[]): number => all.reduce((a, b) => a + b, 0);
      expect(sum(kept)).toBeLessThanOrEqual(100);
      if (sum(weights) <= 100) expect(kept).toEqual(weights);
    }),
  );
});

it('setNewest keeps the keys that were set last', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(9)), fc.nat(6), (keys, max) => {
      const map = new Map<number, number>();
      for (const [index, key] of keys.entries()) setNewest(map, key, index, max);
      const newest = [...new Set(keys.toReversed())].slice(0, max).toReversed();
      expect([...map]).toEqual(newest.map((key) => [key, keys.lastIndexOf(key)]));
    }),
  );
});
