// SPDX-License-Identifier: Apache-2.0
/**
 * Says what is wrong with a Job, or with the runs of a CronJob. It reads only objects and their timestamps.
 * `evaluateRuns`, at the end, shows the order of the checks. A check that does not apply returns `null`.
 */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { CronFacts, Run } from '../../../../base/domain/cluster/workloads/batch.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { hasEnded } from './evictions.ts';
import { type Evaluation, type Finding, quoted } from './finding.ts';
import { refusalFinding } from './missing-pods.ts';
import { nextRunMs } from './next-run.ts';
import { podFinding } from './pod-findings.ts';
import { isGated } from './scheduling.ts';

/** A Job without a CronJob is not reported if it failed longer ago than this. */
export const NEWS_MS = 86_400_000;
/**
 * A run is overdue after `factor` times the longest recent success, and after `leastMs`. That needs `leastRuns`
 * successes.
 */
const OVERDUE = { factor: 3, leastRuns: 3, leastMs: 600_000 } as const;
/** With fewer successes, a run is overdue when it has kept the next run from starting for this long. */
const BLOCKING_MS = 3_600_000;
/** Runs pile up if this many are active at once, or were replaced before they finished. */
const PILE_UP_RUNS = 3;
/** A run may start this late, because the controller manager may be electing a leader. */
const LATE_MS = 60_000;
/** The reasons of the Events in which the CronJob controller says why it started no run. */
const SCHEDULE_EVENTS = /^(?:FailedCreate|MissSchedule|TooManyMissedTimes|UnknownTimeZone)$/;

/** What the checks read. A run is one Job. */
interface History extends Evaluation {
  readonly state: Pick<ClusterState, 'podsOf'>;
  readonly workload: WorkloadFacts;
  /** `runs` and `active` are sorted oldest first. */
  readonly runs: readonly Run[];
  readonly active: readonly Run[];
  /** When a run last succeeded; 0: never. */
  readonly succeededMs: UnixMs;
}

/**
 * Builds the command that starts a run by hand. One failure always gives the same name, so a repeat starts no
 * second Job.
 */
const rerunCommand = ({ ref: { name } }: WorkloadFacts, sinceMs: UnixMs): string =>
  `create job ${name}-r${Math.floor(sinceMs / 1_000).toString(36)} --from=cronjob/${name}`;

const IF_SAFE = 'then wait for the next run or, if that is safe, start one';

/**
 * Dates a failure for a scan. Kubernetes keeps only one failed Job, so the failure of a frequent run always looks new.
 * If an earlier run was due after the last success, the failures began with that run.
 */
const failingSinceMs = (
  { cron }: WorkloadFacts,
  { startMs, endMs }: Run,
  succeededMs: UnixMs,
): UnixMs => {
  const dueMs = cron ? nextRunMs(cron, Math.max(succeededMs, cron.editedMs)) : endMs;
  return dueMs + LATE_MS <= startMs ? dueMs : endMs;
};

/** A reason of the whole pod, such as an eviction, says more than the exit of a container. */
const podFailureText = ({ exit, obstacle }: ObservedPod): string | undefined => {
  if (obstacle && !obstacle.container) return quoted(obstacle);
  return exit && `container ${exit.container} exited with code ${exit.code} (${exit.reason})`;
};

