// SPDX-License-Identifier: Apache-2.0
/** Whether a history is linearizable. A store is if each of its keys is, so keys are checked separately. */
import { type Counterexample, counterexampleOf } from './counterexample.ts';
import { decideDistinctWrites } from './distinct-writes.ts';
import { type Decision, isObservation, isRequired, type Operation } from './operation.ts';
import { searchOrder } from './search.ts';

/** Takes some ten seconds to use up. */
export const DEFAULT_MAX_STEPS = 100_000_000;
const FIRST_ROUND_STEPS = 50_000;
const ROUND_GROWTH = 4;

/** The verdict on all keys. `Unknown` is no pass: the budget ended first. */
export type Linearizability<Op extends Operation> = { readonly steps: number } & (
  | { readonly verdict: 'Linearizable' }
  | { readonly verdict: 'Unknown'; readonly undecidedKeys: readonly string[] }
  | {
      readonly verdict: 'NotLinearizable';
      readonly key: string;
      readonly counterexample: Counterexample<Op>;
    }
);

const decide = (history: readonly Operation[], maxSteps: number): Decision => {
  const known = history.filter((each) => isRequired(each) || !isObservation(each));
  const decision = decideDistinctWrites(known) ?? searchOrder(known, maxSteps);
  return decision.steps > maxSteps ? { verdict: 'Unknown', steps: decision.steps } : decision;
};

/**
 * Checks the keys in rounds with growing budgets, so that one hard key does not hide a plain violation in another.
 * @param maxSteps for the verdict; reducing a counterexample may take as many again
 */
export const checkLinearizability = <Op extends Operation>(
  byKey: ReadonlyMap<string, readonly Op[]>,
  maxSteps = DEFAULT_MAX_STEPS,
): Linearizability<Op> => {
  const undecided = new Map(byKey);
  let steps = 0;
  for (let round = FIRST_ROUND_STEPS; undecided.size > 0; round *= ROUND_GROWTH) {
    for (const [key, history] of undecided) {
      const left = maxSteps - steps;
      if (left <= 0) return { verdict: 'Unknown', undecidedKeys: [...undecided.keys()], steps };
      const decision = decide(history, undecided.size === 1 ? left : Math.min(round, left));
      steps += decision.steps;
      if (decision.verdict === 'Linearizable') undecided.delete(key);
      if (decision.verdict !== 'NotLinearizable') continue;
      const counterexample = counterexampleOf(history, decision.failsAt, decide, maxSteps);
      return { verdict: 'NotLinearizable', key, counterexample, steps };
    }
  }
  return { verdict: 'Linearizable', steps };
};
