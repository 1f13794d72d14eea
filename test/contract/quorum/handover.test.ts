// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { REVISION_LABEL } from '../../../src/base/domain/actions/healing.ts';
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import { APPROVALS, installAdmission, say } from '../../model/people.ts';
import { calmWorld, ETCD, type QuorumWorld, TARGET } from '../../model/quorum-world.ts';

it.each([
  ['both act', {}, {}, ['Done'], ['etcd-0 eviction']],
  [
    'its quorum policy makes approval needless',
    {},
    { actions: [{ name: 'restart', restart: { stateful: 'RequireApproval' } }] },
    ['Done'],
    ['etcd-0 eviction'],
  ],
  ['the move is rehearsed', { mode: 'DryRun' }, {}, ['Simulated'], []],
  ['the restart is rehearsed', {}, { mode: 'DryRun' }, [], []],
  ['something else forbids the restart', {}, { safety: { minHealthy: 3 } }, [], []],
  ['no policy moves leaders', { actions: [{ name: 'steer', steer: {} }] }, {}, [], []],
])('a leader leaks, and %s', async (_, group, leaks, outcomes, writes) => {
  const world = await calmWorld(3, group);
  world.addPolicy('leaks', {
    targets: [TARGET],
    triggers: [{ name: 'leak', memoryLeak: { horizon: '120s', resolution: '2s' } }],
    actions: [{ name: 'restart', restart: {} }],
    ...leaks,
  });
  world.memory = (seconds) => (60 + seconds + (seconds % 3) / 4) * 2 ** 20;
  const beforeMove: string[] = [];
  world.etcd.onMove = () => beforeMove.push(...world.foreignWrites);
  await world.run(150);
  expect([beforeMove, world.outcomes, world.foreignWrites]).toEqual([[], outcomes, writes]);
});

const leaking = async (group: object, mode: string) => {
  const world = await calmWorld(3, group);
  installAdmission(world.server);
  world.addPolicy('leaks', {
    mode,
    targets: [TARGET],
    triggers: [{ name: 'leak', memoryLeak: { horizon: '120s', resolution: '2s' } }],
    actions: [{ name: 'restart', restart: {} }],
  });
  world.memory = (seconds) => (60 + seconds + (seconds % 3) / 4) * 2 ** 20;
  return world;
};
const INCIDENTS = { group: 'homeostat.dev', resource: 'incidents' } as const;
const ACTIONS = { group: 'homeostat.dev', resource: 'healingactions' } as const;

it('hands over for an Incident that an earlier release opened, which has no `leaderToMove`', async () => {
  const world = await leaking({ suspend: true }, 'Auto');
  const waiting = () =>
    world.server.peek(INCIDENTS).find(({ status }) => status?.leaderToMove === 'etcd-0');
  for (let left = 150; left > 0 && waiting() === undefined; left -= 1) await world.run(1);
  const { metadata } = waiting() as ModelObject;
  world.restart();
  world.server.update(INCIDENTS, metadata, ({ status }) => {
    delete status.leaderToMove;
  });
  world.edit({ suspend: false });
  await world.run(150);
  expect([world.outcomes, world.foreignWrites]).toEqual([['Done'], ['etcd-0 eviction']]);
});

it('hands over for an approved restart of a pod that became the leader after the request', async () => {
  const world = await leaking({}, 'Approve');
  world.etcd.leader = 1;
  world.etcd.term += 1n;
  const asked = () =>
    world.server.peek(ACTIONS).find(({ status }) => status?.phase === 'AwaitingApproval');
  for (let left = 150; left > 0 && asked() === undefined; left -= 1) await world.run(1);
  world.etcd.leader = 0;
  world.etcd.term += 1n;
  await world.run(8);
  say(world.server, asked() as ModelObject, { decision: 'Approve' });
  await world.run(40);
  expect([world.outcomes, world.foreignWrites]).toEqual([['Done'], ['etcd-0 eviction']]);
  expect(world.server.peek(ACTIONS)[0]?.status.approval).not.toHaveProperty('leaderToMove');
});

const roll = ({ server }: QuorumWorld, updated: readonly number[], updateStrategy = {}) => {
  for (const each of updated)
    server.update(PODS, { ...ETCD, name: `etcd-${each}` }, ({ metadata }) => {
      metadata.labels = { ...metadata.labels, [REVISION_LABEL]: 'new' };
    });
  server.update({ group: 'apps', resource: 'statefulsets' }, ETCD, ({ spec, status }) => {
    Object.assign(spec, { updateStrategy });
    status.updateRevision = 'new';
  });
};

it.each([
  [[2], {}, [2]],
  [[], {}, []],
  [[2], { rollingUpdate: { partition: 2 } }, []],
  [[2], { type: 'OnDelete' }, []],
])(
  'hands over to a pod that a rollout has passed (%j), if it will reach the leader: %j',
  async (updated, strategy, moves) => {
    const world = await calmWorld();
    roll(world, updated, strategy);
    await world.run(15);
    expect(world.etcd.moves).toEqual(moves);
  },
);

it.each([
  [[], [1]],
  [[2], []],
])(
  'hands over when its pod is being deleted, unless a member is out of sight: %j',
  async (hidden, moves) => {
    const world = await calmWorld();
    world.etcd.hidden = hidden;
    world.server.update(PODS, { ...ETCD, name: 'etcd-0' }, ({ metadata }) => {
      metadata.deletionTimestamp = new Date(world.clock.wallMs()).toISOString();
    });
    await world.run(3);
    expect(world.etcd.moves).toEqual(moves);
  },
);

it('asks first in mode Approve', async () => {
  const world = await calmWorld(3, { mode: 'Approve' });
  installAdmission(world.server);
  roll(world, [2]);
  await world.run(20);
  expect(world.etcd.moves).toEqual([]);
  say(world.server, world.record, { decision: 'Approve' });
  await world.run(6);
  expect([world.etcd.moves, world.server.peek(APPROVALS)[0]?.status]).toMatchObject([
    [2],
    { result: 'Counted' },
  ]);
});

it('still moves the leader for a partition after it has handed over, but only once', async () => {
  const world = await calmWorld();
  roll(world, [2]);
  await world.run(15);
  world.restart();
  for (const leader of [2, 1]) {
    expect(world.etcd.leader).toBe(leader);
    world.etcd.heal();
    world.etcd.cut([leader], [0]);
    await world.run(30);
  }
  expect(world.status).toMatchObject({
    reason: 'Cooldown',
    moves: [{ planned: true }, { to: 'etcd-1' }],
  });
});
