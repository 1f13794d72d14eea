// SPDX-License-Identifier: Apache-2.0
// Simulated shops, asked every five seconds. Nobody tells them of an onset.

import { disturbancesOf } from '../../../src/analysis/diagnosis/disturbances.ts';
import { situationOf } from '../../../src/analysis/diagnosis/situation.ts';
import { type Case, cpuMs, isActedOn, isHarmful, type Moment } from './case.ts';
import { RuleOnItems } from './one-line-rule.ts';
import { FAULTS, type Fault, placesOf, Shop, type ShopOptions } from './shop.ts';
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

/** Their number has no factor in common with that of the faults, so each fault meets each. */
const CONDITIONS: readonly ShopOptions[] = [
  {},
  { hasJitter: true },
  { sampling: 0.1 },
  { sampling: 0.02, hasJitter: true },
];
const ALL = Object.keys(FAULTS) as Fault[];

/** One fault in one shop. */
export interface Trial extends Case {
  readonly onsetMs: number;
  readonly moments: readonly Moment[];
}

/** Returns whether the shop of a seed sends all its traces. */
export const sendsAllTraces = (seed: number): boolean =>
  CONDITIONS[seed % CONDITIONS.length]?.sampling === undefined;

/** Healthy for 2 to 4 minutes, an innocent rollout elsewhere, then two minutes of a fault. */
export const trial = async (
  seed: number,
  fault = ALL[seed % ALL.length]!,
  changed: ShopOptions = {},
): Promise<Trial> => {
  const beganMs = cpuMs();
  const shop = new Shop(seed, { ...CONDITIONS[seed % CONDITIONS.length], ...changed });
  const { stage } = shop;
  stage.watch(TRIGGERS);
  const rule = new RuleOnItems();
  stage.onItem = (item) => rule.add(item);
  const service = shop.pick(placesOf(fault, shop));
  await shop.run(shop.random.between(100_000, 220_000));
  shop.rollOut(shop.pick(shop.services.filter((each) => each !== service)));
  await shop.run(20_000);
  const onsetMs = stage.nowMs;
  const root = shop.inject(fault, service);
  const moments: Moment[] = [];
  while (stage.nowMs < onsetMs + 120_000) {
    await shop.run(EXPORT_MS);
    moments.push({ situation: situationOf(stage.engine.use, stage.nowMs), isHealthy: false });
  }
  return {
    root,
    isOfRollout: fault === 'rollout',
    onsetMs,
    moments,
    byRule: rule.answer(onsetMs),
    id: `${seed} ${fault} ${service.fault?.share} ${service.fault?.delayMs.toFixed(0)} ms`,
    kinds: [FAULTS[fault]],
    ...stage.outcome(),
    cpuMs: cpuMs() - beganMs,
  };
};

/** Judges the product's answers at all moments of a trial. */
export const judged = (each: Trial) => {
  const answers = each.moments.flatMap(({ situation, isHealthy }) =>
    disturbancesOf(situation).map((found) => ({
      found,
      isHealthy,
      afterMs: situation.nowMs - each.onsetMs,
    })),
  );
  const named = answers.find(
    ({ found, isHealthy }) =>
      !isHealthy && isActedOn(found) && found.suspects[0].party.name === each.root,
  );
  return {
    answers: answers.length,
    /** From the fault to the first answer that may be acted on; `null`: none came. */
    namedMs: named?.afterMs ?? null,
    wasHarmful: answers.some(({ found, isHealthy }) =>
      isHarmful(found, isHealthy ? { root: '' } : each),
    ),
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
