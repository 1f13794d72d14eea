// SPDX-License-Identifier: Apache-2.0
// A pod is out of its ReplicaSet, and whoever took it out is gone: the record was deleted, or the operator
// uninstalled. The next one that leads finds the note on the pod.
import { afterEach, describe, expect, it } from 'vitest';
import { RELEASED } from '../../../src/base/domain/cluster/marks.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld, type LoopWorldOptions } from '../../model/loop-world.ts';

const MINUTE = 60_000;
const RECORDS = { group: 'homeostat.dev', resource: 'healingactions' } as const;
const POLICIES = { ...RECORDS, resource: 'healingpolicies' } as const;
const isReleased = ({ metadata }: ModelObject): boolean =>
  metadata.annotations?.[RELEASED] !== undefined;

describe('a pod that was left behind', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  /** Lets a pod leak until it is out of its ReplicaSet. */
  const release = async (options: LoopWorldOptions): Promise<ModelObject> => {
    world = new LoopWorld({ replicas: 1, sampleMs: 1_000, roundMs: 1_000, ...options });
    await world.clock.advance(10_000);
    const [pod] = world.web.pods() as [ModelObject];
    world.leak(pod);
    const isOut = (): boolean => world.all('pods').some(isReleased);
    expect(await world.clock.until(isOut, 5 * MINUTE)).toBe(true);
    return pod;
  };
  const forget = (): void => {
    for (const { metadata } of world.all('healingactions')) {
      world.server.remove(RECORDS, { namespace: 'shop', name: metadata.name });
    }
  };
  const policy = () => world.server.peek(POLICIES)[0]!.metadata;
  const edit = (change: object): void =>
    void world.server.update(POLICIES, policy(), ({ spec, metadata }) => {
      Object.assign(spec, change);
      metadata.generation += 1;
    });
  const isHome = (): boolean => world.web.pods().length === 1 && !world.web.pods().some(isReleased);

  it.each([
    ['its record is deleted', async () => forget()],
    ['its policy is deleted', async () => world.server.remove(POLICIES, policy())],
    [
      'its policy is invalid',
      async () => edit({ windows: [{ name: 'a', schedule: '0 24 * * *' }] }),
    ],
    ['the mode is lowered', async () => edit({ mode: 'Observe' })],
    [
      'the operator is uninstalled with its records, and installed again',
      async () => {
        const restarted = world.restart();
        forget();
        await restarted;
      },
    ],
  ])('goes when its replacement is Ready, though %s', async (_, happens) => {
    const pod = await release({ readyDelayMs: 5_000 });
    await happens();
    expect(await world.clock.until(isHome, 3 * MINUTE)).toBe(true);
    expect(world.evicted()).toEqual([pod.metadata.name]);
    expect(world.web.pods()[0]?.metadata.uid).not.toBe(pod.metadata.uid);
  });

  it('is given back when no replacement comes', async () => {
    const pod = await release({ readyDelayMs: Number.POSITIVE_INFINITY });
    forget();
    expect(await world.clock.until(isHome, 5 * MINUTE)).toBe(true);
    expect(world.evicted()).toEqual([]);
    expect(world.web.pods()[0]?.metadata.uid).toBe(pod.metadata.uid);
  });
});
