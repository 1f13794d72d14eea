// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { minHealthy } from '../../../../../src/control/safety/guards/min-healthy.ts';
import { having, policy, states, workload } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

/** Ready replicas in each state, of the desired ones. */
const through = (ready: readonly number[], desiredReplicas: number, minimum?: number | string) =>
  having({
    predicted: states(ready, desiredReplicas),
    policy: policy(minimum === undefined ? {} : { safety: { minHealthy: minimum } }),
  });

it.each([
  [true, 1, 'ErrorRate', true, 'Pass'],
  [true, 2, 'Unavailable', true, 'Pass'],
  [true, 3, 'ErrorRate', true, 'Refuse'],
  [true, 1, 'CrashLoop', true, 'Refuse'],
  [true, 1, 'ErrorRate', false, 'Refuse'],
  [false, 1, 'ErrorRate', true, 'Refuse'],
] as const)('`mayStopOne: %s` with %d replicas, %s and approval (%s)', (...row) => {
  const [mayStopOne, replicas, cause, needsApproval, kind] = row;
  const predicted = states([replicas, Math.min(1, replicas - 1), replicas], replicas);
  const input = having({ predicted: predicted.map((each) => ({ ...each, mayStopOne })) });
  const plan = {
    ...input.plan,
    needsApproval,
    diagnosis: { ...input.plan.diagnosis, cause },
  };
  expect(minHealthy.check({ ...input, plan }).kind).toBe(kind);
});

it.each([
  [true, undefined, true, 'Pass'],
  [true, undefined, false, 'Refuse'],
  [true, 1, true, 'Refuse'],
  [false, undefined, true, 'Refuse'],
] as const)('`mayPause: %s` with the minimum %s and approval (%s)', (...row) => {
  const [mayPause, minimum, needsApproval, kind] = row;
  const predicted = states([3, 0, 3], 3).map((each) => ({ ...each, mayPause }));
  const { plan, ...input } = having({
    predicted,
    policy: policy({ safety: minimum ? { minHealthy: minimum } : {} }),
  });
  expect(minHealthy.check({ ...input, plan: { ...plan, needsApproval } }).kind).toBe(kind);
});

it.each([
  ['Recreate', 'rollback', [3, 0, 3], /RollingUpdate/],
  ['Recreate', 'rollback', [2, 0, 3], /RollingUpdate/],
  ['Recreate', 'restart', [1, 0, 1], /RollingUpdate/],
  ['RollingUpdate', 'restart', [1, 0, 1], /add replicas/],
] as const)(
  'advises what helps under %s with a %s through %j',
  (strategy, action, ready, advice) => {
    const rollout = { ...workload.rollout!, strategy };
    const predicted = states(ready, ready[2]).map((each) => ({
      ...each,
      pods: each.pods.slice(0, ready[2]),
    }));
    const input = having({ workload: { ...workload, rollout }, predicted });
    const plan = { ...input.plan, step: { ...input.plan.step, action } };
    expect(minHealthy.check({ ...input, plan })).toMatchObject({
      message: expect.stringMatching(advice),
    });
  },
);

it.each([
  [0.79, '51%', true, 'Pass'],
  [0.79, '51%', false, 'Refuse'],
  [0.79, 2, true, 'Refuse'],
  [0.3, '51%', true, 'Pass'],
  [0.05, '51%', true, 'Refuse'],
] as const)(
  'a rollback that stops all pods, with an error share of %d, minHealthy %s and approval (%s)',
  (errorShare, limit, needsApproval, kind) => {
    const input = having({
      predicted: states([3, 0, 3], 3),
      policy: policy({
        safety: { minHealthy: limit },
        triggers: [{ name: 'errors', errorRate: {} }],
        actions: [{ name: 'back', rollback: {} }],
      }),
    });
    const { diagnosis, step, target } = input.plan;
    const evidence = {
      ...diagnosis.evidence,
      subject: target,
      detector: 'ErrorRate',
      symptom: { sinceMs: 0, traceIds: [] },
      measures: { errorShare },
    };
    const plan = {
      ...input.plan,
      needsApproval,
      step: { ...step, action: 'rollback' },
      diagnosis: { ...diagnosis, evidence },
    };
    expect(minHealthy.check({ ...input, plan }).kind).toBe(kind);
  },
);

describe('minHealthy', () => {
  itJudges(
    minHealthy,
    ['policy', 'predicted'],
    [
      {
        when: 'no state is predicted',
        input: through([], 3),
        says: ['Unknown', 'Deployment shop/web'],
      },
      { when: 'two of three stay at 51 %', input: through([3, 2, 3], 3), says: 'Pass' },
      {
        when: 'one of two stays at 51 %, rounded up to two',
        input: through([2, 1, 2], 2),
        says: ['MinHealthy', 'Deployment shop/web', '1 of 2', '51%', 'requires 2'],
      },
      { when: 'none of one stays at 51 %', input: through([1, 0, 1], 1), says: ['MinHealthy'] },
      {
        when: 'only an intermediate state is too low',
        input: through([3, 1, 3], 3),
        says: ['MinHealthy', '1 of 3'],
      },
      {
        when: 'only the present state is told',
        input: through([3], 3),
        says: ['Unknown', 'Deployment shop/web'],
      },
      {
        when: 'it is too low already and does not fall',
        input: through([1, 1, 2], 3),
        says: 'Pass',
      },
      {
        when: 'it is too low already and falls further',
        input: through([1, 0, 1], 3),
        says: ['MinHealthy', '0 of 3'],
      },
      { when: 'a count is met', input: through([3, 2, 3], 3, 2), says: 'Pass' },
      {
        when: 'a count is not met',
        input: through([3, 2, 3], 3, 3),
        says: ['MinHealthy', 'requires 3'],
      },
      {
        when: 'a count in text is not met',
        input: through([3, 2, 3], 3, '3'),
        says: ['MinHealthy'],
      },
      { when: 'nothing is required', input: through([1, 0, 1], 1, 0), says: 'Pass' },
      { when: '100 % is required', input: through([3, 2, 3], 3, '100%'), says: ['MinHealthy'] },
      {
        when: 'the desired replicas are no number',
        input: through([3, 2, 3], Number.NaN),
        says: ['MinHealthy'],
      },
    ],
  );
});
