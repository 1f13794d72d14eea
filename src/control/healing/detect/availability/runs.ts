// SPDX-License-Identifier: Apache-2.0
/** Says what is wrong with the runs of a CronJob, or with a Job. Pure: it reads only objects and their timestamps. */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { CronFacts, Run } from '../../../../base/domain/cluster/workloads/batch.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { hasEnded } from './evictions.ts';
import { type Evaluation, type Finding, quoted } from './finding.ts';
import { ofRefusal } from './missing-pods.ts';
import { nextRunMs } from './next-run.ts';
import { podFinding } from './pod-findings.ts';
import { isGated } from './scheduling.ts';

/** A Job without a CronJob that failed longer ago is no news. */
export const NEWS_MS = 86_400_000;
/** A run is overdue at this multiple of the longest recent success, if there are enough of those. */
const USUAL = { factor: 3, leastRuns: 3, leastMs: 600_000 } as const;
/** Without them, a run may keep the next from starting for this long. */
const BLOCKING_MS = 3_600_000;
const PILE = 3;
/** The controller manager may be electing a leader. */
const LATE_MS = 60_000;
const SCHEDULE_EVENTS = /^(?:FailedCreate|MissSchedule|TooManyMissedTimes|UnknownTimeZone)$/;

interface History extends Evaluation {
  readonly state: Pick<ClusterState, 'podsOf'>;
  readonly workload: WorkloadFacts;
  /** Both oldest first. */
  readonly runs: readonly Run[];
  readonly active: readonly Run[];
  readonly succeededMs: UnixMs;
}

/** Its name is the same for the same failure, so that running the command twice starts one Job. */
const rerun = ({ ref: { name } }: WorkloadFacts, sinceMs: UnixMs): string =>
  `create job ${name}-r${Math.floor(sinceMs / 1_000).toString(36)} --from=cronjob/${name}`;

const IF_SAFE = 'then wait for the next run or, if that is safe, start one';

/** Kubernetes keeps one failed Job, so to a scan the failure of a frequent run always looks new. */
const failingSinceMs = (
  { cron }: WorkloadFacts,
  { startMs, endMs }: Run,
  succeededMs: UnixMs,
): UnixMs => {
  const dueMs = cron ? nextRunMs(cron, Math.max(succeededMs, cron.editedMs)) : endMs;
  return dueMs + LATE_MS <= startMs ? dueMs : endMs;
};

const ofFailure = ({ state, workload, runs, succeededMs, past }: History): Finding | null => {
  const failed = runs
    .slice(runs.findLastIndex((run) => run.state === 'Succeeded') + 1)
    .filter((run) => run.state === 'Failed' && run.endMs > succeededMs);
  const [first, last] = [failed[0], failed.at(-1)];
  if (!first || !last?.failure) return null;
  const [{ exit, obstacle } = {}] = state
    .podsOf(last.uid)
    .filter((pod) => pod.exit ?? pod.obstacle)
    .sort((a, b) => b.facts.createdAtMs - a.facts.createdAtMs);
  const ofExit =
    exit && `container ${exit.container} exited with code ${exit.code} (${exit.reason})`;
  const detail = obstacle && !obstacle.container ? quoted(obstacle) : ofExit;
  const look = exit ? `logs job/${last.name} -c ${exit.container}` : `describe job/${last.name}`;
  const cure = exit?.reason === 'OOMKilled' ? 'raise its memory limit' : 'fix the cause';
  const hint = last.isDeleted ? '' : ` (see kubectl ${look} -n ${workload.ref.namespace})`;
  return {
    reason: 'JobFailed',
    message: `Job ${last.name} has failed: ${[quoted(last.failure), detail].filter(Boolean).join('; ')}`,
    sinceMs: past ? failingSinceMs(workload, first, succeededMs) : first.endMs,
    signature: `${last.failure.reason} ${exit?.reason} ${exit?.code}`,
    ...(workload.cron
      ? { fix: `${cure}${hint}, ${IF_SAFE}`, command: rerun(workload, last.endMs) }
      : {
          fix: `${cure}, then delete the Job and, if that is safe, create it again`,
          command: look,
        }),
  };
};

