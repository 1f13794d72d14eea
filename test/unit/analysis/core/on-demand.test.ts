// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OnDemand } from '../../../../src/analysis/core/on-demand.ts';
import { throttle } from '../../../../src/analysis/core/throttle.ts';

const KEPT_MS = 10;
const KEYS = ['a', 'b', 'c'];

interface Event {
  readonly kind: 'read' | 'set' | 'peek' | 'delete' | 'expire';
  readonly key: string;
  readonly atMs: number;
}

/** Goes through the whole log for one key. An entry's value is the number of the event that made it. */
const expected = (log: readonly Event[], key: string): number | undefined => {
  let value: number | undefined;
  let readMs = 0;
  for (const [index, { kind, key: its, atMs }] of log.entries()) {
    if (kind === 'expire' && atMs - readMs > KEPT_MS) value = undefined;
    if (its !== key || kind === 'expire' || kind === 'peek') continue;
    value = { delete: undefined, set: index, read: value ?? index }[kind];
    readMs = atMs;
  }
  return value;
};

const applyLast = (table: OnDemand<string, number>, log: readonly Event[]): void => {
  const index = log.length - 1;
  const { kind, key, atMs } = log[index]!;
  const before = table.values();
  const values = KEYS.map((each) => expected(log, each));
  if (kind === 'read') expect(table.read(key, atMs, () => index)).toBe(expected(log, key));
  else if (kind === 'set') table.set(key, atMs, index);
  else if (kind === 'expire') {
    const visited: [number, boolean][] = [];
    table.expire(atMs, (value, isDropped) => visited.push([value, isDropped]));
    expect(visited).toEqual(before.map((value) => [value, !values.includes(value)]));
  } else table[kind](key);
  expect(KEYS.map((each) => table.peek(each))).toEqual(values);
  expect(table.size).toBe(values.filter((value) => value !== undefined).length);
};

describe('OnDemand', () => {
  it('keeps exactly what was read lately, and reports each entry that it drops once', async () => {
    const event = fc.record({
      kind: fc.constantFrom('read', 'set', 'peek', 'delete', 'expire'),
      key: fc.constantFrom(...KEYS),
      afterMs: fc.nat(6),
    });
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 60, size: 'max' }), (events) => {
        const table = new OnDemand<string, number>(KEPT_MS);
        const log: Event[] = [];
        for (const { kind, key, afterMs } of events) {
          const atMs = (log.at(-1)?.atMs ?? 0) + afterMs;
          log.push({ kind, key, atMs });
          applyLast(table, log);
        }
      }),
    );
  });

  it('neither drops an entry nor keeps it longer when the clock is set far back', () => {
    const table = new OnDemand<string, number>(KEPT_MS);
    table.set('a', 1_000, 1);
    const sizes = [100, 100 + KEPT_MS, 101 + KEPT_MS].map((nowMs) => {
      table.expire(nowMs);
      return table.size;
    });
    expect(sizes).toEqual([1, 1, 0]);
  });
});

describe('throttle', () => {
  it('passes once in an interval, also after the clock was set back', () => {
    const isDue = throttle(10);
    expect([100, 109, 110, 105, 50, 59, 60].filter(isDue)).toEqual([100, 110, 50, 60]);
  });
});
