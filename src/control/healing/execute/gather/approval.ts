// SPDX-License-Identifier: Apache-2.0
/**
 * Works out why a plan needs approval even in mode Auto. A step of the policy can waive some reasons. The action runs
 * without approval only if the step waives every reason, and the admission policy has checked who set the waiver.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import {
  type ApprovalCase,
  because,
  type Clauses,
  caseOf,
  isWaived,
  named,
  present,
  reasonText,
  withReasons,
} from '../../../../base/domain/actions/approval-case.ts';
import type { Fact } from '../../../../base/domain/actions/fact.ts';
import { isWaivable } from '../../../../base/domain/reasons/approval.ts';
import { BACKLOG } from '../../../../base/domain/telemetry/queue.ts';
import { mapFact } from '../../../gather/reads.ts';
import type { GatheredFacts, Objection } from '../../../safety/gathered-facts.ts';
import type { ActionFacts } from '../action.ts';
import { approvalCaseFor, clausesForWaiver } from '../why-ask.ts';
import type { GatherRequest } from './action-facts.ts';

/**
 * Explains an approval request that was made while an earlier fix of the same Incident is still being verified. The
 * next remedy is offered that early, but may be automatic only once the verification has ended. Returns `null` if the
 * plan is no such request.
 */
const whyAskedEarly = (
  { plan, recordName }: GatherRequest,
  records: Fact<readonly HealingAction[]>,
): string | null => {
  if (!plan.needsApproval || !plan.diagnosis.evidence.symptom || records.kind === 'unknown')
    return null;
  const earlierFix = records.value.find(
    ({ metadata, spec, status }) =>
      metadata.name !== recordName &&
      spec.incidentRef.name === plan.incident &&
      !spec.trial &&
      status?.phase === 'Verifying',
  );
  return earlierFix
    ? `HealingAction ${earlierFix.metadata.name} has not ended the problem, and is still being verified`
    : null;
};

/**
 * Returns whether a plan that needs approval still does, although all its present reasons are waived. An open request
 * is withdrawn in only one case: it was made for `NoContrast`, which later evidence can remove, and the step waives its
 * other reasons. Withdrawing any other request would be useless, because the next plan would ask again.
 */
const stillNeedsApproval = (
  { plan }: GatherRequest,
  { record, waive = [] }: ActionFacts,
): boolean => {
  const reasons = record.spec?.approvalCase?.reasons ?? [];
  const others = reasons.filter((each) => each !== 'NoContrast');
  const askedOnlyForContrast = others.length < reasons.length && isWaived(others, waive);
  return plan.needsApproval === true && !askedOnlyForContrast;
};

/**
 * Holds the plan back instead of asking, if evidence that is due within minutes may remove its only unwaived reason.
 * Returns `null` otherwise, and for a plan that needs approval anyway.
 */
const waitForEvidence = (
  clauses: Clauses,
  { waive = [], needsApproval }: ActionFacts,
): Objection | null => {
  const [first, ...others] = present(clauses).filter(
    ({ reason }) => reason && !isWaived([reason], waive),
  );
  if (!first?.isDue || others.length > 0 || needsApproval) return null;
  return { reason: 'NotCorroborated', message: `the evidence is not complete yet: ${first.text}` };
};

type Approval = Pick<GatheredFacts, 'approvalReason' | 'approvalCase'> & {
  /** Set if the plan waits for more evidence instead of asking. */
  readonly wait?: Objection | null;
};

interface ApprovalInput {
  readonly records: Fact<readonly HealingAction[]>;
  readonly input: Fact<ActionFacts>;
  /** `input` with the variant that the action has chosen. */
  readonly chosen: Fact<ActionFacts>;
  /** Returns why it is not known who may set a waiver; `null`: the admission policy checks that. */
  whyUnchecked(): Promise<string | null>;
}

/**
 * Returns the reasons to request approval. `approvalReason` is `null` or absent if the action may run without. If that
 * is due to a waiver, `approvalCase` still lists the waived reasons.
 */
export const gatherApproval = async (
  request: GatherRequest,
  { records, input, chosen, whyUnchecked }: ApprovalInput,
): Promise<Approval> => {
  const { plan, action } = request;
  // These reasons do not depend on the action.
  const planClauses = present([
    because('EarlierFix', whyAskedEarly(request, records)),
    because(
      'MayBeIntended',
      plan.diagnosis.evidence.detector === BACKLOG &&
        !plan.rule &&
        !plan.trial &&
        'only a queue shows the fault, and that also grows when more is published or a consumer is paused',
    ),
  ]);
  const isUnattributed = input.kind === 'known' && input.value.sources?.isUnattributed;
  if (action?.whyAsk === undefined && planClauses.length === 0 && !isUnattributed && !plan.proposal)
    return {};
  if (input.kind === 'unknown') return { approvalReason: input };
  const asking = (approvalCase: ApprovalCase) => ({
    approvalReason: mapFact(input, () => reasonText(approvalCase)),
    ...(approvalCase.reasons.length > 0 && { approvalCase }),
  });
  const actionCase = action && approvalCaseFor(action, input.value);
  // The action has no reason of its own, so the first reason of the plan is enough. With none, nothing is asked.
  if (!action || !actionCase?.reasons.length) return asking(caseOf(planClauses.slice(0, 1)));
  // No waiver can apply, or the variant that it would apply to is unknown. So ask with the action's own reasons.
  if (!actionCase.reasons.some(isWaivable) || chosen.kind === 'unknown') return asking(actionCase);

  const { waive = [] } = input.value;
  // A waiver has to cover further reasons too. If the step waives none of the action's own, the further ones do not
  // change the outcome, so they are listed by name and get no text.
  const isWorded = actionCase.reasons.some((reason) => waive.includes(reason));
  const furtherClauses = [
    ...clausesForWaiver(action, chosen.value),
    ...planClauses,
    plan.askedFor && named(plan.askedFor),
  ];
  const fullCase = withReasons(actionCase, furtherClauses, { isWorded });
  if (!isWaived(fullCase.reasons, waive) || stillNeedsApproval(request, input.value)) {
    const clauses = [...actionCase.reasons.map(named), ...furtherClauses];
    return { ...asking(fullCase), wait: waitForEvidence(clauses, input.value) };
  }

  // Every reason is waived. That counts only if the admission policy checks who may set a waiver. A simulation changes
  // nothing, so it needs no such check.
  const unchecked = plan.live ? await whyUnchecked() : null;
  if (unchecked === null)
    return { approvalReason: mapFact(input, () => null), approvalCase: fullCase };
  return asking(withReasons(fullCase, [because('WaiverUnchecked', unchecked)], { isWorded }));
};
