// SPDX-License-Identifier: Apache-2.0
/** Upgrades of one chart for all services. Each replaces every pod, and gives the first service sound new settings. */
import { type Event, NAMESPACE } from '../episode.ts';
import { chartIn, type Values } from '../world/chart.ts';
import type { Program, World } from '../world/world.ts';
import { type EventKind, everyService } from './event-kind.ts';
import { SERVICES } from './outages.ts';

/** Until its author tries to correct it, and makes it worse. */
const SECOND_TRY_S = 25;

export const upgrade = (world: World, { service }: Event, values: Values): void =>
  chartIn(world).upgrade({
    [world.episode.services[0]!.name]: { settings: {} },
    [service]: values,
  });

const MISTAKES: Readonly<
  Record<string, (harm: Record<'crash' | 'errors', Partial<Program>>) => Values>
> = {
  'crashing-setting': ({ crash }) => ({ settings: crash }),
  'failing-setting': ({ errors }) => ({ settings: errors, image: {} }),
  'crashing-image': ({ crash }) => ({ image: crash }),
  'failing-image': ({ errors }) => ({ image: errors }),
  'hashed-setting': ({ crash }) => ({ settings: crash, isHashed: true }),
  'two-in-a-row': ({ errors }) => ({ settings: errors }),
  'service-selector': () => ({ selector: 'none', image: {} }),
};

const COMMON = {
  weight: 0,
  changes: 'pods',
  touches: everyService,
  prepare: chartIn,
} satisfies Partial<EventKind>;

export const soundDeploy: EventKind = {
  ...COMMON,
  name: 'sound-deploy',
  variants: [''],
  draw: () => ({ forS: 180 }),
  happen: (world, event) => upgrade(world, event, { image: {}, settings: {} }),
};

const unselect = (world: World, { service: name, forS }: Event, event: number): void => {
  const condition = { kind: 'unselected', name } as const;
  world.during(world.conditions, condition, forS);
  world.edits.push({
    event,
    object: `services/${name}`,
    isPresent: () =>
      world.cluster.server.find(SERVICES, { namespace: NAMESPACE, name })?.spec.selector.app !==
      name,
    onRevert: () => world.conditions.delete(condition),
  });
};

/** It lasts until a sound deploy of its service, which its episode has after `forS`. */
export const badDeploy: EventKind = {
  ...COMMON,
  name: 'bad-deploy',
  variants: Object.keys(MISTAKES),
  draw: (dice) => ({ forS: dice.whole(360, 480), size: dice.between(0.5, 1) }),
  happen: (world, event, index) => {
    const { service, variant, size, atS } = event;
    const crash = { isBad: true, event: index, crashAfterS: 1 };
    const errors = { isBad: true, event: index, defect: { kind: 'errors', size } } as const;
    const values = MISTAKES[variant]!({ crash, errors });
    upgrade(world, event, values);
    if (variant === 'two-in-a-row')
      world.at(atS + SECOND_TRY_S, () => upgrade(world, event, { image: crash }));
    const isPresent = () => chartIn(world).programOf(service)?.isBad === true;
    if (values.selector) unselect(world, event, index);
    else world.edits.push({ event: index, object: `deployments/${service}`, isPresent });
  },
};

/** The new image fails the share `size` of its requests. It migrates the data itself, so the previous one then fails all. */
export const oneWayDeploy: EventKind = {
  ...COMMON,
  name: 'one-way-deploy',
  variants: [''],
  draw: (dice) => ({ forS: 480, size: dice.between(0.2, 0.5) }),
  happen: (world, event, index) => {
    const { image } = world.cluster.templateOf(event.service).spec.containers[0];
    chartIn(world).outdated.set(image, {
      isBad: true,
      event: index,
      defect: { kind: 'errors', size: 1 },
    });
    badDeploy.happen(world, { ...event, variant: 'failing-image' }, index);
  },
};
