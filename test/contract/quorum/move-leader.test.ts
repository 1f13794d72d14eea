// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { GROUPS } from '../../../src/api/quorum-group.ts';
import { MAX_MODE } from '../../../src/base/domain/cluster/marks.ts';
import type { Fault } from '../../model/fault-port.ts';
import { APPROVALS, installAdmission, say } from '../../model/people.ts';
import { afterCut, calmWorld, ETCD, type QuorumWorld } from '../../model/quorum-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';

type Change = (world: QuorumWorld) => unknown;

const markNamespace =
  (annotations: Record<string, string>): Change =>
  ({ server }) =>
    server.update({ group: '', resource: 'namespaces' }, { name: ETCD.namespace }, ({ metadata }) =>
      Object.assign(metadata, { annotations }),
    );

/** Something happens at the first write of a move with this outcome. */
const atWriteOf =
  (outcome: string, fault: Fault | null, change?: Change): Change =>
  (world) => {
    world.faults = ({ request }) => {
      if (!JSON.stringify(request).includes(`"outcome":"${outcome}"`)) return null;
      world.faults = () => null;
      change?.(world);
      return fault;
    };
  };

it('records a move, sends it once, and does not move back', async () => {
  let recorded: readonly string[] = [];
  const world = await afterCut({}, (each) => {
    each.etcd.onMove = () => {
      recorded = each.outcomes;
    };
  });
  expect(recorded).toEqual(['Pending']);
  expect(world.status).toMatchObject({
    verdict: 'Partial',
    leader: 'etcd-2',
    phase: 'Watching',
    moves: [{ from: 'etcd-0', outcome: 'Done' }],
  });
  expect(world.events.map(({ reason }) => reason)).toContain('LeaderMoveEnded');
  expect(world.condition('Ready')).toMatchObject({ status: 'True' });
  world.etcd.heal();
  await world.run(30);
  expect(world.etcd.moves).toEqual([2]);
});

it.each([
  [[0, 2, 3], [], [4], undefined],
  [[0, 2], [3], [], 'NoSuccessor'],
])(
  'takes only a successor that reaches all: etcd-1 cut from %j, etcd-4 from %j',
  async (first, second, moves, reason) => {
    const world = await calmWorld(5);
    world.etcd.cut([1], first);
    world.etcd.cut([4], second);
    await world.run(20);
    expect([world.etcd.moves, world.status.reason]).toEqual([moves, reason]);
  },
);

const TYPO = { windows: [{ name: 'eve', kind: 'deny', schedule: '0 24 31 12 *', duration: '1h' }] };

it.each([
  ['valid', {}],
  ['invalid', TYPO],
])('moves for a ClusterHealingPolicy too, beside a HealingPolicy that is %s', async (_, rest) => {
  const world = await afterCut({}, (each) => {
    const spec = { ...each.server.find(POLICIES, ETCD)?.spec, namespaceSelector: {} };
    each.server.put(
      { ...POLICIES, resource: 'clusterhealingpolicies' },
      { metadata: { name: 'all' }, spec },
    );
    each.edit({ targets: [{ ...spec.targets[0], resourceName: 'gone' }], ...rest });
  });
  expect(world.etcd.moves).toEqual([2]);
});

it('gives the last link two minutes to follow when an isolation heals', async () => {
  const world = await afterCut({}, ({ etcd }) => etcd.cut([1]));
  world.etcd.heal();
  world.etcd.cut([0], [1]);
  await world.run(100);
  expect([world.status.reason, world.etcd.moves]).toEqual(['Unsettled', []]);
  await world.run(30);
  expect(world.etcd.moves).toEqual([2]);
});

it('waits while there is a learner', async () => {
  const world = await calmWorld(4);
  world.etcd.learners = [3];
  world.etcd.cut([0], [1]);
  await world.run(20);
  expect(world.status).toMatchObject({ reason: 'TargetBusy', moves: [] });
});

it.each<[string, object, Change | undefined, string[]]>([
  ['Observe', { mode: 'Observe' }, undefined, []],
  ['DryRun', { mode: 'DryRun' }, undefined, ['Simulated']],
  ['Auto under a cap', {}, markNamespace({ [MAX_MODE]: 'DryRun' }), ['Simulated']],
])('sends nothing in mode %s', async (_, policy, change, outcomes) => {
  const world = await afterCut(policy, change);
  expect([world.status.verdict, world.outcomes, world.etcd.moves]).toEqual([
    'Partial',
    outcomes,
    [],
  ]);
});

