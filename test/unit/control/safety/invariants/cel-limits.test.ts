// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  evaluateInvariant,
  evaluateInvariants,
  faultOf,
} from '../../../../../src/control/safety/evaluate-invariants.ts';
import { invariantVerdict } from '../../../../../src/control/safety/guards/invariants.ts';
import { StepBudget } from '../../../../../src/control/safety/step-budget.ts';
import { parseInvariantSpec } from '../../../../../src/kubernetes/objects/parse-kinds.ts';
import { trimmed } from '../../../../../src/kubernetes/objects/trimmed.ts';
import { costly, factsOf, invariantOf, say } from '../invariant-of.ts';
import { pod } from '../valid-input.ts';

const grown = (seed: string, step: string, times: number): string =>
  `[${seed}]${`.map(a, ${step})`.repeat(times)}`;
const state = { pods: [pod], desiredReplicas: 1, isPresent: true };

describe('one evaluation', () => {
  it.each([
    ['a list that doubles', `${grown('[1]', 'a + a', 23)}.all(a, dyn(a).all(b, b > 0))`],
    ['a string that doubles', `${grown("'ab'", 'a + a', 23)}.all(a, true)`],
    ['bytes that double', `${grown("b'ab'", 'dyn(a + a)', 28)}.all(a, true)`],
    [
      'equal lists that share their parts',
      `${grown('1', 'dyn([a, a])', 40)} == ${grown('1', 'dyn([a, a])', 40)}`,
    ],
    [
      'equal maps that share their parts',
      `${grown('1', 'dyn({1: a, 2: a})', 30)}[0] in ${grown('1', 'dyn({1: a, 2: a})', 30)}`,
    ],
    ['formatting those', `'%s'.format(${grown('1', 'dyn([a, a])', 40)}) != ''`],
    ['a replacement without end', "'a'.replace('', '', 9000000000000000000) != ''"],
    ['a long separator', `${grown("'ab'", 'a + a', 11)}.all(a, dyn(a).split('').join(a) != '')`],
    ['a side that would not decide', `${grown("'ab'", 'a + a', 23)}.all(a, true) || true`],
    [
      'a side that is missing',
      `requests.count > 0.0 && ${grown("'ab'", 'a + a', 23)}.all(a, true)`,
    ],
  ])('ends at its limit: %s', (_, expression) => {
    expect(say({ cel: { expression } }, state)).toMatchObject({
      verdict: 'Unknown',
      limit: 'evaluation',
    });
  });

  it('has room for a usual rule about a thousand pods', () => {
    const expression = `pods.all(p, p.status.containerStatuses.all(c, c.restartCount < 10) && !('x' in p.metadata.labels)
      && p.metadata.name.matches('^web-') && p.metadata.creationTimestamp <= now)`;
    const pods = Array.from({ length: 1_000 }, () => pod);
    expect(say({ cel: { expression } }, { pods }).verdict).toBe('True');
  });

  it('keeps its verdict, but lists no faults, when only the explanation is over the limit', () => {
    const said = say({ cel: { expression: `${costly(90)} && replicas > 5` } }, state);
    expect(said.verdict).toBe('False');
    expect(said).not.toHaveProperty('faults');
  });
});

describe('evaluations together', () => {
  it('limits the tests of a rule', () => {
    const withTests = (length: number) => {
      const tests = Array.from({ length }, () => ({ given: {}, holds: true }));
      return faultOf(invariantOf({ cel: { expression: costly(90), tests } }));
    };
    expect(withTests(2)).toBeNull();
    expect(withTests(16)).toContain('300000');
  });

  it.each([
    [1_000, null],
    [20_000, expect.stringContaining('32768')],
  ])('keeps tests of %i pods only if they are within the limit', (length, fault) => {
    const tests = [
      { given: { pods: Array.from({ length }, () => ({ ready: true })) }, holds: true },
    ];
    const whole = invariantOf({ cel: { expression: 'replicas > 0 || true', tests } });
    const annotations = {
      'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(whole),
    };
    const raw = { ...whole, metadata: { ...whole.metadata, annotations } };
    const kept = trimmed({ group: 'homeostat.dev', resource: 'invariantspecs' }, raw);
    expect(JSON.stringify(kept).length).toBeLessThan(34_000);
    expect([whole, parseInvariantSpec(kept)!].map(faultOf)).toEqual([fault, fault]);
  });

  it('refuses tests that are nested too deeply to be measured', () => {
    const tests = [
      { given: { pods: JSON.parse('['.repeat(9_000) + ']'.repeat(9_000)) }, holds: true },
    ];
    const whole = invariantOf({ cel: { expression: 'replicas > 0 || true', tests } });
    const kept = trimmed({ group: 'homeostat.dev', resource: 'invariantspecs' }, whole);
    expect(faultOf(kept)).toContain('32768');
  });

  it('counts the same whether or not the rule was compiled before', () => {
    const spec = invariantOf({ cel: { expression: "'unseen'.matches('^un')" } });
    const [first, second] = [0, 1].map(() => {
      const budget = StepBudget.forDecision();
      evaluateInvariant(spec, state, factsOf(), budget);
      return budget.spent;
    });
    expect(second).toBe(first);
  });

  it('refuses an action whose gates were not all evaluated, also with `onUnknown: Allow`', () => {
    const specs = Array.from({ length: 20 }, (_, index) =>
      invariantOf({ onUnknown: 'Allow', cel: { expression: costly(90) } }, `rule-${index}`),
    );
    const template = invariantOf({ minReady: { replicas: 1 } });
    const budget = StepBudget.forDecision();
    const verdicts = evaluateInvariants(
      { ...factsOf(), specs: [...specs, template] },
      [state, state],
      budget,
    ).map((each) => invariantVerdict(each, 'web'));
    expect(verdicts[0]).toEqual({ kind: 'Pass' });
    expect(verdicts.at(-2)).toMatchObject({ kind: 'Refuse', reason: 'InvariantUnknown' });
    expect(verdicts.at(-1)).toEqual({ kind: 'Pass' });
    expect(budget.spent).toBeLessThan(1_300_000);
  });
});