/** Finds that the runs since the last success have failed. */
const failedRun = ({ state, workload, runs, succeededMs, past }: History): Finding | null => {
  const failed = runs
    .slice(runs.findLastIndex((run) => run.state === 'Succeeded') + 1)
    .filter((run) => run.state === 'Failed' && run.endMs > succeededMs);
  const first = failed[0];
  const last = failed.at(-1);
  if (!first || !last?.failure) return null;
  const [newestPod] = state
    .podsOf(last.uid)
    .filter((pod) => pod.exit ?? pod.obstacle)
    .sort((a, b) => b.facts.createdAtMs - a.facts.createdAtMs);
  const exit = newestPod?.exit;
  const details = [quoted(last.failure), newestPod && podFailureText(newestPod)].filter(Boolean);
  const inspect = exit ? `logs job/${last.name} -c ${exit.container}` : `describe job/${last.name}`;
  const cure = exit?.reason === 'OOMKilled' ? 'raise its memory limit' : 'fix the cause';
  const failure = {
    reason: 'JobFailed',
    message: `Job ${last.name} has failed: ${details.join('; ')}`,
    sinceMs: past ? failingSinceMs(workload, first, succeededMs) : first.endMs,
    signature: `${last.failure.reason} ${exit?.reason} ${exit?.code}`,
  } as const;
  if (!workload.cron) {
    const fix = `${cure}, then delete the Job and, if that is safe, create it again`;
    return { ...failure, fix, command: inspect };
  }
  // The command of a CronJob's finding starts a new run, so the command that shows the failure goes into the text.
  const hint = last.isDeleted ? '' : ` (see kubectl ${inspect} -n ${workload.ref.namespace})`;
  return {
    ...failure,
    fix: `${cure}${hint}, ${IF_SAFE}`,
    command: rerunCommand(workload, last.endMs),
  };
};

/** Finds a failed run whose Job is gone. The status of the CronJob still shows that it was scheduled. */
const deletedRun = (cron: CronFacts, history: History): Finding | null => {
  const { workload, runs, succeededMs, nowMs, afterMs } = history;
  const { scheduledMs: sinceMs } = cron;
  const isRunGone = sinceMs > succeededMs && runs.every(({ startMs }) => startMs < sinceMs);
  // The missing success proves nothing while a run is active, or if Jobs are deleted before their success is recorded.
  if (!isRunGone || cron.isActive || cron.mayMissSuccess || nowMs - sinceMs < afterMs) return null;
  return {
    reason: 'JobFailed',
    message: `the run of ${timeText(sinceMs)} did not succeed, and its Job was deleted`,
    fix: `keep failed Jobs (failedJobsHistoryLimit, ttlSecondsAfterFinished) to see why, ${IF_SAFE}`,
    command: rerunCommand(workload, sinceMs),
    sinceMs,
  };
};

/** Finds an active Job whose pod cannot be created, or does not start. */
const startFailure = ({ uid, name, startMs }: Run, history: History): Finding | null => {
  const { state, workload, nowMs, afterMs, eventsOf } = history;
  const all = state.podsOf(uid).toSorted((a, b) => a.facts.createdAtMs - b.facts.createdAtMs);
  const pods = all.filter(({ facts }) => !hasEnded(facts) && !facts.deleting);
  const pod = pods.find((each) => !isGated(each)) ?? pods[0];
  // The Job has no live pod. Its newest Event about creating one, `SuccessfulCreate` or `FailedCreate`, says whether
  // the API server refuses them.
  if (pod === undefined) {
    const sinceMs = Math.max(startMs, all.at(-1)?.facts.createdAtMs ?? 0);
    const events = nowMs - sinceMs < afterMs ? [] : eventsOf({ ...workload.ref, uid });
    const last = events?.find(({ reason }) => reason.endsWith('Create'));
    return last?.reason === 'FailedCreate'
      ? { ...refusalFinding(last.message, `describe job/${name}`), sinceMs }
      : null;
  }
  // A Pending pod is no fault while another one runs, since the pods of a parallel Job may take turns. Nor is a pod
  // that a queue holds back.
  const isRunning = pods.some(({ facts }) => facts.phase !== 'Pending');
  if (isRunning || isGated(pod)) return null;
  const context = {
    sinceMs: pod.trouble?.sinceMs ?? pod.facts.createdAtMs,
    isCrashing: false,
    isDown: false,
    deadlineMs: PROGRESS_DEADLINE_MS,
    usualStartMs: undefined,
    provenPorts: [],
  };
  const finding = podFinding(pod, context, history);
  // Init containers may do the work of a Job, so a pod that is only slow to start is no fault.
  if (finding === null || finding.reason === 'NotReady') return null;
  return {
    ...finding,
    fix: `${finding.fix}; Job ${name} keeps its template, so delete it if you change that`,
  };
};

