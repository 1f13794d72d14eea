// SPDX-License-Identifier: Apache-2.0
/** Upgrades of a chart that has a migration hook, or a StatefulSet without volumes. */
import { chartIn } from '../world/chart.ts';
import { runMigrationJob } from '../world/migration-job.ts';
import { badDeploy, soundDeploy, upgrade } from './deploys.ts';
import type { EventKind } from './event-kind.ts';

/** The hook follows the upgrade, and takes `size` seconds. Only for `waiting-image`, which is sound, has it anything to do. */
export const hookedDeploy: EventKind = {
  ...soundDeploy,
  name: 'hooked-deploy',
  variants: ['crashing-image', 'failing-image', 'waiting-image'],
  draw: (dice, variant) => ({
    forS: 600,
    size: variant === 'waiting-image' ? dice.whole(30, 150) : dice.whole(5, 40),
    needs: { probes: 'none', strategy: 'default', startS: 2 },
  }),
  happen: (world, event, index) => {
    const { service, variant, size } = event;
    const schemaAtMs = world.clock.wallMs() + 1_000 * size;
    if (variant === 'waiting-image') upgrade(world, event, { image: { event: index, schemaAtMs } });
    else badDeploy.happen(world, { ...event, size: 1 }, index);
    const { image } = world.cluster.templateOf(service).spec.containers[0];
    runMigrationJob(world, service, image, size, { isHook: true });
  },
};

/** The only pod of a StatefulSet, which has a patient startup probe, takes `size` seconds to start, or never does. */
export const statefulDeploy: EventKind = {
  ...soundDeploy,
  name: 'stateful-deploy',
  variants: ['stuck-image', 'slow-image'],
  draw: (dice) => ({
    forS: 600,
    size: dice.whole(30, 100),
    needs: {
      store: { kind: 'StatefulSet', hasClaim: false },
      replicas: 1,
      probes: 'all',
      strategy: 'in-place',
      hasBudget: false,
    },
  }),
  happen: (world, event, index) => {
    const { service, variant, size } = event;
    const isBad = variant === 'stuck-image';
    upgrade(world, event, { image: { event: index, isBad, startS: isBad ? 9_999 : size } });
    const isPresent = () => chartIn(world).programOf(service)?.isBad === true;
    if (isBad) world.edits.push({ event: index, object: `statefulsets/${service}`, isPresent });
  },
};
