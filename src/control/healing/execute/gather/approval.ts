// SPDX-License-Identifier: Apache-2.0
/** Adds to the facts of a plan why it needs approval in every mode, unless its step waives all of that. */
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
import { ADVISORY_TEXT } from '../../../../base/domain/evidence/evidence.ts';
import { isWaivable } from '../../../../base/domain/reasons/approval.ts';
import { mapFact } from '../../../gather/reads.ts';
import type { GatheredFacts, Objection } from '../../../safety/gathered-facts.ts';
import type { ActionFacts } from '../action.ts';
import { approvalCaseFor, clausesForWaiver } from '../why-ask.ts';
import type { GatherRequest } from './action-facts.ts';

/** The next remedy is offered early, but may be automatic only once the verification of the first has ended. */
const whyAskedEarly = (
  { plan, recordName: own }: GatherRequest,
  records: Fact<readonly HealingAction[]>,
): string | null => {
  if (!plan.needsApproval || !plan.diagnosis.evidence.symptom || records.kind === 'unknown')
    return null;
  const first = records.value.find(
    ({ metadata, spec, status }) =>
      metadata.name !== own &&
      spec.incidentRef.name === plan.incident &&
      !spec.trial &&
      status?.phase === 'Verifying',
  );
  return first
    ? `HealingAction ${first.metadata.name} has not ended the problem, and is still being verified`
    : null;
};

/** A request is withdrawn only for the contrast that it lacked. With any other reason, its next plan would ask again. */
const staysRequest = ({ plan }: GatherRequest, { record, waive = [] }: ActionFacts): boolean => {
  const reasons = record.spec?.approvalCase?.reasons ?? [];
  const others = reasons.filter((each) => each !== 'NoContrast');
  const isOvertaken = others.length < reasons.length && isWaived(others, waive);
  return plan.needsApproval === true && !isOvertaken;
};

/** Nobody is asked just before the action can run alone. */
const waitFor = (
  clauses: Clauses,
  { waive = [], needsApproval }: ActionFacts,
): Objection | null => {
  const [first, ...others] = present(clauses).filter(
    ({ reason }) => reason && !isWaived([reason], waive),
  );
  return first?.isDue && others.length === 0 && !needsApproval
    ? { reason: 'NotCorroborated', message: `the evidence is not complete yet: ${first.text}` }
    : null;
};

type Approval = Pick<GatheredFacts, 'approvalReason' | 'approvalCase'> & {
  readonly wait?: Objection | null;
};

interface ApprovalInput {
  readonly records: Fact<readonly HealingAction[]>;
  readonly input: Fact<ActionFacts>;
  /** The same with the variant that the action has chosen. */
  readonly chosen: Fact<ActionFacts>;
  /** Returns why it is not known who may set a waiver; `null`: the admission policy checks that. */
  whyUnchecked(): Promise<string | null>;
}

export const gatherApproval = async (
  request: GatherRequest,
  { records, input, chosen, whyUnchecked }: ApprovalInput,
): Promise<Approval> => {
  const { plan, action } = request;
  const otherwise = [
    because('UntrustedSignal', plan.diagnosis.evidence.symptom?.isAdvisory && ADVISORY_TEXT),
    because('EarlierFix', whyAskedEarly(request, records)),
  ].filter((each) => each !== null);
  if (action?.whyAsk === undefined && otherwise.length === 0) return {};
  if (input.kind === 'unknown') return { approvalReason: input };
  const asking = (found: ApprovalCase) => ({
    approvalReason: mapFact(input, () => reasonText(found)),
    ...(found.reasons.length > 0 && { approvalCase: found }),
  });
  const own = action && approvalCaseFor(action, input.value);
  if (!action || !own?.reasons.length) return asking(caseOf(otherwise.slice(0, 1)));
  if (!own.reasons.some(isWaivable) || chosen.kind === 'unknown') return asking(own);
  const { waive = [] } = input.value;
  // Without a waiver the further reasons change nothing, so they are only named.
  const adding = (found: ApprovalCase, more: Clauses) =>
    withReasons(found, more, { isWorded: own.reasons.some((each) => waive.includes(each)) });
  const more = [
    ...clausesForWaiver(action, chosen.value),
    ...otherwise,
    plan.askedFor && named(plan.askedFor),
  ];
  const all = adding(own, more);
  if (!isWaived(all.reasons, waive) || staysRequest(request, input.value))
    return { ...asking(all), wait: waitFor([...own.reasons.map(named), ...more], input.value) };
  const unchecked = plan.live ? await whyUnchecked() : null;
  return unchecked === null
    ? { approvalReason: mapFact(input, () => null), approvalCase: all }
    : asking(adding(all, [because('WaiverUnchecked', unchecked)]));
};
