// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { SERVING } from '../../../src/base/domain/cluster/marks.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { say } from '../../model/people.ts';
import { type DatabaseWorld, healthyDatabase } from '../../model/replicated-database.ts';
import { DB, SERVICES } from '../../model/replicated-world.ts';

type Change = (world: DatabaseWorld) => unknown;

describe('reload', () => {
  it.each<[string, 'reload' | 'restart' | 'copy', Change, string[]]>([
    ['cures a stuck replica', 'reload', () => null, ['Reload db-1 Done']],
    [
      'is followed by a restart',
      'restart',
      () => null,
      ['Reload db-1 NotDone', 'Restart db-1 Done'],
    ],
    [
      'and the restart are tried once',
      'copy',
      () => null,
      ['Reload db-1 NotDone', 'Restart db-1 NotDone'],
    ],
    [
      'is all with `restart: false`',
      'restart',
      (world) => world.edit({ actions: [{ name: 'r', reload: { restart: false } }] }),
      ['Reload db-1 NotDone'],
    ],
    [
      'is all where the server has restarted already',
      'copy',
      ({ database }) => Object.assign(database.member(1), { runs: 1 }),
      ['Reload db-1 NotDone'],
    ],
    [
      'is all for the last synchronous standby',
      'restart',
      ({ database }) => Object.assign(database, { synchronous: 1 }),
      ['Reload db-1 NotDone'],
    ],
    [
      'waits while the database is paused',
      'reload',
      ({ database }) => Object.assign(database, { reports: { inProgress: 'paused' } }),
      [],
    ],
  ])('%s', async (_, needs, change, changes) => {
    const world = await healthyDatabase('patroni');
    change(world);
    world.database.member(1).needs = needs;
    await world.run(needs === 'copy' ? 130 : 60);
    expect([world.changes, world.database.calls.length]).toEqual([changes, changes.length]);
    expect(world.incidents.some(({ status }) => status.outcome === 'Healed')).toBe(
      changes.some((each) => each.endsWith(' Done')),
    );
  });

  it('restarts nothing behind an idle primary, where a partition looks the same', async () => {
    const world = await healthyDatabase('patroni');
    world.database.isIdle = true;
    world.database.cut(1);
    await world.run(130);
    expect([world.status.verdict, world.database.calls]).toEqual([
      'NotReplicating',
      ['reload db-1'],
    ]);
  });

  it('names wrong credentials, and does not go on to a restart', async () => {
    const world = await healthyDatabase('patroni');
    Object.assign(world.database, { fate: 'refused' }).member(1).needs = 'restart';
    await world.run(70);
    expect(world.status).toMatchObject({
      phase: 'Blocked',
      message: expect.stringContaining('wrong password'),
    });
    expect(world.database.calls).toEqual(['reload db-1']);
  });
});

describe('steer', () => {
  const withReplicaService = async () => {
    const world = await healthyDatabase('patroni', { actions: [{ name: 's', steer: {} }] });
    for (const name of ['db-1', 'db-2'])
      world.server.update(PODS, { ...DB, name }, ({ metadata }) =>
        Object.assign(metadata.labels ?? {}, { role: 'replica' }),
      );
    const selector = { [SERVING]: 'true', role: 'replica' };
    world.server.put(SERVICES, { metadata: { ...DB, name: 'replicas' }, spec: { selector } });
    return world;
  };

  it('leaves each Service an endpoint', async () => {
    const world = await withReplicaService();
    world.database.cut(1, 2);
    await world.run(25);
    expect([world.withdrawn, world.status.reason]).toEqual([['db-1'], 'MinHealthy']);
  });

  it('returns a replica when its Service has no other endpoint', async () => {
    const world = await withReplicaService();
    world.database.cut(1);
    await world.run(20);
    expect(world.withdrawn).toEqual(['db-1']);
    world.server.update(PODS, { ...DB, name: 'db-2' }, ({ status }) => {
      status.conditions = [{ type: 'Ready', status: 'False' }];
    });
    await world.run(15);
    expect([world.withdrawn, world.status.steered?.length]).toEqual([[], 1]);
  });

  it('keeps clients off a replica for as long as it is being copied', async () => {
    const world = await healthyDatabase('sentinel');
    world.database.cut(1);
    await world.run(20);
    world.database.member(1).reports = { isBusy: true };
    world.database.heal();
    await world.run(130);
    expect(world.withdrawn).toEqual(['db-1']);
  });
});

