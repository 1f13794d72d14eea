// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { FEATURES, type Feature } from '../../../../src/analysis/diagnosis/features.ts';
import { WEIGHTS } from '../../../../src/analysis/diagnosis/weights.ts';
import { probabilitiesOf } from '../../../../src/theory/inference/choice.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import { type Example, fitWeights } from '../../../bench/rca/fit.ts';

const NAMES = Object.keys(FEATURES) as Feature[];

/** Three rivals, of which one or none is drawn as the cause by some weights. */
const drawn = (weights: readonly number[]): readonly Example[] => {
  const random = new Random(1);
  return Array.from({ length: 3_000 }, () => {
    const all = [0, 1, 2].map(() =>
      NAMES.map((name) => (name === 'prior' ? 1 : Number(random.uniform() < 0.3))),
    );
    const scores = all.map((values) =>
      values.reduce((sum, value, at) => sum + value * weights[at]!, 0),
    );
    let lot = random.uniform();
    const cause = probabilitiesOf(scores).findIndex((probability) => {
      lot -= probability;
      return lot < 0;
    });
    const candidates = all.map((values, at) => ({
      values,
      rivals: [0, 1, 2].toSpliced(at, 1),
      isCause: at === cause,
    }));
    return { weight: 1, candidates };
  });
};

it('finds the weights that made the data, and keeps a weight from taking the wrong sign', () => {
  const truth = NAMES.map((name, at) => (name === 'prior' ? -3 : name === 'state' ? -1 : 0.4 * at));
  const found = fitWeights(drawn(truth));
  expect(found.state).toBe(0);
  for (const [at, name] of NAMES.entries())
    if (name !== 'state') expect(Math.abs(found[name] - truth[at]!), name).toBeLessThan(0.35);
});

it('ships a weight for each feature, in its direction', () => {
  for (const name of NAMES)
    expect(WEIGHTS[name] * (FEATURES[name].sign || -1), name).toBeGreaterThan(0);
});
