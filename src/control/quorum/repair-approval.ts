// SPDX-License-Identifier: Apache-2.0
import type { Repair } from '../../api/repair.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import { type ApprovalResult, requestApproval } from '../change/approval/request.ts';
import { termsOf } from './decide/repair/proposal.ts';
import type { GroupObservation } from './move-leader.ts';
import type { QuorumPorts } from './ports.ts';

/** Requests approval of a repair, in every mode. A group has one request at a time, and a repair displaces no other. */
export const requestRepairApproval = async (
  ports: QuorumPorts,
  { group, facts }: GroupObservation,
  repair: Repair,
): Promise<Pick<ApprovalResult, 'approval'> & { readonly refusal: Why | null }> => {
  const { metadata, status: before } = group;
  const isAsked = before?.repair?.state === 'Asked' && termsOf(before.repair) === termsOf(repair);
  if (!isAsked && before?.phase === 'AwaitingApproval') {
    const message = 'another request for approval is pending on the group';
    return { approval: undefined, refusal: { reason: 'TargetBusy', message } };
  }
  return requestApproval(ports, facts.snapshot, {
    kind: 'quorumgroup',
    record: isAsked ? group : { metadata },
    what:
      repair.action === 'replaceMember'
        ? `replacing ${repair.member}, which deletes its volume claims`
        : `recovering the quorum from ${repair.member}, which can lose writes and deletes the volume claims of the other members`,
    terms: termsOf(repair),
    isAlwaysNeeded: true,
  });
};
