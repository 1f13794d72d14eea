// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import { node, podsOn, say } from '../invariant-of.ts';
import { NOW } from '../valid-input.ts';

const nodes = known(
  [node('a', 'x'), node('b', 'x'), node('c', 'y'), node('d', 'z'), node('e', null)],
  NOW,
  'test',
);
const zones = { topologyKey: 'topology.kubernetes.io/zone' };

it.each([
  ['abc', {}, 'True'],
  ['aac', {}, 'False'],
  ['abc', zones, 'False'],
  ['abccd', zones, 'True'],
  ['ace', zones, 'Unknown'],
])('voters on the nodes %s, by %j: %s', (on, votersSpread, verdict) => {
  expect(
    say({ votersSpread }, { pods: podsOn(...on), desiredReplicas: on.length }, { nodes }).verdict,
  ).toBe(verdict);
});

it('does not count a pod that has no vote', () => {
  const group = { text: '', isCalm: true, voters: ['web-0', 'web-1', 'web-2'], serving: null };
  expect(
    say({ votersSpread: {} }, { pods: podsOn(...'abca'), desiredReplicas: 4 }, { nodes, group })
      .verdict,
  ).toBe('True');
});
