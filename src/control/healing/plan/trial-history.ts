// SPDX-License-Identifier: Apache-2.0
/** What earlier trials say about the next. Their HealingActions are all the memory that there is. Pure. */
import { hasHelped, isUncredited } from '../../../base/domain/actions/action-result.ts';
import type { ActionSummary, Plan } from '../../../base/domain/actions/healing.ts';
import type { TrialSpec } from '../../../base/domain/actions/trial.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { TOGETHER_MS, wasInVain } from '../diagnose/restart/trial-context.ts';

/** The callers of a workload that was cured show their symptoms for this long. */
const RECOVERY_MS = 90_000;

/** Returns whether the fault of a trial has just ended, by its help or before its approval. Other workloads may follow. */
export const isRecovering = (record: ActionSummary, nowMs: UnixMs): boolean =>
  (hasHelped(record) || record.reason === 'SignalCleared') &&
  nowMs - (record.trial?.appliedMs ?? nowMs) < RECOVERY_MS;

/** A request that ended unanswered is none. */
export const isAttempt = ({ phase }: ActionSummary): boolean =>
  phase !== 'Blocked' && phase !== 'Expired';

/** Returns whether a trial was for the same client as a plan, and has ruled out that client or one of its backends. */
export const hasRuledOut = (record: ActionSummary, { target, trial }: Plan): boolean =>
  wasInVain(record) &&
  record.workloadUid !== target.workload.uid &&
  (record.trial?.callerUid ?? record.workloadUid) === (trial?.callerUid ?? target.workload.uid);

/** Finds the trial on another workload that may have the same fault, unless that has helped, or has led to this one. */
export const rivalTrial = (
  records: readonly ActionSummary[],
  plan: Plan,
  onsetMs: UnixMs,
  nowMs: UnixMs,
): ActionSummary | undefined =>
  records.find(
    (record) =>
      record.trial !== undefined &&
      record.action === plan.step.action &&
      record.workloadUid !== plan.target.workload.uid &&
      isAttempt(record) &&
      !hasRuledOut(record, plan) &&
      (!hasHelped(record) || isRecovering(record, nowMs)) &&
      (Math.abs(record.trial.onsetMs - onsetMs) <= TOGETHER_MS ||
        (record.trial.incident === plan.incident && (record.finishedAtMs ?? Infinity) > onsetMs)),
  );

/**
 * Returns whether a problem has had its trial: since it began, or without success at an earlier occurrence.
 * @param own the trials of the same remedy on the same workload
 */
export const hadTrial = (
  own: readonly ActionSummary[],
  problem: {
    readonly incident: string;
    readonly suspicion: string | undefined;
    readonly onsetMs: UnixMs;
  },
): boolean =>
  own.filter(isAttempt).some((record) => {
    const { trial, actedAtMs, finishedAtMs } = record;
    if (hasHelped(record)) return (actedAtMs ?? 0) >= problem.onsetMs;
    const isSame = trial?.incident === problem.incident && trial.suspicion === problem.suspicion;
    return (finishedAtMs ?? Infinity) >= problem.onsetMs || (isSame && trial.verdict !== undefined);
  });

/** Each record carries the count on, so it outlives the retention of the older ones. */
export const helpedBefore = (
  own: readonly ActionSummary[],
  onsetMs: UnixMs,
): TrialSpec['helped'] => {
  const [last] = own
    .filter((each) => hasHelped(each) && !isUncredited(each))
    .sort((a, b) => b.createdAtMs - a.createdAtMs);
  if (last === undefined) return undefined;
  const { times = 0, meanSeconds = 0 } = last.trial?.helped ?? {};
  const seconds = Math.max(0, onsetMs - (last.actedAtMs ?? onsetMs)) / 1_000;
  return {
    times: times + 1,
    meanSeconds: Math.round((times * meanSeconds + seconds) / (times + 1)),
  };
};

const UNITS = [
  ['days', 86_400],
  ['hours', 3_600],
  ['minutes', 60],
] as const;

export const helpedText = ({ times, meanSeconds }: NonNullable<TrialSpec['helped']>): string => {
  const [unit, size] = UNITS.find(([, each]) => meanSeconds >= 2 * each) ?? ['seconds', 1];
  const often = ['once', 'twice'][times - 1] ?? `${times} times`;
  return `this remedy helped ${often} before, for about ${Math.round(meanSeconds / size)} ${unit}`;
};
