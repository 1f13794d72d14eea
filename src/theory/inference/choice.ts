// SPDX-License-Identifier: Apache-2.0
/**
 * A conditional logit: each candidate has a score, the weighted sum of its features, and competes with its rivals
 * and with "none of these", whose score is 0. Rivalry need not be mutual, so two candidates that cannot stand in for
 * each other can both be likely.
 */

/** The weighted sum of some features. */
export const scoreOf = <Name extends string>(
  features: Readonly<Record<Name, number>>,
  weights: Readonly<Record<Name, number>>,
): number =>
  (Object.keys(weights) as Name[]).reduce((sum, name) => sum + weights[name] * features[name], 0);

/** The probability of each score when they compete with each other and with "none of these". */
export const probabilitiesOf = (scores: readonly number[]): readonly number[] => {
  const most = Math.max(0, ...scores);
  const parts = scores.map((score) => Math.exp(score - most));
  const all = parts.reduce((sum, part) => sum + part, Math.exp(-most));
  return parts.map((part) => part / all);
};
