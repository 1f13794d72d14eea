// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import { seededRandom } from '../../../../rig/seeded-random.ts';
import { status } from '../fake-transport.ts';
import { candidate, LeaseServer, Machine, PROMPT } from './lease-model.ts';

const setUp = (options: Parameters<typeof candidate>[2] = {}) => {
  const world = new VirtualClock();
  const server = new LeaseServer();
  const machine = new Machine(world, server);
  return { world, server, machine, start: () => candidate(machine, seededRandom(5), options) };
};

describe('LeaseElection: nobody leads', () => {
  it('says so after three lease durations, with what the attempts fail on, until somebody does', async () => {
    let isRemoved = true;
    const { world, server, start } = setUp({
      origin: () => (isRemoved ? Promise.reject(new Error('no Deployment')) : Promise.resolve({})),
    });
    server.delete();
    const one = start();
    await world.advance(44_000);
    expect(one.election.vacancy()).toBeNull();
    await world.advance(6_000);
    expect(one.election.vacancy()).toMatchObject({ why: 'no Deployment' });
    expect(one.election.vacancy()?.forMs).toBeGreaterThanOrEqual(45_000);
    isRemoved = false;
    await world.advance(25_000);
    expect(one.election.epoch()).toBe(1);
    expect(one.election.vacancy()).toBeNull();
    await one.election.stop();
  });

  it('says so when the Lease may not be read', async () => {
    const { world, server, start } = setUp();
    server.handle = () => {
      throw status(403, 'Forbidden', { message: 'may not get leases' });
    };
    const one = start();
    await world.advance(50_000);
    expect(one.election.vacancy()).toMatchObject({ why: 'may not get leases' });
    await one.election.stop();
  });

  it('says nothing while somebody leads, nor while the API server is away', async () => {
    const { world, server, machine, start } = setUp();
    const leader = candidate(new Machine(world, server), seededRandom(6));
    await world.advance(0);
    const follower = start();
    await world.advance(100_000);
    expect(follower.election.vacancy()).toBeNull();
    machine.deliver = () => ({ ...PROMPT, fault: 'dropRequest' });
    await world.advance(100_000);
    expect(follower.election.vacancy()).toBeNull();
    await Promise.all([leader.election.stop(), follower.election.stop(), world.advance(10_000)]);
  });
});
