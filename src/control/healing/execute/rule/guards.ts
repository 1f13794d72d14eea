// SPDX-License-Identifier: Apache-2.0
/**
 * The guards of a rule, which is a step that names its triggers and so acts without a diagnosis. They are the same
 * for every action: the usual guards, with the replacements below.
 */

import { limitsFor } from '../../../../api/limits.ts';
import { unknown } from '../../../../base/domain/actions/fact.ts';
import type { ActionSummary } from '../../../../base/domain/actions/healing.ts';
import { PASS, type Verdict } from '../../../../base/domain/actions/verdict.ts';
import { blockingWorkloads } from '../../../../base/domain/evidence/deadlock.ts';
import { beganAtMs, type Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { RESOURCE_METRICS } from '../../../../base/domain/telemetry/telemetry.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { mapFact } from '../../../gather/reads.ts';
import { chargedAtMs, countedRecords } from '../../../safety/counted-records.ts';
import type { GuardInput } from '../../../safety/guard.ts';
import { refusalOf } from '../../../safety/guard-table.ts';
import { corroborated } from '../../../safety/guards/corroborated.ts';
import { noStorm } from '../../../safety/guards/no-storm.ts';
import { notInhibited } from '../../../safety/guards/not-inhibited.ts';
import { notRejected } from '../../../safety/guards/not-rejected.ts';
import { isAbove } from '../../../safety/healthy-floor.ts';
import { livelockObjection } from '../../../safety/livelock-rule.ts';
import { workloadText } from '../../../safety/object-names.ts';
import { withFacts } from '../../../safety/required-facts.ts';
import type { Action } from '../action.ts';
import { ALL_GUARDS } from '../shared/all-guards.ts';

/** The fewest firing workloads that count as a shared failure (a storm). Two may have the same fault by chance. */
const MIN_STORM = 3;

/** Lists the HealingActions of the same step on the same workload. */
const earlierRuns = (input: GuardInput, records: readonly ActionSummary[]) => {
  const { step, target, policyUid } = input.plan;
  return countedRecords(input, records).filter(
    (each) =>
      each.rule === step.name &&
      each.policyUid === policyUid &&
      each.workloadUid === target.workload.uid,
  );
};

/**
 * Refuses a step that an approver has rejected for this workload. Without such a rejection the usual guard decides, but
 * only on the HealingActions that no rule has created: rejections of other rules do not count.
 */
const noRejection = (input: GuardInput): Verdict =>
  withFacts({ records: input.records, policy: input.policy }, ({ records, policy }) => {
    const { plan, nowMs } = input;
    const { window } = policy.spec.safety.recurrence;
    // A rejection counts if it came since the trigger began to fire or within the window, whichever reaches further
    // back.
    const sinceMs = Math.min(beganAtMs(plan.diagnosis.evidence), nowMs - durationMs(window));
    const rejected = earlierRuns(input, records).find(
      ({ phase, finishedAtMs }) => phase === 'Rejected' && (finishedAtMs ?? nowMs) > sinceMs,
    );
    if (rejected === undefined)
      return notRejected.check({
        ...input,
        records: mapFact(input.records, (all) => all.filter(({ rule }) => !rule)),
      });
    const message = `an approver has rejected step ${plan.step.name} for ${workloadText(plan.target.workload)}, see HealingAction ${rejected.name}; that holds until the trigger ends, and for at least ${window}`;
    return { kind: 'Refuse', reason: 'Rejected', message };
  });

/** Refuses a workload that waits in a deadlock without causing it. Otherwise the usual guard decides. */
const notDeadlockVictim = (input: GuardInput): Verdict => {
  const { target, diagnosis } = input.plan;
  const { deadlock } = diagnosis.evidence;
  const blockers = deadlock ? blockingWorkloads(deadlock) : [];
  const waitsForOthers = blockers.length > 0 && !blockers.includes(target.workload.uid);
  // If the rule's trigger is about something else, its evidence has no deadlock, and the diagnosis has to say.
  const onlyWaits = deadlock ? waitsForOthers : input.isDeadlockVictim;
  const message = `${workloadText(target.workload)} only waits in a deadlock, and is left alone while that lasts`;
  return onlyWaits ? { kind: 'Refuse', reason: 'Inhibited', message } : notInhibited.check(input);
};

/** Refuses a rollback while controllers fight over the pod template, because they would overwrite it. */
const noControllerFight = ({ plan, livelocks }: GuardInput): Verdict =>
  withFacts({ livelocks }, (known) => {
    const message = livelockObjection(plan, known.livelocks);
    return message === null ? PASS : { kind: 'Refuse', reason: 'NotConfident', message };
  });

/**
 * Refuses if the trigger fires for so many workloads that they probably share one cause. Otherwise the usual guard
 * decides.
 */
const notFiringEverywhere = (input: GuardInput): Verdict => {
  const { policy, plan, triggerEvidence: all = unknown('where else the trigger fires') } = input;
  return withFacts({ policy, all }, (known) => {
    const { unhealthyAbove } = known.policy.spec.safety.storm;
    const count = known.all.filter(({ firing }) => firing).length;
    if (count < MIN_STORM || !isAbove(count, known.all.length, unhealthyAbove))
      return noStorm.check(input);
    const message = `trigger ${plan.diagnosis.evidence.trigger.trigger} fires for ${count} of ${known.all.length} workloads, and \`spec.safety.storm.unhealthyAbove\` is ${unhealthyAbove}: look for a cause that they share`;
    return { kind: 'Refuse', reason: 'StormActive', message };
  });
};

/** Refuses once the step has run on the workload as often as the policy allows within the window. */
const notRecurring = (input: GuardInput): Verdict =>
  withFacts({ records: input.records, policy: input.policy }, ({ records, policy }) => {
    const { plan, nowMs } = input;
    const { window } = policy.spec.safety.recurrence;
    // `true` selects the limits for disruptive actions, which apply to every rule.
    const max = limitsFor(policy.spec.safety, true).maxInARow ?? Infinity;
    const recentRuns = earlierRuns(input, records).filter(
      // A HealingAction that never had an effect has no such time, and counts as infinitely old.
      (each) => nowMs - (chargedAtMs(each, nowMs) ?? -Infinity) < durationMs(window),
    );
    const message = `the fault of ${workloadText(plan.target.workload)} keeps coming back, so find its cause: step ${plan.step.name} has run as often as \`spec.safety.recurrence\` allows (${max} within ${window})`;
    return recentRuns.length < max ? PASS : { kind: 'Refuse', reason: 'Recurrence', message };
  });

/** @param applies how the guard applies to a rule, for the reference pages */
const ruleGuard = (applies: string, check: (input: GuardInput) => Verdict) => ({
  applies,
  check: (input: GuardInput) => refusalOf(check(input)),
});

export const RULE_GUARDS: Action['guards'] = {
  ...ALL_GUARDS,
  notRejected: ruleGuard(
    'A rejection holds for the step and the workload until the trigger ends, and at least for `recurrence.window`.',
    noRejection,
  ),
  corroborated: {
    exempt:
      'because a rule asks for approval unless its signal comes from a known or trusted source; a memory leak must still be confirmed',
  },
  notInhibited: ruleGuard('Also for a workload that only waits in a deadlock.', notDeadlockVictim),
  confident: ruleGuard(
    'A rule needs no diagnosis. Only a rollback is refused, while controllers fight over the template.',
    noControllerFight,
  ),
  noStorm: ruleGuard(
    `The threshold also applies to the workloads for which the trigger fires, from ${MIN_STORM} on.`,
    notFiringEverywhere,
  ),
  recurrence: ruleGuard(
    'The step has run on the workload fewer than `recurrence.max` times within the window.',
    notRecurring,
  ),
};

/**
 * Refuses a second HealingAction while one covers all pods, and otherwise checks the recurrence. Plans for different
 * pods get different names, so they do not conflict when created, and the planner's watch may not show the first yet.
 */
const oneForAllPods = (input: GuardInput): Verdict =>
  withFacts({ records: input.records }, ({ records }) => {
    const other = earlierRuns(input, records).find(
      ({ open, phase }) => open || phase === 'AwaitingApproval',
    );
    // A plan that has its HealingAction already is being evaluated again, and would not create a second one.
    const hasOwnRecord = input.recordName !== null;
    if (other === undefined || hasOwnRecord) return notRecurring(input);
    const message = `HealingAction ${other.name} already covers all pods of ${workloadText(input.plan.target.workload)}`;
    return { kind: 'Refuse', reason: 'Cooldown', message };
  });

/** Keeps one piece of evidence for each workload, a firing one if there is any. */
const onePerWorkload = (evidence: readonly Evidence[]): readonly Evidence[] =>
  [...Map.groupBy(evidence, ({ subject }) => subject.workload?.uid).values()].flatMap(
    (group) => group.find(({ firing }) => firing) ?? group.slice(0, 1),
  );

/** The guards that differ for a leak, whose evidence is about single containers. */
export const LEAK_RULE_GUARDS = {
  corroborated: ruleGuard(
    'As for a restart: with metrics.k8s.io as the only source, it asks.',
    (input) =>
      input.plan.diagnosis.evidence.quantity === RESOURCE_METRICS
        ? PASS
        : corroborated.check(input),
  ),
  noStorm: ruleGuard('The pods of a workload count once.', ({ triggerEvidence: all, ...input }) =>
    notFiringEverywhere({
      ...input,
      ...(all && { triggerEvidence: mapFact(all, onePerWorkload) }),
    }),
  ),
  recurrence: ruleGuard('Also, the step is not under way for another pod.', oneForAllPods),
};
