// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { GROUPS } from '../../../src/api/quorum-group.ts';
import { type EtcdGroup, idOf } from '../../model/etcd-group.ts';
import { afterCut, calmWorld, type QuorumWorld, TARGET } from '../../model/quorum-world.ts';

type Fault = Partial<Pick<EtcdGroup, 'dead' | 'hidden' | 'isStalled'>> & {
  readonly cuts?: readonly Parameters<EtcdGroup['cut']>[];
};

describe.each([3, 5])('%i members', (size) => {
  const majority = size === 3 ? [0, 1] : [0, 1, 2];
  const minority = size === 3 ? [2] : [3, 4];
  it.each<[string, string, Fault, number[]]>([
    ['a follower is cut from all', 'Isolated', { cuts: [[[1]]], hidden: [1] }, [1]],
    ['a minority is cut from its peers only', 'Isolated', { cuts: [[minority]] }, minority],
    ['the leader is cut from all', 'Isolated', { cuts: [[[0]]], hidden: [0] }, [0]],
    ['it falls into three', 'NoMajority', { cuts: [[[0]], [minority]] }, []],
    ['a majority is dead', 'NoMajority', { dead: majority }, []],
    ['the operator is cut from a majority', 'ObserverPartition', { hidden: majority }, majority],
    ['the operator is cut from all', 'ObserverSuspect', { hidden: [...majority, ...minority] }, []],
    [
      'the operator is with the minority',
      'MinorityView',
      { cuts: [[majority]], hidden: majority },
      majority,
    ],
    ['two followers are cut', 'Partial', { cuts: [[[1], [2]]] }, [1, 2]],
    ['a follower is killed', 'Crashed', { dead: [1] }, [1]],
    ['the disks hang', 'Stalled', { isStalled: true }, []],
  ])(
    '%s: %s, no other verdict on the way, and nothing is touched',
    async (_, verdict, { cuts = [], ...fault }, about) => {
      const world = await calmWorld(size);
      Object.assign(world.etcd, fault);
      for (const cut of cuts) world.etcd.cut(...cut);
      await world.run(25);
      expect(world.status).toMatchObject({ verdict, about: about.map((each) => `etcd-${each}`) });
      expect(world.condition('QuorumHealthy')).toMatchObject({ status: 'False', reason: verdict });
      Object.assign(world.etcd, { dead: [], hidden: [], isStalled: false }).heal();
      await world.run(10);
      expect(world.status.verdict).toBe('Healthy');
      expect(world.verdicts).toEqual(new Set(['Healthy', verdict]));
      expect([...world.etcd.moves, ...world.foreignWrites]).toEqual([]);
    },
  );
});

const EVERY_ACTION = [
  { name: 'move', moveLeader: {} },
  { name: 'steer', steer: {} },
  { name: 'replace', replaceMember: { after: '10s' } },
  { name: 'recover', recoverQuorum: { after: '10s' } },
];

describe('bad input moves nothing', () => {
  it.each<[string, Partial<QuorumWorld>, Partial<EtcdGroup>]>([
    ['no metrics', { tell: () => null }, {}],
    ['metrics that deny the cut', { tell: () => true }, {}],
    ['one end that denies it', { tell: (a, b) => a !== 1 || b !== 0 }, {}],
    ['a clock two minutes ahead', { skewMs: 120_000 }, {}],
    ['a clock ten seconds ahead', { skewMs: 10_000 }, {}],
    ['a clock two minutes behind', { skewMs: -120_000 }, {}],
    ['two members with one identity', {}, { lie: (each) => (each === 1 ? { id: idOf(2) } : {}) }],
    ['a member of another cluster', {}, { lie: (each) => (each === 1 ? { clusterId: 'c2' } : {}) }],
  ])('%s', async (_, telemetry, members) => {
    const world = await afterCut({ actions: EVERY_ACTION }, (each) =>
      Object.assign(Object.assign(each, telemetry).etcd, members),
    );
    await world.run(130);
    // An action that is only wished for would show as Blocked.
    expect(world.status).toMatchObject({ verdict: 'Unknown', phase: 'Watching', moves: [] });
    expect([world.status.steered, world.status.repair]).toEqual([undefined, undefined]);
  });

  it('metrics of both ends that invent a cut', async () => {
    const world = await calmWorld();
    world.tell = (a, b) => a + b !== 1;
    await world.run(30);
    expect(world.status).toMatchObject({ verdict: 'Unknown', moves: [] });
  });

  it.each([0, 3, 6, 9, 12])(
    'an isolation seen through scrapes every 15 s, at second %i',
    async (offset) => {
      const world = await calmWorld();
      world.scrapeSeconds = 15;
      await world.run(75 + offset);
      world.etcd.cut([1]);
      await world.run(45);
      expect(world.status).toMatchObject({ verdict: 'Isolated', moves: [] });
    },
  );

  it('a cut that comes and goes', async () => {
    const world = await calmWorld();
    for (const seconds of [1, 5, 2, 6, 3, 5]) {
      world.etcd.cut([0], [1]);
      await world.run(seconds);
      world.etcd.heal();
      await world.run(2);
    }
    expect(world.status).toMatchObject({ verdict: 'Unknown', moves: [] });
  });
});

it('asks only the pods of the target, as the policy says, and only while it says so', async () => {
  const quorum = { system: 'etcd', port: 4001, serverName: '{pod}.etcd' };
  const world = await calmWorld(3, { targets: [{ ...TARGET, quorum }] });
  world.addWorkload('other');
  await world.run(5);
  expect([...world.etcd.asked]).toEqual(
    [0, 1, 2].map((each) => `192.0.2.${each}:4001 etcd-${each}.etcd`),
  );
  world.edit({ targets: [{ ...TARGET, resourceName: 'gone', quorum }] });
  await world.run(5);
  world.etcd.asked.clear();
  await world.run(5);
  expect([...world.etcd.asked, ...world.server.peek(GROUPS)]).toEqual([]);
});

it('writes the record of a calm group once a minute', async () => {
  const world = await calmWorld();
  const from = world.server.audit.length;
  await world.run(120);
  expect(
    world.server.audit.slice(from).filter(({ request }) => request.resource === GROUPS.resource),
  ).toHaveLength(2);
});
