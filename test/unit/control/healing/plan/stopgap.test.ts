// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import type { ActionSummary } from '../../../../../src/base/domain/actions/healing.ts';
import { resize } from '../../../../../src/control/healing/actions/resize/action.ts';
import { plansFor } from '../../../../../src/control/healing/plan/planner.ts';
import type { PlanInput } from '../../../../../src/control/healing/plan/remedy.ts';
import { MINUTE, NOW, plan, policy, record } from '../../safety/valid-input.ts';

const actions = [
  { name: 'restart', restart: {} },
  { name: 'more', resize: {} },
];

const proposed = (input: Partial<PlanInput>, needsRoom = 1) => {
  const measures = { lower80TimeToOomMs: MINUTE / 2, horizonMs: 30 * MINUTE, needsRoom };
  const evidence = { ...plan.diagnosis.evidence, measures };
  const diagnoses = [{ ...plan.diagnosis, evidence }];
  return plansFor([resize], {
    nowMs: NOW,
    policy: policy({ actions }),
    mode: 'Auto',
    diagnoses,
    ...input,
  }).map(({ step }) => step);
};

const recorded = (patch: Partial<ActionSummary>) => ({
  records: [{ ...record, targetUid: plan.target.pod.uid, ...patch }],
});

describe('a resize', () => {
  it.each<[string, Partial<PlanInput>]>([
    ['nothing was done yet', {}],
    ['the replacement is starting', recorded({ open: true, phase: 'Settling' })],
    ['a resize was only rehearsed', recorded({ action: 'resize', live: false })],
    ['a resize was blocked', recorded({ action: 'resize', phase: 'Blocked' })],
    ['another container was resized', recorded({ action: 'resize', container: 'proxy' })],
  ])('is proposed only for a container that needs room, when %s', (_, input) => {
    expect(proposed(input, 0)).toEqual([]);
    expect(proposed(input)).toEqual([{ index: 1, name: 'more', action: 'resize' }]);
  });

  it.each<[string, Partial<PlanInput>]>([
    ['the policy does not name it', { policy: policy() }],
    ['the mode is Observe', { mode: 'Observe' }],
    ['it was resized', recorded({ action: 'resize' })],
    ['the restart is about to write', recorded({ open: true, phase: 'Admitted', actedAtMs: null })],
  ])('is not proposed when %s', (_, input) => {
    expect(proposed(input)).toEqual([]);
  });
});