describe('moveLeader for a replica that stays cut', () => {
  const synchronous =
    (standby: number): Change =>
    ({ database }) =>
      Object.assign(database, {
        synchronous: standby,
        handover: { safety: 'lossless', successor: 'synchronous' },
      });
  const afterCut = async (system: 'patroni' | 'sentinel', change: Change = () => null) => {
    const world = await healthyDatabase(system);
    change(world);
    await world.run(1);
    world.database.cut(1);
    if (world.database.synchronous === 1) {
      await world.run(3);
      world.database.synchronous = 2;
    }
    await world.run(92);
    return world;
  };

  it.each<['patroni' | 'sentinel', Change]>([
    ['patroni', synchronous(2)],
    ['sentinel', () => null],
  ])('is automatic where nothing can be lost: %s', async (system, change) => {
    const world = await afterCut(system, change);
    expect([world.status.moves, world.database.lostByHandover]).toMatchObject([
      [{ to: 'db-2', outcome: 'Done' }],
      0n,
    ]);
  });

  it.each<[string, Change, string]>([
    ['replication is asynchronous', () => null, 'NotApproved'],
    ['the cut replica was the synchronous standby', synchronous(1), 'NotApproved'],
    [
      'the database has no safe handover',
      ({ database }) => Object.assign(database.handover, { safety: 'manual' }),
      'NoSafeHandover',
    ],
    [
      'it could not fail over',
      ({ database }) => Object.assign(database, { reports: { cannotFailOver: '2 of 5' } }),
      'FailoverNotReady',
    ],
    [
      'the other replica may not be promoted',
      ({ database }) => Object.assign(database.member(2), { reports: { mayLead: false } }),
      'NoSuccessor',
    ],
  ])('is not, and readers are steered all the same, if %s', async (_, change, reason) => {
    const world = await afterCut('patroni', change);
    expect([world.status.reason, world.withdrawn, world.database.calls]).toEqual([
      reason,
      ['db-1'],
      [],
    ]);
  });

  it('waits after its approval until the successor passes a new position', async () => {
    const world = await afterCut('patroni');
    world.database.isIdle = true;
    await world.run(7);
    say(world.server, world.record);
    await world.run(10);
    expect([world.status.reason, world.database.calls]).toEqual(['CatchingUp', []]);
    world.database.isIdle = false;
    await world.run(4);
    expect(world.database.calls).toEqual(['moveLeader db-2']);
  });

  it('is not sent to a successor that was cut just before the approval, and still claims to replicate', async () => {
    const world = await afterCut('patroni');
    world.database.cut(2);
    await world.run(3);
    say(world.server, world.record);
    await world.run(30);
    expect(world.database.calls).toEqual([]);
  });

  it('keeps its request when the successor answers a probe late', async () => {
    const world = await afterCut('patroni');
    const { approval } = world.status;
    for (const answer of ['silent', 'ok'] as const) {
      world.database.member(2).answer = answer;
      await world.run(3);
    }
    expect(world.status).toMatchObject({ phase: 'AwaitingApproval', approval });
  });

  it('is still requested by a new operator, to which the cut looks like any lost connection', async () => {
    const world = await afterCut('patroni');
    world.restart();
    await world.run(80);
    expect([world.status.verdict, world.status.reason, world.database.calls]).toEqual([
      'Partial',
      'NotApproved',
      [],
    ]);
  });
});

it('withdraws a stopped replica, and not a busy one', async () => {
  const world = await healthyDatabase('patroni', { actions: [{ name: 'steer', steer: {} }] });
  world.database.member(1).reports = { role: undefined, isDown: true };
  world.database.member(2).reports = { isBusy: true };
  await world.run(60);
  expect(world.withdrawn).toEqual(['db-1']);
});
