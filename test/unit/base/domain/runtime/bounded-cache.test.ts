// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { setNewest } from '../../../../../src/base/domain/runtime/bounded-cache.ts';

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
