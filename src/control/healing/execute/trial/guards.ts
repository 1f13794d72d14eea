// SPDX-License-Identifier: Apache-2.0
/**
 * The guards of a trial. A trial needs no known cause, so the guards about the cause are replaced by the checks in
 * this file.
 */

import { limitsFor } from '../../../../api/limits.ts';
import { hasHelped } from '../../../../base/domain/actions/action-result.ts';
import { traitsOf } from '../../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../../base/domain/actions/healing.ts';
import { comparesAfterwards, isByRequests } from '../../../../base/domain/actions/trial.ts';
import { PASS, type Verdict } from '../../../../base/domain/actions/verdict.ts';
import { type Cause, isCauseIn, restartCheckOf } from '../../../../base/domain/diagnosis/cause.ts';
import { isShared } from '../../../../base/domain/diagnosis/fault.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { countedRecords } from '../../../safety/counted-records.ts';
import type { GuardInput } from '../../../safety/guard.ts';
import { refusalOf } from '../../../safety/guard-table.ts';
import { cooldown } from '../../../safety/guards/cooldown.ts';
import { fresh } from '../../../safety/guards/fresh.ts';
import type { GuardId } from '../../../safety/guards/index.ts';
import { noStorm } from '../../../safety/guards/no-storm.ts';
import { livelockObjection } from '../../../safety/livelock-rule.ts';
import { workloadText } from '../../../safety/object-names.ts';
import { platformRefusal } from '../../../safety/platform-victim.ts';
import { withFacts } from '../../../safety/required-facts.ts';
import { hasRuledOut, helpedText, trialElsewhere } from '../../plan/trial-history.ts';
import type { Action } from '../action.ts';
import { ALL_GUARDS } from '../shared/all-guards.ts';

/**
 * True if the pod is not Ready. The kubelet then confirms the failure; telemetry cannot, because the pod gets no
 * requests.
 */
export const isTargetDown = ({ target }: Pick<GuardInput, 'target'>): boolean =>
  target.kind === 'known' && target.value?.ready === false;

/**
 * Workloads that began to fail together probably share one fault, so only one of them gets a trial at a time. If no
 * other has one, an automatic trial must still pass the usual guard `noStorm`.
 */
const oneTrialPerFault = (input: GuardInput): Verdict =>
  withFacts({ records: input.records }, ({ records }) => {
    const { plan, recordName } = input;
    // An action that has no record yet counts as the newest.
    const ownCreatedAtMs = records.find(({ name }) => name === recordName)?.createdAtMs ?? Infinity;
    // Later requests for approval are ignored, so that two requests do not wait for each other.
    const earlier = countedRecords(input, records)
      .filter(
        ({ phase, createdAtMs }) => phase !== 'AwaitingApproval' || createdAtMs < ownCreatedAtMs,
      )
      // Homeostat's choice and a model's are alternatives, so one that was not run does not rule out the other.
      .filter(
        ({ phase, isProposed }) =>
          !(isProposed || plan.proposal) || !['Rejected', 'Simulated'].includes(phase),
      );
    const otherTrial = trialElsewhere(
      earlier,
      plan,
      beganAtMs(plan.diagnosis.evidence),
      input.nowMs,
    );
    if (otherTrial === undefined) {
      const isAutomatic = plan.live && !plan.needsApproval;
      return isAutomatic ? noStorm.check(input) : PASS;
    }
    const goesFirst = otherTrial.finishedAtMs === null || hasHelped(otherTrial);
    const outcome = goesFirst ? 'goes first' : 'did not show that the remedy helps';
    const message = `another workload began to fail together with ${workloadText(plan.target.workload)}, and its trial ${outcome}: see HealingAction ${otherTrial.name}`;
    return { kind: 'Refuse', reason: 'StormActive', message };
  });

/**
 * Returns whether the remedy cannot end this cause, so that its request is withdrawn. High load does not count,
 * because the retries of failed requests look like load.
 */
const isBeyondRemedy = (cause: Cause, { target, trial }: Plan): boolean => {
  const { kind, followsFlag } = cause;
  const isVictim = !isCauseIn(cause, target.workload.uid);
  // The release of another workload rules the remedy out even while it is only suspected. Any other cause must be
  // confirmed.
  if (isVictim && kind === 'Rollout') return true;
  if (!cause.isConfirmed) return false;
  if (isVictim && (isShared(kind) || kind === 'Crash')) return true;
  // A new pod gets the same feature flag, so its requests would fail in the same way.
  return followsFlag && trial !== undefined && isByRequests(trial);
};

/** Says why a request for a restart is outdated: while it waited, logs ruled it out or pointed to other pods. */
const whyOutdated = ({ plan: { trial, step }, restartCheck = '' }: GuardInput): string | null => {
  if (trial === undefined || traitsOf(step.action).effect !== 'Replaced') return null;
  const check = restartCheckOf(restartCheck);
  if (check?.endsRequest) return `no restart is requested any more: ${check.description}`;
  // The diagnosis now suspects a backend or one replica, which is not what this trial was planned for. A trial that
  // compares afterwards is for a backend or one replica already, and stays.
  const namesOtherPods =
    ['FailsCallers', 'StuckStore', 'StuckWorker', 'OneReplica'].includes(restartCheck) &&
    restartCheck !== trial.suspicion;
  return namesOtherPods && !comparesAfterwards(trial)
    ? 'the fault has since been traced to one replica or to a backend, whose restart is requested instead'
    : null;
};

