// SPDX-License-Identifier: Apache-2.0
/** Adds to the facts of a plan why it needs approval in every mode. */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { because, caseOf, reasonText } from '../../../../base/domain/approval-case.ts';
import { ADVISORY_TEXT } from '../../../../base/domain/evidence.ts';
import type { Fact } from '../../../../base/domain/fact.ts';
import { mapFact } from '../../../gather/reads.ts';
import type { GatheredFacts } from '../../../safety/gathered-facts.ts';
import type { ActionFacts } from '../action.ts';
import { approvalCaseFor } from '../why-ask.ts';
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

export const gatherApproval = (
  request: GatherRequest,
  records: Fact<readonly HealingAction[]>,
  input: Fact<ActionFacts>,
): Pick<GatheredFacts, 'approvalReason' | 'approvalCase'> => {
  const { plan, action } = request;
  const otherwise = plan.diagnosis.evidence.symptom?.isAdvisory
    ? because('UntrustedSignal', ADVISORY_TEXT)
    : because('EarlierFix', whyAskedEarly(request, records));
  if (action?.whyAsk === undefined && otherwise === null) return {};
  const found = mapFact(input, (facts) => {
    const own = action && approvalCaseFor(action, facts);
    return own?.reasons.length ? own : caseOf([otherwise]);
  });
  return {
    approvalReason: mapFact(found, reasonText),
    ...(found.kind === 'known' && found.value.reasons.length > 0 && { approvalCase: found.value }),
  };
};
