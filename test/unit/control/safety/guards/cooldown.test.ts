// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ActionSummary } from '../../../../../src/base/domain/actions/healing.ts';
import { cooldown } from '../../../../../src/control/safety/guards/cooldown.ts';
import { ageMinutes, randomRecords } from '../random-records.ts';
import { HOUR, having, MINUTE, policy, recordAged, simulated } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

const following = (record: ActionSummary, limits: object = {}) =>
  having({ records: [record], policy: policy({ safety: { cooldown: limits } }) });
const elsewhere = { workloadUid: 'workload-2' };
const open = { phase: 'Planned', open: true, actedAtMs: null, finishedAtMs: null } as const;

describe('cooldown', () => {
  itJudges(
    cooldown,
    ['policy', 'records', 'predicted'],
    [
      {
        when: 'the workload was acted on ten minutes ago',
        input: following(recordAged(10 * MINUTE)),
        says: 'Pass',
      },
      {
        when: 'the workload was acted on less than ten minutes ago',
        input: following(recordAged(10 * MINUTE - 1)),
        says: ['Cooldown', 'Deployment shop/web', 'perTarget', '10m'],
      },
      {
        when: 'another policy acted on the workload',
        input: following(recordAged(9 * MINUTE, { policyUid: 'policy-2' })),
        says: ['Cooldown', 'until 2026-06-01T12:01:00', 'perTarget'],
      },
      {
        when: 'another action was taken on the workload',
        input: following(recordAged(9 * MINUTE, { action: 'rollback' })),
        says: ['Cooldown', 'perTarget'],
      },
      {
        when: 'the policy restarted another workload five minutes ago',
        input: following(recordAged(5 * MINUTE, elsewhere)),
        says: 'Pass',
      },
      {
        when: 'the policy restarted another workload less than five minutes ago',
        input: following(recordAged(5 * MINUTE - 1, elsewhere)),
        says: ['Cooldown', 'restart', 'shop/leaks', 'perAction', '5m'],
      },
      {
        when: 'the policy did something else to another workload',
        input: following(recordAged(MINUTE, { ...elsewhere, action: 'rollback' })),
        says: 'Pass',
      },
      {
        when: 'another policy restarted another workload',
        input: following(recordAged(MINUTE, { ...elsewhere, policyUid: 'policy-2' })),
        says: 'Pass',
      },
      {
        when: 'perTarget is longer',
        input: following(recordAged(10 * MINUTE), { perTarget: '11m' }),
        says: ['Cooldown', '11m'],
      },
      {
        when: 'perAction is longer',
        input: following(recordAged(5 * MINUTE, elsewhere), { perAction: '6m' }),
        says: ['Cooldown', '6m'],
      },
      {
        when: 'it was blocked before it acted',
        input: following(recordAged(MINUTE, { actedAtMs: null, phase: 'Blocked' })),
        says: 'Pass',
      },
      {
        when: 'it is counted from the effect, not from the end',
        input: following(recordAged(10 * MINUTE, { finishedAtMs: null })),
        says: 'Pass',
      },
      {
        when: 'an old record of the workload is still open: it may act now',
        input: following(recordAged(HOUR, open), { perTarget: '0s', perAction: '0s' }),
        says: ['Cooldown', 'Deployment shop/web', 'one at a time'],
      },
      {
        when: 'an old record of another workload is still open: it may act now',
        input: following(recordAged(HOUR, { ...open, ...elsewhere })),
        says: ['Cooldown', 'about to be taken', 'perAction'],
      },
      {
        when: 'the replacement is not Ready yet, and no cooldown is asked for',
        input: following(recordAged(MINUTE, { phase: 'Settling', open: true }), {
          perTarget: '0s',
          perAction: '0s',
        }),
        says: ['Cooldown', 'one at a time'],
      },
      {
        when: 'the effect on another workload is being verified, long after it',
        input: following(recordAged(5 * MINUTE, { ...elsewhere, phase: 'Verifying', open: true })),
        says: 'Pass',
      },
      {
        when: 'the effect on another workload is being verified, soon after it',
        input: following(recordAged(4 * MINUTE, { ...elsewhere, phase: 'Verifying', open: true })),
        says: ['Cooldown', 'until 2026-06-01T12:01:00', 'perAction'],
      },
      {
        when: 'the open record is this one',
        input: { ...following(recordAged(HOUR, { ...open, name: 'own' })), recordName: 'own' },
        says: 'Pass',
      },
      {
        when: 'only a simulation came before',
        input: following(recordAged(MINUTE, { live: false })),
        says: 'Pass',
      },
      {
        when: 'a simulation came before a simulation',
        input: simulated(
          following(recordAged(MINUTE, { live: false, phase: 'Simulated', actedAtMs: null })),
        ),
        says: ['Cooldown'],
      },
      {
        when: 'a live action came before a simulation',
        input: simulated(following(recordAged(MINUTE))),
        says: 'Pass',
      },
      {
        when: 'the effect lies in the future',
        input: following(recordAged(-MINUTE)),
        says: ['Cooldown'],
      },
    ],
  );

  it('passes when no effect of any record lies inside its time, and says when it will', async () => {
    const minutes = fc.integer({ min: 0, max: 40 });
    await fc.assert(
      fc.property(randomRecords, minutes, minutes, (records, perTarget, perAction) => {
        const limits = { perTarget: `${perTarget}m`, perAction: `${perAction}m` };
        const safety = { cooldown: limits, recurrence: { window: '6h' } };
        const input = having({ records, policy: policy({ safety }) });
        const onWorkload = records.filter(({ workloadUid }) => workloadUid === 'workload-1');
        const ofKind = records.filter(
          ({ policyUid, action }) => policyUid === 'policy-1' && action === 'restart',
        );
        const isFree = (minute: number): boolean =>
          !onWorkload.some(({ effect, phase }) => effect === 'toCome' || phase === 'Settling') &&
          onWorkload.every((each) => ageMinutes(each, minute) >= perTarget) &&
          ofKind.every((each) => ageMinutes(each, minute) >= perAction);
        const verdict = cooldown.check(input);
        expect(verdict.kind === 'Pass').toBe(isFree(0));
        if (verdict.kind !== 'Refuse' || verdict.againInMs === undefined) return;
        // Never too late: up to that moment it would have refused.
        const again = verdict.againInMs / MINUTE;
        for (let minute = 0; minute < again; minute += 1) expect(isFree(minute)).toBe(false);
      }),
      { numRuns: 1_000 },
    );
  });
});
