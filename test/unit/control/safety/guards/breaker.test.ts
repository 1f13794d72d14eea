// SPDX-License-Identifier: Apache-2.0
import { describe } from 'vitest';
import type { ActionSummary } from '../../../../../src/base/domain/actions/healing.ts';
import { breaker } from '../../../../../src/control/safety/guards/breaker.ts';
import { HOUR, having, MINUTE, policy, recordAged, simulated, states } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

const failed = (ageMs: number, patch: Partial<ActionSummary> = {}) =>
  recordAged(ageMs, { phase: 'Failed', ...patch });
const verifying = (ageMs: number) =>
  recordAged(ageMs, { phase: 'Verifying', open: true, finishedAtMs: null });
const following = (...records: readonly ActionSummary[]) => having({ records });
const harmless = (...records: readonly ActionSummary[]) =>
  having({ records, predicted: states([1, 2, 1]) });
const three = (patch: Partial<ActionSummary> = {}) =>
  [10, 20, 30].map((minutes) => failed(minutes * MINUTE, patch));
const limited = (limits: object, records = three()) =>
  having({ records, policy: policy({ safety: { breaker: limits } }) });

describe('breaker', () => {
  itJudges(
    breaker,
    ['policy', 'records', 'predicted'],
    [
      { when: 'two actions failed', input: following(...three().slice(1)), says: 'Pass' },
      {
        when: 'three actions failed',
        input: following(...three()),
        says: ['BreakerOpen', 'shop/leaks', '3 actions', '4h', 'at 2026-06-01T12:50'],
      },
      {
        when: 'three failed elsewhere, and this one takes no ready replica away',
        input: harmless(...three({ workloadUid: 'workload-2', disrupts: false })),
        says: 'Pass',
      },
      {
        when: 'three failed on its own workload',
        input: harmless(...three({ disrupts: false })),
        says: ['BreakerOpen', 'shop/leaks', 'Deployment shop/web'],
      },
      {
        when: 'three of another kind failed on its own workload',
        input: harmless(...three({ disrupts: false, action: 'rollback' })),
        says: 'Pass',
      },
      {
        when: 'somebody deleted three replacements that had cost no ready replica',
        input: harmless(...three({ disrupts: false, reason: 'ReplacementLost' })),
        says: 'Pass',
      },
      {
        when: 'three replacements were lost that had each cost a ready replica',
        input: following(...three({ reason: 'ReplacementLost' })),
        says: ['BreakerOpen'],
      },
      {
        when: 'three that took no ready replica away failed, and this one takes one',
        input: following(...three({ disrupts: false })),
        says: 'Pass',
      },
      {
        when: 'three actions proved nothing',
        input: following(...three({ phase: 'Inconclusive' })),
        says: ['BreakerOpen'],
      },
      {
        when: 'three were blocked',
        input: following(...three({ phase: 'Blocked' })),
        says: 'Pass',
      },
      {
        when: 'three of another policy failed',
        input: following(...three({ policyUid: 'policy-2' })),
        says: 'Pass',
      },
      { when: 'the policy bears four', input: limited({ failures: 4 }), says: 'Pass' },
      {
        when: 'the three do not lie in one window',
        input: limited({ window: '15m' }),
        says: 'Pass',
      },
      { when: 'it was open for long enough', input: limited({ openFor: '10m' }), says: 'Pass' },
      {
        when: 'it is half open and one is under way',
        input: limited({ openFor: '10m' }, [
          ...three(),
          recordAged(MINUTE, { phase: 'Verifying', open: true, finishedAtMs: null }),
        ]),
        says: ['BreakerOpen', 'half open'],
      },
      {
        when: 'one failed, and as many more are not proven as would open it',
        input: following(failed(MINUTE), verifying(2 * MINUTE), verifying(3 * MINUTE)),
        says: ['BreakerOpen', '1 actions', '2 are not verified', 'failures'],
      },
      {
        when: 'one failed, a later one helped, and two are not proven',
        input: following(
          failed(HOUR),
          recordAged(10 * MINUTE, { phase: 'Succeeded' }),
          verifying(2 * MINUTE),
          verifying(3 * MINUTE),
        ),
        says: 'Pass',
      },
      {
        when: 'one failed, and one more is not proven',
        input: following(failed(MINUTE), verifying(2 * MINUTE)),
        says: 'Pass',
      },
      {
        when: 'many are not proven, and none failed',
        input: following(...[1, 2, 3, 4, 5, 6].map((minutes) => verifying(minutes * MINUTE))),
        says: 'Pass',
      },
      {
        when: 'it is half open and the one under way is this one',
        input: {
          ...limited({ openFor: '10m' }, [
            ...three(),
            recordAged(MINUTE, { name: 'own', phase: 'Admitted', open: true, finishedAtMs: null }),
          ]),
          recordName: 'own',
        },
        says: 'Pass',
      },
      {
        when: 'it is half open, the one let through failed, and the hour starts again',
        input: following(
          failed(4 * HOUR),
          failed(3.9 * HOUR),
          failed(3.8 * HOUR),
          failed(30 * MINUTE),
        ),
        says: ['BreakerOpen', 'at 2026-06-01T12:30'],
      },
      {
        when: 'live records failed and the plan is simulated',
        input: simulated(following(...three())),
        says: 'Pass',
      },
      {
        when: 'simulated records failed and the plan is live',
        input: following(...three({ live: false })),
        says: 'Pass',
      },
    ],
  );
});
