// SPDX-License-Identifier: Apache-2.0
// What the other actions, the plugin and the console make of a primary and its replicas, through the whole loop.
import { describe, expect, it } from 'vitest';
import type { QuorumGroup } from '../../../src/api/quorum-group.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { databases } from '../../../src/cli/doctor/databases.ts';
import { etcdTokens } from '../../../src/cli/doctor/etcd-tokens.ts';
import { quorumRow } from '../../../src/console/views/quorum.ts';
import type { Notification } from '../../../src/control/notifications/notification.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { IS_LONG } from '../../length.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { type DatabaseWorld, healthyDatabase } from '../../model/replicated-database.ts';
import { DB } from '../../model/replicated-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';
import { CONTAINER } from '../../model/workload.ts';
import { CannedTransport, say } from '../../unit/cli/canned-cluster.ts';

const listen = (world: DatabaseWorld): readonly Notification[] => {
  const heard: Notification[] = [];
  const receivers = [{ name: 'night', format: 'webhook', address: { url: '' } }] as const;
  world.notifier = {
    receivers: () => Promise.resolve({ cluster: '', quietMs: 10_000, receivers }),
    post: ({ body }) => {
      heard.push(body as Notification);
      return Promise.resolve({ kind: 'taken', body: '' });
    },
  };
  world.restart();
  return heard;
};

