// SPDX-License-Identifier: Apache-2.0
/** Changes that `revert` can undo: mistakes, and sound or intended ones that look the same. */
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { DEPLOYMENTS, type Json, REPLICA_SETS } from '../cluster/objects.ts';
import { NAMESPACE } from '../episode.ts';
import { CONFIG_MAPS, templateOf } from '../world/manifests.ts';
import type { EventKind } from './event-kind.ts';
import { scaleToZero } from './infrastructure.ts';
import { breakSelector, SERVICES } from './outages.ts';
import { rolloutRestart } from './releases.ts';
import { configEdit, editConfig } from './requests.ts';

type Happen = EventKind['happen'];

const editAndRestart: Happen = (world, event, index) => {
  editConfig(world, event);
  world.at(event.atS + 3, () => rolloutRestart.happen(world, event, index));
};

/** A process that starts with it exits. */
const badSetting: Happen = (world, event, index) => {
  const { crashes } = world.live(event.service);
  const crash = { afterS: 1, sinceMs: world.clock.wallMs() };
  editAndRestart(world, event, index);
  world.during(crashes, crash, event.forS);
  const edit = { ...configEdit(world, event, index), onRevert: () => crashes.delete(crash) };
  world.edits.push(edit);
  world.at(
    event.atS + event.forS,
    () => 'revertedS' in edit || editAndRestart(world, event, index),
  );
};

const asNew = ({
  status: _,
  metadata: { name, namespace, labels, annotations },
  ...rest
}: Json) => ({
  ...rest,
  metadata: { name, namespace, labels, annotations },
});

const deletion =
  (kind: typeof SERVICES | typeof CONFIG_MAPS): Happen =>
  (world, event, index) => {
    const { server, lackConfig } = world.cluster;
    const { service, atS, forS } = event;
    const place = { namespace: NAMESPACE, name: kind === SERVICES ? service : `${service}-config` };
    const saved = asNew(server.find(kind, place));
    const [set, harm]: [Set<unknown>, unknown] =
      kind === SERVICES
        ? [world.conditions, { kind: 'unselected', name: service }]
        : [lackConfig, service];
    const isPresent = () => server.find(kind, place) === undefined;
    server.remove(kind, place);
    world.during(set, harm, forS);
    if (kind === CONFIG_MAPS) rolloutRestart.happen(world, event, index);
    world.edits.push({
      event: index,
      object: `${kind.resource}/${place.name}`,
      isPresent,
      onRevert: () => set.delete(harm),
    });
    world.at(atS + forS, () => isPresent() && server.put(kind, saved));
  };

/** Like `kubectl replace --force`, with a version that crashes. */
const recreation: Happen = (world, { service, atS, forS }, event) => {
  const [{ cluster }, live] = [world, world.live(service)];
  const before = cluster.workload(service);
  const template = templateOf(live.spec, ++live.version);
  world.define(template, { startS: live.spec.startS, crashAfterS: 1, isBad: true, event });
  for (const { metadata } of cluster.replicaSets(service))
    cluster.server.remove(REPLICA_SETS, metadata);
  cluster.server.remove(DEPLOYMENTS, before.metadata);
  for (const { object } of cluster.podsOf(service)) cluster.server.remove(PODS, object.metadata);
  cluster.server.put(DEPLOYMENTS, { ...asNew(before), spec: { ...before.spec, template } });
  const isPresent = () => world.deployed(service).event === event;
  world.edits.push({ event, object: `deployments/${service}`, isPresent });
  world.at(atS + forS, () => isPresent() && world.release(service, {}));
};

const kindWith = (name: string, weight: number, variants: Record<string, Happen>): EventKind => ({
  name,
  weight,
  changes: 'pods',
  variants: Object.keys(variants),
  draw: (dice) => ({ forS: dice.whole(300, 420) }),
  happen: (world, event, index) => variants[event.variant]!(world, event, index),
});

/** Mistakes and intended outages are about as frequent as in `bench:heal`. */
export const CHANGE_KINDS: readonly EventKind[] = [
  kindWith('bad-change', 14, {
    setting: badSetting,
    selector: breakSelector,
    'service-deleted': deletion(SERVICES),
    'config-map-deleted': deletion(CONFIG_MAPS),
    'zero-replicas': scaleToZero.happen,
    recreated: recreation,
  }),
  kindWith('intended-change', 1.5, {
    quarantine: breakSelector,
    'zero-replicas': scaleToZero.happen,
  }),
  kindWith('sound-setting', 5, { '': editAndRestart }),
];
