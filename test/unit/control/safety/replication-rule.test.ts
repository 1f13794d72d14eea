// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { known } from '../../../../src/base/domain/actions/fact.ts';
import type { PodFacts } from '../../../../src/base/domain/actions/healing.ts';
import type {
  GroupStanding,
  ReplicationStanding,
} from '../../../../src/base/domain/cluster/group-standing.ts';
import { quorumRefusal } from '../../../../src/control/safety/quorum-rule.ts';
import { podsOn, say } from './invariant-of.ts';

const HANDOVER = { command: 'kubectl exec web-0 -- hand-over', loses: 'The last writes.' };
const podsOf = (size: number) => podsOn(...'abcde'.slice(0, size));
const groupOf = (
  pods: readonly PodFacts[],
  more: Partial<ReplicationStanding> = {},
): GroupStanding => {
  const voters = pods.map(({ name }) => name);
  const replication = {
    minReady: 1,
    synchronous: [],
    withoutPersistence: [],
    canMoveLeader: true,
    handover: HANDOVER,
    ...more,
  };
  return { text: '', isCalm: true, leader: 'web-0', voters, serving: voters, replication };
};
/** As the actions predict it: a replacement has no name. */
const replacing = (pods: readonly PodFacts[], names: readonly string[]) =>
  [
    pods,
    pods.filter(({ name }) => !names.includes(name)),
    pods.map((pod) => (names.includes(pod.name) ? { ...pod, name: '' } : pod)),
  ].map((each) => ({ pods: each, desiredReplicas: pods.length }));
const subsetsOf = (names: readonly string[]): readonly (readonly string[])[] =>
  names.reduce<string[][]>((all, name) => all.flatMap((each) => [each, [...each, name]]), [[]]);

it.each([1, 2, 3, 4])('of %i members, only one replica that can be spared is stopped', (size) => {
  const pods = podsOf(size);
  const names = pods.map(({ name }) => name);
  const cases = subsetsOf(names.slice(1)).flatMap((synchronous) =>
    [1, 2, 3].map((minReady) => ({ synchronous, minReady })),
  );
  for (const stopped of subsetsOf(names).slice(1))
    for (const { synchronous, minReady } of cases) {
      const group = groupOf(pods, { synchronous, minReady });
      const states = replacing(pods, stopped);
      const isSafe =
        stopped.length === 1 &&
        !stopped.includes('web-0') &&
        size > minReady &&
        synchronous.join() !== stopped.join();
      const refusal = quorumRefusal(group, states);
      expect(refusal === null).toBe(isSafe);
      expect(quorumRefusal({ ...group, isCalm: false }, states)).toEqual({
        message: expect.any(String),
      });
      // A handover is asked for only where the action then passes.
      if (refusal?.leaderToMove !== undefined)
        expect(
          quorumRefusal(
            {
              ...groupOf(pods, {
                minReady,
                synchronous: synchronous.length > 0 ? names.slice(2) : [],
              }),
              leader: 'web-1',
            },
            states,
          ),
        ).toBeNull();
    }
});

const CREATED_MS = podsOf(1)[0]!.createdAtMs;
const handedOver = (from: string, afterMs: number) => ({
  handovers: [{ from, atMs: CREATED_MS + afterMs }],
});

it.each<[string, number, Partial<ReplicationStanding>, string | undefined, boolean]>([
  ['it can hand over', 3, {}, 'web-0', false],
  ['it has no persistence', 3, { withoutPersistence: ['web-0'] }, 'web-0', false],
  ['no handover is safe', 3, { canMoveLeader: false }, 'web-0', true],
  ['it has handed over before', 3, handedOver('web-0', 1), undefined, true],
  ['an earlier pod has handed over', 3, handedOver('web-0', -1), 'web-0', false],
  ['another member has handed over', 3, handedOver('web-1', 1), 'web-0', false],
  ['it would be the only standby', 2, { synchronous: ['web-1'] }, undefined, true],
])('the primary is to be restarted, and %s', (_, size, more, leaderToMove, isRequired) => {
  const pods = podsOf(size);
  const refusal = quorumRefusal(groupOf(pods, more), replacing(pods, ['web-0']));
  expect(refusal?.leaderToMove).toBe(leaderToMove);
  expect(refusal?.remedy).toMatchObject({ step: HANDOVER, isRequired });
});

it('leaves a rolling update to a user, even one that spares the present primary', () => {
  const pods = podsOf(4);
  for (const stopped of [['web-2', 'web-3'], pods.map(({ name }) => name)]) {
    const refusal = quorumRefusal(groupOf(pods), replacing(pods, stopped));
    expect([refusal?.leaderToMove, refusal?.remedy?.isRequired]).toEqual([undefined, true]);
  }
});

it.each([
  [3, 2, 1, true],
  [2, 1, 1, false],
  [3, 2, 2, false],
  [5, 4, 3, true],
  [4, 3, 3, false],
  [5, 3, 1, false],
])(
  'scaling from %i to %i members of which %i are needed passes: %s',
  (from, to, minReady, passes) => {
    const pods = podsOf(from);
    const states = [from, to].map((count) => ({
      pods: pods.slice(0, count),
      desiredReplicas: count,
    }));
    expect(quorumRefusal(groupOf(pods, { minReady }), states) === null).toBe(passes);
  },
);

it.each([
  [1, 'True'],
  [2, 'False'],
])(
  'one of three members serves, and %i are needed: QuorumMaintained is %s',
  (minReady, verdict) => {
    const pods = podsOf(3);
    const group = { ...groupOf(pods, { minReady }), serving: ['web-0'] };
    expect(say({ quorumMaintained: {} }, { pods }, { group }).verdict).toBe(verdict);
  },
);

it.each([
  [1, 'True'],
  [2, 'False'],
])('two members are on two nodes, and %i are needed: VotersSpread is %s', (minReady, verdict) => {
  const pods = podsOf(2);
  const facts = { group: groupOf(pods, { minReady }), nodes: known([], 0, 'test') };
  expect(say({ votersSpread: {} }, { pods, desiredReplicas: 2 }, facts).verdict).toBe(verdict);
});
