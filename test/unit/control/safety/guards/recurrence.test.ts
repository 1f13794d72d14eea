// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { ActionSummary } from '../../../../../src/base/domain/actions/healing.ts';
import { recurrence } from '../../../../../src/control/safety/guards/recurrence.ts';
import {
  HOUR,
  having,
  MINUTE,
  NOW,
  plan,
  pod,
  policy,
  recordAged,
  simulated,
  states,
} from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

/** The pod was created 20 minutes ago, right after a restart of generation 3. */
const replacement = { ...pod, createdAtMs: NOW - 20 * MINUTE };
const third = (patch: Partial<ActionSummary> = {}) =>
  recordAged(21 * MINUTE, { name: 'third', lineageGeneration: 3, ...patch });
const following = (record: ActionSummary, safety: object = {}) =>
  having({ target: replacement, records: [record], policy: policy({ safety }) });

/** The same where no ready replica is missed, and the last replacement took so long. */
const harmless = (tookMs: number | null) => {
  const actedAtMs = NOW - 21 * MINUTE;
  const replacedAtMs = tookMs === null ? null : actedAtMs + tookMs;
  const last = third({ lineageGeneration: 30, actedAtMs, replacedAtMs });
  return having({ predicted: states([1, 2, 1]) }, following(last));
};

describe('recurrence', () => {
  it('refuses a second resize of a container, however long ago the first was, and not its restart', () => {
    const input = following(recordAged(99 * HOUR, { action: 'resize', targetUid: pod.uid }));
    const again = { ...input, plan: { ...plan, step: { ...plan.step, action: 'resize' } } };
    expect(recurrence.check(again)).toMatchObject({ reason: 'NotResizable' });
    expect(recurrence.check(input)).toEqual({ kind: 'Pass' });
  });

  it('lets a leaking pod wait if it gets old enough before its OOM kill, and escalates if not', () => {
    const leaving = (ttoMedianTimeToOomMs: number) => {
      const evidence = { ...plan.diagnosis.evidence, measures: { ttoMedianTimeToOomMs } };
      const diagnosis = { ...plan.diagnosis, evidence };
      return recurrence.check({ ...harmless(7 * MINUTE), plan: { ...plan, diagnosis } });
    };
    expect(leaving(MINUTE + 1)).toMatchObject({ reason: 'Cooldown', againInMs: MINUTE });
    expect(leaving(MINUTE)).toMatchObject({ reason: 'Recurrence' });
  });

  it('asks for ten times as long if the pod is replaced for a symptom', () => {
    const symptom = {} as NonNullable<typeof plan.diagnosis.evidence.symptom>;
    const diagnosis = { ...plan.diagnosis, evidence: { ...plan.diagnosis.evidence, symptom } };
    const taking = (ms: number) =>
      recurrence.check({ ...harmless(ms), plan: { ...plan, diagnosis } });
    expect([taking(2 * MINUTE).kind, taking(2 * MINUTE + 1).kind]).toEqual(['Pass', 'Refuse']);
  });

  itJudges(
    recurrence,
    ['policy', 'target', 'records', 'predicted'],
    [
      {
        when: 'the replacement of the third generation leaks again',
        input: following(third()),
        says: ['Recurrence', 'container app', 'Deployment shop/web', 'number 4', 'max` is 3', '6h'],
      },
      {
        when: 'the replacement of the second leaks again',
        input: following(third({ lineageGeneration: 2 })),
        says: 'Pass',
      },
      {
        when: 'the policy bears four',
        input: following(third(), { recurrence: { max: 4 } }),
        says: 'Pass',
      },
      {
        when: 'the restart lies outside the window',
        input: following(third(), { recurrence: { window: '20m' } }),
        says: 'Pass',
      },
      {
        when: 'the pod is older than the restart: another replica of the workload',
        input: having({ records: [third()] }),
        says: 'Pass',
      },
      {
        when: 'the restart never took place',
        input: following(third({ actedAtMs: null })),
        says: 'Pass',
      },
      {
        when: 'it was another workload',
        input: following(third({ workloadUid: 'workload-2' })),
        says: 'Pass',
      },
      {
        when: 'it was another container',
        input: following(third({ container: 'sidecar' })),
        says: 'Pass',
      },
      {
        when: 'it had another cause',
        input: following(third({ cause: 'Deadlock' })),
        says: 'Pass',
      },
      {
        when: 'it was another action',
        input: following(third({ action: 'rollback' })),
        says: 'Pass',
      },
      {
        when: 'another policy did it: the workload is the same',
        input: following(third({ policyUid: 'policy-2' })),
        says: ['Recurrence'],
      },
      {
        when: 'it succeeded, and when it failed, alike',
        input: following(third({ phase: 'Failed' })),
        says: ['Recurrence'],
      },
      { when: 'it was only simulated', input: following(third({ live: false })), says: 'Pass' },
      { when: 'only this plan is simulated', input: simulated(following(third())), says: 'Pass' },
      {
        when: 'the only such record is this one',
        input: { ...following(third()), recordName: 'third' },
        says: 'Pass',
      },
      {
        when: 'no ready replica is missed and a leaking pod lasts three times as long as its replacement took',
        input: harmless(400_000),
        says: 'Pass',
      },
      {
        when: 'it lasts less than that',
        input: harmless(400_001),
        says: ['Recurrence', 'after 20m', '3 times'],
      },
      {
        when: 'nobody saw the last replacement Ready',
        input: harmless(null),
        says: ['Recurrence', 'an unknown time'],
      },
      {
        when: 'the policy sets a number all the same',
        input: having(
          { predicted: states([1, 2, 1]) },
          following(third(), { recurrence: { max: 3 } }),
        ),
        says: ['Recurrence', 'number 4'],
      },
      {
        when: 'the pod is gone',
        input: having({ target: null }),
        says: ['Unknown', 'pod shop/web-1'],
      },
      {
        when: 'the restart of six hours ago has just left the window',
        input: having({
          target: { ...pod, createdAtMs: NOW - 5 * HOUR },
          records: [recordAged(6 * HOUR, { lineageGeneration: 3 })],
        }),
        says: 'Pass',
      },
    ],
  );
});