/** The status of a CronJob outlasts its Jobs. */
const ofLostRun = (cron: CronFacts, history: History): Finding | null => {
  const { workload, runs, succeededMs, nowMs, afterMs } = history;
  const { scheduledMs: sinceMs } = cron;
  const isLost = sinceMs > succeededMs && runs.every(({ startMs }) => startMs < sinceMs);
  if (!isLost || cron.isActive || cron.mayMissSuccess || nowMs - sinceMs < afterMs) return null;
  return {
    reason: 'JobFailed',
    message: `the run of ${timeText(sinceMs)} did not succeed, and its Job was deleted`,
    fix: `keep failed Jobs (failedJobsHistoryLimit, ttlSecondsAfterFinished) to see why, ${IF_SAFE}`,
    command: rerun(workload, sinceMs),
    sinceMs,
  };
};

const ofStart = ({ uid, name, startMs }: Run, history: History): Finding | null => {
  const { state, workload, nowMs, afterMs, eventsOf } = history;
  const all = state.podsOf(uid).toSorted((a, b) => a.facts.createdAtMs - b.facts.createdAtMs);
  const pods = all.filter(({ facts }) => !hasEnded(facts) && !facts.deleting);
  const pod = pods.find((each) => !isGated(each)) ?? pods[0];
  if (pod === undefined) {
    const sinceMs = Math.max(startMs, all.at(-1)?.facts.createdAtMs ?? 0);
    const events = nowMs - sinceMs < afterMs ? [] : eventsOf({ ...workload.ref, uid });
    const last = events?.find(({ reason }) => reason.endsWith('Create'));
    return last?.reason === 'FailedCreate'
      ? { ...ofRefusal(last.message, `describe job/${name}`), sinceMs }
      : null;
  }
  // The pods of a parallel Job may take turns, and a queue may hold them back.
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
  const found = podFinding(pod, context, history);
  // Init containers may do the work of a Job.
  if (found === null || found.reason === 'NotReady') return null;
  return {
    ...found,
    fix: `${found.fix}; Job ${name} keeps its template, so delete it if you change that`,
  };
};

