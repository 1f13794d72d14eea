// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteTable } from '../../../../../src/ingestion/otlp/semantics/byte-table.ts';

const bytes = fc.uint8Array({ maxLength: 12 });

describe('ByteTable', () => {
  it('behaves as a map of the bytes, while nothing is evicted', async () => {
    await fc.assert(
      fc.property(fc.array(bytes, { maxLength: 40 }), (keys) => {
        const table = new ByteTable<number>(200);
        const map = new Map<string, number>();
        keys.forEach((key, index) => {
          const text = [...key].join();
          expect(table.get(key, key.length)).toBe(map.get(text));
          if (map.has(text)) return;
          table.add(key, key.length, index);
          map.set(text, index);
        });
        expect([table.size, table.evicted]).toEqual([map.size, 0]);
      }),
      { seed: 31 },
    );
  });

  it('tells a key from its beginning, and reads no byte beyond its length', () => {
    const table = new ByteTable<string>(8);
    const buffer = Uint8Array.of(1, 2, 3, 4, 5, 6);
    table.add(buffer, 5, 'five');
    buffer[5] = 99;
    expect(table.get(buffer, 5)).toBe('five');
    expect([table.get(buffer, 4), table.get(buffer, 6), table.get(buffer, 0)]).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });

  it('never holds more than its cap, keeps what is used, and counts what it forgets', () => {
    const table = new ByteTable<number>(100);
    const key = (id: number) => new Uint8Array(Uint32Array.of(id).buffer);
    table.add(key(0), 4, 0);
    for (let id = 1; id < 10_000; id += 1) {
      table.add(key(id), 4, id);
      expect(table.get(key(0), 4)).toBe(0);
      expect(table.size).toBeLessThanOrEqual(100);
    }
    expect(table.get(key(5), 4)).toBeUndefined();
    expect(table.get(key(9_999), 4)).toBe(9_999);
    expect(table.evicted).toBeGreaterThan(9_000);
  });

  it('is bounded in bytes too', () => {
    const table = new ByteTable<number>(10);
    for (let id = 0; id < 100; id += 1) {
      const key = new Uint8Array(2_000).fill(id);
      table.add(key, key.length, id);
    }
    expect(table.size).toBeLessThanOrEqual(4);
  });
});