/** Finds runs that pile up, or one that takes much longer than usual. */
const overlongRun = (
  cron: CronFacts,
  { runs, active, nowMs, succeededMs }: History,
): Finding | null => {
  const [oldest] = active;
  if (oldest === undefined) return null;
  const durations = runs
    .filter(({ state }) => state === 'Succeeded')
    .map((run) => run.endMs - run.startMs);
  const usualMs = durations.reduce((most, ms) => Math.max(most, ms), 0);
  const isReplacing = cron.concurrencyPolicy === 'Replace';
  const unfinished = isReplacing
    ? runs.filter((run) => run.state === 'Cancelled' && run.startMs > succeededMs)
    : active;
  const limitMs = Math.max(OVERDUE.leastMs, OVERDUE.factor * usualMs);
  const command = `describe job/${oldest.name}`;
  const sinceMs = oldest.startMs + limitMs;
  // A replaced run never gets old, so this comes before the check of the age.
  if (isReplacing && unfinished.length >= PILE_UP_RUNS) {
    const message = `the last ${unfinished.length} runs were replaced before they had finished`;
    const fix = 'find out why they take so long, or schedule them less often';
    return { reason: 'RunsPileUp', message, fix, command, sinceMs: oldest.startMs };
  }
  if (nowMs < sinceMs) return null;
  const running = `Job ${oldest.name} has been running since ${timeText(oldest.startMs)}`;
  const common = {
    fix: 'find out what it waits for, and delete it if it hangs; activeDeadlineSeconds ends such runs',
    command,
    sinceMs,
  };
  if (unfinished.length >= PILE_UP_RUNS)
    return {
      ...common,
      reason: 'RunsPileUp',
      message: `${unfinished.length} runs are active, and ${running}`,
    };
  // Kubernetes ends a run with `activeDeadlineSeconds` itself, and it is then reported as failed.
  if (oldest.hasDeadline) return null;
  if (durations.length >= OVERDUE.leastRuns)
    return {
      ...common,
      reason: 'RunTooLong',
      message: `${running}, but recent runs took at most ${humanDuration(usualMs)}`,
    };
  // Too few runs have succeeded to know their usual time. The run is then a fault only if it blocks the next ones.
  const isBlocking =
    cron.concurrencyPolicy === 'Forbid' && nowMs - nextRunMs(cron, oldest.startMs) >= BLOCKING_MS;
  if (!isBlocking) return null;
  return {
    ...common,
    reason: 'RunTooLong',
    message: `${running}, and keeps the next runs from starting`,
  };
};

/** Caches the next due time of a CronJob, which is costly to compute. */
const nextScheduled = oncePer((cron: CronFacts) => ({
  atMs: nextRunMs(cron, Math.max(cron.scheduledMs, cron.editedMs)),
}));

/** Finds a run that was due, but has not started. */
const missedSchedule = (cron: CronFacts, history: History): Finding | null => {
  const { workload, runs, succeededMs, nowMs, afterMs, eventsOf } = history;
  const isLate = (atMs: UnixMs): boolean => nowMs - atMs >= afterMs + LATE_MS;
  const isExclusive = cron.concurrencyPolicy === 'Forbid';
  if (!isLate(nextScheduled(cron).atMs) || (isExclusive && cron.isActive)) return null;
  // No run is missed up to `coveredMs`. A run that was started by hand makes up for the earlier ones, and the policy
  // Forbid skips those that are due while another is active.
  const coveredMs = runs.reduce(
    (most, run) => Math.max(most, run.startMs, isExclusive ? run.endMs : 0),
    succeededMs,
  );
  const sinceMs = Math.max(nextScheduled(cron).atMs, nextRunMs(cron, coveredMs));
  if (!isLate(sinceMs)) return null;
  const events = eventsOf(workload.ref);
  if (events === null) return null;
  const event = events.find(
    ({ reason, lastMs }) => SCHEDULE_EVENTS.test(reason) && lastMs > coveredMs,
  );
  const schedule = [cron.schedule, cron.timeZone].filter(Boolean).join(' in ');
  return {
    reason: 'ScheduleMissed',
    message: `the run that was due by ${timeText(sinceMs)} (${schedule}) has not started${event ? `: ${quoted(event)}` : ''}`,
    fix: `check its Events, its startingDeadlineSeconds and the controller manager, ${IF_SAFE}`,
    command: rerunCommand(workload, sinceMs),
    sinceMs,
  };
};

