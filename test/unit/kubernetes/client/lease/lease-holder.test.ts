// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import { seededRandom } from '../../../../rig/seeded-random.ts';
import { candidate, LeaseServer, Machine, PROMPT } from './lease-model.ts';

const setUp = () => {
  const world = new VirtualClock();
  const server = new LeaseServer();
  const random = seededRandom(7);
  const start = () => candidate(new Machine(world, server), random);
  return { world, start };
};

describe('LeaseElection: who leads', () => {
  it('is not known before the Lease was read', async () => {
    const world = new VirtualClock();
    const machine = new Machine(world, new LeaseServer());
    machine.deliver = () => ({ ...PROMPT, fault: 'dropRequest' });
    const one = candidate(machine, seededRandom(1));
    await world.advance(5_000);
    expect(one.election.holder()).toBeNull();
    expect(one.election.leadsUntil()).toBeNull();
    machine.deliver = () => PROMPT;
    await world.advance(5_000);
    expect(one.election.holder()?.identity).toBe(one.election.identity);
    await one.election.stop();
  });

  it('is itself until it must have renewed, and another one for who follows', async () => {
    const { world, start } = setUp();
    const leader = start();
    await world.advance(0);
    const follower = start();
    await world.advance(4_000);
    const now = leader.machine.monoMs();
    const until = leader.election.leadsUntil() as number;
    expect(until).toBeGreaterThan(now);
    expect(until).toBeLessThanOrEqual(now + 10_000);
    expect(leader.election.holder()).toEqual({
      identity: leader.election.identity,
      knownUntil: until,
    });
    expect(follower.election.holder()?.identity).toBe(leader.election.identity);
    expect(follower.election.leadsUntil()).toBeNull();
    await Promise.all([leader.election.stop(), world.advance(60_000)]);
    await follower.election.stop();
  });

  it('is nobody when the Lease has expired, and not known when it cannot be read', async () => {
    const { world, start } = setUp();
    const leader = start();
    await world.advance(0);
    const follower = start();
    await world.advance(4_000);
    // The follower may read and not write: it sees the Lease expire, and cannot take it.
    follower.machine.deliver = ({ method }) =>
      method === 'GET' ? PROMPT : { ...PROMPT, fault: 'dropRequest' };
    leader.machine.freeze();
    await world.advance(12_000);
    expect(follower.election.holder()?.identity).toBe(leader.election.identity);
    await world.advance(10_000);
    expect(follower.election.holder()?.identity).toBe('');
    follower.machine.deliver = () => ({ ...PROMPT, fault: 'dropRequest' });
    await world.advance(16_000);
    expect(follower.election.holder()).toBeNull();
    leader.machine.thaw();
    await world.advance(1_000);
    await Promise.all([follower.election.stop(), world.advance(1_000)]);
  });
});
