// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { GROUPS } from '../../../src/api/quorum-group.ts';
import { finish } from '../../../src/operator/uninstall/finish.ts';
import { type DatabaseWorld, healthyDatabase } from '../../model/replicated-database.ts';
import { DB } from '../../model/replicated-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';
import { silentLog } from '../../rig/silent-log.ts';

const fenced = async (): Promise<DatabaseWorld> => {
  const world = await healthyDatabase('sentinel');
  world.database.split(1);
  await world.run(8);
  expect([world.changes, world.database.member(0).isFenced]).toEqual([['Fence db-0 Done'], true]);
  return world;
};

describe('a fence', () => {
  it('stops the writes to a replaced primary within seconds, and ends when that is a replica', async () => {
    const world = await fenced();
    await world.run(30);
    expect([world.database.doomedWrites < 8, world.withdrawn]).toEqual([true, ['db-0']]);
    expect(world.incidents.map(({ spec }) => spec.detector)).toEqual(['NetworkPartition']);
    world.database.heal();
    await world.run(15);
    expect([world.changes, world.withdrawn]).toEqual([['Fence db-0 Undone'], []]);
    expect(world.database.calls).toEqual(['fence db-0', 'unfence db-0']);
  });

  it.each<[string, (world: DatabaseWorld) => unknown]>([
    ['the majority names the member again', ({ database }) => database.split(0) ?? database.heal()],
    ['the action is removed', (world) => world.edit({ actions: [{ name: 's', steer: {} }] })],
    ['the mode is DryRun', (world) => world.edit({ mode: 'DryRun' })],
    [
      'the policy is suspended and the partition heals',
      (world) => [world.edit({ suspend: true }), world.database.heal()],
    ],
    ['the policy is deleted', ({ server }) => server.remove(POLICIES, DB)],
    [
      'the policy is deleted while no operator runs',
      (world) => [world.server.remove(POLICIES, DB), world.restart()],
    ],
    [
      'policy and QuorumGroup are deleted',
      ({ server }) => [server.remove(POLICIES, DB), server.remove(GROUPS, DB)],
    ],
    [
      'the partition heals after a crash that lost the QuorumGroup',
      (world) => [world.server.remove(GROUPS, DB), world.restart(), world.database.heal()],
    ],
  ])('is removed when %s', async (_, change) => {
    const world = await fenced();
    change(world);
    await world.run(8);
    expect(world.database.calls).toEqual(['fence db-0', 'unfence db-0']);
  });

  it('keeps its QuorumGroup until the member can be reached', async () => {
    const world = await fenced();
    world.database.member(0).answer = 'silent';
    world.server.remove(POLICIES, DB);
    await world.run(6);
    expect(world.status).toMatchObject({
      reason: 'NotAllowed',
      memberChanges: [{ outcome: 'Done' }],
    });
    world.database.member(0).answer = 'ok';
    await world.run(8);
    expect([world.database.member(0).isFenced, world.server.peek(GROUPS)]).toEqual([false, []]);
  });

  it('is removed by an uninstall', async () => {
    const world = await fenced();
    world.operator.kill();
    const ports = { cluster: world.server.portFor('finish'), clock: world.clock, log: silentLog };
    await finish(ports, { namespace: 'a', name: 'b' }, [], { databases: world.databases });
    expect([world.changes, world.database.member(0).isFenced]).toEqual([
      ['Fence db-0 Undone'],
      false,
    ]);
  });

  it('stays while the operator hears only the previous primary', async () => {
    const world = await fenced();
    for (const member of [1, 2]) world.database.member(member).answer = 'silent';
    world.database.reports = { authority: { kind: 'unknown', reason: '1 of 3' } };
    await world.run(130);
    expect([world.status.verdict, world.database.calls]).toEqual(['MinorityView', ['fence db-0']]);
  });

  it('stays open while its removal is incomplete, and is set again if needed', async () => {
    const world = await fenced();
    world.database.fate = 'lost';
    world.database.heal();
    await world.run(12);
    expect(world.changes).toEqual(['Fence db-0 Done']);
    world.database.member(0).role = 'primary';
    await world.run(25);
    expect(world.changes).toEqual(['Fence db-0 Undone', 'Fence db-0 Done']);
  });

  it('is not set again after a user has removed it', async () => {
    const world = await fenced();
    world.database.member(0).isFenced = false;
    await world.run(20);
    expect([world.changes, world.database.calls]).toEqual([
      ['Fence db-0 Overruled'],
      ['fence db-0'],
    ]);
  });

  it.each<[string, (world: DatabaseWorld) => unknown, number]>([
    [
      'the database fails over',
      ({ database }) => Object.assign(database, { reports: { inProgress: 'failing over' } }),
      30,
    ],
    [
      'the member may be the newer primary',
      ({ database }) => Object.assign(database.member(0), { reports: { isReplaced: false } }),
      30,
    ],
    [
      'the member already refuses writes',
      ({ database }) => Object.assign(database.member(0), { reports: { refusesWrites: true } }),
      30,
    ],
    [
      'its successor does not answer',
      ({ database }) => Object.assign(database.member(1), { answer: 'silent' }),
      30,
    ],
    [
      'the watchers reach it and are about to demote it',
      ({ database }) => Object.assign(database.member(0), { cutMs: undefined }),
      15,
    ],
  ])('is not set while %s', async (_, change, seconds) => {
    const world = await healthyDatabase('sentinel');
    world.database.split(1);
    change(world);
    await world.run(seconds);
    expect(world.database.calls).toEqual([]);
  });
});