describe('db-0 leaks', () => {
  const leaking = async () => {
    const world = await healthyDatabase('sentinel');
    world.leak();
    const leak = () => world.incidents.find((each) => each.spec.detector === 'MemoryLeak')?.status;
    const until = async (isReached: () => boolean) => {
      for (let left = 170; left > 0 && !isReached(); left -= 1) await world.run(1);
    };
    return { world, leak, until };
  };

  it('as the primary, and hands over before it is restarted', async () => {
    const { world, until } = await leaking();
    const beforeMove: unknown[] = [];
    world.database.onCall = () => beforeMove.push(...world.evicted);
    await until(() => world.evicted.length > 0);
    expect([beforeMove, world.database.calls, world.evicted]).toEqual([
      [],
      ['moveLeader db-1'],
      ['db-0'],
    ]);
  });

  it('as a replica: a pause and the verdict CannotFailOver hold up its restart, but the conditions do not', async () => {
    const { world, leak, until } = await leaking();
    const { database } = world;
    const failoverObstacle = { isCertain: true, message: 'switched off' };
    database.split(1);
    database.heal();
    database.member(1).reports = { writeDoubt: 'read-only' };
    database.reports = { failoverObstacle, inProgress: 'paused' };
    await world.run(135);
    expect(JSON.stringify(leak())).toContain('paused');
    database.reports = { cannotFailOver: '2 of 5 can vote' };
    await world.run(35);
    expect([world.status.verdict, world.evicted]).toEqual(['CannotFailOver', []]);
    database.reports = { failoverObstacle };
    await until(() => world.evicted.length > 0);
    const { failoverReady, writable } = world.status;
    expect([failoverReady?.status, writable?.status]).toEqual(['False', 'Unknown']);
    expect([database.calls, world.evicted]).toEqual([[], ['db-0']]);
  });

  it('with `allowWithoutFailover`, only as a replica among others that have caught up', async () => {
    const { world, leak, until } = await leaking();
    const { database } = world;
    const quorum = { system: 'sentinel', allowWithoutFailover: true };
    world.edit({ targets: [{ name: 'db', kind: 'StatefulSet', resourceName: 'db', quorum }] });
    database.reports = { cannotFailOver: 'TILT' };
    await until(() => JSON.stringify(leak() ?? {}).includes('could not be replaced'));
    database.split(1);
    database.heal();
    database.member(2).reports = { applied: 0n };
    await world.run(45);
    expect([world.status.verdict, world.evicted]).toEqual(['CannotFailOver', []]);
    database.member(2).reports = {};
    await until(() => world.evicted.length > 0);
    expect([database.calls, world.evicted]).toEqual([[], ['db-0']]);
  });

  it('and cannot hand over safely: a user is asked, and once they have done it the restart follows', async () => {
    const { world, leak, until } = await leaking();
    const heard = listen(world);
    world.database.handover = { safety: 'manual', successor: 'chosen' };
    await until(() => heard.some(({ news }) => news === 'Escalated'));
    const manualStep = { command: 'cure Healthy', loses: 'the last writes' };
    expect(leak()).toMatchObject({ state: 'Escalated', manualStep });
    expect(heard.at(-1)).toMatchObject({
      commands: ['cure Healthy'],
      todo: expect.stringContaining(manualStep.loses),
    });
    expect([world.database.calls, world.evicted]).toEqual([[], []]);
    world.database.split(1);
    world.database.heal();
    await until(() => world.evicted.length > 0);
    await world.run(2);
    expect([world.evicted, leak()?.state, leak()?.manualStep]).toEqual([
      ['db-0'],
      'Mitigating',
      undefined,
    ]);
  });

  it.runIf(IS_LONG)(
    'and cannot hand over, which does not keep a leaking replica waiting',
    async () => {
      const { world, until } = await leaking();
      const { server, clock, database } = world;
      database.handover = { safety: 'manual', successor: 'chosen' };
      const metadata = { ...DB, name: 'db-2' };
      const podUid = server.find(PODS, metadata)!.metadata.uid;
      const claim = {
        podUid,
        podName: metadata.name,
        namespace: DB.namespace,
        container: CONTAINER,
      };
      world.onSecond = (seconds) => {
        database.tick();
        const [timeMs, value] = [clock.wallMs(), world.memory!(seconds - 20)];
        world.operator.hear([{ claim, quantity: 'process.memory.usage', timeMs, value }]);
        const containers = [{ name: CONTAINER, usage: { memory: String(value) } }];
        const timestamp = new Date(timeMs).toISOString();
        const usage = { metadata, timestamp, containers };
        server.put({ group: 'metrics.k8s.io', resource: 'pods' }, usage);
      };
      await until(() => world.evicted.length > 0);
      expect(world.evicted).toEqual(['db-2']);
    },
  );

  it.runIf(IS_LONG)(
    'and is the synchronous standby after its handover, and later the primary again: it hands over only once',
    async () => {
      const { world, leak, until } = await leaking();
      world.database.onCall = () => Object.assign(world.database, { synchronous: 0 });
      await until(() => leak()?.state === 'Escalated');
      expect(leak()?.manualStep.command).toBe('kubectl delete pod db-0 -n db');
      world.database.split(0);
      world.database.heal();
      await until(() => leak()?.manualStep?.command === 'cure Healthy');
      expect([leak()?.state, leak()?.leaderToMove, world.evicted]).toEqual([
        'Escalated',
        undefined,
        [],
      ]);
    },
  );
});

it('a rollback is left to a user for as long as the workload has a primary', async () => {
  const world = new CauseWorld({ actions: [{ name: 'back', rollback: {} }] });
  const stock = world.workloads.get('stock')!;
  await world.clock.advance(120_000);
  stock.rollOut();
  await world.pass(40);
  const voters = stock.pods().map(({ metadata }) => metadata.name);
  const replication = { minReady: 1, synchronous: [], withoutPersistence: [], canMoveLeader: true };
  const group = { text: '', isCalm: true, leader: voters[0], voters, serving: voters, replication };
  Object.assign(world.operator.loop, { group: () => group });
  world.fail('stock');
  world.blame({}, ['stock']);
  await world.pass(15);
  const { state, manualStep, leaderToMove } = world.state.incidents()[0]?.status ?? {};
  expect([state, manualStep, leaderToMove, world.writes()]).toEqual([
    'Escalated',
    expect.anything(),
    undefined,
    [],
  ]);
  Object.assign(world.operator.loop, { group: () => undefined });
  await world.pass(20);
  expect(world.writes()).toContain('deployments stock');
  expect(world.state.incidents()[0]?.status?.state).not.toBe('Escalated');
});

