// SPDX-License-Identifier: Apache-2.0
/** How a trial answers each guard. It needs no known cause, so other rules take the place of those about the cause. */

import { limitsFor } from '../../../../api/limits.ts';
import { hasHelped } from '../../../../base/domain/actions/action-result.ts';
import { traitsOf } from '../../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../../base/domain/actions/healing.ts';
import { comparesAfterwards, isByRequests } from '../../../../base/domain/actions/trial.ts';
import { PASS, type Verdict } from '../../../../base/domain/actions/verdict.ts';
import { type Cause, isCauseIn, RESTART_CHECKS } from '../../../../base/domain/diagnosis/cause.ts';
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
import { hasRuledOut, helpedText, rivalTrial } from '../../plan/trial-history.ts';
import type { Action } from '../action.ts';
import { ALL_GUARDS } from '../shared/all-guards.ts';

/** The kubelet then confirms the failure, and telemetry no longer can. */
export const isTargetDown = ({ target }: Pick<GuardInput, 'target'>): boolean =>
  target.kind === 'known' && target.value?.ready === false;

const oneForEachFault = (input: GuardInput): Verdict =>
  withFacts({ records: input.records }, ({ records }) => {
    const { plan, recordName } = input;
    const ownMs = records.find(({ name }) => name === recordName)?.createdAtMs ?? Infinity;
    // Two requests must not wait for each other.
    const earlier = countedRecords(input, records).filter(
      ({ phase, createdAtMs }) => phase !== 'AwaitingApproval' || createdAtMs < ownMs,
    );
    const rival = rivalTrial(earlier, plan, beganAtMs(plan.diagnosis.evidence), input.nowMs);
    if (rival === undefined) return plan.needsApproval || !plan.live ? PASS : noStorm.check(input);
    const message = `another workload began to fail together with ${workloadText(plan.target.workload)}, and its trial ${rival.finishedAtMs === null || hasHelped(rival) ? 'goes first' : 'did not show that the remedy helps'}: see HealingAction ${rival.name}`;
    return { kind: 'Refuse', reason: 'StormActive', message };
  });

/** A request is withdrawn once such a cause is known. Load is none: the retries of failed requests look like it. */
const isBeyondRemedy = (found: Cause, { target, trial }: Plan): boolean => {
  const { kind, followsFlag } = found;
  const isVictim = !isCauseIn(found, target.workload.uid);
  if (isVictim && kind === 'Rollout') return true;
  return (
    found.isConfirmed &&
    ((isVictim && (isShared(kind) || kind === 'Crash')) ||
      (followsFlag && trial !== undefined && isByRequests(trial)))
  );
};

/** A request may wait for hours, while the logs come to rule its restart out, or to point to other pods. */
const whyOutdated = ({ plan: { trial, step }, restartCheck = '' }: GuardInput): string | false => {
  if (trial === undefined || traitsOf(step.action).effect !== 'Replaced') return false;
  if (restartCheck === 'OutsideOfPods' || restartCheck === 'StoreRecovering')
    return `no restart is requested any more: ${RESTART_CHECKS[restartCheck][1]}`;
  return (
    !comparesAfterwards(trial) &&
    ['FailsCallers', 'StuckStore', 'OneReplica'].includes(restartCheck) &&
    restartCheck !== trial.suspicion &&
    'the fault has since been traced to one replica or to a backend, whose restart is requested instead'
  );
};

const noBetterExplanation = (input: GuardInput): Verdict => {
  const { plan, cause, livelocks, records, isDeadlockVictim } = input;
  return withFacts({ cause, livelocks, records }, (known) => {
    const { workload } = plan.target;
    const name = workloadText(workload);
    const found = known.cause;
    const other = countedRecords(input, known.records).find(
      ({ trial, workloadUid, phase, cause }) =>
        !trial &&
        cause !== 'MemoryLeak' &&
        workloadUid === workload.uid &&
        phase === 'AwaitingApproval',
    );
    const message = [
      livelockObjection(plan, known.livelocks),
      whyOutdated(input),
      isDeadlockVictim && `the symptoms of ${name} come from a deadlock`,
      other && `a ${other.action} of ${name} is requested instead: see HealingAction ${other.name}`,
      found &&
        isBeyondRemedy(found, plan) &&
        `the symptoms of ${name} have a cause that this remedy does not end: ${found.party.name} (${found.kind})`,
    ].find(Boolean);
    return message ? { kind: 'Refuse', reason: 'NotConfident', message } : PASS;
  });
};

const notRecurring = (input: GuardInput): Verdict =>
  withFacts({ records: input.records, policy: input.policy }, ({ records, policy }) => {
    const { plan, nowMs } = input;
    const { window } = policy.spec.safety.recurrence;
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

/** A trial that has ruled out one place must not delay the next. A cooldown that the policy sets holds. */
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
    check: (input) => refusalOf(oneForEachFault(input)),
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

/** Evaluated again for each further pod. The others are about the evidence, or count whole actions. */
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
