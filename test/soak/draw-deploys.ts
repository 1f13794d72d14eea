// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into an episode in which one chart deploys all services. */
import { seedOf } from '../../src/theory/series/random.ts';
import { Dice } from './dice.ts';
import { drawStateless } from './draw.ts';
import { type Episode, type Event, withoutService } from './episode.ts';
import { badDeploy, soundDeploy } from './events/deploys.ts';
import type { EventKind } from './events/event-kind.ts';
import { hookedDeploy, statefulDeploy } from './events/hooks.ts';
import { hpaStep } from './events/infrastructure.ts';
import { operatorRestart } from './events/observation.ts';
import { trafficPeak } from './events/requests.ts';

const FIRST_S = 330;
/** For the author's correction to roll out. */
const LAST_S = 240;
const SERVICES = 3;

/** It has the first services of the short episode with the same seed. */
export const drawDeploys = (seed: number): Episode => {
  const dice = new Dice(seedOf(`deploys ${seed}`));
  const { neighbor: _, ...drawn } = drawStateless(seed);
  const base = drawn.services
    .slice(SERVICES)
    .map(({ name }) => name)
    .reduce(withoutService, drawn);
  const eventOf = (kind: EventKind, atS: number): Event => {
    const [variant, service] = [dice.pick(kind.variants), dice.pick(base.services)];
    const { forS = 0, size = 0 } = kind.draw(dice, variant, service);
    return { kind: kind.name, variant, service: service.name, atS, forS, size };
  };
  const earlier = dice.chance(0.3) ? [eventOf(soundDeploy, FIRST_S)] : [];
  const atS = FIRST_S + earlier.length * dice.whole(120, 480);
  const deploy = eventOf(dice.chance(0.85) ? badDeploy : soundDeploy, atS);
  const beside = [operatorRestart, hpaStep, trafficPeak]
    .filter(() => dice.chance(0.25))
    .map((kind) => eventOf(kind, atS + dice.whole(-40, 90)));
  // Its author deploys the correction also if the operator has undone the mistake.
  const next = { ...eventOf(soundDeploy, atS + deploy.forS), service: deploy.service };
  return {
    ...base,
    events: [...earlier, deploy, ...beside, next].sort((a, b) => a.atS - b.atS),
    seconds: atS + deploy.forS + LAST_S,
    mode: 'Auto',
    approverS: 20,
    reverts: true,
  };
};

const CHART_EVENTS = [hookedDeploy, statefulDeploy].flatMap((kind) =>
  kind.variants.map((variant) => ({ kind, variant })),
);

/** One upgrade of a chart with a hook, or of a StatefulSet without volumes. Consecutive seeds go through all kinds. */
export const drawCharts = (seed: number): Episode => {
  const dice = new Dice(seedOf(`charts ${seed}`));
  const base = drawDeploys(seed);
  const { kind, variant } = CHART_EVENTS[seed % CHART_EVENTS.length]!;
  const service = dice.pick(base.services);
  const { forS = 0, size = 0, needs } = kind.draw(dice, variant, service);
  return {
    ...base,
    services: base.services.map((each) => (each === service ? { ...each, ...needs } : each)),
    events: [{ kind: kind.name, variant, service: service.name, atS: FIRST_S, forS, size }],
    seconds: FIRST_S + forS,
  };
};
