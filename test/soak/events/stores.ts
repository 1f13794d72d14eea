// SPDX-License-Identifier: Apache-2.0
/** What healthy data stores do with their memory. Each looks like a leak for a while. */
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { markDeleted } from '../cluster/objects.ts';
import type { EventKind } from './event-kind.ts';
import { cacheFills, fill, growAll } from './memory.ts';

/** `size` is the share of the limit at which the growth ends. Nothing declares it. */
const dataGrows: EventKind = {
  ...cacheFills,
  name: 'data-grows',
  weight: 3,
  variants: [''],
  draw: (dice, _, { store }) => ({
    size: dice.between(0.75, 0.96),
    forS: dice.whole(300, 700),
    needs: { store: { ...store!, hasClaim: store!.hasClaim || store!.kind === 'Deployment' } },
  }),
};

const CACHES = ['redis', 'valkey', 'memcached'] as const;

const declaredSizeFills: EventKind = {
  name: 'declared-size-fills',
  weight: 3,
  changes: 'memory',
  variants: CACHES,
  draw: (dice, variant) => ({
    forS: dice.whole(300, 700),
    needs: { ceiling: { by: variant as (typeof CACHES)[number], share: dice.between(0.75, 0.88) } },
  }),
  happen: (world, event, index) => fill(world, event, 1, { shape: 'linear', event: index }),
};

/** A pod is deleted. Its replacement is not Ready for `forS`, and meanwhile grows to the share `size` of its limit. */
const logReplay: EventKind = {
  name: 'log-replay',
  weight: 3,
  changes: 'pods',
  variants: [''],
  draw: (dice) => ({ size: dice.between(0.75, 0.96), forS: dice.whole(300, 700) }),
  happen: (world, { service, atS, forS, size }) => {
    const { cluster, clock } = world;
    const [{ template }, usual] = [cluster.workload(service).spec, world.deployed(service)];
    world.define(template, { ...usual, startS: forS, startPeak: size });
    world.at(atS + forS, () => world.define(template, usual));
    for (const { object } of cluster.podsOf(service).slice(0, 1))
      cluster.server.update(PODS, object.metadata, (pod) => markDeleted(pod, clock.wallMs()));
  },
};

/** Its shared buffers fill the share `size` of its limit. Half of the manifests leave that size to a file. */
export const sharedBuffers: EventKind = {
  name: 'shared-buffers-fill',
  weight: 0,
  changes: 'memory',
  variants: ['declared', 'undeclared'],
  draw: (dice, variant) => {
    const [share, beside] = [dice.between(0.68, 0.8), dice.between(0.1, 0.14)];
    return {
      size: share,
      forS: dice.whole(300, 800),
      needs: {
        store: { kind: 'StatefulSet', hasClaim: true },
        strategy: 'in-place',
        usualMemory: beside,
        shared: { share, beside },
        ceiling: variant === 'declared' ? { by: 'shared_buffers', share } : null,
      },
    };
  },
  happen: (world, { service, size, forS }, event) =>
    growAll(world, service, { event, shape: 'linear', upTo: size, perS: size / forS }, Infinity),
};

export const STORE_KINDS: readonly EventKind[] = [dataGrows, declaredSizeFills, logReplay];
