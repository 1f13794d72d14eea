// SPDX-License-Identifier: Apache-2.0
/**
 * Builds the fields of a HealingAction that say why it needs approval: `approvalReason`, a text, and `approvalCase`,
 * the same as named reasons and clauses.
 */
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

/** The limit of the text, and of all clauses together, because a notification shows all of them. */
const MAX_LENGTH = 1024;

/** Shortens the clauses to `MAX_LENGTH` in total, using the brief text where there is one. Later ones are cut first. */
const storedClauses = (clauses: readonly Clause[]) => {
  let remaining = MAX_LENGTH;
  return clauses.slice(0, MAX_CLAUSES).flatMap(({ text, brief = text, isPlan }) => {
    const kept = brief.slice(0, Math.max(0, remaining));
    remaining -= kept.length;
    return kept === '' ? [] : { text: kept, ...(isPlan && { isPlan }) };
  });
};

/**
 * Returns the approval case to store, which is usually the planned one. The case of a trial says what will be done, and
 * that depends on the variant, which was chosen after the planning. So it is built again for that variant, and the
 * planned reasons are added to it. If the variant has no reason to ask, the planned case stays.
 */
const caseToStore = (
  { approvalCase: planned, plan }: GatheredFacts,
  action: Action,
  actFacts: ActionFacts,
): ApprovalCase | undefined => {
  if (!planned || !plan.trial) return planned;
  const chosen = approvalCaseFor(action, actFacts);
  if (chosen.reasons.length === 0) return planned;
  const { reasons, clauses } = planned;
  const { waive = [] } = actFacts;
  return withReasons(chosen, [...clauses, ...reasons.map(named)], {
    // As in gather/approval.ts, the added reasons get a text only if the step waives one of them.
    isWorded: reasons.some((reason) => waive.includes(reason)),
  });
};

/**
 * Returns whether a plan has reasons to ask (`approvalCase`), and does not ask (`approvalReason` is `null`) because its
 * step waives them all.
 */
export const runsByWaiver = ({ approvalReason, approvalCase, plan }: GatheredFacts): boolean =>
  approvalCase !== undefined &&
  approvalReason?.kind === 'known' &&
  approvalReason.value === null &&
  plan.needsApproval !== true;

/** Builds both fields. An action that runs by a waiver stores only the waived reasons and what it will do. */
export const recordedCase = (
  facts: GatheredFacts,
  action: Action,
  actFacts: ActionFacts,
): Pick<HealingActionSpec, 'approvalReason' | 'approvalCase'> => {
  const { approvalCase: planned, plan } = facts;
  const approvalCase = caseToStore(facts, action, actFacts);
  // An approver is also told if the same trial has helped before.
  const helpedBefore = plan.needsApproval ? plan.trial?.helped : undefined;
  const historyNote = helpedBefore ? note(helpedText(helpedBefore)) : null;
  const clauses = present([...(approvalCase?.clauses ?? []), historyNote]);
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
      reasons: [...(approvalCase?.reasons ?? [])],
      ...(effect && { effect }),
      clauses: storedClauses(clauses),
    },
  };
};
