// SPDX-License-Identifier: Apache-2.0

import { expect, it } from 'vitest';
import { stepMode } from '../../../../../src/api/step-mode.ts';
import { modeOfPlan } from '../../../../../src/base/domain/actions/healing.ts';
import { planOn } from '../../../../../src/control/healing/plan/candidates.ts';
import { plansFor } from '../../../../../src/control/healing/plan/planner.ts';
import type { PlanInput, Remedy } from '../../../../../src/control/healing/plan/remedy.ts';
import { NOW, plan, policy } from '../../safety/valid-input.ts';

const remedy = (id: string, own = {}): Remedy => ({
  id,
  fits: '',
  propose: (problem, [step]) =>
    planOn(
      { ...problem, mode: stepMode(problem.mode, problem.policy, id) },
      step,
      plan.diagnosis,
    ).map((each) => ({ ...each, ...own })),
});
const pod = remedy('restart');
const trial = remedy('restartWorkload', { trial: {} });
const limit = remedy('raiseLimit', { trial: {} });
const release = remedy('rollback');
const change = remedy('revert', { revert: {} });
const all = [pod, trial, limit, release, change];

const suspect = (verdict: string) => ({ suspects: [{ verdict }] as never });
const facts = (own: object) => ({ trial: { pods: [], restart: {}, ...own } as never });
const readyPod = { pods: [{ uid: plan.target.pod.uid, ready: true }] };

it.each<[string, readonly Remedy[], Partial<PlanInput>, string]>([
  [
    'every rung',
    [pod, trial, limit, change],
    { ...suspect('Possible'), ...facts({ shortage: {} }) },
    'revert raiseLimit restart? restartWorkload',
  ],
  ['a suspected limit', [pod, trial, limit], facts({}), 'restart raiseLimit restartWorkload'],
  [
    'an unlikely limit, and a Ready pod',
    [pod, trial, limit],
    facts({ ...readyPod, suspected: { isUnlikely: true } }),
    'restartWorkload raiseLimit restart',
  ],
  ['evidence against a change', [pod, change], suspect('Likely'), 'revert'],
  [
    'a change without a way back',
    [pod, remedy('revert', { revert: { refusal: 'lost' } })],
    suspect('Likely'),
    'restart revert',
  ],
  [
    'a revert that made things worse',
    [pod, release, remedy('revert', { revert: {}, takesBack: 'a' })],
    {},
    'revert',
  ],
  [
    'a release that may yet be proven bad',
    [pod, release],
    { mode: 'Approve', releaseVerdict: 'Pending' },
    'rollback?',
  ],
  [
    'a release that stays a suspect',
    [pod, release],
    { mode: 'Approve', releaseVerdict: 'Suspect' },
    'rollback? restart?',
  ],
  [
    'a cause outside the change',
    [trial, change],
    facts({ restart: { proposal: { precedesUndo: true } } }),
    'restartWorkload revert',
  ],
  ['a request to undo in Auto', all, { pendingAction: 'revert' }, 'rollback'],
  ['a request to undo in Approve', all, { pendingAction: 'revert', mode: 'Approve' }, ''],
  ['a request to restart', [pod, trial, release], { pendingAction: 'restart' }, 'rollback'],
  ['mode Observe', all, { mode: 'Observe' }, ''],
])('orders the plans, and marks those that ask: %s', (_, remedies, patch, expected) => {
  const actions = all.map(({ id }) => ({ name: id.toLowerCase(), [id]: {} }));
  const problem: PlanInput = {
    nowMs: NOW,
    policy: policy({ actions }),
    mode: 'Auto',
    diagnoses: [],
    ...patch,
  };
  for (const order of [remedies, remedies.toReversed()])
    expect(
      plansFor(order, problem)
        .map(({ step, needsApproval }) => step.action + (needsApproval ? '?' : ''))
        .join(' '),
    ).toBe(expected);
});

it.each([
  ['Auto', 'Approve', ['rollback Approve', 'restart Auto']],
  ['DryRun', 'Auto', ['rollback Auto']],
  ['DryRun', 'Observe', ['restart DryRun']],
])('plans a restart in mode %s and a rollback in mode %s', (first, second, expected) => {
  const actions = [
    { name: 'restart', restart: {}, mode: first },
    { name: 'back', rollback: {}, mode: second },
  ];
  const withdrawn = { live: true, phase: 'Blocked' } as never;
  const problem = { nowMs: NOW, policy: policy({ actions }), diagnoses: [], incident: {} as never };
  const plans = plansFor(all, { ...problem, mode: 'Auto', records: [withdrawn] });
  expect(plans.map((each) => `${each.step.action} ${modeOfPlan(each)}`)).toEqual(expected);
  expect(plansFor(all, { ...problem, mode: 'DryRun' }).some(({ live }) => live)).toBe(false);
});
