// SPDX-License-Identifier: Apache-2.0
/** A leak of days, and what can keep Homeostat from replacing its pods. */
import { BUDGETS, type Json } from '../cluster/objects.ts';
import { NAMESPACE } from '../episode.ts';
import type { World } from '../world/world.ts';
import type { EventKind } from './event-kind.ts';
import { growAll, leakOf } from './memory.ts';

/** Every process leaks, whatever is deployed. `size` is the seconds from a start to the limit. */
export const slowLeak: EventKind = {
  name: 'leak-for-days',
  weight: 0,
  changes: 'memory',
  variants: ['linear', 'linear', 'sawtooth'],
  draw: (dice) => ({ size: 3_600 * dice.scale(24, 96) }),
  happen: (world, event, index) =>
    growAll(world, event.service, leakOf(world, event, index), event.forS),
};

const inPolicy =
  (edit: (spec: Json) => unknown) =>
  ({ cluster }: World): void =>
    cluster.server.update(
      { group: 'homeostat.dev', resource: 'healingpolicies' },
      { namespace: NAMESPACE, name: 'recommended' },
      ({ metadata, spec }) => {
        metadata.generation += 1;
        edit(spec);
      },
    );

const BLOCKS: Readonly<Record<string, (world: World, name: string) => unknown>> = {
  'no-metrics-server': (world) => world.conditions.add({ kind: 'away', name: 'metrics-server' }),
  'no-samples': (world) => {
    for (const name of ['metrics-server', 'collector'])
      world.conditions.add({ kind: 'away', name });
  },
  'disruption-budget': ({ cluster }, name) =>
    cluster.server.update(BUDGETS, { namespace: NAMESPACE, name }, ({ spec, status }) => {
      spec.maxUnavailable = 0;
      Object.assign(status, { desiredHealthy: status.expectedPods, disruptionsAllowed: 0 });
    }),
  quota: ({ cluster }, name) => cluster.overQuota.add(name),
  suspended: inPolicy((spec) => Object.assign(spec, { suspend: true })),
  'dry-run': inPolicy((spec) => Object.assign(spec, { mode: 'DryRun' })),
  'min-healthy': inPolicy(({ safety }) => Object.assign(safety, { minHealthy: '100%' })),
};

/** It lasts to the end. */
export const restartBlocked: EventKind = {
  name: 'restart-blocked',
  weight: 0,
  changes: 'sight',
  variants: Object.keys(BLOCKS),
  draw: (_, variant) =>
    ['disruption-budget', 'min-healthy'].includes(variant)
      ? { needs: { hasBudget: true, strategy: 'in-place' } }
      : {},
  happen: (world, { variant, service }) => void BLOCKS[variant]!(world, service),
};
