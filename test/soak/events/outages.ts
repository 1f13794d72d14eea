// SPDX-License-Identifier: Apache-2.0
/** Faults that the objects of Kubernetes show, with or without telemetry. */
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { markDeleted } from '../cluster/objects.ts';
import { type Event, NAMESPACE } from '../episode.ts';
import type { World } from '../world/world.ts';
import type { EventKind } from './event-kind.ts';

export const SERVICES = { group: '', resource: 'services' } as const;
const QUOTAS = { group: '', resource: 'resourcequotas' } as const;

export const breakSelector = (
  world: World,
  { kind, service: name, atS, forS }: Event,
  event: number,
): void => {
  const [{ server }, place] = [world.cluster, { namespace: NAMESPACE, name }];
  const select = (app: string): void =>
    server.update(SERVICES, place, ({ spec }) => {
      spec.selector = { app };
    });
  select(`${name}-v2`);
  const condition = { kind: 'unselected', name } as const;
  world.during(world.conditions, condition, forS);
  world.edits.push({
    event,
    object: `services/${name}`,
    isIntended: kind === 'intended-change',
    isPresent: () =>
      world.conditions.has(condition) && server.find(SERVICES, place)?.spec.selector.app !== name,
    onRevert: () => world.conditions.delete(condition),
  });
  world.at(atS + forS, () => select(name));
};

/** The cluster refuses the pods by itself. This is the object that a person lowers, and raises again. */
const lowerQuota = (world: World, { service: name, atS, forS }: Event): void => {
  const { server } = world.cluster;
  const metadata = { namespace: NAMESPACE, name };
  const spec = { hard: { pods: '0' } };
  server.put(QUOTAS, { apiVersion: 'v1', kind: 'ResourceQuota', metadata, spec });
  world.at(atS + forS, () =>
    server.update(QUOTAS, metadata, (quota) => {
      quota.spec.hard.pods = '1000';
    }),
  );
};

/** Each variant is the reason that its Incident must give. Where new pods cannot start, the present ones are deleted. */
export const outage: EventKind = {
  name: 'outage',
  weight: 0,
  changes: 'pods',
  variants: ['QuotaExceeded', 'ConfigMissing', 'ServiceSelector'],
  draw: (dice) => ({ forS: dice.whole(180, 420) }),
  happen: (world, event, index) => {
    const { cluster, clock } = world;
    const { service, variant, forS } = event;
    if (variant === 'ServiceSelector') {
      breakSelector(world, event, index);
      return;
    }
    if (variant === 'QuotaExceeded') lowerQuota(world, event);
    world.during(
      variant === 'QuotaExceeded' ? cluster.overQuota : cluster.lackConfig,
      service,
      forS,
    );
    for (const { object } of cluster.podsOf(service))
      cluster.server.update(PODS, object.metadata, (pod) => markDeleted(pod, clock.wallMs()));
  },
};
