// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ApiRequest } from '../../../../../src/base/domain/cluster/cluster.ts';
import { type Claim, SHARD_LABEL } from '../../../../../src/base/domain/cluster/shards.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import type { ClaimStore } from '../../../../../src/operator/manager/shards/claim-store.ts';
import {
  namespaceToOwn,
  shardLeadership,
} from '../../../../../src/operator/manager/shards/fence.ts';
import { ShardOwnership } from '../../../../../src/operator/manager/shards/ownership.ts';
import { seededRandom } from '../../../../rig/seeded-random.ts';
import { silentLog } from '../../../../rig/silent-log.ts';

const ALL = ['a', 'b', 'c'];
const LEASE_MS = 15_000;

/** Three leaders over one namespace. Requests take time, and those of a shard that is cut off fail. */
class World {
  readonly clock = new VirtualClock();
  readonly cutOff = new Set<string>();
  label = 'a';
  highestEpoch = 0;
  readonly #random: () => number;
  #claims = new Map<string, Claim>();
  #version = 1;
  readonly shards = ALL.map((name) => this.#shard(name));

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    for (const { ownership } of this.shards) {
      void ownership.start();
      onTestFinished(() => void ownership.stop());
    }
  }

  actors(): readonly string[] {
    return ALL.filter((_, index) => this.shards[index]?.leadership.mayWrite('shop'));
  }

  async #request(name: string, execute: () => void) {
    await this.clock.sleep(1_500 * this.#random());
    if (this.cutOff.has(name)) throw new Error('unreachable');
    execute();
    const reply = { claims: new Map(this.#claims), uid: '', resourceVersion: `${this.#version}` };
    await this.clock.sleep(1_500 * this.#random());
    return reply;
  }

  #shard(name: string) {
    const store: ClaimStore = {
      read: () => this.#request(name, () => undefined),
      restore: () => Promise.resolve(),
      write: ({ resourceVersion }, writes) =>
        this.#request(name, () => {
          if (resourceVersion !== `${this.#version}`) throw new Error('conflict');
          this.#version += 1;
          for (const [key, claim] of writes) if (claim !== null) this.#claims.set(key, claim);
        }),
    };
    const shown = new Set<string>();
    const lease = { identity: name, leaseName: name, epoch: () => 2, mayWrite: () => true };
    const ownership = new ShardOwnership({
      store,
      clock: this.clock,
      log: silentLog,
      leaseMs: LEASE_MS,
      retryMs: 2_000,
      shard: { name, all: ALL },
      election: lease,
      onCounts: () => undefined,
      highestEpoch: () => Promise.resolve(this.highestEpoch),
      watches: {
        add: () => undefined,
        show: async (namespace) => void shown.add(namespace),
        remove: (namespace) => void shown.delete(namespace),
        shown: () => shown,
        allNamespaces: () => [{ name: 'shop', labels: { [SHARD_LABEL]: this.label } }],
      },
    });
    return { ownership, leadership: shardLeadership(lease, ownership) };
  }
}

describe('ShardOwnership', () => {
  it.each([1, 2, 3])(
    'leaves a pause between two owners, whatever is cut off (seed %i)',
    async (seed) => {
      const world = new World(seed);
      const random = seededRandom(-seed);
      const any = (): string => ALL[Math.floor(3 * random())] as string;
      const lastActedMs = new Map<string, number>();
      for (let second = 0; second < 900; second += 1) {
        if (random() < 0.03) world.label = any();
        if (random() < 0.03) world.cutOff.add(any());
        if (random() < 0.08) world.cutOff.delete(any());
        await world.clock.advance(1_000);
        const nowMs = world.clock.monoMs();
        for (const actor of world.actors()) lastActedMs.set(actor, nowMs);
        const recent = [...lastActedMs.values()].filter((atMs) => nowMs - atMs <= LEASE_MS / 5);
        expect(recent.length).toBeLessThanOrEqual(1);
      }
      expect(lastActedMs.size).toBeGreaterThan(1);
      world.cutOff.clear();
      await world.clock.advance(3 * LEASE_MS);
      expect(world.actors()).toEqual([world.label]);
    },
  );

  it('chooses an epoch above those of other shards, and a new one when the namespace comes back', async () => {
    const world = new World(1);
    const leadership = world.shards[0]?.leadership;
    const epochs = [];
    for (const [label, highest] of [
      ['a', 7],
      ['b', 8],
      ['a', 9],
    ] as const) {
      [world.label, world.highestEpoch] = [label, highest];
      await world.clock.advance(3 * LEASE_MS);
      expect(leadership?.epoch('shop')).toBeNull();
      await leadership?.enter?.('shop');
      epochs.push(leadership?.epoch('shop'));
    }
    expect(epochs).toEqual([8, null, 10]);
  });
});

it.each([
  ['', 'pods', 'shop', 'shop'],
  ['homeostat.dev', 'healingpolicies', 'own', 'own'],
  ['argoproj.io', 'rollouts', 'shop', 'shop'],
  ['argoproj.io', 'applications', 'argocd', undefined],
  ['', 'configmaps', 'own', undefined],
])('a write to %s/%s in %s needs the namespace %s', (group, resource, namespace, needed) => {
  const request: ApiRequest = { verb: 'patch', version: 'v1', group, resource, namespace };
  expect(namespaceToOwn(request, 'own')).toBe(needed);
});
