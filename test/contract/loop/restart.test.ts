// SPDX-License-Identifier: Apache-2.0
// The real detectors and the real loop, and an operator that restarts during a fault without a checkpoint.
import { afterEach, describe, expect, it } from 'vitest';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld, type LoopWorldOptions } from '../../model/loop-world.ts';

const MINUTE = 60_000;

describe('an Incident across a restart of the operator', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());
  const states = () => world.all('incidents').map(({ status }) => status?.state);
  const resolves = (withinMs: number) =>
    world.clock.until(() => states().includes('Resolved'), withinMs);

  it('stays open while requests fail, and is resolved when they no longer do', async () => {
    const options = {
      policy: { mode: 'Observe', triggers: [{ name: 'errors', errorRate: {} }] },
      failing: 0,
      sampleMs: 5_000,
      roundMs: 5_000,
    } satisfies LoopWorldOptions;
    world = new LoopWorld(options);
    await world.clock.advance(2 * MINUTE);
    Object.assign(options, { failing: 1 });
    expect(await world.clock.until(() => states().includes('Open'), 3 * MINUTE)).toBe(true);
    await world.restart();
    expect(await resolves(5 * MINUTE)).toBe(false);
    Object.assign(options, { failing: 0 });
    expect(await resolves(3 * MINUTE)).toBe(true);
    expect(states()).toEqual(['Resolved']);
  });

  it('stays open while a slow leak goes on, and is resolved when it has stopped', async () => {
    let mostBytes = Infinity;
    world = new LoopWorld({
      policy: {
        mode: 'Observe',
        triggers: [{ name: 'leak', memoryLeak: { horizon: '12h', resolution: '10s' } }],
      },
      replicas: 1,
      sampleMs: 5_000,
      roundMs: 10_000,
      tell: (_, bytes) =>
        Math.min(mostBytes, bytes) + 2 ** 20 * Math.sin(world.clock.monoMs() ** 2),
    });
    await world.clock.advance(10_000);
    world.leak(world.web.pods()[0] as ModelObject, 0.01);
    expect(await world.clock.until(() => states().includes('Open'), 60 * MINUTE)).toBe(true);
    await world.clock.advance(10 * MINUTE);
    await world.restart();
    expect(await resolves(8 * MINUTE)).toBe(false);
    mostBytes = 60 * 2 ** 20;
    expect(await resolves(30 * MINUTE)).toBe(true);
  });
});
