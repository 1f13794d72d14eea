// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { type Operation, violationOf } from '../../rig/lab/linearizable.ts';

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