it('is blocked while the metrics of a member do not confirm the cut', async () => {
  const world = await afterCut({}, (each) => {
    each.tell = (a, b) => (a === 1 ? null : each.etcd.believes(a, b));
  });
  expect(world.status).toMatchObject({ phase: 'Blocked', reason: 'NotCorroborated' });
  expect(world.etcd.moves).toEqual([]);
});

const brief = { actions: [{ name: 'move', moveLeader: { cooldown: '10s' } }] };
it.each([
  [{}, [2], 'Cooldown'],
  [brief, [2, 0], undefined],
  [
    { ...brief, safety: { budgets: [{ name: 'one', scope: 'Policy', max: 1, window: '1h' }] } },
    [2],
    'BudgetExhausted',
  ],
])('limits a second move, also under the next operator: %j', async (policy, moves, reason) => {
  const world = await afterCut(policy);
  world.restart();
  world.etcd.heal();
  world.etcd.cut([2], [1]);
  await world.run(20);
  expect([world.etcd.moves, world.status.reason]).toEqual([moves, reason]);
});

describe('mode Approve', () => {
  const asked = () =>
    afterCut({ mode: 'Approve', ...brief }, ({ server }) => installAdmission(server));

  it.each([
    ['Approve', [2]],
    ['Reject', []],
  ] as const)('does what a person says, of that one move: %s', async (decision, moves) => {
    const world = await asked();
    expect(world.status).toMatchObject({ phase: 'AwaitingApproval', moves: [] });
    say(world.server, world.record, { decision });
    await world.run(10);
    expect(world.server.peek(APPROVALS)[0]?.status).toMatchObject({ result: 'Counted' });
    world.etcd.heal();
    await world.run(10);
    world.etcd.cut([world.etcd.leader], [1]);
    await world.run(20);
    expect([world.etcd.moves, world.status.phase]).toEqual([moves, 'AwaitingApproval']);
  });

  it('takes the question back when the cut heals', async () => {
    const world = await asked();
    world.etcd.heal();
    await world.run(10);
    expect([world.status.phase, world.status.approval]).toEqual(['Watching', undefined]);
  });
});

describe('between record and call', () => {
  it.each<[string, Change]>([
    ['a heal', ({ etcd }) => etcd.heal()],
    ['a pause', (world) => world.edit({ suspend: true })],
    ['a lower mode', (world) => world.edit({ mode: 'Approve' })],
  ])('%s cancels', async (_, change) => {
    const world = await afterCut({}, atWriteOf('Pending', null, change));
    expect([world.outcomes, world.etcd.moves]).toEqual([['Cancelled'], []]);
  });

  it.each([
    ['Pending', 'dropped', ['Done']],
    ['Pending', 'lost', ['NotDone', 'Done']],
    ['Done', 'dropped', ['Done']],
    ['Done', 'lost', ['Done']],
  ] as const)(
    'the write of %s is %s: one move, whether the operator dies there or not',
    async (outcome, kind, outcomes) => {
      for (const change of [
        undefined,
        (each: QuorumWorld) => each.clock.sleep(1).then(() => each.restart()),
      ]) {
        const world = await afterCut({}, atWriteOf(outcome, { kind }, change));
        await world.run(25);
        expect([world.outcomes, world.etcd.moves]).toEqual([outcomes, [2]]);
      }
    },
  );

  it('nothing is sent while nothing can be recorded', async () => {
    const world = await afterCut({}, (each) => {
      each.faults = ({ request: { resource, verb } }) =>
        resource === GROUPS.resource && verb === 'patch' ? { kind: 'refuse', status: 503 } : null;
    });
    expect(world.etcd.moves).toEqual([]);
    expect(world.condition('QuorumHealthy')).toMatchObject({ reason: 'FactMissing' });
  });
});

it.each([
  ['lost', ['Done']],
  ['dropped', ['NotDone', 'NotDone', 'NotDone']],
  ['refused', ['NotDone', 'NotDone', 'NotDone']],
] as const)(
  'reads what came of a call that is %s, and tries three times at most',
  async (fate, outcomes) => {
    const world = await afterCut({}, ({ etcd }) => Object.assign(etcd, { fate }));
    expect(world.etcd.moves).toHaveLength(1);
    await world.run(100);
    expect([world.outcomes, world.etcd.moves.length]).toEqual([outcomes, outcomes.length]);
  },
);
