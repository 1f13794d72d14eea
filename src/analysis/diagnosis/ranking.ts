// SPDX-License-Identifier: Apache-2.0
/** Turns the features of candidates into probabilities. */
import type { Party } from '../../base/domain/disturbance.ts';
import { probabilitiesOf, scoreOf } from '../../theory/inference/choice.ts';
import type { Candidate } from './candidates.ts';
import type { ByFeature } from './features.ts';
import type { Troubled } from './troubled.ts';

/** A candidate with the probability that it is a root cause. */
export interface Ranked extends Candidate {
  readonly score: number;
  readonly probability: number;
  /** Its rivals with the probability that they are the cause instead, the likeliest first. */
  readonly instead: readonly (readonly [Party, number])[];
}

/** Ranks candidates, the one with the strongest case first. */
export const ranked = (candidates: readonly Candidate[], weights: ByFeature): readonly Ranked[] => {
  const scores = new Map(
    candidates.map(({ party, features }) => [party, scoreOf(features, weights)]),
  );
  const scoreAt = ({ party }: Troubled): number => scores.get(party) ?? Number.NEGATIVE_INFINITY;
  return candidates
    .map((each) => {
      const rivals = each.rivals.toSorted((a, b) => scoreAt(b) - scoreAt(a));
      const [probability = 0, ...others] = probabilitiesOf([each, ...rivals].map(scoreAt));
      const instead = rivals.map(({ party }, at) => [party, others[at] ?? 0] as const);
      return { ...each, score: scoreAt(each), probability, instead };
    })
    .sort((a, b) => b.score - a.score);
};
