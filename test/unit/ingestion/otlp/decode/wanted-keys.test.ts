// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { wantedKeys } from '../../../../../src/ingestion/otlp/decode/wanted-keys.ts';

const SEED = 20_261_124;
const find = (keys: ReturnType<typeof wantedKeys>, name: string, before = 0): number => {
  const bytes = Buffer.concat([Buffer.alloc(before, 1), Buffer.from(name)]);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return keys.find(view, before, bytes.length - before);
};
/** Keys of a tiny alphabet: many share length, middle and end. */
const name = fc.string({ unit: fc.constantFrom('a', 'b', '.', 'é'), maxLength: 9 });

describe('wantedKeys', () => {
  it('finds exactly the keys of the set, wherever they lie', async () => {
    await fc.assert(
      fc.property(
        fc.array(name, { maxLength: 200 }),
        fc.array(name, { maxLength: 50 }),
        fc.nat({ max: 5 }),
        (names, others, before) => {
          const keys = wantedKeys(names);
          for (const each of [...names, ...others]) {
            const id = find(keys, each, before);
            expect(id).toBe(keys.id(each));
            if (names.includes(each)) expect(keys.names[id - 1]).toBe(each);
            else expect(id).toBe(0);
          }
        },
      ),
      { seed: SEED },
    );
  });

  it('numbers the keys from 1 and takes a double one once', () => {
    const keys = wantedKeys(['http.route', 'db.system', 'http.route']);
    expect(keys.names).toEqual(['http.route', 'db.system']);
    expect([keys.id('http.route'), keys.id('db.system'), keys.id('x')]).toEqual([1, 2, 0]);
  });

  it('takes none, and keys that all have the same hash', () => {
    expect(find(wantedKeys([]), '')).toBe(0);
    const same = Array.from({ length: 1_000 }, (_, index) => `${1_000 + index}/m/${'z'.repeat(6)}`);
    const keys = wantedKeys(same);
    for (const each of same) expect(find(keys, each)).toBe(keys.id(each));
  });

  it('refuses what it cannot hold', () => {
    expect(() => wantedKeys(['x'.repeat(256)])).toThrow(RangeError);
    expect(() => wantedKeys(Array.from({ length: 1_025 }, (_, index) => `k${index}`))).toThrow(
      RangeError,
    );
  });
});
