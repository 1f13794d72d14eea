// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import { quorum } from '../../../../../src/control/safety/guards/quorum.ts';
import { factsOf, podsOn } from '../invariant-of.ts';
import { NOW, valid } from '../valid-input.ts';

it('passes what is no group', () => {
  expect(quorum.check(valid).kind).toBe('Pass');
});

it.each([
  [3, true, 1, 'Pass'],
  [3, true, 0, 'Refuse'],
  [3, false, 1, 'Refuse'],
  [2, true, 1, 'Refuse'],
])('pod 0 of three goes, %i vote, calm is %s, pod %i leads: %s', (size, isCalm, leads, kind) => {
  const pods = podsOn('a', 'b', 'c');
  const voters = pods.slice(0, size).map(({ name }) => name);
  const group = { text: '', isCalm, voters, serving: voters, leader: voters[leads] };
  const invariantInputs = known({ specs: [], ...factsOf({ group }) }, NOW, 'test');
  const states = [pods, pods.slice(1), pods].map((each) => ({ pods: each, desiredReplicas: 3 }));
  expect(
    quorum.check({ ...valid, invariantInputs, predicted: known(states, NOW, 'test') }).kind,
  ).toBe(kind);
});

it.each([
  [3, 'Pass'],
  [4, 'Refuse'],
])('four pods are scaled to three, and %i vote: %s', (size, kind) => {
  const pods = podsOn('a', 'b', 'c', 'd');
  const voters = pods.slice(0, size).map(({ name }) => name);
  const group = { text: '', isCalm: true, voters, serving: voters, leader: voters[0] };
  const invariantInputs = known({ specs: [], ...factsOf({ group }) }, NOW, 'test');
  const states = [4, 3].map((count) => ({ pods: pods.slice(0, count), desiredReplicas: count }));
  expect(
    quorum.check({ ...valid, invariantInputs, predicted: known(states, NOW, 'test') }).kind,
  ).toBe(kind);
});
