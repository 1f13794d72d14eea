// SPDX-License-Identifier: Apache-2.0

import type { HealingApproval } from '../../../api/healing-approval.ts';
import {
  type ApprovalRequest,
  isHelmReport,
  isSpent,
  mismatchOf,
} from '../../../kubernetes/objects/approval-request.ts';
import type { Admission } from './admission-policy.ts';

interface Answer {
  /** Name of the HealingApproval. */
  readonly name: string;
  readonly approver: string;
  readonly reason: string;
}

/** The decision of the approvers on a request. */
export type ApprovalDecision =
  | (Answer & { readonly kind: 'approved' })
  | (Answer & { readonly kind: 'rejected' })
  /** `problem`: why no approval counts, or why one did not; empty: there is no approval yet. */
  | { readonly kind: 'nothing'; readonly problem: string; readonly canBeApproved: boolean };

const INSTALL = 'install it with the chart or the manifests of this version';

/**
 * Finds the approval that decides a request. It must be made for this request, before the deadline, and while it was
 * proven who makes it. Of several one that rejects wins.
 * @param approvals those of the namespace
 */
export const decisionOf = (
  request: ApprovalRequest,
  approvals: readonly HealingApproval[],
  admission: Admission,
): ApprovalDecision => {
  if (admission.kind === 'notInForce') {
    const problem = `no approval counts: ${admission.problem}; ${INSTALL}`;
    return { kind: 'nothing', problem, canBeApproved: false };
  }
  // Before the deadline is recorded, nothing has been asked.
  const timely = approvals.filter(
    (each) =>
      each.spec.actionRef.uid === request.uid &&
      request.deadline !== '' &&
      each.status?.result !== 'Ignored' &&
      !isHelmReport(each) &&
      !isSpent(each, approvals) &&
      mismatchOf(each, request) === null,
  );
  const proven = timely.filter(
    ({ metadata }) => Date.parse(metadata.creationTimestamp) >= admission.sinceMs,
  );
  const deciding = proven.find(({ spec }) => spec.decision === 'Reject') ?? proven[0];
  if (deciding !== undefined) {
    const { decision, approver, reason = '' } = deciding.spec;
    const kind = decision === 'Approve' ? 'approved' : 'rejected';
    return { kind, name: deciding.metadata.name, approver, reason };
  }
  const [unproven] = timely;
  const problem =
    unproven === undefined
      ? ''
      : `${unproven.metadata.name} does not count: it was created before the current admission policy took effect; create a new approval`;
  return { kind: 'nothing', problem, canBeApproved: true };
};
