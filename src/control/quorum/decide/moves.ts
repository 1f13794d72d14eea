// SPDX-License-Identifier: Apache-2.0
/** Proposes a leader transfer, and determines the outcome of earlier ones. */

import type { LeaderMove } from '../../../api/quorum-group.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { nextStep } from '../../../theory/quorum/planner.ts';
import type { GroupFacts } from './facts.ts';
import { handoverOf, type MoveProposal } from './handover.ts';
import { proposeSwitchover } from './switchover.ts';
import type { GroupView } from './view.ts';

/** A transfer that has not taken effect after this time never will, and is not retried sooner. */
export const IN_FLIGHT_MS = 20_000;

/** A primary must shut down first, and Patroni can carry out a switchover long after it has answered. */
const SWITCHOVER_MS = 90_000;

/** Determines the outcome of a transfer from the proven leader, because the response may have been lost. */
export const settled = (
  move: LeaderMove,
  { sight: { leader, replication } }: GroupView,
  nowMs: UnixMs,
): LeaderMove => {
  if (move.outcome !== 'Pending' || leader === null) return move;
  if (replication?.progress.handover.successor === 'chosen' && leader.name !== move.from)
    return { ...move, to: leader.name, outcome: 'Done' };
  if (String(leader.term) !== move.term)
    return { ...move, outcome: leader.name === move.to ? 'Done' : 'Overtaken' };
  const limitMs = replication === undefined ? IN_FLIGHT_MS : SWITCHOVER_MS;
  return nowMs - Date.parse(move.time) < limitMs ? move : { ...move, outcome: 'NotDone' };
};

/** Proposes a transfer, or says why none would help; neither: none is needed. */
export const proposeMove = (view: GroupView, facts: GroupFacts): MoveProposal => {
  const { replication } = view.sight;
  if (replication !== undefined) return proposeSwitchover(view, replication, facts);
  const handover = handoverOf(view, facts);
  if (handover !== null) return { move: handover };
  const next = nextStep(view.sight, view.course);
  if (next.kind === 'wait') return {};
  return next.kind === 'stuck' ? { blockedBy: next } : { move: next };
};
