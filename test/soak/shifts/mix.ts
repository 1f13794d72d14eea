// SPDX-License-Identifier: Apache-2.0
/** Which statuses the clients of an application get, before an event and while it lasts. */
import type { Random } from '../../../src/theory/series/random.ts';
import type { Dice } from '../dice.ts';

export const HARMLESS = ['scanner', 'expired-token', 'rate-limit', 'route-mix'] as const;
export type MixVariant = (typeof HARMLESS)[number] | 'shift';

interface Route {
  /** Its part of the requests, before the event and while it lasts. The parts need not add up to 1. */
  readonly weights: readonly [before: number, during: number];
  /** The part of its requests that always gets `status`. */
  readonly refused: number;
  readonly status: number;
}

export interface Mix {
  readonly routes: readonly Route[];
  readonly status: number;
  /** The part of the good responses that turns into `status`, and how often their clients try again. */
  readonly part: number;
  readonly retries: number;
  /** Further requests with `status`, as a multiple of the usual rate. */
  readonly onTop: number;
  /** What the application logs with each `status` while the event lasts. A client has chosen it. */
  readonly text?: string;
}

/** Most pages rarely get a 404. Half of the applications also have a login that redirects, or a lookup that often fails. */
const drawRoutes = (dice: Dice, isChanging: boolean): readonly Route[] => {
  const route = (weight: number, refused: number, status: number): Route => ({
    weights: [weight, isChanging ? weight * dice.scale(1 / 2, 2) : weight],
    refused,
    status,
  });
  const pages = [0.5, 0.3, 0.2].map((weight) => route(weight, dice.pick([0, 0.01, 0.04]), 404));
  if (!isChanging && dice.chance(0.5)) return pages;
  return [...pages, route(dice.scale(0.03, 0.2), dice.pick([0.3, 1]), dice.pick([302, 404]))];
};

const EFFECTS: Record<MixVariant, (dice: Dice) => Partial<Mix>> = {
  scanner: (dice) => ({ status: dice.pick([404, 404, 401]), onTop: dice.scale(0.1, 10) }),
  // One of ten to a hundred clients.
  'expired-token': (dice) => ({
    status: 401,
    part: dice.scale(0.01, 0.1),
    retries: dice.pick([0, 0, 1, 3]),
  }),
  // One client floods. If all share the limit, it also takes some responses from the others.
  'rate-limit': (dice) => ({
    status: 429,
    onTop: dice.scale(0.5, 10),
    part: dice.pick([0, 0, dice.scale(0.02, 0.3)]),
  }),
  'route-mix': () => ({}),
  shift: (dice) => ({
    status: dice.pick([302, 401, 403, 404, 409, 422]),
    part: dice.scale(0.25, 1),
    retries: dice.pick([0, 0, 2]),
  }),
};

export const drawMix = (dice: Dice, variant: MixVariant): Mix => ({
  routes: drawRoutes(dice, variant === 'route-mix'),
  status: 0,
  part: 0,
  retries: 0,
  onTop: 0,
  ...EFFECTS[variant](dice),
});

/** The statuses of one user's request and its retries, if the application itself works. */
export const statusesOf = (mix: Mix, isOn: boolean, random: Random): readonly number[] => {
  const weightOf = ({ weights }: Route): number => weights[isOn ? 1 : 0];
  let left = random.uniform() * mix.routes.reduce((sum, each) => sum + weightOf(each), 0);
  const route = mix.routes.find((each) => {
    left -= weightOf(each);
    return left < 0;
  })!;
  if (random.uniform() < route.refused) return [route.status];
  return isOn && random.uniform() < mix.part ? Array(1 + mix.retries).fill(mix.status) : [200];
};

/** The number of random arrivals in a time in which `mean` are expected. */
export const arrivalsOf = (mean: number, random: Random): number => {
  let count = 0;
  for (let product = random.uniform(); product > Math.exp(-mean); product *= random.uniform())
    count += 1;
  return count;
};
