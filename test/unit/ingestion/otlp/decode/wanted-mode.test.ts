// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { SignalKind } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import {
  type AttributeTable,
  Columns,
  VALUE,
} from '../../../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../../../src/ingestion/otlp/decode/decode.ts';
import { SymbolTable } from '../../../../../src/ingestion/otlp/decode/symbol-table.ts';
import { wantedKeys } from '../../../../../src/ingestion/otlp/decode/wanted-keys.ts';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import {
  decode,
  encode,
  type Message,
  REQUEST_TYPES,
  requests,
  SIGNALS,
} from '../../../../fixtures/otlp/oracle.ts';
import { expected, keepWanted, rebuild } from '../../../../fixtures/otlp/rebuild.ts';
import { ofLength } from '../../../../length.ts';

const SEED = 20_261_124;
const NAMES = ['', 'a', 'db.system', 'http.route', 'server.address'];
const KEYS = [...NAMES, 'url.full', 'b', 'http.method'];
/** Gives one key after the other. */
const cycle = (names: readonly string[], start: number): (() => string) => {
  let next = start;
  return () => {
    next += 3;
    return names[next % names.length]!;
  };
};

/** Random requests nearly never have a wanted key by themselves. */
const withKnownKeys = (message: Message, pick: () => string): Message =>
  Object.fromEntries(
    Object.entries(message).map(([key, member]) => {
      if (key === 'attributes' || key === 'filteredAttributes') {
        return [key, (member as Message[]).map((each) => ({ ...each, key: pick() }))];
      }
      return [key, deeper(member, pick)];
    }),
  );
const deeper = (member: unknown, pick: () => string): unknown => {
  if (Array.isArray(member)) return member.map((each) => deeper(each, pick));
  const isMessage = typeof member === 'object' && member !== null && !Buffer.isBuffer(member);
  return isMessage ? withKnownKeys(member as Message, pick) : member;
};

const read = (signal: SignalKind, body: Uint8Array, columns: Columns) =>
  decodeRequest(
    { signal, contentType: 'protobuf', encoding: '', body, limitBytes: 1 << 26 },
    columns,
  );

const ITEM_TABLES = ['attributes', 'detailAttributes'] as const;
const TABLES = ['resourceAttributes', 'scopeAttributes', ...ITEM_TABLES] as const;

/** Key ids and symbols must say what the bytes say. */
const checkSymbols = (columns: Columns, table: AttributeTable): number => {
  let symbols = 0;
  for (let row = 0; row < table.rows; row += 1) {
    const key = columns.text(table.keyOffset[row]!, table.keyLength[row]!);
    const hasKeys =
      columns.signal !== 'metrics' || !ITEM_TABLES.some((each) => columns[each] === table);
    expect(table.key[row]).toBe(hasKeys ? columns.wanted?.id(key) : 0);
    const symbol = table.symbol[row]!;
    if (symbol === 0) continue;
    symbols += 1;
    expect([table.key[row] === 0, table.kind[row]]).toEqual([false, VALUE.string]);
    expect(columns.symbols.text(symbol)).toBe(columns.text(table.offset[row]!, table.length[row]!));
  }
  return symbols;
};

const RUNS = ofLength(100, 500);

describe('decodeRequest with wanted keys', () => {
  for (const signal of SIGNALS) {
    it(`reads every wanted attribute of ${signal} as the oracle does, and no other`, async () => {
      const columns = new Columns();
      columns.want(wantedKeys(NAMES));
      let symbols = 0;
      await fc.assert(
        fc.property(requests[signal], fc.nat({ max: 1_000 }), (message, salt) => {
          const known = withKnownKeys(message, cycle(KEYS, salt));
          const body = encode(REQUEST_TYPES[signal], known);
          expect(read(signal, body, columns).kind).toBe('decoded');
          const oracle = keepWanted(decode(REQUEST_TYPES[signal], body), NAMES);
          expect(rebuild(columns)).toEqual(expected(signal, oracle));
          for (const table of TABLES) symbols += checkSymbols(columns, columns[table]);
        }),
        { numRuns: RUNS, seed: SEED },
      );
      expect(symbols).toBeGreaterThan(RUNS / 20);
    });
  }

  it('gives the same texts when the symbol table has no room', async () => {
    const symbols = new SymbolTable({ maxSymbols: 4, maxPerKey: 1 });
    const columns = new Columns(symbols);
    columns.want(wantedKeys(NAMES));
    await fc.assert(
      fc.property(requests.traces, (message) => {
        const known = withKnownKeys(message, cycle(NAMES, 0));
        const body = encode(REQUEST_TYPES.traces, known);
        expect(read('traces', body, columns).kind).toBe('decoded');
        expect(rebuild(columns)).toEqual(expected('traces', decode(REQUEST_TYPES.traces, body)));
        for (const table of TABLES) checkSymbols(columns, columns[table]);
        for (let row = 0; row < columns.spans.rows; row += 1) {
          const symbol = columns.spans.nameSymbol[row]!;
          if (symbol === 0) continue;
          const { nameOffset, nameLength } = columns.spans;
          expect(symbols.text(symbol)).toBe(columns.text(nameOffset[row]!, nameLength[row]!));
        }
      }),
      { seed: SEED },
    );
    expect(symbols.overflows).toBeGreaterThan(10);
  });

  it('tells the normaliser how many texts found no room', () => {
    const columns = new Columns(new SymbolTable({ maxPerKey: 2 }));
    columns.want(wantedKeys(['a']));
    const attributes = ['1', '2', '3', '4'].map((text) => ({
      key: 'a',
      value: { stringValue: text },
    }));
    const body = encode(REQUEST_TYPES.traces, {
      resourceSpans: [{ scopeSpans: [{ spans: [{ attributes }] }] }],
    });
    const normaliser = new Normaliser();
    for (const expectedCount of [2, 4]) {
      read('traces', body, columns);
      normaliser.normalise(columns, 1_800_000_000_000);
      expect(normaliser.counters.symbolOverflows).toBe(expectedCount);
    }
  });

  it('computes durations exactly from the halves', async () => {
    const columns = new Columns();
    await fc.assert(
      fc.property(
        fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
        fc.bigInt({ min: -(2n ** 53n), max: 2n ** 53n }),
        (start, duration) => {
          const end = BigInt.asUintN(64, start + duration);
          const span = { startTimeUnixNano: String(start), endTimeUnixNano: String(end) };
          const body = encode(REQUEST_TYPES.traces, {
            resourceSpans: [{ scopeSpans: [{ spans: [span] }] }],
          });
          read('traces', body, columns);
          const exact = end - start;
          if (exact >= -(2n ** 53n) && exact <= 2n ** 53n) {
            expect(columns.spans.durationNs[0]).toBe(Number(exact));
          }
        },
      ),
      { seed: SEED },
    );
  });

  it('changes the set only between requests, with a new generation', () => {
    const columns = new Columns();
    const body = encode(REQUEST_TYPES.traces, {
      resourceSpans: [{ scopeSpans: [{ spans: [{ attributes: [{ key: 'a' }, { key: 'b' }] }] }] }],
    });
    const keys = wantedKeys(['b']);
    columns.want(keys);
    columns.want(keys);
    expect(columns.symbols.generation).toBe(2);
    read('traces', body, columns);
    expect([columns.attributes.rows, columns.attributes.key[0]]).toEqual([1, 1]);
    columns.want(null);
    read('traces', body, columns);
    expect([columns.attributes.rows, ...columns.attributes.key.subarray(0, 2)]).toEqual([2, 0, 0]);
  });
});
