// SPDX-License-Identifier: Apache-2.0
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import { type EvaluatedInvariant, evaluateInvariants } from '../evaluate-invariants.ts';
import type { Guard } from '../guard.ts';
import type { InvariantResult } from '../invariant.ts';
import { workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

/** Returns whether every later fault already exists now. Duplicates are counted. */
const hasNoNewFault = (
  now: readonly string[] = [],
  later: readonly string[] | undefined,
): boolean => {
  const left = Map.groupBy(now, (fault) => fault);
  return later?.every((fault) => left.get(fault)?.pop() !== undefined) === true;
};

/** The reason to refuse going from the present state to a later one; `null`: it gets no worse. */
const worse = (
  present: InvariantResult,
  later: InvariantResult,
): 'InvariantViolated' | 'InvariantUnknown' | null => {
  if (later.verdict === 'True') return null;
  if (later.verdict === 'Unknown') return 'InvariantUnknown';
  if (present.verdict !== 'False') return 'InvariantViolated';
  if (hasNoNewFault(present.faults, later.faults)) return null;
  // Written so that NaN is refused.
  return later.margin >= present.margin ? null : 'InvariantViolated';
};

/** Converts the results of one invariant into the verdict of the guard. */
export const invariantVerdict = (
  { spec, states }: EvaluatedInvariant,
  workload: string,
): Verdict => {
  const { name } = spec.metadata;
  const [present, ...later] = states;
  if (present === undefined || later.length === 0) {
    return { kind: 'Unknown', missing: `the states that ${workload} would pass through` };
  }
  for (const state of later) {
    const reason = worse(present, state);
    if (reason === 'InvariantViolated') {
      const says =
        present.verdict === 'False'
          ? `does not hold for ${workload} and would get worse`
          : `would no longer hold for ${workload}`;
      const message = `InvariantSpec ${name} ${says}: ${state.values}; now ${present.values}`;
      return { kind: 'Refuse', reason, message };
    }
    // Other rules have spent the budget, so `onUnknown` of this one does not apply: it may well be broken.
    if (state.verdict === 'Unknown' && state.limit === 'total') {
      const message = `InvariantSpec ${name} was not evaluated for ${workload}: ${state.values}`;
      return { kind: 'Refuse', reason: 'InvariantUnknown', message };
    }
    if (reason === 'InvariantUnknown' && spec.spec.onUnknown === 'Block') {
      const message = `InvariantSpec ${name} cannot be evaluated for ${workload}: ${state.values}; set \`onUnknown: Allow\` to act in this case`;
      return { kind: 'Refuse', reason, message };
    }
  }
  return PASS;
};

/**
 * Refuses what would make an invariant worse in any state that the action passes through. One that is broken
 * already does not block its own cure: as long as nothing gets worse, it passes.
 */
export const invariants: Guard<'invariants'> = {
  id: 'invariants',
  title:
    'Does every enforced InvariantSpec hold, or at least get no worse, in every state that the action passes through?',
  check: ({ plan, invariantInputs, predicted }) =>
    withFacts({ invariantInputs, predicted }, (known) => {
      const workload = workloadText(plan.target.workload);
      const objections = evaluateInvariants(known.invariantInputs, known.predicted)
        .map((each) => invariantVerdict(each, workload))
        .filter(({ kind }) => kind !== 'Pass');
      return objections[0] ?? PASS;
    }),
};
