// SPDX-License-Identifier: Apache-2.0
// Every path to a handover, a fence or a withdrawal asks while an adapter reports something that is not accounted for.
import { describe, expect, it } from 'vitest';
import { say } from '../../model/people.ts';
import { type DatabaseWorld, healthyDatabase } from '../../model/replicated-database.ts';

const atStake = async (policy: object = {}) => {
  const world = await healthyDatabase('sentinel', policy);
  world.database.member(0).reports = { atStake: 'the orders' };
  return world;
};

const expectOnlyRequest = ({ status, database, evicted }: DatabaseWorld, named = 'the orders') =>
  expect([status.phase, status.approval?.what, database.calls, evicted]).toEqual([
    'AwaitingApproval',
    expect.stringContaining(named),
    [],
    [],
  ]);

describe.each<[string, (world: DatabaseWorld) => void, number, string]>([
  ['a handover before a restart', (world) => world.leak(), 135, 'moveLeader db-1'],
  ['a handover for a cut replica', ({ database }) => database.cut(1), 92, 'moveLeader db-2'],
  ['a fence', ({ database }) => database.split(1), 10, 'fence db-0'],
])('%s', (_, fault, seconds, call) => {
  it('needs an approval of exactly what is at stake', async () => {
    const world = await atStake();
    fault(world);
    await world.run(seconds);
    expectOnlyRequest(world);
    say(world.server, world.record);
    world.database.member(0).reports = { atStake: 'the invoices' };
    await world.run(8);
    expectOnlyRequest(world, 'the invoices');
    say(world.server, world.record);
    await world.run(5);
    expect(world.database.calls).toEqual([call]);
  });
});

describe('a replaced primary that may have the only data', () => {
  it.each([
    ['Approve', ['db-0', 'db-2']],
    ['Reject', []],
  ] as const)(
    'keeps its clients, as does its replica, until its fence is decided: %s',
    async (decision, withdrawn) => {
      const world = await atStake();
      world.database.split(1);
      world.database.cut(2);
      await world.run(20);
      expect(world.withdrawn).toEqual([]);
      say(world.server, world.record, { decision });
      await world.run(12);
      expect(world.withdrawn).toEqual(withdrawn);
    },
  );

  it('is withdrawn only with approval by a policy without `fence`', async () => {
    const world = await atStake({ actions: [{ name: 'steer', steer: {} }] });
    world.database.split(1);
    await world.run(10);
    expectOnlyRequest(world);
    expect(world.withdrawn).toEqual([]);
    say(world.server, world.record);
    await world.run(4);
    expect(world.withdrawn).toEqual(['db-0']);
  });
});