describe('what users see', () => {
  const transportOf = ({ server, record }: DatabaseWorld) =>
    new CannedTransport([
      { in: 'quorumgroups', object: { ...record } },
      ...[POLICIES, { group: 'apps', resource: 'statefulsets' }].flatMap((type) =>
        server.peek(type).map((each) => ({ in: type.resource, object: { ...each } })),
      ),
    ]);
  const doctor = async (world: DatabaseWorld, laterMs = 0) => {
    const cluster = new Cluster(transportOf(world) as unknown as Cluster['transport'], {
      namespace: 'db',
      server: '',
    });
    const patient = {
      cluster,
      operator: 'homeostat-system',
      program: 'homeostat',
      now: world.clock.wallMs() + laterMs,
    };
    return [...(await databases(patient)), ...(await etcdTokens(patient))].map(
      ({ state }) => state,
    );
  };

  it('of two primaries: roles, positions, the fence, the command and what it loses', async () => {
    const world = await healthyDatabase('sentinel');
    const heard = listen(world);
    world.database.reports = { risks: [{ setting: 'appendonly', message: 'turn it on' }] };
    await world.run(10);
    expect(await doctor(world)).toEqual(['fine', 'warning']);
    world.database.split(1);
    await world.run(50);
    const nowMs = world.clock.wallMs();
    const ask = (laterMs: number) =>
      say(transportOf(world), ['quorum', 'db', '-n', 'db'], { now: () => nowMs + laterMs });
    const { out, code } = await ask(0);
    expect([code, out]).toMatchInlineSnapshot(`
      [
        1,
        "TwoPrimaries: db-0, db-1 each act as the primary, and db-1 is agreed on: writes to another will be
      lost

      MEMBER   ROLE      STATE      POSITION   LAG
      db-0     Primary   Replaced   20         -
      db-1     Primary   Primary    26         -
      db-2     Replica   CaughtUp   26         0s

      MEMBER           PROBE        db-0   db-1   db-2
      db-0             Leaderless   -      CUT    up
      db-1 (primary)   Serving      CUT    -      up
      db-2             Serving      up     up     -

      TIME                       STEERED   OUTCOME     WHY
      2026-03-01T12:00:25.000Z   db-0      Withdrawn   db-0, db-1 each act as the primary, and db-1 is agreed on: writes to another will be lost

      TIME                       CHANGE   MEMBER   OUTCOME   WHY
      2026-03-01T12:00:24.000Z   Fence    db-0     Done      db-0, db-1 each act as the primary, and db-1 is agreed on: writes to another will be lost

      Steps that are left to you
      1. A remedy for TwoPrimaries.
         Can lose: the last writes
         cure TwoPrimaries

      Risk to data, appendonly: turn it on
      ",
      ]
    `);
    const step = { command: 'cure TwoPrimaries', loses: 'the last writes' };
    const row = (laterMs: number) =>
      quorumRow(world.record as unknown as QuorumGroup, [], nowMs + laterMs);
    expect(row(0)).toMatchObject({
      manualSteps: [step],
      members: ['Replaced', 'Primary', 'Caught up'].map((text) => ({
        replication: { state: { text } },
      })),
      changes: expect.arrayContaining([expect.objectContaining({ kind: 'member' })]),
    });
    expect(heard[0]).toMatchObject({
      headline: 'Two primaries in db',
      commands: expect.arrayContaining([step.command]),
    });
    expect(JSON.stringify([out, heard, row(0)])).not.toMatch(/etcd|voter|\(leader\)|the leader/);
    // Once the status is out of date, its advice is not shown, and nobody will remove the fence.
    expect([row(180_000).manualSteps, (await ask(180_000)).out.includes(step.command)]).toEqual([
      undefined,
      false,
    ]);
    expect(await doctor(world)).toEqual(['warning', 'fine', 'warning']);
    expect(await doctor(world, 180_000)).toEqual(['problem', 'problem', 'warning']);
  });

  it('of credentials that are refused', async () => {
    const world = await healthyDatabase('patroni');
    for (const member of world.database.members) member.answer = 'failed';
    await world.run(15);
    expect(await doctor(world)).toEqual(['problem']);
  });
});
