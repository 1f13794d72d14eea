// SPDX-License-Identifier: Apache-2.0
// Several leaks at a time: what is being verified keeps nobody waiting.
import { afterEach, describe, expect, it } from 'vitest';
import { parseHealingAction } from '../../../src/kubernetes/objects/parse-kinds.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld, type LoopWorldOptions } from '../../model/loop-world.ts';

const MINUTE = 60_000;
const SEVEN = ['web', 'cart', 'mail', 'stock', 'search', 'login', 'orders'];
const EVERYTHING = [{ name: 'all', kind: 'Deployment', selector: {} }];
/** As long as by default: nobody can wait for it. */
const LONG_VERIFICATION = {
  initialDelay: '10s',
  window: '10m',
  interval: '10s',
  minSamples: 5,
};

describe('several leaks at a time', () => {
  let world: LoopWorld;
  const open = async (options: LoopWorldOptions): Promise<void> => {
    world = new LoopWorld({ sampleMs: 1_000, roundMs: 1_000, ...options });
    await world.clock.advance(10_000);
  };
  afterEach(() => world.stop());

  const actedAt = (): readonly number[] =>
    world
      .all('healingactions')
      .flatMap(({ status }) => (status?.actedAt === undefined ? [] : [Date.parse(status.actedAt)]))
      .toSorted((a, b) => a - b);
  const killed = (): readonly ModelObject[] =>
    world
      .all('pods')
      .filter(({ status }) => (status?.containerStatuses?.[0]?.restartCount ?? 0) > 0);

  it.each(['0s', '1s'])(
    'are healed side by side when the policy allows it (cooldown %s), before any runs out of memory',
    async (perAction) => {
      await open({
        workloads: SEVEN,
        replicas: 1,
        policy: {
          targets: EVERYTHING,
          safety: {
            minHealthy: 0,
            maxConcurrent: 7,
            cooldown: { perTarget: '10m', perAction },
            budgets: [{ name: 'hourly', max: 10, window: '1h', scope: 'Namespace' }],
          },
          verify: LONG_VERIFICATION,
        },
      });
      for (const workload of world.workloads) world.leak(workload.pods()[0] as ModelObject);
      expect(await world.clock.until(() => actedAt().length === 7, 5 * MINUTE)).toBe(true);
      const times = actedAt();
      expect(times[6]! - times[0]!).toBeLessThan(20_000);
      await world.clock.until(
        () => world.all('healingactions').every(({ status }) => status?.phase === 'Succeeded'),
        12 * MINUTE,
      );
      expect(world.all('healingactions').map(({ status }) => status?.phase)).toEqual(
        SEVEN.map(() => 'Succeeded'),
      );
      expect(world.evicted()).toHaveLength(7);
      expect(killed()).toEqual([]);
    },
  );

  it('are healed side by side by default where no ready replica is missed', async () => {
    await open({
      workloads: SEVEN,
      replicas: 1,
      policy: { targets: EVERYTHING, safety: {}, verify: LONG_VERIFICATION },
    });
    for (const workload of world.workloads) world.leak(workload.pods()[0] as ModelObject);
    expect(await world.clock.until(() => actedAt().length === 7, 5 * MINUTE)).toBe(true);
    const times = actedAt();
    expect(times[6]! - times[0]!).toBeLessThan(20_000);
    expect(killed()).toEqual([]);
  });

  it('are healed although the status of their policy cannot be written', async () => {
    await open({
      workloads: ['web', 'cart'],
      policy: { targets: EVERYTHING, safety: {}, verify: LONG_VERIFICATION },
      faults: ({ request: { resource, subresource } }) =>
        resource === 'healingpolicies' && subresource === 'status' ? { kind: 'hang' } : null,
    });
    for (const workload of world.workloads) world.leak(workload.pods()[0] as ModelObject);
    expect(await world.clock.until(() => actedAt().length === 2, 5 * MINUTE)).toBe(true);
    expect(killed()).toEqual([]);
  });

  it('are acted on at once, also while a round waits for something else', async () => {
    await open({
      workloads: SEVEN.slice(0, 3),
      replicas: 1,
      roundMs: 30,
      policy: { targets: EVERYTHING, safety: {}, verify: LONG_VERIFICATION },
      faults: ({ request: { resource, subresource } }) =>
        resource === 'healingpolicies' && subresource === 'status' ? { kind: 'hang' } : null,
    });
    for (const workload of world.workloads) {
      world.leak(workload.pods()[0] as ModelObject);
      await world.clock.advance(4_000);
    }
    expect(await world.clock.until(() => actedAt().length === 3, 5 * MINUTE)).toBe(true);
    for (const record of world.all('healingactions').map(parseHealingAction)) {
      const tookMs =
        Date.parse(record!.status!.actedAt!) - Date.parse(record!.spec.cause.observedAt);
      // A restart first looks for unreachable backends in the logs, in steps of 100 ms.
      expect(tookMs).toBeLessThan(500);
    }
  });

  it('are healed one after the other by default where one is missed, as soon as the cooldown allows it', async () => {
    await open({
      workloads: ['web', 'cart'],
      policy: {
        targets: EVERYTHING,
        actions: [{ name: 'restart', restart: { order: 'EvictFirst' } }],
        triggers: [
          {
            name: 'leak',
            detector: { type: 'MemoryLeak', params: { horizon: '10m', resolution: '2s' } },
          },
        ],
        safety: {},
        verify: LONG_VERIFICATION,
      },
    });
    for (const workload of world.workloads) world.leak(workload.pods()[0] as ModelObject, 0.2);
    expect(await world.clock.until(() => actedAt().length === 2, 15 * MINUTE)).toBe(true);
    const [first, second] = actedAt() as [number, number];
    expect(second - first).toBeGreaterThanOrEqual(5 * MINUTE);
    expect(second - first).toBeLessThan(5 * MINUTE + 30_000);
    expect(killed()).toEqual([]);
  });
});
