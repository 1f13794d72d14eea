// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  Budget,
  type Place,
  type Reader,
} from '../../../../../src/ingestion/otlp/server/budget.ts';
import { createReceiverCounters } from '../../../../../src/ingestion/otlp/server/counters.ts';

/** A budget, and readers that note whom it made give up. */
const budgetOf = (maxBytes: number, maxRequests: number) => {
  const counters = createReceiverCounters();
  const budget = new Budget(maxBytes, maxRequests, counters);
  const gaveUp: string[] = [];
  const open = new Map<string, Place>();
  const begin = (name: string, sender: string, bytes = 1, wanted = bytes): Place | null => {
    const reader: Reader = {
      sender,
      giveUp: () => {
        gaveUp.push(name);
        open.get(name)?.release();
        open.delete(name);
      },
    };
    const place = budget.reserve(bytes, wanted, reader);
    if (place !== null) open.set(name, place);
    return place;
  };
  return { budget, counters, gaveUp, open, begin };
};

describe('Budget', () => {
  it('lets one sender use everything, and refuses it more', () => {
    const { begin, gaveUp, counters } = budgetOf(100, 3);
    for (const name of ['a1', 'a2', 'a3']) expect(begin(name, 'a')).not.toBeNull();
    expect(begin('a4', 'a')).toBeNull();
    expect(gaveUp).toEqual([]);
    expect(counters).toMatchObject({ inFlight: 3, budgetBytes: 3 });
  });

  it('takes slots from the sender with most bodies on their way, oldest first, until they are even', () => {
    const { begin, gaveUp } = budgetOf(100, 4);
    for (const name of ['a1', 'a2', 'a3', 'a4']) begin(name, 'a');
    expect(begin('b1', 'b')).not.toBeNull();
    expect(begin('b2', 'b')).not.toBeNull();
    expect(begin('b3', 'b')).toBeNull();
    expect(begin('c1', 'c')).not.toBeNull();
    expect(gaveUp).toEqual(['a1', 'a2', 'a3']);
  });

  it('never takes the room of a body that has arrived', () => {
    const { begin, gaveUp } = budgetOf(100, 2);
    begin('a1', 'a')?.arrived();
    begin('a2', 'a')?.arrived();
    expect(begin('b1', 'b')).toBeNull();
    expect(gaveUp).toEqual([]);
  });

  it('takes bytes from the sender with most of them, and only if that is enough', () => {
    const { begin, gaveUp, counters } = budgetOf(100, 10);
    begin('a1', 'a', 40);
    begin('a2', 'a', 40);
    begin('c1', 'c', 20);
    expect(begin('b1', 'b', 10, 90)).toBeNull();
    expect(gaveUp).toEqual([]);
    expect(begin('b2', 'b', 10, 30)).not.toBeNull();
    expect(gaveUp).toEqual(['a1']);
    expect(counters.budgetBytes).toBe(70);
  });

  it('gives back everything once, whatever happens in whatever order', async () => {
    const step = fc.record({
      kind: fc.constantFrom('begin', 'grow', 'arrive', 'release', 'reserve'),
      sender: fc.constantFrom('a', 'b', 'c'),
      which: fc.nat(20),
      bytes: fc.nat(60),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const { begin, open, counters, budget } = budgetOf(100, 5);
        const complete: { release(): void }[] = [];
        const pick = (which: number) => [...open.values()][which % Math.max(1, open.size)];
        for (const [index, { kind, sender, which, bytes }] of steps.entries()) {
          const doing = {
            begin: () => void begin(`${index}`, sender, bytes),
            grow: () => void pick(which)?.grow(bytes),
            arrive: () => pick(which)?.arrived(),
            release: () => pick(which)?.release(),
            reserve: () => void complete.push(budget.reserve(bytes) ?? { release: () => {} }),
          };
          doing[kind]();
          expect(counters.budgetBytes).toBeLessThanOrEqual(100);
          expect(counters.inFlight).toBeLessThanOrEqual(5);
          expect(Math.min(counters.budgetBytes, counters.inFlight)).toBeGreaterThanOrEqual(0);
        }
        for (const each of [...open.values(), ...complete]) each.release();
        expect(counters).toMatchObject({ budgetBytes: 0, inFlight: 0 });
      }),
      { numRuns: 500 },
    );
  });
});
