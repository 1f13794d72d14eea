// SPDX-License-Identifier: Apache-2.0
/** The parts of the invariant contract that follow from a {@link TemporalRule}. */
import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import type { Spend } from '../../expression/meter.ts';
import type { Invariant } from '../invariant.ts';
import { cannotFail, conditionFault, type RuleFault, type TemporalRule } from './rule.ts';
import { RuleTracker } from './rule-tracker.ts';

type Checked = { readonly steps: number } & (
  | { readonly rule: TemporalRule; readonly fault: null }
  | { readonly rule: null; readonly fault: RuleFault }
);

/**
 * Implements an invariant by its translation into a rule.
 * @param test checks more of a rule whose conditions compile
 */
export const ruleInvariant = <Params extends object>(
  ruleOf: (params: Params) => TemporalRule | RuleFault,
  test?: (rule: TemporalRule, params: Params, spend: Spend) => RuleFault | null,
): Omit<Invariant<string, Params>, 'id' | 'params'> => {
  const checked = oncePer((params: Params): Checked => {
    let steps = 0;
    const spend: Spend = (more) => {
      steps += more;
    };
    const rule = ruleOf(params);
    if ('message' in rule) return { rule: null, fault: rule, steps };
    const fault = conditionFault(rule, spend) ?? test?.(rule, params, spend) ?? null;
    return fault === null ? { rule, fault, steps } : { rule: null, fault, steps };
  });
  const track: NonNullable<Invariant<string, Params>['track']> = (params, wasViolated) => {
    const { rule, fault, steps } = checked(params);
    if (rule === null)
      return { bytes: 0, observe: () => ({ verdict: 'Unknown', values: fault.message }) };
    const tracker = new RuleTracker(rule, wasViolated);
    return {
      bytes: tracker.bytes,
      observe: (sample, budget) => {
        // Once for all workloads, whichever version of the object their trackers began with.
        budget.spendOnce(checked, steps);
        return tracker.observe(sample, budget);
      },
    };
  };
  return {
    needs: ['requests'],
    faultOf: (params) => checked(params).fault?.message ?? null,
    faultField: (params) => checked(params).fault?.field ?? '',
    isAlwaysTrue: (params) => {
      const { rule } = checked(params);
      return rule !== null && cannotFail(rule);
    },
    track,
    evaluate: (params, state, facts, budget) => {
      const atMs = facts.workload.kind === 'known' ? facts.workload.observedAtMs : 0;
      return track(params, false).observe({ atMs, state, facts }, budget);
    },
  };
};
