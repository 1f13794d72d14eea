// SPDX-License-Identifier: Apache-2.0
/** What came of earlier moves of a leader, and whether the next one may be made. */

import { isActingMode } from '../../api/healing-policy.ts';
import { MOVE_COOLDOWN, type MovingStep } from '../../api/quorum.ts';
import { type LeaderMove, maybeSent } from '../../api/quorum-group.ts';
import type { UnixMs } from '../../domain/clock.ts';
import { durationMs } from '../../domain/duration.ts';
import type { ActionSummary } from '../../domain/healing.ts';
import { protectingMark } from '../../domain/marks.ts';
import type { Charge } from '../../domain/scaling.ts';
import { type Move, nextStep } from '../../theory/quorum/planner.ts';
import { isDisturbing } from '../judging-records.ts';
import { outsideWindow, paused, protection } from '../scaling/brakes.ts';
import type { ScalingFacts, Why } from '../scaling/facts.ts';
import { exhaustedBudget } from '../scaling/gate.ts';
import { type HandoverFacts, handoverOf } from './handover.ts';
import type { GroupView } from './view.ts';

/** A move that has not shown after this time never will; none is tried again sooner. */
const IN_FLIGHT_MS = 20_000;
/** Moves that may fail within a cooldown: each can stop writes for an election timeout. */
const ATTEMPTS = 3;
/** The longest that TCP waits before it sends again. */
const RESUME_MS = 120_000;

/** Everything besides the group itself that a move is decided on. */
export interface MoveFacts
  extends HandoverFacts,
    Pick<
      ScalingFacts,
      | 'nowMs'
      | 'policy'
      | 'mode'
      | 'workload'
      | 'rivals'
      | 'namespace'
      | 'operatorNamespace'
      | 'freezes'
    > {
  readonly step: MovingStep | null;
  /** Live records of the namespace, and what else its budgets count. */
  readonly records: readonly ActionSummary[];
  readonly charges: readonly Charge[];
  /** Other groups of the namespace that have a cut. */
  readonly alsoCut: readonly string[];
}

/** Finds out what came of a move by who is proven to lead; the answer to the call may have been lost. */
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

/** After a heal each connection resumes in its own time, which looks like a partial cut and ends by itself. */
const mending = ({ splitMs, lookedMs }: GroupView): Why | null =>
  splitMs !== undefined && lookedMs - splitMs < RESUME_MS
    ? { reason: 'Unsettled', message: 'a wider cut has just healed, and this link may follow' }
    : null;

const tooSoon = (
  { nowMs, mode }: MoveFacts,
  { params }: MovingStep,
  moves: readonly LeaderMove[],
): Why | null => {
  const { cooldown = MOVE_COOLDOWN } = params;
  const alike = moves.filter((each) =>
    isActingMode(mode) ? maybeSent(each) : each.outcome === 'Simulated',
  );
  const ageMs = ({ time }: LeaderMove): number => nowMs - Date.parse(time);
  const recent = alike.filter((each) => ageMs(each) < durationMs(cooldown));
  const last = recent.findLast(
    (each) => each.outcome !== 'NotDone' || recent.length >= ATTEMPTS || ageMs(each) < IN_FLIGHT_MS,
  );
  return last === undefined
    ? null
    : {
        reason: 'Cooldown',
        message: `the move of ${last.time} was ${last.outcome}, and \`moveLeader.cooldown\` is ${cooldown}`,
      };
};

/** Says which other policies have an equal say. */
export const contested = ({ rivals }: MoveFacts): Why | null =>
  rivals.length === 0
    ? null
    : {
        reason: 'Conflict',
        message: `${rivals.join(', ')} would act on it too: give one a higher \`spec.priority\``,
      };

const othersAtWork = (
  { records, workload, alsoCut, pods }: MoveFacts,
  { sight }: GroupView,
): Why | null => {
  if (alsoCut.length > 0)
    return { reason: 'StormActive', message: `the network also cuts ${alsoCut.join(', ')}` };
  const [busy] = [
    ...records
      .filter((each) => each.workloadUid === workload.ref.uid && isDisturbing(each))
      .map(({ name }) => `HealingAction ${name} is under way`),
    ...pods
      .filter(({ name, deleting }) => deleting && name !== sight.leader?.name)
      .map(({ name }) => `pod ${name} is being deleted`),
    ...(sight.membership?.members.some(({ isLearner }) => isLearner)
      ? ['it has a learner: somebody is changing its members']
      : []),
  ];
  return busy === undefined ? null : { reason: 'TargetBusy', message: busy };
};

/** A move that nothing stands against, or what does; neither: none is called for. */
export interface Wish {
  readonly move?: Move & { readonly why?: string };
  readonly obstacle?: Why;
}

/** Decides. @param moves the earlier ones, all settled */
export const wishOf = (view: GroupView, facts: MoveFacts, moves: readonly LeaderMove[]): Wish => {
  const { step, mode, pods } = facts;
  const handover = handoverOf(view, facts);
  const next =
    handover === null ? nextStep(view.sight, view.course) : { kind: 'move' as const, ...handover };
  if (step === null || mode === 'Observe' || next.kind === 'wait') return {};
  if (next.kind === 'stuck') return { obstacle: next };
  const touched = pods.filter(({ name }) => name === next.from || name === next.to);
  const obstacle =
    protection(
      facts,
      touched.map((pod) => [`pod ${pod.name}`, protectingMark(pod)]),
    ) ??
    paused(facts) ??
    outsideWindow({ ...facts, step }) ??
    contested(facts) ??
    othersAtWork(facts, view) ??
    mending(view) ??
    tooSoon(facts, step, moves) ??
    exhaustedBudget(facts, facts.records, facts.charges);
  return obstacle === null ? { move: next } : { obstacle };
};
