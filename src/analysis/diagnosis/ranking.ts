// SPDX-License-Identifier: Apache-2.0
/** Turns the features of candidates into probabilities. */
import type { Party } from '../../base/domain/disturbance.ts';
import { probabilitiesOf, scoreOf } from '../../theory/inference/choice.ts';
import type { AffectedService } from './affected-service.ts';
import type { Candidate } from './candidates.ts';
import type { ByFeature } from './features.ts';

/** A candidate with the probability that it is a root cause. */
export interface Ranked extends Candidate {
  readonly score: number;
  readonly probability: number;
  /** Its competitors with the probability that each is the cause instead, likeliest first. */
  readonly instead: readonly (readonly [Party, number])[];
}

/** Highest score first. */
export const ranked = (candidates: readonly Candidate[], weights: ByFeature): readonly Ranked[] => {
  const scores = new Map(
    candidates.map(({ party, features }) => [party, scoreOf(features, weights)]),
  );
  const scoreAt = ({ party }: AffectedService): number =>
    scores.get(party) ?? Number.NEGATIVE_INFINITY;
  return candidates
    .map((each) => {
      const competitors = each.competitors.toSorted((a, b) => scoreAt(b) - scoreAt(a));
      const [probability = 0, ...others] = probabilitiesOf([each, ...competitors].map(scoreAt));
      const instead = competitors.map(({ party }, at) => [party, others[at] ?? 0] as const);
      return { ...each, score: scoreAt(each), probability, instead };
    })
    .sort((a, b) => b.score - a.score);
};
