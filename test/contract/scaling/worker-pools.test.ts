// SPDX-License-Identifier: Apache-2.0
// Four pods serve forty requests a second, and usually get twenty. Their durations leave out the wait for a worker.
import { describe, expect, it } from 'vitest';
import { ofLength } from '../../length.ts';
import { QueueingWorld } from '../../model/queueing-world.ts';

type Setup = Partial<QueueingWorld>;

const PROXY = { heldOpen: 0, gauge: 'proxy.server.active_requests' };

describe.each(ofLength([1], [1, 2, 3]))('`surge` for a pool of workers, seed %d', (seed) => {
  const calm = async (setup: Setup, callerNamespace?: string) => {
    const world = new QueueingWorld({}, seed);
    await world.addCaller(callerNamespace);
    Object.assign(world, { isPool: true, ...setup });
    await world.run(25, 10);
    await world.run(90, 20);
    expect(world.replicas).toBe(4);
    return world;
  };

  it.each<[string, Setup, string]>([
    ["a caller's spans", { outside: 'spans' }, 'Callers'],
    [
      'sampled spans with a wrong clock',
      { outside: 'spans', sampledOneIn: 7, callerClockMs: 60_000 },
      'Callers',
    ],
    ['calls that time out', { outside: 'spans', timeoutMs: 1_000 }, 'Callers'],
    ['calls that a short backlog refuses', { outside: 'spans', patienceMs: 200 }, 'Callers'],
    ["a caller's metric", { outside: 'metrics', source: 'metrics' }, 'Callers'],
    ['a mesh in Prometheus', { outside: 'mesh' }, 'Callers'],
    ['an ingress in Prometheus', { outside: 'ingress' }, 'Callers'],
    ["a proxy's gauge", PROXY, 'Proxy'],
    ['busy workers alone', {}, 'None'],
    ["busy workers and the server's own metric", { source: 'metrics' }, 'None'],
  ])('sees a spike by %s', async (_, setup, queueSource) => {
    const world = await calm(setup);
    expect(world.status.surge).toMatchObject({ state: 'NoQueue', queueSource });
    // Only a report of the queue starts a surge with the first export.
    expect((await world.peak(10, 80)) > 8).toBe(queueSource !== 'None');
    expect(await world.peak(10, 80)).toBeGreaterThan(12);
    expect(world.status.surge).toMatchObject({ state: 'Surging', queueSource });
  });

  it('keeps its pods until the old ones have worked off their backlog, and then gives them back', async () => {
    const world = await calm({ outside: 'spans', patienceMs: 60_000 });
    const most = await world.peak(30, 80);
    await world.run(30);
    expect(world.replicas).toBeGreaterThanOrEqual(most);
    await world.run(60);
    expect(world.replicas).toBeLessThan(most);
    expect(world.replicas).toBeGreaterThan(8);
  });

  it('sees busy workers whose requests take a little longer under load', async () => {
    const world = Object.assign(await calm({}), { slowdown: 1.15 });
    expect(await world.peak(20, 80)).toBeGreaterThan(12);
  });

  it('keeps the pods that the refused requests turn out to need', async () => {
    const world = await calm({ outside: 'spans', patienceMs: 100 });
    await world.run(15, 160);
    for (let step = 0; step < 10; step += 1) expect(await world.peak(5, 160)).toBeGreaterThan(16);
  });

  it.each(['spans', 'metrics', 'mesh'] as const)(
    'ignores the %s of another namespace',
    async (outside) => {
      const world = await calm({ outside }, 'other');
      expect(world.status.surge?.queueSource).toBe('None');
      expect(await world.peak(10, 80)).toBeLessThanOrEqual(8);
    },
  );

  it.each<[string, Setup, Setup, number]>([
    ['a slow network while the load rises', { outside: 'spans' }, { networkMs: 3_000 }, 28],
    ['calls that fail and are retried', { outside: 'spans' }, { timeoutMs: 100 }, 28],
    ['a slow database and retries', { outside: 'spans' }, { slowdown: 4 }, 60],
    [
      'an untraced dependency and retries',
      { outside: 'spans', hasCalls: false },
      { slowdown: 3 },
      60,
    ],
    ['a lock that nobody reports', { hasCalls: false }, { slowdown: 3 }, 20],
    ['new streams through a proxy', PROXY, { heldOpen: 250 }, 28],
  ])('does not surge for %s', async (_, setup, fault, rate) => {
    const world = Object.assign(await calm(setup), fault);
    for (let step = 0; step < 18; step += 1) {
      if (step === 12) world.slowdown = 1;
      await world.run(5, step < 12 ? rate : 20);
      expect(world.status.surge?.state).not.toBe('Surging');
    }
  });
});
