// SPDX-License-Identifier: Apache-2.0

import { expect, it } from 'vitest';
import { modeOfPlan } from '../../../../../src/base/domain/actions/healing.ts';
import type { WeighedChange } from '../../../../../src/base/domain/diagnosis/changes/verdict.ts';
import { planOn } from '../../../../../src/control/healing/plan/candidates.ts';
import { plansFor } from '../../../../../src/control/healing/plan/planner.ts';
import type {
  ChangeContext,
  PlanInput,
  Remedy,
} from '../../../../../src/control/healing/plan/remedy.ts';
import { NOW, plan, policy } from '../../safety/valid-input.ts';

const remedy = (id: string, treats: Remedy['treats'], own = {}): Remedy => ({
  id,
  treats,
  fits: '',
  propose: (problem, [step]) =>
    planOn(problem, step, plan.diagnosis).map((each) => ({ ...each, ...own })),
});
const [pod, release, change] = [
  remedy('restart', 'Pod'),
  remedy('rollback', 'Release'),
  remedy('revert', 'Change'),
];
const all = [pod, release, change];
const guess = { ...plan.diagnosis };
const guessed = remedy('restart', 'Pod', { diagnosis: guess });
const lastResort = remedy('restart', 'Pod', { ranking: { isLastResort: true } });

const released = (releaseVerdict: PlanInput['releaseVerdict']) => ({
  releaseVerdict,
  suspects: [{ change: { kind: 'Template' } } as WeighedChange],
});

it.each<[string, readonly Remedy[], Partial<PlanInput>, string]>([
  ['the order of the policy', [pod, release], {}, 'restart rollback'],
  ['a suspect change', all, {}, 'revert'],
  ['a suspect release too', all, released('Suspect'), 'revert rollback'],
  ['a proven release', all, released('Cause'), 'rollback revert'],
  ['a pending verdict', all, released('Pending'), 'restart rollback'],
  [
    'a deploy with settings',
    [release, remedy('revert', 'Change', { ranking: { needsNoVerdict: true } })],
    released('Pending'),
    'revert rollback',
  ],
  [
    'a change without a way back',
    [pod, remedy('revert', 'Change', { ranking: { isImpossible: true } })],
    {},
    'restart revert',
  ],
  ['a pending revert in Auto', all, { ...released('Cause'), pendingAction: 'revert' }, 'rollback'],
  [
    'a pending revert in Approve',
    all,
    { ...released('Cause'), pendingAction: 'revert', mode: 'Approve' },
    '',
  ],
  ['an Incident without a status', all, { changes: {} as ChangeContext }, 'revert'],
  ['a last resort', [lastResort, release], released('Suspect'), 'rollback restart'],
  ['a last resort beside a proven release', [lastResort, release], released('Cause'), 'rollback'],
  ['a guess alone', [guessed], { unconfirmed: [guess] }, 'restart'],
  ['a guess beside a confirmed cause', [guessed, release], { unconfirmed: [guess] }, 'rollback'],
  ['a pending request in Auto', [pod, release], { pendingAction: 'restart' }, 'rollback'],
  [
    'a pending request in Approve',
    [pod, release],
    { pendingAction: 'restart', mode: 'Approve' },
    '',
  ],
  [
    'a pending request and a suspect change',
    all,
    { pendingAction: 'restart', mode: 'Approve' },
    'revert',
  ],
  ['mode Observe', all, { mode: 'Observe' }, ''],
])('ranks remedies, however they are registered: %s', (_, remedies, patch, expected) => {
  const actions = all.map(({ id }) => ({ name: id, [id]: {} }));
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
        .map(({ step }) => step.action)
        .join(' '),
    ).toBe(expected);
});

it.each([
  ['Auto', 'Approve', ['restart Auto', 'rollback Approve']],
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
