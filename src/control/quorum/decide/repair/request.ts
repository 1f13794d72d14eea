// SPDX-License-Identifier: Apache-2.0
/** How long the request for a repair, and its approval, are valid. */
import type { QuorumGroupStatus } from '../../../../api/quorum-group.ts';
import type { Repair } from '../../../../api/repair.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { type Sight, votersIn } from '../../../../theory/quorum/classify.ts';
import type { Turn } from '../../../../theory/quorum/gates.ts';

/** Returns whether a step that cannot be undone is done. */
export const isIrreversible = ({ steps, done }: Repair): boolean =>
  steps.slice(0, done).some(({ deed }) => deed !== 'Announce');

/** Returns whether the member, or for a recovery the majority, is serving again. */
export const isHealed = ({ action, member }: Repair, sight: Sight): boolean =>
  votersIn(sight, 'Serving').some((name) => action === 'recoverQuorum' || name === member);

/** An approval is for the loss and the snapshot of its time, so a repair must begin before the deadline of its request. */
export const isOverdue = (
  repair: Repair,
  turn: Turn,
  approval: QuorumGroupStatus['approval'],
  nowMs: UnixMs,
): boolean =>
  !isIrreversible(repair) &&
  // A step that was sent may have taken effect, unless its preconditions show that it is still to be done.
  (repair.sentAt === undefined || turn.kind === 'send') &&
  approval !== undefined &&
  nowMs > Date.parse(approval.deadline);
