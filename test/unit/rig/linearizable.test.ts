// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { ofLength } from '../../length.ts';
import { type Operation, violationOf } from '../../rig/lab/linearizable.ts';
import { seededRandom } from '../../rig/seeded-random.ts';

const call =
  (kind: Operation['kind']) =>
  (value: string, startMs: number, endMs: number): Operation => ({ kind, value, startMs, endMs });
const [read, write] = [call('read'), call('write')];

it.each([
  ['a stale read', [write('a', 0, 1), write('b', 2, 3), read('a', 4, 5)]],
  ['a lost write', [write('a', 0, 1), read('', 2, 3)]],
  ['a read of the future', [read('a', 0, 1), write('a', 2, 3)]],
  ['a value that nobody wrote', [read('a', 0, 1)]],
  [
    'an unanswered write that comes and goes',
    [write('a', 0, Infinity), read('a', 1, 2), read('', 3, 4)],
  ],
])('rejects %s', (_, history) => {
  expect(violationOf(history)).toContain('"a"');
});

it('lets an unanswered write take effect late, or never', () => {
  const history = [write('a', 0, Infinity), write('b', 1, 2), read('b', 3, 4)];
  expect(violationOf(history)).toBeUndefined();
  expect(violationOf([...history, read('a', 5, 6)])).toBeUndefined();
});

it('does not judge a history with a value written twice', () => {
  expect(() => violationOf([write('a', 0, 1), write('a', 2, 3)])).toThrow('twice');
});

/** The definition: tries every order. */
const hasOrder = (left: readonly Operation[], held = ''): boolean =>
  left.length === 0 ||
  left.some(
    (next) =>
      left.every(({ endMs }) => endMs >= next.startMs) &&
      (next.kind === 'write' || next.value === held) &&
      hasOrder(
        left.filter((other) => other !== next),
        next.value,
      ),
  );

it('agrees with a search through all orders', () => {
  const random = seededRandom(1);
  const below = (limit: number) => Math.floor(random() * limit);
  const times = (from: number) => [from, below(6) === 0 ? Infinity : from + below(6)] as const;
  const rounds = ofLength(3000, 100_000);
  let legal = 0;
  for (let round = 0; round < rounds; round += 1) {
    const history = [
      ...['a', 'b', 'c'].map((value) => write(value, ...times(below(8)))),
      ...Array.from({ length: 1 + below(4) }, () =>
        read('abc'.charAt(below(4)), ...times(below(12))),
      ),
    ];
    const isLegal = hasOrder(history);
    expect(violationOf(history) === undefined, JSON.stringify(history)).toBe(isLegal);
    if (isLegal) legal += 1;
  }
  expect(Math.min(legal, rounds - legal)).toBeGreaterThan(rounds / 5);
});