/** Refuses a trial if the symptom has a known explanation that the remedy does not address. */
const noBetterExplanation = (input: GuardInput): Verdict => {
  const { plan, cause, livelocks, records, isDeadlockVictim } = input;
  return withFacts({ cause, livelocks, records }, (known) => {
    const { workload } = plan.target;
    const name = workloadText(workload);
    // A request for a fix with a known cause goes before a trial. One for a leak does not, as it is about another
    // fault.
    const otherRequest = countedRecords(input, known.records).find(
      (record) =>
        !record.trial &&
        record.cause !== 'MemoryLeak' &&
        record.workloadUid === workload.uid &&
        record.phase === 'AwaitingApproval',
    );
    const refuse = (message: string): Verdict => ({
      kind: 'Refuse',
      reason: 'NotConfident',
      message,
    });
    const livelock = livelockObjection(plan, known.livelocks);
    if (livelock) return refuse(livelock);
    const outdated = whyOutdated(input);
    if (outdated) return refuse(outdated);
    if (isDeadlockVictim) return refuse(`the symptoms of ${name} come from a deadlock`);
    if (otherRequest)
      return refuse(
        `a ${otherRequest.action} of ${name} is requested instead: see HealingAction ${otherRequest.name}`,
      );
    if (known.cause && isBeyondRemedy(known.cause, plan))
      return refuse(
        `the symptoms of ${name} have a cause that this remedy does not end: ${known.cause.party.name} (${known.cause.kind})`,
      );
    return PASS;
  });
};

/** Refuses a remedy that has helped too often lately, because the fault then keeps coming back. */
const notRecurring = (input: GuardInput): Verdict =>
  withFacts({ records: input.records, policy: input.policy }, ({ records, policy }) => {
    const { plan, nowMs } = input;
    const { window } = policy.spec.safety.recurrence;
    // `true` selects the defaults for an action that takes a Ready replica away.
    const max = limitsFor(policy.spec.safety, true).maxInARow ?? Infinity;
    const recent = countedRecords(input, records).filter(
      (record) =>
        hasHelped(record) &&
        record.action === plan.step.action &&
        record.workloadUid === plan.target.workload.uid &&
        nowMs - (record.actedAtMs ?? 0) < durationMs(window),
    );
    if (recent.length < max || !plan.trial) return PASS;
    const { helped } = plan.trial;
    const history = helped ? helpedText(helped) : 'this remedy was applied before';
    const message = `the fault of ${workloadText(plan.target.workload)} keeps coming back, so find its cause: ${history}, and \`spec.safety.recurrence\` allows ${max} within ${window}`;
    return { kind: 'Refuse', reason: 'Recurrence', message };
  });

/**
 * Runs the guard `cooldown`. Unless the policy sets `perAction` itself, a failed trial of another suspect for the same
 * fault is hidden from that guard, so that the next suspect can be tried at once.
 */
const cooledDown = (input: GuardInput): Verdict => {
  const { policy, records, plan } = input;
  const isDefault = policy.kind === 'known' && !policy.value.spec.safety.cooldown.perAction;
  if (!isDefault || records.kind === 'unknown') return cooldown.check(input);
  const value = records.value.filter((each) => !hasRuledOut(each, plan));
  return cooldown.check({ ...input, records: { ...records, value } });
};

export const trialGuards: Action['guards'] = {
  ...ALL_GUARDS,
  fresh: {
    applies: 'Unless the pod is not Ready, and so gets no requests.',
    check: (input) => (isTargetDown(input) ? null : refusalOf(fresh.check(input))),
  },
  corroborated: {
    exempt:
      'because a trial asks for approval unless the kubelet or a trusted signal reports the failure',
  },
  notInhibited: {
    applies:
      'Only a fault of the platform blocks it: a client with an old address or password looks like a victim of its server.',
    check: platformRefusal,
  },
  confident: {
    applies:
      'No deadlock, livelock, feature flag, fault of the platform, or crash or release of a dependency explains the symptom, and no other action on the workload awaits approval. A request for a restart is withdrawn once the diagnosis rules it out, or points to a backend or one replica.',
    check: (input) => refusalOf(noBetterExplanation(input)),
  },
  noStorm: {
    applies:
      'Of the workloads of a namespace that began to fail together, one gets a trial, and the next only if that helped, or has ruled out the client or another of its backends. The storm threshold applies to automatic trials, and counts the other workloads.',
    check: (input) => refusalOf(oneTrialPerFault(input)),
  },
  cooldown: {
    applies:
      'The default `perAction` does not count a trial that has ruled out the client, or another of its backends.',
    check: (input) => refusalOf(cooledDown(input)),
  },
  recurrence: {
    applies:
      'The remedy has helped the workload fewer than `recurrence.max` times within the window.',
    check: (input) => refusalOf(notRecurring(input)),
  },
};

/** The guards that run again for each further pod. The other guards are about the evidence, or count whole actions. */
export const NEXT_POD_GUARDS: readonly GuardId[] = [
  'notPaused',
  'protected',
  'othersWishes',
  'maintenanceWindow',
  'sameTarget',
  'minHealthy',
  'ownership',
  'invariants',
  'quorum',
];
