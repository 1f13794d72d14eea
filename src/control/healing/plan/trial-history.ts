// SPDX-License-Identifier: Apache-2.0
/**
 * Reads earlier trials to decide whether another one may run. A *trial* applies a remedy to one pod, and compares that
 * pod with the others. The HealingActions of the trials are the only memory of them.
 */

import { hasHelped, isUncredited } from '../../../base/domain/actions/action-result.ts';
import type { ActionSummary, Plan } from '../../../base/domain/actions/healing.ts';
import type { TrialSpec } from '../../../base/domain/actions/trial.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { TOGETHER_MS, wasInVain } from '../diagnose/restart/trial-context.ts';

/** After a workload is cured, its callers still show their symptoms for this long. */
const RECOVERY_MS = 90_000;

/**
 * Returns whether the fault of a trial has just ended, because the trial helped or before it was approved. Other
 * workloads may be about to recover too.
 */
export const isRecovering = (record: ActionSummary, nowMs: UnixMs): boolean =>
  (hasHelped(record) || record.reason === 'SignalCleared') &&
  nowMs - (record.trial?.appliedMs ?? nowMs) < RECOVERY_MS;

/** A blocked action, or a request that expired unanswered, has tried nothing. */
export const isAttempt = ({ phase }: ActionSummary): boolean =>
  phase !== 'Blocked' && phase !== 'Expired';

/**
 * Returns whether a trial on another workload was meant to cure the same client as a plan, and did not. A trial runs
 * on the failing client itself, or on one of its backends.
 */
export const hasRuledOut = (record: ActionSummary, { target, trial }: Plan): boolean => {
  if (!wasInVain(record) || record.workloadUid === target.workload.uid) return false;
  const clientOfRecord = record.trial?.callerUid ?? record.workloadUid;
  const clientOfPlan = trial?.callerUid ?? target.workload.uid;
  return clientOfRecord === clientOfPlan;
};

/**
 * Finds a trial of the same remedy on another workload that may have the same fault as the workload of a plan: both
 * faults began together, or the trial belongs to the same Incident and was still open at this onset.
 */
export const trialElsewhere = (
  records: readonly ActionSummary[],
  plan: Plan,
  onsetMs: UnixMs,
  nowMs: UnixMs,
): ActionSummary | undefined =>
  records.find((record) => {
    const { trial, action, workloadUid, finishedAtMs } = record;
    if (trial === undefined || action !== plan.step.action) return false;
    if (workloadUid === plan.target.workload.uid || !isAttempt(record)) return false;
    // The failure of that trial is what has led to this plan.
    if (hasRuledOut(record, plan)) return false;
    // That trial has cured its workload a while ago, so the fault that remains here is another one.
    if (hasHelped(record) && !isRecovering(record, nowMs)) return false;
    const beganTogether = Math.abs(trial.onsetMs - onsetMs) <= TOGETHER_MS;
    const overlapsInIncident =
      trial.incident === plan.incident && (finishedAtMs ?? Infinity) > onsetMs;
    return beganTogether || overlapsInIncident;
  });

/**
 * Returns whether a problem has had its trial: since it began, or without success at an earlier occurrence.
 * @param trials the trials of the same remedy on the same workload
 */
export const hadTrial = (
  trials: readonly ActionSummary[],
  problem: {
    readonly incident: string;
    readonly suspicion: string | undefined;
    readonly onsetMs: UnixMs;
  },
): boolean =>
  trials.filter(isAttempt).some((record) => {
    const { trial, actedAtMs, finishedAtMs } = record;
    // A trial that helped counts only for the fault that it ended. If the fault comes back, it may run again.
    if (hasHelped(record)) return (actedAtMs ?? 0) >= problem.onsetMs;
    if ((finishedAtMs ?? Infinity) >= problem.onsetMs) return true;
    // The trial ended before this onset. If it tested the same suspicion and got a verdict, it would only fail again.
    const isSameProblem =
      trial?.incident === problem.incident && trial.suspicion === problem.suspicion;
    return isSameProblem && trial.verdict !== undefined;
  });

/**
 * Returns how often the remedy has helped, and how long the relief lasted on average. Each trial carries these numbers
 * on, so they survive the deletion of older HealingActions.
 */
export const helpedBefore = (
  trials: readonly ActionSummary[],
  onsetMs: UnixMs,
): TrialSpec['helped'] => {
  const [last] = trials
    .filter((each) => hasHelped(each) && !isUncredited(each))
    .sort((a, b) => b.createdAtMs - a.createdAtMs);
  if (last === undefined) return undefined;
  const { times = 0, meanSeconds = 0 } = last.trial?.helped ?? {};
  const reliefSeconds = Math.max(0, onsetMs - (last.actedAtMs ?? onsetMs)) / 1_000;
  return {
    times: times + 1,
    meanSeconds: Math.round((times * meanSeconds + reliefSeconds) / (times + 1)),
  };
};

const SECONDS = { name: 'seconds', seconds: 1 };
const LARGER_UNITS = [
  { name: 'days', seconds: 86_400 },
  { name: 'hours', seconds: 3_600 },
  { name: 'minutes', seconds: 60 },
];

export const helpedText = ({ times, meanSeconds }: NonNullable<TrialSpec['helped']>): string => {
  const unit = LARGER_UNITS.find(({ seconds }) => meanSeconds >= 2 * seconds) ?? SECONDS;
  const howOften = ['once', 'twice'][times - 1] ?? `${times} times`;
  return `this remedy helped ${howOften} before, for about ${Math.round(meanSeconds / unit.seconds)} ${unit.name}`;
};