export interface RunsResult {
  readonly finding: Finding | null;
  /**
   * An open outage may end. The lack of a finding is not enough for that: a CronJob, for example, must succeed again.
   */
  readonly isWell: boolean;
  /** The state to report if there is no finding. */
  readonly note: string;
}

/** Evaluates a Job that has no CronJob. @param isReported it has an open outage */
const evaluateJob = (history: History, isReported: boolean): RunsResult => {
  const {
    runs: [run],
    state,
    nowMs,
  } = history;
  if (run?.state === 'Active') {
    // A Job that was reported has recovered only once one of its pods runs.
    const isWell =
      !isReported || state.podsOf(run.uid).some(({ facts }) => facts.phase === 'Running');
    return { finding: startFailure(run, history), isWell, note: 'the Job is active' };
  }
  const isRecent = nowMs - (run?.endMs ?? 0) < NEWS_MS;
  const note =
    run?.state === 'Held' ? 'the Job is suspended' : `the Job has ${run?.state.toLowerCase()}`;
  return { finding: isReported || isRecent ? failedRun(history) : null, isWell: true, note };
};

/** @param failingFromMs when the open outage began, if there is one. For a CronJob, only a later success ends it. */
export const evaluateRuns = (
  state: Pick<ClusterState, 'podsOf' | 'runsOf'>,
  workload: WorkloadFacts,
  evaluation: Evaluation,
  failingFromMs: UnixMs | undefined,
): RunsResult => {
  const { cron, ref } = workload;
  if (cron?.isSuspended) return { finding: null, isWell: true, note: 'the CronJob is suspended' };
  // A replay of a recording shows each object with the status that it had later. So a run that ends in the future is
  // still active. A scan takes all times as they are.
  const hasHappened = (atMs: UnixMs): boolean =>
    evaluation.past !== undefined || atMs <= evaluation.nowMs;
  const runs = state
    .runsOf(ref)
    ?.map((run): Run => (hasHappened(run.endMs) ? run : { ...run, state: 'Active', endMs: 0 }));
  if (runs === undefined)
    return { finding: null, isWell: false, note: 'its Jobs cannot be watched' };
  const succeededMs = runs
    .flatMap((run) => (run.state === 'Succeeded' ? run.endMs : []))
    .concat(cron?.succeededMs ?? 0)
    .filter(hasHappened)
    .reduce((most, ms) => Math.max(most, ms), 0);
  const active = runs.filter((run) => run.state === 'Active');
  const history = { ...evaluation, state, workload, runs, active, succeededMs };
  if (cron === undefined) return evaluateJob(history, failingFromMs !== undefined);
  // What is wrong now comes before the last failure. `deletedRun` is last, because it can say the least.
  const finding =
    (active[0] && startFailure(active[0], history)) ??
    failedRun(history) ??
    overlongRun(cron, history) ??
    missedSchedule(cron, history) ??
    deletedRun(cron, history);
  const isWell = succeededMs >= (failingFromMs ?? 0);
  const note =
    isWell && succeededMs > 0
      ? `a run succeeded at ${timeText(succeededMs)}`
      : 'waiting for a run to succeed';
  return { finding, isWell, note };
};
