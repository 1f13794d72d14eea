// SPDX-License-Identifier: Apache-2.0
/** Mode Approve for ReplicaHolds and QuorumGroups: a decision counts for the request that it was made for, and no other. */

import type { HealingApproval } from '../../../api/healing-approval.ts';
import { APPROVAL_TIMEOUT } from '../../../api/healing-policy.ts';
import type { ReplicaHoldStatus } from '../../../api/replica-hold.ts';
import type { ObjectMeta } from '../../../api/scalars.ts';
import type { Leadership } from '../../../base/domain/cluster/cluster.ts';
import { hashName } from '../../../base/domain/runtime/hash-name.ts';
import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { ControllerPorts } from '../../../kubernetes/cache/ports.ts';
import {
  pluginCommand,
  type RequestKind,
  requestOf,
} from '../../../kubernetes/objects/approval-request.ts';
import type { ReadPorts } from '../../gather/reads.ts';
import type { WorkloadSnapshot } from '../../safety/change-facts.ts';
import type { Refusal } from '../../safety/guard-table.ts';
import { admissionPlace } from './admission-policy.ts';
import { readApprovalDecision } from './read-decision.ts';
import { approvalState } from './state.ts';

type Approval = NonNullable<ReplicaHoldStatus['approval']>;

/** A message has 1,024 characters and ends with the command, which must never be cut. */
const MAX_WHAT = 400;
const MAX_PROBLEM = 300;

/** By namespace too: an approval in another one must not move the start of a request. */
const byTarget = oncePer((approvals: readonly HealingApproval[]) =>
  Map.groupBy(approvals, ({ metadata, spec }) => `${metadata.namespace}/${spec.actionRef.uid}`),
);

/** What is to be approved. */
export interface ApprovalSubject {
  readonly kind: RequestKind;
  /** The object that asks. */
  readonly record: {
    readonly metadata: ObjectMeta;
    readonly status?: Pick<ReplicaHoldStatus, 'approval'>;
  };
  /** What would be done, for the approver. */
  readonly what: string;
  /** An approval counts only while these stay the same. */
  readonly terms: string;
  /** True: also in mode Auto. */
  readonly isAlwaysNeeded?: boolean;
}

/** The result of the pipeline's approval step. */
export interface ApprovalResult {
  /** For `status.approval`. */
  readonly approval: Approval | undefined;
  /** `null`: the change is approved, or needs no approval. */
  readonly refusal: Refusal<'NotApproved' | 'Rejected'> | null;
}

const decided = (approval: Approval, what: string): ApprovalResult => ({
  approval,
  refusal:
    approval.decision === 'Reject'
      ? { reason: 'Rejected', message: `${approval.approver} rejected ${what}` }
      : null,
});

/** Requests approval of terms that are still undecided, and reads the decision. */
export const requestApproval = async (
  ports: ReadPorts &
    Pick<ControllerPorts, 'state'> & {
      readonly leadership: Pick<Leadership, 'leaseName' | 'installation'>;
    },
  { plan, policy, nowMs, operatorNamespace }: WorkloadSnapshot,
  subject: ApprovalSubject,
): Promise<ApprovalResult> => {
  if (plan.mode !== 'Approve' && !subject.isAlwaysNeeded)
    return { approval: undefined, refusal: null };
  const { record } = subject;
  const what = subject.what.slice(0, MAX_WHAT);
  const { metadata, status } = record;
  const terms = hashName('terms', [subject.terms]);
  const asked = status?.approval?.terms === terms ? status.approval : undefined;
  if (asked?.decision !== undefined) return decided(asked, what);
  const own = byTarget(ports.state.approvals()).get(`${metadata.namespace}/${metadata.uid}`) ?? [];
  const ask = (approval: Approval, problem = ''): ApprovalResult => {
    const request = requestOf(subject.kind, { metadata, status: { approval } });
    const how = `to approve ${what}: ${pluginCommand(request)}`;
    return {
      approval: {
        ...approval,
        request: request.id,
        what,
        problem: problem.slice(0, MAX_PROBLEM) || undefined,
      },
      refusal: {
        reason: 'NotApproved',
        message: problem === '' ? how : `${problem.slice(0, MAX_PROBLEM)}; ${how}`,
      },
    };
  };
  // The API server dates an approval in whole seconds, by a clock that may be ahead of ours.
  const sinceMs = own.reduce(
    (ms, each) => Math.max(ms, Date.parse(each.metadata.creationTimestamp) + 1_000),
    nowMs - (nowMs % 1_000),
  );
  const timeoutMs = durationMs(
    (policy.kind === 'known' ? policy.value.spec.approval?.timeout : undefined) ?? APPROVAL_TIMEOUT,
  );
  const next = {
    terms,
    since: new Date(sinceMs).toISOString(),
    deadline: new Date(nowMs + timeoutMs).toISOString(),
  };
  if (asked === undefined) return ask(next);
  const { leaseName, installation = leaseName } = ports.leadership;
  const place = admissionPlace(operatorNamespace, installation);
  const hasUnprocessed = own.some((each) => each.status === undefined);
  const state = approvalState(
    { lifetime: 'standing', isOverdue: nowMs > Date.parse(asked.deadline) },
    hasUnprocessed
      ? await readApprovalDecision(ports, requestOf(subject.kind, record), place)
      : null,
  );
  switch (state.kind) {
    case 'pending':
      return ask(asked, state.problem);
    case 'overdue':
      return ask(next, state.problem);
    default: {
      const { name, approver } = state;
      const decision = state.kind === 'approved' ? 'Approve' : 'Reject';
      return decided({ ...asked, problem: undefined, decision, name, approver }, what);
    }
  }
};
