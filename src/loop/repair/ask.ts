// SPDX-License-Identifier: Apache-2.0
import type { QuorumGroup, QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { Repair } from '../../api/repair.ts';
import type { MoveFacts } from '../../plan/quorum/moves.ts';
import { termsOf } from '../../plan/repair/proposal.ts';
import { hearPeople } from '../hear-people.ts';
import type { LoopPorts } from '../ports.ts';

/**
 * Asks a person about a repair, in whichever mode. An approval names the group and not the question, so a repair never
 * takes the place of a question that is open, and no approval counts that was there before.
 */
export const askAbout = async (
  ports: LoopPorts,
  { group, facts }: { readonly group: QuorumGroup; readonly facts: MoveFacts },
  status: QuorumGroupStatus,
  repair: Repair,
): Promise<QuorumGroupStatus> => {
  const { metadata, status: before } = group;
  const isAsked = before?.repair?.state === 'Asked' && termsOf(before.repair) === termsOf(repair);
  if (!isAsked && before?.phase === 'AwaitingApproval')
    return {
      ...status,
      repair: {
        ...repair,
        reason: 'TargetBusy',
        message: 'another question about the group is open',
      },
    };
  const what =
    repair.action === 'replaceMember'
      ? `replacing ${repair.member}`
      : `starting anew from ${repair.member}, which can lose writes`;
  const { approval, question } = await hearPeople(
    ports,
    isAsked ? group : { metadata },
    { ...facts, mode: 'Approve' },
    { kind: 'quorumgroup', what, terms: termsOf(repair) },
  );
  if (question === null || approval === undefined) {
    const state = approval?.decision === 'Approve' ? 'Running' : 'Rejected';
    return {
      ...status,
      approval,
      ...(state === 'Running' && { phase: 'Repairing' }),
      repair: { ...repair, state, approver: approval?.approver },
    };
  }
  // By the clock of the API server, which may be ahead of ours.
  const earlier = ports.state
    .approvals()
    .filter(({ spec }) => approval !== before?.approval && spec.actionRef.uid === metadata.uid)
    .map((each) => Date.parse(each.metadata.creationTimestamp) + 1_000);
  const since = new Date(Math.max(Date.parse(approval.since), ...earlier)).toISOString();
  return {
    ...status,
    phase: 'AwaitingApproval',
    reason: 'NotApproved',
    message: question.slice(0, 1024),
    approval: { ...approval, since },
    repair: { ...repair, state: 'Asked' },
  };
};
