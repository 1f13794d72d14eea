// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Span } from '../../../../src/analysis/core/span.ts';
import { fingerprint } from '../../../../src/analysis/core/statement-fingerprint.ts';
import { knowledge } from '../../../fixtures/traces/graph-view.ts';
import { NOW_MS, spanRows, type TestSpan } from '../../../fixtures/traces/span-rows.ts';

const read = <Value>(spans: readonly TestSpan[], pick: (span: Span) => Value): Value[] => {
  const values: Value[] = [];
  knowledge().apply(spanRows(spans), NOW_MS, { span: (span) => values.push(pick(span)) });
  return values;
};

describe('the view of a span', () => {
  it('shows each span its own sender, name and links, whichever spans are read', async () => {
    const arbitrary = fc.record({
      podUid: fc.constantFrom('a', 'b'),
      name: fc.constantFrom('GET /', 'SELECT'),
      linked: fc.array(fc.integer({ min: 1, max: 99 }), { maxLength: 3 }),
      usable: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(arbitrary), (all) => {
        const spans = all.map((each, at) => ({
          ...each,
          trace: 1,
          id: at + 1,
          links: each.linked.map((trace) => [trace, 1] as const),
        }));
        const seen = read(spans, (span) => ({
          podUid: span.sender.podUid,
          name: span.name,
          linked: Array.from({ length: span.linkCount }, (_, link) => span.linkTraceWord(link, 3)),
          usable: true,
        }));
        expect(seen).toEqual(all.filter(({ usable }) => usable));
      }),
      { seed: 1, numRuns: 30 },
    );
  });

  it('keeps the highest bits of an id', () => {
    const rows = spanRows(Array.from({ length: 64 }, () => ({ trace: 1, id: 0 })));
    for (let bit = 0; bit < 64; bit += 1) rows.spanId[2 * bit + (bit >> 5)] = 1 << (bit & 31);
    const ids: number[] = [];
    knowledge().apply(rows, NOW_MS, { span: ({ id }) => ids.push(id) });
    expect(ids).not.toContain(0);
    // The first byte, which is where hand-written ids often differ.
    expect(new Set(ids.slice(24, 32)).size).toBe(8);
  });

  it('tells apart statements that differ in one byte, their length or the name of their span', () => {
    const statements = [0, 1, 2, 3, 4, 5, 7, 8, 9, 127, 128, 129].flatMap((length) => {
      const text = '\0'.repeat(length);
      const changed = (unit: string) =>
        Array.from(text, (_, at) => text.slice(0, at) + unit + text.slice(at + 1));
      return [text, ...['@', '\ufeff'].flatMap(changed)];
    });
    const all = statements.flatMap((statement) => ['a', 'b'].map((name) => ({ statement, name })));
    const both = (statement: string, name: string) => ({ statement, name });
    const spans = all.map((each, at) => ({ ...each, trace: 1, id: at + 1 }));
    expect(read(spans, (span) => span.readStatement(both))).toEqual(all);
  });

  it('has the fingerprint of its own statement, whatever came before', async () => {
    const word = fc.constantFrom(
      'GET',
      'select',
      'selected',
      '(',
      '/* a */',
      "'b c'",
      '',
      'ü',
      '7',
      'x'.repeat(30),
    );
    const text = fc.array(word, { maxLength: 4 }).map((words) => words.join(' '));
    const all = await fc.sample(
      fc.record({ statement: text, name: fc.constantFrom('GET', 'GET a 1') }),
      {
        seed: 1,
        numRuns: 2_000,
      },
    );
    const spans = all.map((each, at) => ({ ...each, trace: 1, id: at + 1 }));
    expect(read(spans, (span) => span.fingerprint)).toEqual(
      all.map(({ statement, name }) => fingerprint(statement, name)),
    );
  });

  it('parses a statement once for each reader', () => {
    let calls = 0;
    const length = (text: string): number => {
      calls += 1;
      return text.length;
    };
    const upper = (text: string): string => text.toUpperCase();
    const spans = ['begin', 'commit', 'begin'].map((statement, at) => ({
      trace: 1,
      id: at + 1,
      statement,
    }));
    const results = read(
      spans,
      (span) => `${span.readStatement(length)} ${span.readStatement(upper)}`,
    );
    expect(results).toEqual(['5 BEGIN', '6 COMMIT', '5 BEGIN']);
    expect(calls).toBe(2);
  });
});
