// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { BLOCK, SpanRing, WORD } from '../../../../src/analysis/graph/span-ring.ts';
import { spanRows, type TestSpan } from '../../../fixtures/traces/span-rows.ts';

const FACTS = { flags: 1, service: 0, peer: 0, series: 0, arrival: 0, bucket: 0, account: 0 };

const push = (ring: SpanRing, spans: readonly TestSpan[]): number[] => {
  const rows = spanRows(spans);
  ring.load(rows);
  return spans.map((_, row) => {
    if (row % BLOCK === 0) ring.prepare(row, Math.min(BLOCK, spans.length - row));
    return ring.push(row, {
      ...FACTS,
      ownHash: ring.ownHashOf(row),
      parentHash: ring.parentHashOf(row),
    });
  });
};

const childrenOf = (ring: SpanRing, sequence: number): number[] => {
  const found: number[] = [];
  for (let row = ring.firstChild(ring.ownHash(sequence)); ring.isHeld(row);) {
    if (ring.isChild(row, sequence)) found.push(row);
    row = ring.word(row, WORD.nextChild);
  }
  return found;
};

describe('SpanRing', () => {
  it('finds the newest spans by their ids and by their parents, as a plain list does', async () => {
    const span = fc.record({
      trace: fc.integer({ min: 1, max: 3 }),
      id: fc.integer({ min: 1, max: 400 }),
      parent: fc.integer({ min: 0, max: 400 }),
    });
    const MAX = 1_024;
    await fc.assert(
      fc.property(
        fc.array(span, { maxLength: 3_000, size: 'max' }),
        fc.integer(),
        (spans, seed) => {
          const ring = new SpanRing(MAX, seed);
          const sequences = push(ring, spans);
          const held = spans.slice(-MAX);
          expect(ring.size).toBe(held.length);
          const rows = spanRows(spans);
          ring.load(rows);
          for (let row = 0; row < spans.length; row += 97) {
            const { trace, id } = spans[row]!;
            const newest = spans.findLastIndex((each) => each.trace === trace && each.id === id);
            const expected = newest >= spans.length - MAX ? sequences[newest]! : -1;
            ring.prepare(row, 1);
            expect(ring.findSame(ring.ownHashOf(row), row, 1, () => true)).toBe(expected);
            expect(ring.findSame(ring.ownHashOf(row), row, 1, () => false)).toBe(-1);
            expect(ring.findSame(ring.ownHashOf(row), row, 2, () => true)).toBe(-1);
            if (expected < 0) continue;
            const children = held
              .map((each, index) => ({
                each,
                sequence: sequences[spans.length - held.length + index]!,
              }))
              .filter(({ each }) => each.trace === trace && each.parent === id)
              .map(({ sequence }) => sequence);
            expect(childrenOf(ring, expected).sort((a, b) => a - b)).toEqual(children);
          }
        },
      ),
      { seed: 14, numRuns: 25 },
    );
  });

  it('forgets the oldest first, and finds nothing through what is gone', () => {
    const ring = new SpanRing(1_024, 1);
    const spans = Array.from({ length: 10 }, (_, index) => ({
      trace: 1,
      id: index + 1,
      parent: 99,
    }));
    const sequences = push(ring, spans);
    for (let count = 0; count < 4; count += 1) ring.dropOldest();
    const [parent] = push(ring, [{ trace: 1, id: 99 }]);
    expect(childrenOf(ring, parent!).sort((a, b) => a - b)).toEqual(sequences.slice(4));
    expect(ring.isHeld(sequences[3]!)).toBe(false);
  });

  it('measures the time between starts exactly, across the halves of a time', () => {
    const ring = new SpanRing(1_024, 1);
    const startMs = Math.ceil((2 ** 32 * 419_000_000) / 1e6);
    const [early, late] = push(ring, [
      { trace: 1, id: 1, startMs: startMs - 3_000 },
      { trace: 1, id: 2, startMs: startMs + 3_000 },
    ]);
    expect(ring.startAfterNs(late!, early!)).toBe(6e9);
    expect(ring.startAfterNs(early!, late!)).toBe(-6e9);
  });
});
