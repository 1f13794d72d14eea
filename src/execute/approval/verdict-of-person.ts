// SPDX-License-Identifier: Apache-2.0

import type { HealingApproval } from '../../api/healing-approval.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import type { Admission } from './admission-policy.ts';

/** A record that waits for a person. `since`: it has asked something else before. */
export interface Asking {
  readonly metadata: ObjectMeta;
  readonly status?: {
    readonly approval?: { readonly deadline: string; readonly since?: string } | undefined;
  };
}

interface Answer {
  /** Name of the HealingApproval. */
  readonly name: string;
  readonly approver: string;
  readonly reason: string;
}

/** What people have said to a record that waits for them. */
export type Said =
  | (Answer & { readonly kind: 'approved' })
  | (Answer & { readonly kind: 'rejected' })
  /** `problem`: why nothing counts that is said now, or did not count; empty: nothing was said. */
  | { readonly kind: 'nothing'; readonly problem: string; readonly isAskable: boolean };

const INSTALL = 'install it with the chart or the manifests of this version';

/**
 * Finds the approval that decides a record. It must be for this very uid, which nobody knows before the record
 * exists, made before the deadline, and while it was proven who makes it. Of several one that rejects wins.
 * @param approvals those of the namespace
 */
export const verdictOfPerson = (
  record: Asking,
  approvals: readonly HealingApproval[],
  admission: Admission,
): Said => {
  if (admission.kind === 'notInForce') {
    const problem = `no approval counts: ${admission.problem}; ${INSTALL}`;
    return { kind: 'nothing', problem, isAskable: false };
  }
  const own = approvals.filter(({ spec }) => spec.actionRef.uid === record.metadata.uid);
  const deadlineMs = Date.parse(record.status?.approval?.deadline ?? '');
  const askedMs = Date.parse(record.status?.approval?.since ?? '');
  const timely = own.filter(({ metadata }) => {
    const madeMs = Date.parse(metadata.creationTimestamp);
    return madeMs <= deadlineMs && !(madeMs < askedMs);
  });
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
      : `${unproven.metadata.name} does not count: it was made before the admission policy was in force as it is now, so make another one`;
  return { kind: 'nothing', problem, isAskable: true };
};
