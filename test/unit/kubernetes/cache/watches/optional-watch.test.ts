// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { LogKeys } from '../../../../../src/base/instrumentation/log.ts';
import { CLUSTER_POLICIES } from '../../../../../src/kubernetes/cache/cluster-state.ts';
import { OptionalWatch } from '../../../../../src/kubernetes/cache/watches/optional-watch.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import { silentLog } from '../../../../rig/silent-log.ts';
import { lost, status } from '../../client/fake-transport.ts';

const open = (first: Error | null, isServed = true) => {
  const clock = new VirtualClock();
  const world = { isServed, answer: first, requests: 0, started: 0, told: [] as LogKeys[] };
  const watch = new OptionalWatch({
    type: CLUSTER_POLICIES,
    clock,
    transport: {
      request: async ({ path }) => {
        world.requests += 1;
        if (path === '/apis/homeostat.dev/v1alpha1') {
          const resources = world.isServed ? [{ name: 'clusterhealingpolicies' }] : [];
          return { status: 200, body: { resources }, headers: {} } as never;
        }
        expect(path).toBe('/apis/homeostat.dev/v1alpha1/clusterhealingpolicies');
        if (world.answer !== null) throw world.answer;
        return { status: 200, body: {}, headers: {} } as never;
      },
    },
    reflector: {
      start: async () => {
        world.started += 1;
      },
      stop: () => Promise.resolve(),
    },
    log: { ...silentLog, warn: (_, keys) => world.told.push(keys ?? {}) },
  });
  let isStarted = false;
  void watch.start().then(() => {
    isStarted = true;
  });
  return { clock, world, watch, isStarted: () => isStarted };
};

describe('OptionalWatch', () => {
  it.each([
    ['is not served', status(404, 'NotFound'), /apply all files of crds\//],
    ['may not be read', status(403, 'Forbidden'), /upgrade the roles/],
  ])(
    'holds nobody up while the collection %s, and tells the remedy once',
    async (_, answer, says) => {
      const { clock, world, watch, isStarted } = open(answer);
      await clock.advance(10);
      expect([isStarted(), watch.isSettled]).toEqual([true, true]);
      await clock.advance(10 * 60_000);
      expect(world.told).toEqual([{ reason: expect.stringMatching(says) }]);
      expect(world.requests).toBeLessThan(23);
      expect(world.started).toBe(0);
      // Somebody adds what was missing.
      world.answer = null;
      await clock.advance(61_000);
      expect(world.started).toBe(1);
      await watch.stop();
    },
  );

  it('does not blame the rights where the kind itself is missing', async () => {
    const { clock, world, watch } = open(status(403, 'Forbidden'), false);
    await clock.advance(10);
    expect(watch.isServed).toBe(false);
    expect(world.told).toEqual([{ reason: expect.stringMatching(/apply all files of crds/) }]);
    world.isServed = true;
    await clock.advance(61_000);
    expect(watch.isServed).toBe(true);
    await watch.stop();
  });

  it('waits for a clear answer, as for any other collection', async () => {
    const { clock, world, watch, isStarted } = open(lost());
    await clock.advance(10_000);
    expect([isStarted(), watch.isSettled, world.told]).toEqual([false, false, []]);
    world.answer = null;
    await clock.advance(2_000);
    expect([isStarted(), watch.isSettled, world.started]).toEqual([true, true, 1]);
    await watch.stop();
  });

  it('ends when it is stopped before', async () => {
    const { clock, watch, isStarted } = open(lost());
    await clock.advance(10);
    const stopped = watch.stop();
    await clock.advance(10);
    await stopped;
    expect(isStarted()).toBe(true);
  });
});
