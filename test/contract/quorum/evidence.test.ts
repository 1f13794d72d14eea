// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { spanRows, type TestSpan, TestSymbols } from '../../fixtures/traces/span-rows.ts';
import type { EtcdGroup } from '../../model/etcd-group.ts';
import { calmWorld, ETCD, type QuorumWorld } from '../../model/quorum-world.ts';

type Cuts = readonly Parameters<EtcdGroup['cut']>[];

describe('members that call every peer active, and count keep-alives', () => {
  const cutWorld = async (size: number, cuts: Cuts, beatBytes = (_: number) => 4) => {
    const world = Object.assign(await calmWorld(size), {
      tell: () => true,
      countsBytes: true,
      beatBytes,
    });
    await world.run(10);
    for (const cut of cuts) world.etcd.cut(...cut);
    await world.run(15);
    return world;
  };

  it.each<[number, Cuts, string, RegExp, number[]]>([
    [3, [[[1], [2]]], 'Partial', /between etcd-1 and etcd-2$/, []],
    [5, [[[1], [4]]], 'Partial', /between etcd-1 and etcd-4$/, []],
    [5, [[[1], [2, 3]]], 'Partial', /between etcd-1 and etcd-2, etcd-1 and etcd-3$/, []],
    [
      5,
      [
        [[1], [2]],
        [[3], [4]],
      ],
      'Unknown',
      /every link/,
      [],
    ],
    [3, [[[0], [1]]], 'Partial', /between etcd-0 and etcd-1$/, [2]],
    [5, [[[0], [1]]], 'Partial', /between etcd-0 and etcd-1$/, [2]],
    [3, [[[0]]], 'Isolated', /: etcd-0$/, []],
    [3, [[[1]]], 'Isolated', /: etcd-1$/, []],
    [5, [[[1]]], 'Isolated', /: etcd-1$/, []],
    [5, [[[0]]], 'Isolated', /: etcd-0$/, []],
    [5, [[[3, 4]]], 'Isolated', /: etcd-3, etcd-4$/, []],
    [3, [[[0]], [[1]]], 'NoMajority', /2 of 3/, []],
    [5, [[[0, 1]], [[2]]], 'NoMajority', /3 of 5/, []],
  ])(
    '%i cut as %j: %s within 15 s, and no other verdict until it has healed',
    async (size, cuts, verdict, summary, moves) => {
      const world = await cutWorld(size, cuts);
      expect(world.status).toMatchObject({ verdict, summary: expect.stringMatching(summary) });
      await world.run(15);
      expect([world.status.verdict, world.etcd.moves]).toEqual([verdict, moves]);
      world.etcd.heal();
      await world.run(15);
      expect([world.status.verdict, world.verdicts]).toEqual([
        'Healthy',
        new Set(['Healthy', verdict]),
      ]);
    },
  );

  it('takes a starved follower for reached by the keep-alives, however seldom it asks for votes', async () => {
    const world = await cutWorld(3, []);
    const hears = world.etcd.hears.bind(world.etcd);
    world.etcd.hears = (a, b) => hears(a, b) && [a, b].includes(world.etcd.leader);
    world.etcd.cut([0], [1]);
    await world.run(15);
    expect([world.verdicts, world.etcd.moves]).toEqual([new Set(['Healthy', 'Partial']), [2]]);
  });

  it('does not take the keep-alives that a heal lets through at once for their usual rate', async () => {
    const world = await cutWorld(5, [], () => 40);
    world.beatBytes = () => 120;
    await world.run(6);
    world.beatBytes = () => 40;
    await world.run(1);
    world.etcd.hidden = [0, 1, 2];
    await world.run(30);
    expect(world.verdicts).toEqual(new Set(['Healthy', 'ObserverPartition']));
  });

  it('learns the size of the keep-alives of another version', async () => {
    const world = await cutWorld(5, [[[1], [4]]], () => 40);
    expect(world.status).toMatchObject({ verdict: 'Partial', about: ['etcd-1', 'etcd-4'] });
  });

  it('does not learn the rate from the time in which a member was missing', async () => {
    const world = await cutWorld(5, [[[1]]], () => 40);
    world.restart();
    await world.run(15);
    world.etcd.heal();
    await world.run(5);
    world.etcd.hidden = [0];
    world.etcd.cut([0]);
    await world.run(25);
    expect([world.status.verdict, world.verdicts.has('Partial')]).toEqual(['Isolated', false]);
  });

  it('takes no successor that misses another follower', async () => {
    const world = await cutWorld(5, [[[2], [3]]]);
    world.etcd.cut([0], [1]);
    await world.run(20);
    expect(world.etcd.moves).toEqual([4]);
  });

  it.each([
    ['one follower counts too few', [4, 2, 4]],
    ['the followers run a version with far smaller ones', [40, 4, 4]],
  ])('sees no cut where %s', async (_, sizes) => {
    const world = await cutWorld(3, [], (member) => sizes[member] ?? 0);
    expect(world.status.verdict).toBe('Healthy');
  });
});

