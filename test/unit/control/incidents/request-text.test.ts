// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { HealingAction } from '../../../../src/api/healing-action.ts';
import { approvalReasonText } from '../../../../src/control/incidents/text/action.ts';
import { effectOf, warningsOf } from '../../../../src/control/incidents/text/request.ts';
import { parseHealingAction } from '../../../../src/kubernetes/objects/parse-kinds.ts';
import { releasedObjects } from '../../../fixtures/released/read-released.ts';

const stored = releasedObjects('ec66517')
  .filter(({ kind }) => kind === 'HealingAction')
  .flatMap((each) => parseHealingAction(each) ?? [])
  .filter(({ spec }) => spec.approvalReason);

it('shows the whole reason of an action that an earlier release has stored', () => {
  expect(stored.length).toBeGreaterThan(0);
  for (const action of stored) {
    const { approvalReason = '' } = action.spec;
    expect(approvalReasonText(action)).toBe(approvalReason);
    expect(warningsOf(action)).toEqual([expect.stringContaining(approvalReason.slice(1))]);
  }
});

it('takes the effect and the warnings from their fields, whatever their words', () => {
  const [first] = stored as [HealingAction];
  const clauses = [{ text: 'one; two' }, { text: 'three', isPlan: true }, { text: 'four' }];
  const approvalCase = { reasons: [], effect: 'does it', clauses };
  const action = {
    ...first,
    spec: { ...first.spec, revert: undefined, rule: undefined, intents: [], approvalCase },
  };
  expect([effectOf(action), warningsOf(action)]).toEqual([
    'Homeostat does it.',
    ['one; two', 'four'],
  ]);
});
