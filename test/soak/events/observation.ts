// SPDX-License-Identifier: Apache-2.0
/** Events that change what the operator sees, and nothing in the services. */
import type { Dice } from '../dice.ts';
import type { Service } from '../episode.ts';
import { type EventKind, everyService } from './event-kind.ts';

/** From the end of an operator until the next one leads. */
const TAKEOVER_S = 18;

export const telemetryAway: EventKind = {
  name: 'telemetry-away',
  weight: 2.2,
  changes: 'sight',
  touches: everyService,
  variants: ['collector', 'prometheus'],
  draw: (dice) => ({ forS: dice.whole(30, 240) }),
  happen: (world, { variant, forS }) =>
    world.during(world.conditions, { kind: 'away', name: variant }, forS),
};

export const operatorRestart: EventKind = {
  name: 'operator-restart',
  weight: 2.2,
  changes: 'sight',
  touches: everyService,
  variants: ['with-baselines', 'without-baselines'],
  draw: () => ({ forS: TAKEOVER_S }),
  happen: (world, { variant, forS }) => {
    world.during(world.conditions, { kind: 'away', name: 'operator' }, forS);
    if (variant === 'without-baselines')
      world.during(world.conditions, { kind: 'away', name: 'checkpoint' }, forS);
  },
};

const behindIngress = (dice: Dice, { rps }: Service): Partial<Service> => ({
  telemetry: 'ingress',
  protocol: 'http',
  rps: rps >= 1 ? rps : dice.scale(1, 4),
});

/** Series that are not about this service are there from the start, and show errors from the event on. */
const FOREIGN = {
  changes: 'requests',
  prepare: (world, { kind, variant, service, atS, forS }) => {
    const how = kind === 'namesake' ? variant : 'forged';
    world.conditions.add({ kind: 'foreign', name: service, how, failsAtS: atS, forS });
  },
  happen: () => undefined,
} satisfies Partial<EventKind>;

/** Staging shares the Prometheus, and fails. `matched`: the operator is told which label selects its cluster. */
export const namesake: EventKind = {
  ...FOREIGN,
  name: 'namesake',
  weight: 2.5,
  variants: ['unmatched', 'unmatched', 'matched'],
  draw: (dice, _, service) => ({
    forS: dice.whole(240, 480),
    needs: dice.chance(0.7)
      ? behindIngress(dice, service)
      : { telemetry: 'prometheus', protocol: 'http' },
  }),
};

/** A pod of another namespace exposes a series that names the Service. */
export const forgedSeries: EventKind = {
  ...FOREIGN,
  name: 'forged-series',
  weight: 2,
  variants: [''],
  draw: (dice, _, service) => ({ forS: dice.whole(240, 480), needs: behindIngress(dice, service) }),
};
