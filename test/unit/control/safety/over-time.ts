// SPDX-License-Identifier: Apache-2.0
/** Plays samples to the tracker of a temporal rule. */
import { trackerOf } from '../../../../src/control/safety/evaluate-invariants.ts';
import type { InvariantResult, Sample, Tracker } from '../../../../src/control/safety/invariant.ts';
import { StepBudget } from '../../../../src/control/safety/step-budget.ts';
import { factsOf, invariantOf, podsOn } from './invariant-of.ts';
import type { SpecPatch } from './valid-input.ts';

/** Starts a tracker, and returns the function that gives it a sample. */
export const tracking = (spec: SpecPatch): ((sample: Sample) => InvariantResult) => {
  const tracker = trackerOf(invariantOf(spec), false) as Tracker;
  return (sample) => tracker.observe(sample, StepBudget.forDecision());
};

/** A sample of a workload with two ready pods that wants so many. */
export const wanting = (desiredReplicas: number, second: number): Sample => ({
  atMs: 1_000 * second,
  state: { pods: podsOn('a', 'b'), desiredReplicas, isPresent: true },
  facts: factsOf(),
});

const SIGNS = { True: '+', False: '!', Unknown: '?' } as const;

/** The verdicts for one sample every ten seconds. Each digit is the desired replicas, and a space is no sample. */
export const verdictsOf = (spec: SpecPatch, replicas: string): string => {
  const observe = tracking(spec);
  return [...replicas]
    .map((digit, index) =>
      digit === ' ' ? ' ' : SIGNS[observe(wanting(Number(digit), 10 * index)).verdict],
    )
    .join('');
};
