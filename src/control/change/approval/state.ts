// SPDX-License-Identifier: Apache-2.0
/**
 * The one state machine of a request for approval, for all three kinds of record:
 *
 *     pending ─► approved | rejected | overdue
 *
 * An overdue HealingAction expires. A ReplicaHold or a QuorumGroup replaces an overdue request with a new one.
 */
import type { ApprovalDecision } from './decision.ts';

interface Undecided {
  /** Why no approval counts, or why one did not; empty: there is no such problem. */
  readonly problem: string;
}

/** Where a request is. */
export type ApprovalState =
  | Exclude<ApprovalDecision, { readonly kind: 'nothing' }>
  | (Undecided & { readonly kind: 'pending' })
  | (Undecided & { readonly kind: 'overdue' });

/** A request, at the time of a transition. */
interface Request {
  /**
   * `once`: it is about one action, which is not taken after the deadline. `standing`: a decision that was made in
   * time counts, however late it is read.
   */
  readonly lifetime: 'once' | 'standing';
  readonly isOverdue: boolean;
}

/** Computes the state of a request. @param decision what its HealingApprovals say; `null`: none was read */
export const approvalState = (
  { lifetime, isOverdue }: Request,
  decision: ApprovalDecision | null,
): ApprovalState => {
  if (decision === null || decision.kind === 'nothing')
    return { kind: isOverdue ? 'overdue' : 'pending', problem: decision?.problem ?? '' };
  return isOverdue && lifetime === 'once' ? { kind: 'overdue', problem: '' } : decision;
};
