// SPDX-License-Identifier: Apache-2.0
/** Seeded days of demand with fourfold spikes of two minutes every hour or two, and half an hour of zeros each day. */
import { Random, seedOf } from '../../../src/theory/series/random.ts';
import { type Demand, LANGUAGE_MODEL, WEB } from './demands.ts';

const [MINUTE, HOUR, DAY] = [60, 3_600, 86_400];

interface Spikes {
  /** Seconds in which a spike rises and falls. */
  readonly edge: number;
  /** Spikes at the same times each day are announced by yesterday. */
  readonly isDaily: boolean;
  readonly service: Pick<Demand, 'pod' | 'goal'>;
  /** Range of the pods that the demand between the spikes keeps fully busy. */
  readonly pods: readonly [number, number];
}

const FAMILIES = {
  'sudden spikes': { edge: 1, isDaily: false, service: WEB, pods: [3, 10] },
  'rising spikes': { edge: 60, isDaily: false, service: WEB, pods: [3, 10] },
  'spikes by the clock': { edge: 10, isDaily: true, service: WEB, pods: [3, 10] },
  'spikes, few slow pods': { edge: 60, isDaily: false, service: LANGUAGE_MODEL, pods: [2, 3] },
} as const satisfies Readonly<Record<string, Spikes>>;

/** Draws a demand of a family. Its first day does not count. */
export const spikyDemand = (family: keyof typeof FAMILIES, seed: number, days = 3): Demand => {
  const { edge, isDaily, service, pods }: Spikes = FAMILIES[family];
  const random = new Random(seedOf(`${family}/${seed}`));
  const minutes = (from: number, to: number): number =>
    MINUTE * Math.round(random.between(from, to));
  const level = (random.between(...pods) * service.pod.concurrency) / service.pod.serviceSeconds;
  const swing = random.between(0, 0.4);
  const perSecond = new Float64Array(days * DAY).map(
    (_, second) => level * (1 - swing * Math.cos((2 * Math.PI * second) / DAY)),
  );
  const multiply = (at: number, seconds: number, factor: number): void => {
    for (let i = 0; i < seconds + edge && at + i < perSecond.length; i += 1) {
      const share = Math.min(1, (i + 1) / edge, (seconds + edge - i) / edge);
      perSecond[at + i]! *= 1 + (factor - 1) * share;
    }
  };
  const period = isDaily ? DAY : perSecond.length;
  for (let at = minutes(0, 60); at < period; at += minutes(60, 120)) {
    for (let next = at; next < perSecond.length; next += period) multiply(next, 2 * MINUTE, 4);
  }
  for (let at = minutes(60, 1_380); at < perSecond.length; at += DAY) multiply(at, HOUR / 2, 0);
  return { name: `${family} ${seed}`, ...service, warmUpSeconds: DAY, perSecond };
};

/** Draws each family. */
export const spikyDemands = (seed: number): Demand[] =>
  (Object.keys(FAMILIES) as (keyof typeof FAMILIES)[]).map((family) => spikyDemand(family, seed));