describe('spans of calls from etcd-0 to etcd-1 that fail', () => {
  const calling = async (
    world: QuorumWorld,
    server: Partial<TestSpan> | null,
    client: Partial<TestSpan> = {},
  ) => {
    const symbols = new TestSymbols();
    const uidOf = (name: string) => world.server.find(PODS, { ...ETCD, name })?.metadata.uid ?? '';
    for (let trace = 1; trace <= 20; trace += 1) {
      const both = { trace, startMs: world.clock.wallMs() - 100 };
      const spans: TestSpan[] = [
        {
          ...both,
          id: trace,
          kind: 'client',
          podUid: uidOf('etcd-0'),
          address: '192.0.2.1',
          status: 'error',
          ...client,
        },
      ];
      if (server !== null)
        spans.push({
          ...both,
          id: 100 + trace,
          parent: trace,
          kind: 'server',
          podUid: uidOf('etcd-1'),
          ...server,
        });
      world.operator.hear([], [], spanRows(spans, symbols));
      await world.run(1);
    }
  };

  it.each<[string, string, Partial<TestSpan> | null, Partial<TestSpan>]>([
    ['were served', 'Asymmetric', {}, {}],
    ['were served, by its name', 'Asymmetric', {}, { address: 'etcd-1.etcd.db.svc' }],
    ['never arrived, as under any cut', 'Partial', null, {}],
    ['failed at the callee', 'Partial', { status: 'error' }, {}],
    ['are old', 'Partial', {}, { startMs: 1_000 }],
  ])('and %s: %s', async (_, verdict, server, client) => {
    const world = await calmWorld();
    world.etcd.cut([0], [1]);
    await calling(world, server, client);
    const summary =
      verdict === 'Partial'
        ? 'partition between etcd-0 and etcd-1'
        : 'one-way partition, from etcd-1 to etcd-0';
    expect(world.status).toMatchObject({ verdict, summary, leader: 'etcd-2' });
  });

  it('accuse nobody against metrics and probes', async () => {
    const world = await calmWorld();
    await calling(world, {});
    expect(world.status).toMatchObject({ verdict: 'Healthy', moves: [] });
  });

  it('name a cut that no metric tells of, and are too weak to act on', async () => {
    const world = await calmWorld();
    world.tell = (a, b) => (a + b === 1 ? null : true);
    world.etcd.cut([0], [1]);
    await calling(world, null);
    expect(world.status).toMatchObject({
      verdict: 'Partial',
      confidence: 73,
      reason: 'NotCorroborated',
    });
  });
});

const OFF = [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }];
it.each([
  ['Isolated', 'node node-1 is Ready', 'True', [], false, true],
  ['Isolated', 'node node-1 is not Ready', 'Unknown', [], true, true],
  ['Crashed', 'has ended (OOMKilled)', 'True', [], true, true],
  ['Crashed', 'out of service', 'Unknown', OFF, false, true],
  ['ObserverPartition', 'out of service', 'Unknown', OFF, false, false],
])(
  'a silent member is %s where Kubernetes says: %s',
  async (verdict, note, status, taints, hasEnded, isMissed) => {
    const world = await calmWorld();
    world.server.put(
      { group: '', resource: 'nodes' },
      {
        metadata: { name: 'node-1' },
        spec: { taints },
        status: { conditions: [{ type: 'Ready', status }] },
      },
    );
    world.server.update(PODS, { ...ETCD, name: 'etcd-1' }, (pod) => {
      const terminated = { reason: 'OOMKilled', finishedAt: world.status.observedAt };
      if (hasEnded) pod.status.containerStatuses[0].state = { terminated };
    });
    world.etcd.hidden = [1];
    if (isMissed) world.etcd.cut([1]);
    await world.run(20);
    expect(world.status).toMatchObject({ verdict, about: ['etcd-1'], confidence: 98 });
    expect(world.status.members[1]?.note).toContain(note);
  },
);
