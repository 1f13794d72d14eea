// SPDX-License-Identifier: Apache-2.0
// Fits the weights of the diagnosis: a conditional logit with a penalty on large weights, and on each weight the sign
// that its feature allows. Deterministic.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Candidate } from '../../../src/analysis/diagnosis/candidates.ts';
import {
  type ByFeature,
  FEATURES,
  type Feature,
  withoutRises,
} from '../../../src/analysis/diagnosis/features.ts';

/** The candidates of one moment, and which of them is the cause. */
export interface Example {
  readonly weight: number;
  readonly candidates: readonly {
    readonly values: readonly number[];
    /** Indices of candidates. */
    readonly rivals: readonly number[];
    readonly isCause: boolean;
  }[];
}

const NAMES = Object.keys(FEATURES) as Feature[];
/** Half the precision of the Gaussian prior on each weight, against examples that weigh 1 for each incident. */
const PENALTY = 0.02;
const STEPS = 300;

const asArray = (weights: ByFeature): number[] => NAMES.map((name) => weights[name]);

/**
 * Makes the examples of a moment: one with rises, by which suspects are ranked, and one without, by which a cause is named.
 * @param root the name of the cause; empty: there is no fault
 */
export const examplesAt = (
  all: readonly Candidate[],
  root: string,
  weight: number,
): readonly Example[] =>
  [true, false].map((hasRises) => {
    const candidates = all.filter(({ findings }) => hasRises || findings.length > 0);
    const places = new Map(candidates.map(({ party }, at) => [party, at]));
    return {
      weight: weight / 2,
      candidates: candidates.map(({ features, competitors, rivals, party }) => ({
        values: asArray(hasRises ? features : withoutRises(features)),
        rivals: (hasRises ? rivals : competitors).map((each) => places.get(each.party)!),
        isCause: party.name === root,
      })),
    };
  });

/** Each candidate is right or wrong with its own probability. Adds the gradient of that loss. @returns the loss */
const addGradient = (
  { weight, candidates }: Example,
  weights: readonly number[],
  gradient: number[],
): number => {
  const scores = candidates.map(({ values }) =>
    values.reduce((sum, value, at) => sum + value * weights[at]!, 0),
  );
  const odds = scores.map(Math.exp);
  const byScore = scores.map(() => 0);
  let loss = 0;
  for (const [at, { rivals, isCause }] of candidates.entries()) {
    let others = 1;
    for (const rival of rivals) others += odds[rival]!;
    const all = others + odds[at]!;
    const [own, rest] = [odds[at]! / all, others / all];
    loss -= Math.log(isCause ? own : rest);
    const pull = isCause ? -1 : own / rest;
    byScore[at]! += pull * rest;
    for (const rival of rivals) byScore[rival]! -= (pull * odds[rival]!) / all;
  }
  for (const [at, { values }] of candidates.entries())
    for (let index = 0; index < values.length; index += 1)
      gradient[index]! += weight * byScore[at]! * values[index]!;
  return weight * loss;
};

/** The log loss of some weights: lower is better. */
export const lossOf = (examples: readonly Example[], weights: ByFeature): number =>
  examples.reduce(
    (sum, each) =>
      sum +
      addGradient(
        each,
        asArray(weights),
        NAMES.map(() => 0),
      ),
    0,
  );

/** Fits by resilient propagation, which needs no step size. @param without features that keep the weight 0 */
export const fitWeights = (
  examples: readonly Example[],
  without: readonly Feature[] = [],
): ByFeature => {
  const weights = NAMES.map(() => 0);
  const steps = NAMES.map(() => 0.2);
  let before = NAMES.map(() => 0);
  for (let round = 0; round < STEPS && Math.max(...steps) > 0.002; round += 1) {
    const gradient = weights.map((each) => 2 * PENALTY * each);
    for (const each of examples) addGradient(each, weights, gradient);
    before = gradient.map((slope, at) => {
      const name = NAMES[at]!;
      const isBarred =
        without.includes(name) || (weights[at] === 0 && slope * FEATURES[name].sign > 0);
      if (isBarred || slope * before[at]! < 0) {
        steps[at] = Math.max(0.001, steps[at]! / 2);
        return 0;
      }
      if (before[at] !== 0) steps[at] = Math.min(1, 1.2 * steps[at]!);
      const next = weights[at]! - Math.sign(slope) * steps[at]!;
      weights[at] = next * FEATURES[name].sign < 0 ? 0 : next;
      return slope;
    });
  }
  return Object.fromEntries(
    NAMES.map((name, at) => [name, Number(weights[at]!.toFixed(2))]),
  ) as ByFeature;
};

/** Replaces the weights of the product. @returns the file */
export const writeWeights = (weights: ByFeature, systems: readonly string[]): string => {
  const file = join(import.meta.dirname, '../../../src/analysis/diagnosis/weights.ts');
  const lines = [
    '// SPDX-License-Identifier: Apache-2.0',
    '// Written by `npm run bench:rca -- --data DIR --fit`; do not edit. Fitted on these systems, with their incidents:',
    ...systems.map((each) => `// - ${each}`),
    "import type { ByFeature } from './features.ts';",
    '',
    '/** What each feature adds to the log odds that a party is the root cause. */',
    'export const WEIGHTS: ByFeature = {',
    ...NAMES.map((name) => `  ${name}: ${weights[name]},`),
    '};',
  ];
  writeFileSync(file, `${lines.join('\n')}\n`);
  return file;
};
