// SPDX-License-Identifier: Apache-2.0
/** Nobody sends a container's memory: a newcomer sees something all the same, and is asked before a restart. */

import { afterEach, describe, expect, it } from 'vitest';
import { createEngine } from '../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../src/analysis/registry.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld } from '../../model/loop-world.ts';
import { approveAll, installAdmission } from '../../model/people.ts';
import { factsOf } from '../../unit/analysis/view-of.ts';

const HOUR = 3_600_000;
const POLICY = {
  triggers: [{ name: 'leak', memoryLeak: {} }],
  verify: {},
  safety: {},
};

describe('a leak that only metrics.k8s.io tells of', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  const begin = (mode: string, restart = {}): void => {
    const policy = { ...POLICY, mode, actions: [{ name: 'restart', restart }] };
    world = new LoopWorld({ policy, tell: () => null, sampleMs: 10_000, roundMs: 5_000 });
    world.leak(world.web.pods()[0] as ModelObject, 0.06);
  };

  it('is rehearsed within the hour', async () => {
    begin('DryRun');
    const isRehearsed = (): boolean => world.all('healingactions').length > 0;
    expect(await world.clock.until(isRehearsed, HOUR)).toBe(true);
    expect(world.evicted()).toEqual([]);
  });

  it.each([
    ['Approve', undefined, true],
    ['Approve', 'AllowAfterOOMKill', false],
    ['Auto', 'AllowAfterOOMKill', true],
  ])(
    'is healed in mode %s with `metricsServerOnly: %s`; another pod was killed: %s',
    async (mode, metricsServerOnly, wasKilled) => {
      begin('Auto', { metricsServerOnly });
      installAdmission(world.server);
      approveAll(world.server, world.clock);
      if (wasKilled) world.web.oomKill(world.web.pods()[1] as ModelObject);
      expect(await world.clock.until(() => world.evicted().length > 0, HOUR)).toBe(true);
      expect(world.all('healingactions').map(({ spec }) => spec.mode)).toEqual([mode]);
    },
  );
});

describe('figures that arrive and do not count', () => {
  it('are the reason for no verdict, whatever metrics.k8s.io says', () => {
    const engine = createEngine({ detectors: DETECTORS });
    const { pod } = factsOf().ref;
    const container = factsOf().ref.container;
    engine.apply([{ kind: 'upsert', podUid: pod.uid, containers: [factsOf()] }]);
    const trigger = { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'leak' };
    const containers = [`${pod.uid}/${container}`];
    engine.bind([{ trigger, detector: 'MemoryLeak', params: {}, containers }]);
    const timeMs = (factsOf().startedAtMs ?? 0) + 60_000;
    const claim = { podUid: pod.uid, container: 'wrong' };
    const quantity = 'container.memory.working_set';
    const batch = { signal: 'metrics', receivedAtMs: timeMs, items: 1 } as const;
    const gauges = [{ claim, quantity, timeMs, value: 1 }] as const;
    engine.ingest({ ...batch, gauges, rejected: 0, rejectionMessage: '' }, timeMs);
    engine.observe([{ podUid: pod.uid, container, timeMs, bytes: 1 }], timeMs);
    expect(engine.tick(timeMs)).toMatchObject([
      { classification: 'unknown', summary: expect.stringContaining('the container wrong') },
    ]);
  });
});
