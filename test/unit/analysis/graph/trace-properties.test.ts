// SPDX-License-Identifier: Apache-2.0
/** What must hold whatever spans come: order, batches and duplicates change nothing, weights add up. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type GraphStore, PAIRING_MS } from '../../../../src/analysis/graph/graph-store.ts';
import {
  PEER_KIND,
  SPAN_KIND,
  SPAN_STATUS,
} from '../../../../src/base/domain/telemetry/telemetry.ts';
import { edgesOf, knowledge, redOf, unpairedOf } from '../../../fixtures/traces/graph-view.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../fixtures/traces/span-rows.ts';
import { ofLength } from '../../../length.ts';

const MAX_ID = 12;
const keysOf = <Key extends string>(of: Readonly<Record<Key, unknown>>): Key[] =>
  Object.keys(of) as Key[];

const anySpan: fc.Arbitrary<TestSpan> = fc.record({
  trace: fc.integer({ min: 1, max: 3 }),
  id: fc.integer({ min: 1, max: MAX_ID }),
  parent: fc.integer({ min: 0, max: MAX_ID }),
  kind: fc.constantFrom(...keysOf(SPAN_KIND)),
  service: fc.constantFrom('a', 'b', 'c', ''),
  version: fc.constantFrom('', '1', '2'),
  name: fc.constantFrom('x', 'y'),
  startMs: fc.integer({ min: -50, max: 50 }).map((ms) => NOW_MS + ms),
  durationMs: fc.integer({ min: 0, max: 60 }),
  status: fc.constantFrom(...keysOf(SPAN_STATUS)),
  flags: fc.constantFrom(0, 0x100, 0x300),
  weight: fc.constantFrom(1, 2, 4),
  peerKind: fc.constantFrom(...keysOf(PEER_KIND)),
  peer: fc.constantFrom('', 'a', 'db', 'host.example'),
  system: fc.constantFrom('', 'mysql'),
  links: fc.array(fc.tuple(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: MAX_ID })), {
    maxLength: 2,
  }),
});
/** Ids are unique: of two spans of one id the later one is a duplicate, and does not count. */
const anySpans = fc.uniqueArray(anySpan, {
  selector: ({ trace, id }) => `${trace} ${id}`,
  maxLength: 30,
});

/** Everything that is said but the examples, which depend on who came last. */
const said = (traces: GraphStore) => ({
  red: redOf(traces)
    .map(({ slowest: _, failed: __, ...row }) => row)
    .map((row) => JSON.stringify(row))
    .sort(),
  edges: edgesOf(traces),
  unpaired: unpairedOf(traces),
  pairing: traces.counters().pairing,
  selfTimeUnknown: traces.counters().selfTimeUnknown,
});

/** Feeds batches, the last one just in time for the first. */
const heard = (batches: readonly (readonly TestSpan[])[]): GraphStore => {
  const traces = knowledge();
  const symbols = new TestSymbols();
  batches.forEach((batch, index) => {
    const lateMs = Math.floor((index * (PAIRING_MS - 1)) / Math.max(1, batches.length - 1));
    traces.apply(spanRows(batch, symbols), NOW_MS + lateMs);
  });
  traces.expire(NOW_MS + 2 * PAIRING_MS);
  return traces;
};

describe('GraphStore', () => {
  it('says the same in whatever order spans come, within the time of pairing', async () => {
    const orders = anySpans.chain((spans) =>
      fc.tuple(
        fc.constant(spans),
        fc.shuffledSubarray(spans, { minLength: spans.length, maxLength: spans.length }),
      ),
    );
    await fc.assert(
      fc.property(orders, ([spans, shuffled]) => {
        const expected = said(heard([spans]));
        expect(said(heard([shuffled]))).toEqual(expected);
        expect(said(heard(shuffled.map((span) => [span])))).toEqual(expected);
      }),
      { seed: 21, numRuns: ofLength(100, 300) },
    );
  });

  it('counts a span once, however often and in whatever company it comes', async () => {
    await fc.assert(
      fc.property(anySpans, fc.array(fc.nat(29), { maxLength: 40 }), (spans, again) => {
        const copies = again.flatMap((index) => spans[index % Math.max(1, spans.length)] ?? []);
        const traces = heard([[...spans, ...copies], copies, spans]);
        expect(said(traces)).toEqual(said(heard([spans])));
        expect(traces.counters().spans).toBe(spans.length);
        expect(traces.counters().duplicates).toBe(2 * copies.length + spans.length);
      }),
      { seed: 22, numRuns: ofLength(60, 200) },
    );
  });

  it('means the same by symbols, by other symbols, and without', async () => {
    await fc.assert(
      fc.property(anySpans, (spans) => {
        const without = knowledge();
        const symbols = new TestSymbols();
        for (const span of spans) {
          without.apply(spanRows([span], symbols), NOW_MS);
          symbols.renew();
        }
        without.expire(NOW_MS + 2 * PAIRING_MS);
        expect(said(without)).toEqual(said(heard([spans])));
        const none = knowledge();
        const noSymbols = new TestSymbols();
        noSymbols.generation = 0;
        const rows = spanRows(spans, noSymbols);
        none.apply(rows, NOW_MS);
        none.expire(NOW_MS + 2 * PAIRING_MS);
        expect(said(none).red).toEqual(said(heard([spans])).red);
      }),
      { seed: 23, numRuns: ofLength(30, 100) },
    );
  });

  it('adds weights up: what one span of weight 4 says, four spans say', async () => {
    await fc.assert(
      fc.property(anySpans, (spans) => {
        const weighed = heard([spans]);
        const total = spans.reduce((sum, { weight = 1 }) => sum + weight, 0);
        const errors = spans
          .filter(({ status }) => status === 'error')
          .reduce((sum, { weight = 1 }) => sum + weight, 0);
        const sum = (pick: 'requests' | 'errors') =>
          redOf(weighed).reduce((all, row) => all + row[pick], 0);
        expect(sum('requests')).toBe(total);
        expect(sum('errors')).toBe(errors);
        // Four times as heavy everywhere: four times as many everywhere.
        const heavy = heard([spans.map((span) => ({ ...span, weight: 4 * (span.weight ?? 1) }))]);
        const times = (factor: number) => (line: string) =>
          line.replace(/(\S+)\/(\S+)$/, (_, all, failed) => `${factor * all}/${factor * failed}`);
        expect(edgesOf(heavy)).toEqual(edgesOf(weighed).map(times(4)));
      }),
      { seed: 24, numRuns: ofLength(60, 200) },
    );
  });

  it('leaves out spans that the rules of OTLP refuse', async () => {
    await fc.assert(
      fc.property(anySpans, anySpans, (good, bad) => {
        const refused = bad.map((span) => ({ ...span, usable: false }));
        expect(said(heard([[...refused, ...good]]))).toEqual(said(heard([good])));
      }),
      { seed: 25, numRuns: ofLength(20, 50) },
    );
  });
});
