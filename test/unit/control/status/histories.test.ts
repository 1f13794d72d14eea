// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { StepBudget } from '../../../../src/control/safety/step-budget.ts';
import { Histories } from '../../../../src/control/status/histories.ts';
import { invariantStatus } from '../../../../src/control/status/invariant-status.ts';
import { invariantOf } from '../safety/invariant-of.ts';
import { wanting } from '../safety/over-time.ts';
import { workload } from '../safety/valid-input.ts';

const workloadsOf = (length: number) =>
  Array.from({ length }, (_, index) => ({
    ...workload,
    ref: { ...workload.ref, uid: `uid-${index}`, name: `web-${index}` },
  }));

describe('the histories of temporal rules', () => {
  it('have a memory limit for each namespace, which deleting a rule frees', () => {
    const histories = new Histories();
    const refused = (name: string, namespace: string, count: number): number => {
      const { metadata, spec } = invariantOf({ recoversWithin: { duration: '1h' } }, name);
      const workloads = workloadsOf(count);
      const history = histories.of({ metadata: { ...metadata, namespace }, spec }, workloads, []);
      return workloads
        .map(({ ref }) => history?.observe(ref.uid, wanting(1, 0), StepBudget.forDecision()))
        .filter((result) => result !== undefined && 'limit' in result).length;
    };
    expect(refused('first', 'shop', 500)).toBe(0);
    expect(refused('second', 'shop', 500)).toBeGreaterThan(100);
    expect(refused('other', 'bank', 500)).toBe(0);
    expect(refused('first', 'shop', 500)).toBe(0);
    histories.retain(new Set(['shop', 'uid-second']));
    expect(refused('second', 'shop', 500)).toBe(0);
  });

  it('start again when the clock is set back far, and wait when it is corrected a little', () => {
    const invariant = invariantOf({ recoversWithin: { duration: '5s' } });
    const history = new Histories().of(invariant, [workload], []);
    const verdicts = [100, 110, 110, 105, 111, 50, 60].map(
      (second) =>
        history?.observe(workload.ref.uid, wanting(1, second), StepBudget.forDecision())?.verdict,
    );
    expect(verdicts).toEqual(['Unknown', 'True', 'True', 'True', 'True', 'Unknown', 'True']);
  });
});

it('a status lists a violation before any number of unknown workloads', () => {
  const evaluations = workloadsOf(60).map((each, index) => ({
    workload: each,
    result: {
      verdict: index === 59 ? ('False' as const) : ('Unknown' as const),
      margin: 0,
      values: '',
    },
  }));
  const seen = { evaluations, excepted: [], fault: null };
  const { workloads } = invariantStatus(invariantOf({ noSingleNode: {} }), seen, 0);
  expect(workloads?.[0]?.workload).toBe('Deployment/web-59');
});
