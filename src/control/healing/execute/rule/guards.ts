// SPDX-License-Identifier: Apache-2.0
/** How a rule answers each guard, whatever its action. */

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

/** Two workloads may have the same fault by chance. */
const MIN_STORM = 3;

const earlierRuns = (input: GuardInput, records: readonly ActionSummary[]) => {
  const { step, target, policyUid } = input.plan;
  return countedRecords(input, records).filter(
    (each) =>
      each.rule === step.name &&
      each.policyUid === policyUid &&
      each.workloadUid === target.workload.uid,
  );
};

const noRejection = (input: GuardInput): Verdict =>
  withFacts({ records: input.records, policy: input.policy }, ({ records, policy }) => {
    const { plan, nowMs } = input;
    const { window } = policy.spec.safety.recurrence;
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

const noVictim = (input: GuardInput): Verdict => {
  const { target, diagnosis } = input.plan;
  const { deadlock } = diagnosis.evidence;
  const blockers = deadlock ? blockingWorkloads(deadlock) : [];
  const onlyWaits = deadlock
    ? blockers.length > 0 && !blockers.includes(target.workload.uid)
    : input.isDeadlockVictim;
  const message = `${workloadText(target.workload)} only waits in a deadlock, and is left alone while that lasts`;
  return onlyWaits ? { kind: 'Refuse', reason: 'Inhibited', message } : notInhibited.check(input);
};

const noFight = ({ plan, livelocks }: GuardInput): Verdict =>
  withFacts({ livelocks }, (known) => {
    const message = livelockObjection(plan, known.livelocks);
    return message === null ? PASS : { kind: 'Refuse', reason: 'NotConfident', message };
  });

const notEverywhere = (input: GuardInput): Verdict => {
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

const notRecurring = (input: GuardInput): Verdict =>
  withFacts({ records: input.records, policy: input.policy }, ({ records, policy }) => {
    const { plan, nowMs } = input;
    const { window } = policy.spec.safety.recurrence;
    const max = limitsFor(policy.spec.safety, true).maxInARow ?? Infinity;
    const { length } = earlierRuns(input, records).filter(
      (each) => nowMs - (chargedAtMs(each, nowMs) ?? -Infinity) < durationMs(window),
    );
    const message = `the fault of ${workloadText(plan.target.workload)} keeps coming back, so find its cause: step ${plan.step.name} has run as often as \`spec.safety.recurrence\` allows (${max} within ${window})`;
    return length < max ? PASS : { kind: 'Refuse', reason: 'Recurrence', message };
  });

const own = (applies: string, check: (input: GuardInput) => Verdict) => ({
  applies,
  check: (input: GuardInput) => refusalOf(check(input)),
});

export const RULE_GUARDS: Action['guards'] = {
  ...ALL_GUARDS,
  notRejected: own(
    'A rejection holds for the step and the workload until the trigger ends, and at least for `recurrence.window`.',
    noRejection,
  ),
  corroborated: {
    exempt:
      'because a rule asks for approval unless its signal is authenticated; a memory leak must still be confirmed',
  },
  notInhibited: own('Also for a workload that only waits in a deadlock.', noVictim),
  confident: own(
    'A rule needs no diagnosis. Only a rollback is refused, while controllers fight over the template.',
    noFight,
  ),
  noStorm: own(
    `The threshold also applies to the workloads for which the trigger fires, from ${MIN_STORM} on.`,
    notEverywhere,
  ),
  recurrence: own(
    'The step has run on the workload fewer than `recurrence.max` times within the window.',
    notRecurring,
  ),
};

/** Two plans for different pods have different names, and the planner's watch may not show the first yet. */
const oneForAllPods = (input: GuardInput): Verdict =>
  withFacts({ records: input.records }, ({ records }) => {
    const other = earlierRuns(input, records).find(
      ({ open, phase }) => open || phase === 'AwaitingApproval',
    );
    if (other === undefined || input.recordName !== null) return notRecurring(input);
    const message = `HealingAction ${other.name} already covers all pods of ${workloadText(input.plan.target.workload)}`;
    return { kind: 'Refuse', reason: 'Cooldown', message };
  });

const byWorkload = (all: readonly Evidence[]): readonly Evidence[] =>
  [...Map.groupBy(all, ({ subject }) => subject.workload?.uid).values()].flatMap(
    (own) => own.find(({ firing }) => firing) ?? own.slice(0, 1),
  );

/** Those that differ for a leak, whose evidence is about single containers. */
export const LEAK_RULE_GUARDS = {
  corroborated: own(
    'As for a restart: with metrics.k8s.io as the only source, it asks.',
    (input) =>
      input.plan.diagnosis.evidence.quantity === RESOURCE_METRICS
        ? PASS
        : corroborated.check(input),
  ),
  noStorm: own('The pods of a workload count once.', ({ triggerEvidence: all, ...input }) =>
    notEverywhere({ ...input, ...(all && { triggerEvidence: mapFact(all, byWorkload) }) }),
  ),
  recurrence: own('Also, the step is not under way for another pod.', oneForAllPods),
};
