// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { podsOn, say } from '../invariant-of.ts';

const pods = podsOn('a', 'b', 'c');
const voters = pods.map(({ name }) => name);
const two = voters.slice(0, 2);

it.each([
  ['a majority serves', {}, two, { pods }, 'True'],
  ['none is to spare', { spare: 1 }, two, { pods }, 'False'],
  ['all are Ready and none serves', {}, [], { pods }, 'False'],
  ['one that serves would go', {}, two, { pods: pods.slice(1), isPresent: false }, 'False'],
  ['the operator is cut off', {}, null, { pods }, 'Unknown'],
])('%s', (_, quorumMaintained, serving, state, verdict) => {
  const group = { text: '', isCalm: false, voters, serving };
  expect(say({ quorumMaintained }, state, { group }).verdict).toBe(verdict);
});

it('is Unknown of what no policy calls a group', () => {
  expect(say({ quorumMaintained: {} }, { pods }).verdict).toBe('Unknown');
});
