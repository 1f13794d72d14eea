// SPDX-License-Identifier: Apache-2.0
/** Why an action asks, as its HealingAction stores it. */
import { MAX_CLAUSES } from '../../../../api/approval-case.ts';
import type { HealingActionSpec } from '../../../../api/healing-action.ts';
import {
  type ApprovalCase,
  type Clause,
  clausesText,
  named,
  note,
  present,
  withReasons,
} from '../../../../base/domain/actions/approval-case.ts';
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

const withPlanned = (
  chosen: ApprovalCase,
  { reasons, clauses }: ApprovalCase,
  { waive = [] }: ActionFacts,
): ApprovalCase =>
  withReasons(chosen, [...clauses, ...reasons.map(named)], {
    isWorded: reasons.some((each) => waive.includes(each)),
  });

/** Returns whether a plan has reasons to ask, and does not because its step waives them all. */
export const runsByWaiver = ({ approvalReason, approvalCase, plan }: GatheredFacts): boolean =>
  approvalCase !== undefined &&
  approvalReason?.kind === 'known' &&
  approvalReason.value === null &&
  plan.needsApproval !== true;

export const recordedCase = (
  facts: GatheredFacts,
  action: Action,
  actFacts: ActionFacts,
): Pick<HealingActionSpec, 'approvalReason' | 'approvalCase'> => {
  const { approvalCase: planned, plan } = facts;
  // The reason of a trial says what will be done, and the variant has been chosen since.
  const chosen = planned && plan.trial && approvalCaseFor(action, actFacts);
  const found =
    planned && chosen?.reasons.length ? withPlanned(chosen, planned, actFacts) : planned;
  const helped = plan.needsApproval && plan.trial?.helped;
  const clauses = present([...(found?.clauses ?? []), helped && note(helpedText(helped))]);
  if (clauses.length === 0) return {};
  const effect = clauses.find((each) => each.effect)?.effect?.slice(0, MAX_LENGTH);
  if (runsByWaiver(facts))
    return {
      approvalCase: {
        reasons: [],
        waived: [...(planned?.reasons ?? [])],
        ...(effect && { effect }),
        clauses: storedClauses(clauses.filter(({ isPlan }) => isPlan)),
      },
    };
  return {
    approvalReason: clausesText(clauses).slice(0, MAX_LENGTH),
    approvalCase: {
      reasons: [...(found?.reasons ?? [])],
      ...(effect && { effect }),
      clauses: storedClauses(clauses),
    },
  };
};
