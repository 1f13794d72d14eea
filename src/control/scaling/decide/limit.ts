// SPDX-License-Identifier: Apache-2.0
/** A change of replicas is not all or nothing: it is cut down to what the guards accept before it enters the pipeline. */
import { SCALE_DOWN_DELAY_SECONDS } from '../../../theory/control/scale.ts';
import { firstRefusal, type GuardRefusal, refusals } from '../../safety/guard-table.ts';
import type { GuardId } from '../../safety/guards/index.ts';
import { StepBudget } from '../../safety/step-budget.ts';
import type { AutoscaleFacts, ScalingRefusal } from './change.ts';
import { autoscaleAction } from './guards.ts';
import type { ScalingProposal } from './propose.ts';

/** Guards that refuse a direction, whatever the size of the change; the most informative first. */
const DIRECTION_GUARDS: readonly GuardId[] = [
  'notInhibited',
  'noStorm',
  'cooldown',
  'fresh',
  'confident',
];
/** Guards that may accept a smaller change. They need live reads. */
const SIZE_GUARDS: readonly GuardId[] = ['quorum', 'invariants', 'minHealthy', 'corroborated'];
/** Shared guards whose refusal means that a floor of ours must not stay. */
const RELEASING: ReadonlySet<GuardId> = new Set(['protected', 'conflict']);

/** A proposal, with the refusal that changed it. */
export type LimitedProposal = ScalingProposal & { readonly refusal?: ScalingRefusal };

const withRelease = (refusal: GuardRefusal<ScalingRefusal>): ScalingRefusal =>
  RELEASING.has(refusal.guard) ? { ...refusal, releases: true } : refusal;

/** Finds what keeps the workload from being scaled at all. A refusal that removes our floor wins, even over a pause. */
export const blockerOf = (facts: AutoscaleFacts): ScalingRefusal | null => {
  const all = [...refusals(autoscaleAction, { ...facts, to: facts.from })].map(withRelease);
  return all.find(({ releases }) => releases) ?? all[0] ?? null;
};

/** Drops a change whose direction a guard refuses, or a scale-down that follows the last change too soon. */
export const limitDirection = (
  proposal: ScalingProposal,
  facts: AutoscaleFacts,
): LimitedProposal => {
  const { from, to } = proposal;
  const refusal = firstRefusal(autoscaleAction, facts, DIRECTION_GUARDS);
  if (refusal !== null) {
    const message = `not scaling from ${from} to ${to}: ${refusal.message}`;
    return { ...proposal, to: from, reason: refusal.reason, message, refusal };
  }
  const sinceLastMs = facts.nowMs - Date.parse(facts.status.changes?.at(-1)?.time ?? '');
  return to < from && sinceLastMs < 1_000 * SCALE_DOWN_DELAY_SECONDS
    ? { ...proposal, to: from }
    : proposal;
};

/** Finds the largest part of a change that the guards accept, by bisection. */
export const limitSize = (proposal: ScalingProposal, facts: AutoscaleFacts): LimitedProposal => {
  const steps = StepBudget.forDecision();
  const refusalAt = (to: number) =>
    firstRefusal(autoscaleAction, { ...facts, to, steps }, SIZE_GUARDS);
  const { from, to } = proposal;
  let refusal = refusalAt(to);
  if (refusal === null) return proposal;
  const present = facts.scaling.workload.desiredReplicas;
  let [allowed, refused] = [to > from ? Math.max(from, present) : Math.min(from, present), to];
  while (Math.abs(refused - allowed) > 1) {
    const middle = Math.floor((allowed + refused) / 2);
    const against = refusalAt(middle);
    if (against === null) allowed = middle;
    else [refused, refusal] = [middle, against];
  }
  const message = `${to} replicas are wanted, but ${refusal.message}`;
  return { ...proposal, to: allowed, reason: refusal.reason, message, refusal };
};