const ofDuration = (
  cron: CronFacts,
  { runs, active, nowMs, succeededMs }: History,
): Finding | null => {
  const [oldest] = active;
  if (oldest === undefined) return null;
  const times = runs
    .filter(({ state }) => state === 'Succeeded')
    .map((run) => run.endMs - run.startMs);
  const usualMs = times.reduce((most, ms) => Math.max(most, ms), 0);
  const isReplacing = cron.concurrencyPolicy === 'Replace';
  const pile = isReplacing
    ? runs.filter((run) => run.state === 'Cancelled' && run.startMs > succeededMs)
    : active;
  const limitMs = Math.max(USUAL.leastMs, USUAL.factor * usualMs);
  const command = `describe job/${oldest.name}`;
  const sinceMs = oldest.startMs + limitMs;
  if (isReplacing && pile.length >= PILE) {
    const message = `the last ${pile.length} runs were replaced before they had finished`;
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
  if (pile.length >= PILE)
    return {
      ...common,
      reason: 'RunsPileUp',
      message: `${pile.length} runs are active, and ${running}`,
    };
  if (oldest.hasDeadline) return null;
  if (times.length >= USUAL.leastRuns)
    return {
      ...common,
      reason: 'RunTooLong',
      message: `${running}, but recent runs took at most ${humanDuration(usualMs)}`,
    };
  const isBlocking =
    cron.concurrencyPolicy === 'Forbid' && nowMs - nextRunMs(cron, oldest.startMs) >= BLOCKING_MS;
  return isBlocking
    ? {
        ...common,
        reason: 'RunTooLong',
        message: `${running}, and keeps the next runs from starting`,
      }
    : null;
};

const nextOf = oncePer((cron: CronFacts) => ({
  atMs: nextRunMs(cron, Math.max(cron.scheduledMs, cron.editedMs)),
}));

const ofSchedule = (cron: CronFacts, history: History): Finding | null => {
  const { workload, runs, succeededMs, nowMs, afterMs, eventsOf } = history;
  const isLate = (atMs: UnixMs): boolean => nowMs - atMs >= afterMs + LATE_MS;
  const isExclusive = cron.concurrencyPolicy === 'Forbid';
  if (!isLate(nextOf(cron).atMs) || (isExclusive && cron.isActive)) return null;
  // A run by hand makes up for a missed one, and Forbid skips those that are due during another.
  const coveredMs = runs.reduce(
    (most, run) => Math.max(most, run.startMs, isExclusive ? run.endMs : 0),
    succeededMs,
  );
  const sinceMs = Math.max(nextOf(cron).atMs, nextRunMs(cron, coveredMs));
  const events = isLate(sinceMs) ? eventsOf(workload.ref) : null;
  if (events === null) return null;
  const event = events.find(
    ({ reason, lastMs }) => SCHEDULE_EVENTS.test(reason) && lastMs > coveredMs,
  );
  const schedule = [cron.schedule, cron.timeZone].filter(Boolean).join(' in ');
  return {
    reason: 'ScheduleMissed',
    message: `the run that was due by ${timeText(sinceMs)} (${schedule}) has not started${event ? `: ${quoted(event)}` : ''}`,
    fix: `check its Events, its startingDeadlineSeconds and the controller manager, ${IF_SAFE}`,
    command: rerun(workload, sinceMs),
    sinceMs,
  };
};

export interface RunsResult {
  readonly finding: Finding | null;
  readonly isWell: boolean;
  /** What is known if nothing is found. */
  readonly note: string;
}

const ofJob = (history: History, isReported: boolean): RunsResult => {
  const {
    runs: [run],
    state,
    nowMs,
  } = history;
  if (run?.state === 'Active') {
    const isWell =
      !isReported || state.podsOf(run.uid).some(({ facts }) => facts.phase === 'Running');
    return { finding: ofStart(run, history), isWell, note: 'the Job is active' };
  }
  const isNews = isReported || nowMs - (run?.endMs ?? 0) < NEWS_MS;
  const note =
    run?.state === 'Held' ? 'the Job is suspended' : `the Job has ${run?.state.toLowerCase()}`;
  return { finding: isNews ? ofFailure(history) : null, isWell: true, note };
};

/** @param troubledMs when a problem began that has not ended yet; for a CronJob, only a later success ends it */
export const evaluateRuns = (
  state: Pick<ClusterState, 'podsOf' | 'runsOf'>,
  workload: WorkloadFacts,
  evaluation: Evaluation,
  troubledMs: UnixMs | undefined,
): RunsResult => {
  const { cron, ref } = workload;
  if (cron?.isSuspended) return { finding: null, isWell: true, note: 'the CronJob is suspended' };
  // A replay shows each object from its creation on, with the status that it had later.
  const isPast = (atMs: UnixMs): boolean =>
    evaluation.past !== undefined || atMs <= evaluation.nowMs;
  const runs = state
    .runsOf(ref)
    ?.map((run): Run => (isPast(run.endMs) ? run : { ...run, state: 'Active', endMs: 0 }));
  if (runs === undefined)
    return { finding: null, isWell: false, note: 'its Jobs cannot be watched' };
  const succeededMs = runs
    .flatMap((run) => (run.state === 'Succeeded' ? run.endMs : []))
    .concat(cron?.succeededMs ?? 0)
    .filter(isPast)
    .reduce((most, ms) => Math.max(most, ms), 0);
  const active = runs.filter((run) => run.state === 'Active');
  const history = { ...evaluation, state, workload, runs, active, succeededMs };
  if (cron === undefined) return ofJob(history, troubledMs !== undefined);
  const finding =
    (active[0] && ofStart(active[0], history)) ??
    ofFailure(history) ??
    ofDuration(cron, history) ??
    ofSchedule(cron, history) ??
    ofLostRun(cron, history);
  const isWell = succeededMs >= (troubledMs ?? 0);
  const note =
    isWell && succeededMs > 0
      ? `a run succeeded at ${timeText(succeededMs)}`
      : 'waiting for a run to succeed';
  return { finding, isWell, note };
};
