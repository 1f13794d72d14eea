// SPDX-License-Identifier: Apache-2.0
/** Proposes a leader transfer, and determines the outcome of earlier ones. */

import type { LeaderMove } from '../../../api/quorum-group.ts';
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import { type Move, nextStep } from '../../../theory/quorum/planner.ts';
import type { GroupFacts } from './facts.ts';
import { handoverOf } from './handover.ts';
import type { GroupView } from './view.ts';

/** A transfer that has not taken effect after this time never will, and is not retried sooner. */
export const IN_FLIGHT_MS = 20_000;

/** A transfer of the leadership. `why`: it prepares a restart; missing: it cures a partition. */
export type WantedMove = Move & { readonly why?: string };

/** Determines the outcome of a transfer from the proven leader, because the response may have been lost. */
export const settled = (
  move: LeaderMove,
  { sight: { leader } }: GroupView,
  nowMs: UnixMs,
): LeaderMove => {
  if (move.outcome !== 'Pending' || leader === null) return move;
  if (String(leader.term) !== move.term)
    return { ...move, outcome: leader.name === move.to ? 'Done' : 'Overtaken' };
  return nowMs - Date.parse(move.time) < IN_FLIGHT_MS ? move : { ...move, outcome: 'NotDone' };
};

/** Proposes a transfer, or says why none would help; neither: none is needed. */
export const proposeMove = (
  view: GroupView,
  facts: GroupFacts,
): { readonly move?: WantedMove; readonly blockedBy?: Why } => {
  const handover = handoverOf(view, facts);
  if (handover !== null) return { move: handover };
  const next = nextStep(view.sight, view.course);
  if (next.kind === 'wait') return {};
  return next.kind === 'stuck' ? { blockedBy: next } : { move: next };
};
