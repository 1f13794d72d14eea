// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import type { ActionSummary } from '../../../../../src/base/domain/actions/healing.ts';
import type { BlockReason } from '../../../../../src/base/domain/actions/verdict.ts';
import { resize } from '../../../../../src/control/healing/actions/resize/action.ts';
import { plansFor } from '../../../../../src/control/healing/plan/planner.ts';
import type { PlanInput } from '../../../../../src/control/healing/plan/remedy.ts';
import { MINUTE, NOW, plan, policy, record } from '../../safety/valid-input.ts';

const actions = [
  { name: 'restart', restart: {} },
  { name: 'more', resize: {} },
];

/** What is proposed with so many minutes left of a horizon of 30, and a sample each minute. */
const proposed = (minutes: number, input: Partial<PlanInput>) => {
  const measures = { lower80TimeToOomMs: minutes * MINUTE, horizonMs: 30 * MINUTE };
  const evidence = { ...plan.diagnosis.evidence, measures, sampleIntervalMs: MINUTE };
  const diagnoses = [{ ...plan.diagnosis, evidence }];
  return plansFor([resize], {
    nowMs: NOW,
    policy: policy({ actions }),
    mode: 'Auto',
    diagnoses,
    ...input,
  }).map(({ step }) => step);
};

const refused = (reason: BlockReason, minutes = Number.POSITIVE_INFINITY) => ({
  blockers: Object.assign(new Map(), { get: () => ({ reason, leftMs: minutes * MINUTE }) }),
});
const recorded = (patch: Partial<ActionSummary>) => ({
  records: [{ ...record, targetUid: plan.target.pod.uid, ...patch }],
});

describe('the resize of a leaking pod', () => {
  it.each<[number, string, Partial<PlanInput>]>([
    [15, 'no end of the refusal is known', refused('PDBBlocked')],
    [15, 'the restart is allowed too late', refused('Cooldown', 60)],
    [7, 'the restart is allowed in five', refused('Cooldown', 5)],
    [2, 'the replacement is starting', recorded({ open: true, phase: 'Settling' })],
    [15, 'a resize was only rehearsed', recorded({ action: 'resize', live: false })],
    [15, 'a resize was blocked', recorded({ action: 'resize', phase: 'Blocked' })],
    [15, 'another container was resized', recorded({ action: 'resize', container: 'proxy' })],
  ])('resizes below %i minutes when %s', (minutes, _, input) => {
    expect(proposed(minutes, input)).toEqual([]);
    expect(proposed(minutes - 0.1, input)).toEqual([{ index: 1, name: 'more', action: 'resize' }]);
  });

  it.each<[string, Partial<PlanInput>]>([
    ['the policy does not name it', { policy: policy() }],
    ['the mode is Observe', { mode: 'Observe' }],
    ['nobody else sees the leak', refused('NotCorroborated')],
    ['it was resized', recorded({ action: 'resize' })],
    ['the restart is about to write', recorded({ open: true, phase: 'Admitted', actedAtMs: null })],
  ])('does not when %s', (_, input) => {
    expect(proposed(0.5, input)).toEqual([]);
  });
});
