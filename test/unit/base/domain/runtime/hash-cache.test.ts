// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { HashCache } from '../../../../../src/base/domain/runtime/hash-cache.ts';
import { valueHasher } from '../../../../../src/base/domain/runtime/hash-value.ts';

it('keeps what is in use through a flood of texts that never repeat, in bounded room', () => {
  const [cache, hash] = [new HashCache<string>(1_024), valueHasher(1)];
  const read = (text: string) => cache.get(hash(text)) ?? cache.set(hash(text), text);
  const used = Array.from({ length: 50 }, (_, at) => `used ${at}`);
  const flood = Array.from({ length: 10_000 }, (_, at) => `flood ${at}`);
  expect([...used, ...used, ...flood].filter((text) => read(text) !== text)).toEqual([]);
  expect(used.map((text) => cache.get(hash(text)))).toEqual(used);
  expect(flood.filter((text) => cache.get(hash(text))).length).toBeLessThanOrEqual(512);
});
