// SPDX-License-Identifier: Apache-2.0
/**
 * Turns a seed into one application behind a proxy, whose mix of statuses changes. In three of five episodes that is
 * harmless, and half of those have an HPA that scales. The others have a real shift, alone or after a change.
 */
import { seedOf } from '../../../src/theory/series/random.ts';
import { Dice } from '../dice.ts';
import { drawSupporting, drawWorkload } from '../edge/draw.ts';
import { type EdgeSpec, type Episode, type Event, PROXY } from '../episode.ts';
import { mixChange } from './events.ts';
import { drawMix, HARMLESS } from './mix.ts';

export const APPLICATION = 'tickets';
export const DATABASE = `${APPLICATION}-db`;
const NAMESPACE = 'box-office';
const FIRST_EVENT_S = 330;
/** Long enough for a page, which comes 135 s after the onset at the earliest. */
const FOR_S = 270;

/** Where the statuses come from. The reports of a proxy that is not trusted are ignored. */
export const SOURCES = {
  traefik: { telemetry: 'prometheus' },
  envoy: { telemetry: 'prometheus', proxy: 'contour' },
  haproxy: { telemetry: 'prometheus', proxy: 'haproxy' },
  pods: { telemetry: 'prometheus', isUntrusted: true },
  spans: { telemetry: 'ingress traces' },
} as const satisfies Record<string, Partial<EdgeSpec>>;
type Source = keyof typeof SOURCES;

/** What happens beside the change of the mix. Only the first is no change. */
const BESIDE = {
  autoscaler: (dice: Dice) => ({ kind: 'hpa-step', atS: dice.whole(-30, 45), size: 2 }),
  upgrade: (dice: Dice) => ({ kind: 'meanwhile', variant: 'upgrade', atS: -dice.whole(5, 30) }),
  scale: (dice: Dice) => ({ kind: 'meanwhile', variant: 'scale', atS: -dice.whole(5, 30) }),
  'backend-restart': (dice: Dice) => ({
    kind: 'meanwhile',
    variant: 'restart',
    service: DATABASE,
    atS: -dice.whole(15, 40),
  }),
} as const;

interface Choices {
  readonly variant: (typeof HARMLESS)[number] | 'shift';
  readonly source: Source;
  readonly beside: keyof typeof BESIDE | undefined;
}

const drawChoices = (dice: Dice): Choices => {
  const source = dice.pick(['traefik', 'traefik', 'envoy', 'haproxy', 'pods', 'spans']);
  return dice.chance(0.6)
    ? { source, variant: dice.pick(HARMLESS), beside: dice.pick([undefined, 'autoscaler']) }
    : {
        source,
        variant: 'shift',
        beside: dice.pick([undefined, 'autoscaler', 'upgrade', 'scale', 'backend-restart']),
      };
};

/** @param fixed what a test wants instead of the drawn choices */
export const drawShifts = (seed: number, fixed?: Partial<Choices>): Episode => {
  const diceFor = (part: string): Dice => new Dice(seedOf(`shifts ${seed} ${part}`));
  const dice = diceFor('cluster');
  const { variant, source, beside } = { ...drawChoices(diceFor('choices')), ...fixed };
  const ofContainers = source === 'spans' ? 'none' : 'cadvisor';
  const drawn = drawWorkload(dice, APPLICATION, NAMESPACE, ofContainers);
  const atS = FIRST_EVENT_S + dice.whole(0, 29);
  const main = { kind: mixChange.name, variant, service: APPLICATION, atS, forS: FOR_S, size: 0 };
  const other = beside && BESIDE[beside](dice);
  const events: Event[] = other
    ? [main, { ...main, variant: '', ...other, atS: atS + other.atS }]
    : [main];
  return {
    seed,
    seconds: atS + FOR_S,
    mode: 'Auto',
    approverS: null,
    nodes: 3,
    provisionS: 120,
    sampled: 1,
    readsLogs: true,
    intervals: { scrapeS: 30, sdkS: 30, kubeletS: 20, metricsServerS: 15 },
    edge: {
      allowEmptyServices: true,
      addRoutersLabels: dice.chance(0.5),
      serviceLabel: 'exported_service',
      ...SOURCES[source],
    },
    mix: drawMix(diceFor('mix'), variant),
    services: [
      drawSupporting(dice, PROXY, PROXY, ofContainers),
      {
        ...drawn,
        setup: {
          ...drawn.setup!,
          hasAutoscaler: beside === 'autoscaler',
          revisionHistoryLimit: 10,
        },
        ...(source === 'pods' && { telemetry: 'prom-client' }),
        rps: dice.pick([1.4, 1.4, dice.scale(1, 4)]),
        strategy: 'default',
        probes: 'readiness',
        startS: 4,
        calls: [DATABASE],
      },
      drawSupporting(dice, DATABASE, NAMESPACE, ofContainers),
    ],
    events: events.sort((one, another) => one.atS - another.atS),
  };
};
