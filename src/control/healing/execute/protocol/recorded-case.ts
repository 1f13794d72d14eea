// SPDX-License-Identifier: Apache-2.0
/** Why an action asks, as its HealingAction stores it. */
import { MAX_CLAUSES } from '../../../../api/approval-case.ts';
import type { HealingActionSpec } from '../../../../api/healing-action.ts';
import { type Clause, clausesText, note, present } from '../../../../base/domain/approval-case.ts';
import type { GatheredFacts } from '../../../safety/gathered-facts.ts';
import { helpedText } from '../../plan/trial-history.ts';
import type { Action, ActionFacts } from '../action.ts';
import { approvalCaseFor } from '../why-ask.ts';

/** Of the text, and of its clauses together, because a notification shows all of them. */
const MAX_LENGTH = 1024;

const storedClauses = (clauses: readonly Clause[]) => {
  let room = MAX_LENGTH;
  return clauses.slice(0, MAX_CLAUSES).flatMap(({ text, brief = text, isPlan }) => {
    const kept = brief.slice(0, Math.max(0, room));
    room -= kept.length;
    return kept === '' ? [] : { text: kept, ...(isPlan && { isPlan }) };
  });
};

export const recordedCase = (
  { approvalCase: planned, plan }: GatheredFacts,
  action: Action,
  actFacts: ActionFacts,
): Pick<HealingActionSpec, 'approvalReason' | 'approvalCase'> => {
  // The reason of a trial says what will be done, and the variant has been chosen since.
  const chosen = planned && plan.trial && approvalCaseFor(action, actFacts);
  const found = chosen?.reasons.length ? chosen : planned;
  const helped = plan.needsApproval && plan.trial?.helped;
  const clauses = present([...(found?.clauses ?? []), helped && note(helpedText(helped))]);
  if (clauses.length === 0) return {};
  const effect = clauses.find((each) => each.effect)?.effect?.slice(0, MAX_LENGTH);
  return {
    approvalReason: clausesText(clauses).slice(0, MAX_LENGTH),
    approvalCase: {
      reasons: [...(found?.reasons ?? [])],
      ...(effect && { effect }),
      clauses: storedClauses(clauses),
    },
  };
};
