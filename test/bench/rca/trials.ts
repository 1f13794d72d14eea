// SPDX-License-Identifier: Apache-2.0
// Simulated shops, asked every five seconds. Nobody tells them of an onset.
import { disturbancesOf } from '../../../src/analyze/diagnosis/disturbances.ts';
import type { Situation } from '../../../src/analyze/diagnosis/situation.ts';
import { type Case, cpuMs, isActedOn, isHarmful } from './case.ts';
import { FAULTS, type Fault, placesOf, Shop } from './shop.ts';
import { EXPORT_MS } from './stage.ts';

/** Those that these shops can make fire. */
const TRIGGERS = [
  'ErrorRate',
  'Latency',
  'NewLogPattern',
  'RequestRate',
  'RolloutRegression',
  'SlowQuery',
];

/** One fault in one shop. */
export interface Trial extends Case {
  /** From the fault to the first answer that may be acted on; `null`: none came. */
  readonly namedMs: number | null;
  readonly onsetErrorMs: number | null;
  readonly wasHarmful: boolean;
  /** Each first suspect of each answer. */
  readonly claims: readonly { readonly probability: number; readonly isRight: boolean }[];
}

/** Judges the answers to the situations of one fault. */
export const judged = (
  situations: readonly Situation[],
  truth: Pick<Case, 'root' | 'isOfRollout'>,
  onsetMs: number,
) => {
  const answers = situations.flatMap((situation) => {
    const afterMs = situation.nowMs - onsetMs;
    return disturbancesOf(situation).map((found) => ({
      found,
      afterMs,
      isRight: afterMs > 0 && found.suspects[0].party.name === truth.root,
    }));
  });
  const named = answers.find(({ found, isRight }) => isRight && isActedOn(found));
  return {
    ...truth,
    namedMs: named?.afterMs ?? null,
    onsetErrorMs: named === undefined ? null : Math.abs(named.found.onsetMs - onsetMs),
    wasHarmful: answers.some(({ found, afterMs }) =>
      isHarmful(found, afterMs > 0 ? truth : { root: '' }),
    ),
    claims: answers.map(({ found, isRight }) => ({
      probability: found.suspects[0].probability,
      isRight,
    })),
  };
};

/** Healthy for 90 s to 5 minutes, an innocent rollout elsewhere, then two minutes of a fault. */
export const trial = async (seed: number): Promise<Trial> => {
  const beganMs = cpuMs();
  const shop = new Shop(seed);
  const { stage } = shop;
  stage.watch(TRIGGERS);
  const faults = Object.keys(FAULTS) as Fault[];
  const fault = faults[seed % faults.length]!;
  const service = shop.pick(placesOf(fault, shop));
  await shop.run(shop.random.between(70_000, 280_000));
  shop.rollOut(shop.pick(shop.services.filter((each) => each !== service)));
  await shop.run(20_000);
  const onsetMs = stage.nowMs;
  const truth = { root: shop.inject(fault, service), isOfRollout: fault === 'rollout' };
  const situations: Situation[] = [];
  while (stage.nowMs < onsetMs + 120_000) {
    await shop.run(EXPORT_MS);
    situations.push(stage.engine.situation(stage.nowMs));
  }
  return {
    ...judged(situations, truth, onsetMs),
    id: `${seed} ${fault} ${service.fault?.share} ${service.fault?.delayMs.toFixed(0)} ms`,
    kinds: [FAULTS[fault]],
    ...stage.outcome(),
    cpuMs: cpuMs() - beganMs,
  };
};

/**
 * Counts in a shop that has recovered from a fault, and rolls out hourly, how often a trigger begins to fire, which
 * opens an Incident; and how often the diagnosis begins to see something, of which alone nobody is told.
 */
export const falseAlarms = async (seed: number, hours: number) => {
  const shop = new Shop(seed, { perSecond: 2 });
  shop.stage.watch(TRIGGERS);
  const service = shop.pick(shop.services);
  await shop.run(300_000);
  shop.inject('slow', service);
  await shop.run(120_000);
  service.fault = null;
  await shop.run(180_000);
  const begun = { alarms: 0, suspicions: 0 };
  let before = { alarms: false, suspicions: false };
  for (let passedMs = 0; passedMs < hours * 3_600_000; passedMs += EXPORT_MS) {
    if (passedMs % 3_600_000 === 0) shop.rollOut(shop.pick(shop.services));
    await shop.run(EXPORT_MS);
    const now = {
      alarms: shop.stage.firing.size > 0,
      suspicions: shop.stage.disturbances().length > 0,
    };
    for (const key of ['alarms', 'suspicions'] as const)
      begun[key] += Number(now[key] && !before[key]);
    before = now;
  }
  return begun;
};
