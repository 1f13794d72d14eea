// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  MAX_SYMBOL_BYTES,
  SymbolTable,
  type SymbolTableOptions,
} from '../../../../../src/ingestion/otlp/decode/symbol-table.ts';
import { ofLength } from '../../../../length.ts';

const SEED = 20_261_124;

/** Interns byte strings that lie one after the other in one message, at any alignment. */
const internAll = (
  table: SymbolTable,
  texts: readonly Uint8Array[],
  keyOf: (index: number) => number = () => 0,
): number[] => {
  const message = Buffer.concat(texts);
  table.load(message);
  let offset = 0;
  return texts.map((text, index) => {
    const symbol = table.id(offset, text.length, keyOf(index));
    offset += text.length;
    return symbol;
  });
};

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

const fewBytes = fc.uint8Array({ maxLength: 9, max: 2 });
const anyBytes = fc.uint8Array({ maxLength: MAX_SYMBOL_BYTES });
const ascii = (text: string): Buffer => Buffer.from(text);

describe('SymbolTable', () => {
  for (const hashBits of [32, 3, 1]) {
    it(`gives equal bytes equal symbols and different bytes different ones, by ${hashBits} bits of hash`, async () => {
      await fc.assert(
        fc.property(fc.array(fc.oneof(fewBytes, anyBytes), { maxLength: 40 }), (texts) => {
          const table = new SymbolTable({ hashBits, seed: 7 });
          const symbols = internAll(table, texts);
          // Nothing is ever lost as long as there is room and the probes are short enough.
          if (hashBits === 32) expect(symbols).not.toContain(0);
          const pairs = symbols
            .map((symbol, index) => [symbol, hex(texts[index]!)] as const)
            .filter(([symbol]) => symbol > 0);
          const bySymbol = new Map(pairs);
          const byText = new Map(pairs.map(([symbol, text]) => [text, symbol]));
          for (const [symbol, text] of pairs) {
            expect([bySymbol.get(symbol), byText.get(text)]).toEqual([text, symbol]);
          }
        }),
        { numRuns: ofLength(60, 300), seed: SEED },
      );
    });
  }

  it('gives the text back', async () => {
    await fc.assert(
      fc.property(fc.array(fc.string({ unit: 'binary', maxLength: 30 })), (texts) => {
        const table = new SymbolTable();
        const bytes = texts.map((text) => Buffer.from(text));
        const symbols = internAll(table, bytes);
        for (const [index, symbol] of symbols.entries()) {
          expect(table.text(symbol)).toBe(bytes[index]!.toString());
          expect(table.text(symbol)).toBe(bytes[index]!.toString());
          expect(table.intern(bytes[index]!.toString())).toBe(symbol);
        }
      }),
      { seed: SEED },
    );
    const table = new SymbolTable();
    expect(table.text(0)).toBe('');
    expect(table.text(1)).toBe('');
    const [bad] = internAll(table, [Buffer.from([0x61, 0xff])]);
    expect(table.text(bad!)).toBe('a\ufffd');
  });

  it('takes 128 bytes and not 129, and does not count what is too long', () => {
    const table = new SymbolTable();
    const symbols = internAll(table, [Buffer.alloc(128, 1), Buffer.alloc(129, 1)]);
    expect([...symbols, table.overflows]).toEqual([1, 0, 0]);
    expect(table.intern('é'.repeat(64))).toBeGreaterThan(0);
    expect(table.intern('é'.repeat(65))).toBe(0);
    expect(table.intern('x'.repeat(129))).toBe(0);
  });

  const flood = (
    options: SymbolTableOptions,
    keyOf: (index: number) => number,
    count = 100_000,
  ) => {
    const table = new SymbolTable(options);
    table.renew(100);
    const texts = Array.from({ length: 1_000 }, () => Buffer.alloc(8));
    let interned = 0;
    for (let round = 0; round < count / 1_000; round += 1) {
      for (const [index, text] of texts.entries()) text.writeDoubleLE(round * 1_000 + index);
      interned += internAll(table, texts, keyOf).filter((symbol) => symbol > 0).length;
    }
    return { table, interned };
  };

  it('stays bounded under a million distinct values of one key, and still takes other keys', () => {
    const { table, interned } = flood({}, () => 1, 1_000_000);
    expect(interned).toBe(8_192);
    expect(table.overflows).toBe(1_000_000 - 8_192);
    expect(internAll(table, [ascii('GET /')])).toEqual([8_193]);
    expect(internAll(table, [ascii('postgresql')], () => 2)).toEqual([8_194]);
  });

  it('stays bounded when every key is flooded, and keeps what it has', () => {
    const { table, interned } = flood({ maxSymbols: 1_024 }, (index) => 1 + (index % 100));
    expect(table.size).toBe(interned);
    expect(interned).toBeLessThanOrEqual(1_024);
    expect(interned).toBeGreaterThan(900);
    const text = Buffer.alloc(8);
    text.writeDoubleLE(0);
    expect(internAll(table, [text])).toEqual([1]);
  });

  it('stays bounded in time when all hashes are equal', () => {
    const { table, interned } = flood({ hashBits: 1 }, () => 0, 10_000);
    // Two runs of as many probes as are allowed; they share their end.
    expect(interned).toBeLessThanOrEqual(64);
    expect(table.overflows).toBe(10_000 - interned);
  });

  it('begins a new generation when it is mostly full, and only between batches', () => {
    const { table } = flood({ maxSymbols: 1_024 }, (index) => 1 + (index % 100));
    expect(table.generation).toBe(1);
    table.renew(100);
    expect([table.generation, table.size, table.text(1)]).toEqual([2, 0, '']);
    table.renew(100);
    expect(table.generation).toBe(2);
    expect(internAll(table, [ascii('b'), ascii('a')])).toEqual([1, 2]);
    expect(table.text(1)).toBe('b');
  });

  it('gives capped names another chance after some batches', () => {
    const { table } = flood({}, () => 0);
    for (let batch = 0; batch < 1_022; batch += 1) table.renew(100);
    expect(table.generation).toBe(1);
    table.renew(100);
    expect([table.generation, table.size]).toEqual([2, 0]);
    // Without a cap that was met the table is kept for good.
    internAll(table, [ascii('kept')]);
    for (let batch = 0; batch < 3_000; batch += 1) table.renew(100);
    expect([table.generation, table.text(1)]).toEqual([2, 'kept']);
  });
});
