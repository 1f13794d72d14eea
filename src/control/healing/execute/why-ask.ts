// SPDX-License-Identifier: Apache-2.0
/** Collects why an action asks for approval. Pure. */
import {
  type ApprovalCase,
  because,
  type Clauses,
  caseOf,
} from '../../../base/domain/actions/approval-case.ts';
import type { Action, ActionFacts } from './action.ts';
import { imageDoubt } from './images/known.ts';
import { actedRecently } from './shared/alone.ts';

const ownClauses = (action: Action, facts: ActionFacts): Clauses => [
  ...(action.whyAsk?.(facts) ?? []),
  because('NewImage', imageDoubt(action, facts)),
];

export const approvalCaseFor = (action: Action, facts: ActionFacts): ApprovalCase =>
  caseOf(ownClauses(action, facts));

const earlierFix = (action: Action, facts: ActionFacts): string | undefined => {
  const earlier = actedRecently(facts).find(
    (each) =>
      Number(each.actedAtMs) >= (facts.sinceMs ?? 0) ||
      (each.action === action.id && each.phase !== 'Succeeded'),
  );
  return earlier && `HealingAction ${earlier.name} has not ended the problem`;
};

/**
 * Everything that keeps an action from running alone, in the variant that it has chosen.
 * An action that has no checks for that never does.
 */
export const clausesForWaiver = (action: Action, chosen: ActionFacts): Clauses => [
  ...ownClauses(action, chosen),
  ...(action.whyNotAlone?.(chosen) ?? [because('NoContrast', 'nothing shows that this helps')]),
  because('EarlierFix', earlierFix(action, chosen)),
];
