// SPDX-License-Identifier: Apache-2.0
/** Decides whether a leak that does not fire now is over, and who ended it. Pure. */

import { LEAK_CLASSES } from '../../../analysis/leaks/assess.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../api/incident.ts';
import type { Occurrences } from '../../../api/incident-occurrences.ts';
import type { UnixMs } from '../../../base/domain/clock.ts';
import { humanDuration } from '../../../base/domain/duration.ts';
import type { Evidence } from '../../../base/domain/evidence.ts';
import { measuresOf } from '../../incidents/evidence.ts';
import { isRollingBack, type PodContainer } from '../../incidents/occurrences.ts';
import type { IncidentReport } from '../../incidents/status.ts';
import { fillingMs, growsLike, isFreeOf, mayGrowLike, probationMs } from './recovery.ts';

/** The present run of the leaking container in one pod. */
export interface Run extends PodContainer {
  /** The newest evidence about this run, of any classification. */
  readonly evidence: Evidence | null;
}

/** What decides how a leak ends. */
export interface EndingInput {
  /** With the newest counts. */
  readonly status: IncidentStatus & { readonly occurrences: Occurrences };
  /** Those of pods that are not being deleted. */
  readonly runs: readonly Run[];
  /** The HealingAction that replaced the last leaking pod, if it was verified. */
  readonly cure: HealingAction | undefined;
  /** HealingActions on the workload since the Incident opened. */
  readonly workloadActions: readonly HealingAction[];
  readonly desiredReplicas: number;
  readonly nowMs: UnixMs;
}

/** The state, with its reason and message. */
export type Standing = Pick<
  IncidentReport,
  'state' | 'reason' | 'outcome' | 'leaderToMove' | 'manualStep' | 'blockedUntil'
> & { readonly message: string };

/** Without telemetry, containers that last this long and twice the probation end the Incident, but prove nothing. */
const SILENCE_MS = 3_600_000;

const ageMs = ({ container }: Run, nowMs: UnixMs): number =>
  nowMs - (container.startedAtMs ?? nowMs);

const isSilent = ({ evidence }: Run): boolean =>
  evidence === null || evidence.classification === 'unknown';

/** Returns the restart count of the last run in which a pod leaked. */
const leakedRunOf = ({ pod }: Run, { status }: EndingInput): number | undefined =>
  status.occurrences.containers?.find(({ podUid }) => podUid === pod.uid)?.run;

const isOldProgram = ({ pod }: Run, { status }: EndingInput): boolean =>
  pod.templateHash === status.occurrences.template;

/** A smaller change of the memory baseline, as a share of the limit, may be noise. */
const MEASURABLE_SHARE = 0.05;
/** Windows move on by whole buckets, so even one process sees a trend become a little shorter. */
const OF_TREND = 0.9;

/** The evidence of an Incident, or the cause of a HealingAction. */
interface RecordedLeak {
  readonly measures: Readonly<Record<string, string>>;
  readonly observedAt: string;
}

/**
 * Returns whether evidence that does not fire rests on too little to end a recorded leak.
 * A slow leak takes hours of samples to show, so a process that has just started finds none. Its verdict counts once
 * it has watched the container for as long as the recorded trend was and sees no leak, or when memory contradicts
 * that trend.
 */
const isLeakUnseen = (row: RecordedLeak | undefined, now: Evidence | null): boolean => {
  if (row === undefined || now === null || now.firing) return false;
  const then = measuresOf(row.measures);
  const { trendAgeMs = 0, floorBytes = 0, limitBytes = 0, slopeBytesPerSecond = 0 } = then;
  const { ageMs = Infinity, floorBytes: nowBytes, restartCount } = now.measures;
  if (restartCount !== then['restartCount']) return false;
  const sinceMs = now.newestSampleMs - Date.parse(row.observedAt);
  // It has missed the recorded trend and sees the growth go on, but is not sure of it yet.
  const isRelearning =
    ageMs < sinceMs + (1 - OF_TREND) * trendAgeMs &&
    (LEAK_CLASSES as ReadonlySet<string>).has(now.classification);
  if (ageMs >= OF_TREND * trendAgeMs && !isRelearning) return false;
  if (nowBytes === undefined || now.classification === 'unknown') return true;
  const [grown, measurable] = [nowBytes - floorBytes, MEASURABLE_SHARE * limitBytes];
  const expected = (slopeBytesPerSecond * sinceMs) / 1e3;
  return !(grown < expected / 2 && expected - grown > measurable);
};

const provesRecovery = (run: Run, input: EndingInput): boolean => {
  const { status, nowMs } = input;
  const [row] = status.evidence ?? [];
  const { startedAtMs, restartCount } = run.container;
  const leaked = leakedRunOf(run, input);
  if (startedAtMs === null) return false;
  if (status.current?.pod.uid === run.pod.uid && isLeakUnseen(row, run.evidence)) return false;
  // A leak that has recurred, or was ended by a kill, may begin at any time in the next run.
  const isExpectedBack =
    leaked !== restartCount &&
    isOldProgram(run, input) &&
    (leaked !== undefined ||
      status.occurrences.count > status.occurrences.pods ||
      status.needsCodeFixSince !== undefined);
  if (isExpectedBack && ageMs(run, nowMs) < probationMs(status)) return false;
  return isFreeOf(row, run.evidence, { startedMs: startedAtMs, nowMs });
};

/** A run that is too young for a verdict may have the leak, unless it is the replacement that was verified. */
const mayLeak = (run: Run, { status, cure, nowMs }: EndingInput): boolean =>
  mayGrowLike(status.evidence?.[0], run.evidence) ||
  (run.evidence?.classification === 'unknown' &&
    run.pod.uid !== cure?.status?.replacement?.uid &&
    ageMs(run, nowMs) < fillingMs(status.evidence?.[0]));

const unconfirmed = (waiting: Run | undefined, input: EndingInput): Standing => {
  if (waiting === undefined) {
    const message = 'the leaking pod is gone, and its replacement has not started yet';
    return { state: 'Open', reason: 'RecoveryUnconfirmed', message };
  }
  const { pod, container, evidence } = waiting;
  const name = `container ${container.name} of pod ${pod.name}`;
  const leaked = leakedRunOf(waiting, input);
  const hasEnded =
    leaked !== undefined && (leaked < container.restartCount || container.startedAtMs === null);
  if (isSilent(waiting) && leaked !== undefined && !hasEnded) {
    const message = `cannot determine whether ${name} still leaks: ${evidence?.summary ?? 'no telemetry yet'}`;
    return { state: 'Open', reason: 'NoData', message };
  }
  const end = container.lastTermination?.reason === 'OOMKilled' ? 'was OOM-killed' : 'has crashed';
  const message = hasEnded
    ? `${name} ${end}, which freed its memory but does not fix the leak`
    : `the memory of ${name} does not show yet that the leak has stopped`;
  return { state: 'Open', reason: 'RecoveryUnconfirmed', message };
};

/** Returns whether the leak outlasted the kills in other pods, and ended with a verified replacement. */
const isCuredLast = (input: EndingInput): boolean => {
  const curedMs = Date.parse(input.cure?.status?.actedAt ?? '');
  const leaked = input.runs.filter((run) => leakedRunOf(run, input) !== undefined);
  const hasEndedBefore = (run: Run): boolean =>
    leakedRunOf(run, input) !== run.container.restartCount &&
    (run.container.lastTermination?.finishedAtMs ?? Infinity) < curedMs;
  return leaked.length > 0 && leaked.every(hasEndedBefore);
};

const withoutSuccessor = ({ status, runs }: EndingInput): Standing => {
  const state = 'Resolved';
  if (status.occurrences.removedBy === 'Homeostat') {
    const message = 'Homeostat replaced the leaking pod';
    return { state, reason: 'Effective', outcome: 'Healed', message };
  }
  const outcome = runs.every(isSilent) ? 'NoLongerObserved' : 'FixedBySomeone';
  const message = 'the leaking pod is gone, and no other pod leaks';
  return { state, reason: 'SubjectGone', outcome, message };
};

const resolved = (witness: Run | undefined, input: EndingInput): Standing => {
  const { status, workloadActions, nowMs } = input;
  const { removedBy } = status.occurrences;
  const state = 'Resolved';
  const isOurs = removedBy === 'Homeostat';
  if (witness === undefined) return withoutSuccessor(input);
  const proof = `pod ${witness.pod.name} has run for ${humanDuration(ageMs(witness, nowMs))} without the leak`;
  if (isCuredLast(input)) {
    const message = `Homeostat replaced the last leaking pod; ${proof}`;
    return { state, reason: 'Effective', outcome: 'Healed', message };
  }
  const leaked = leakedRunOf(witness, input);
  if (leaked !== undefined) {
    const message =
      leaked === witness.container.restartCount
        ? `the memory of pod ${witness.pod.name} has stopped growing`
        : `the leaking container terminated before it was replaced; since then ${proof}`;
    return { state, reason: 'SignalCleared', outcome: 'GoneByItself', message };
  }
  const isNewProgram = status.occurrences.template !== undefined && !isOldProgram(witness, input);
  const isRolledBack = workloadActions.some((each) =>
    isRollingBack(each, Date.parse(status.openedAt)),
  );
  if (isNewProgram && isRolledBack) {
    const message = `Homeostat rolled the workload back; ${proof}`;
    return { state, reason: 'Effective', outcome: 'Healed', message };
  }
  if (isOurs && !(isNewProgram && status.needsCodeFixSince !== undefined)) {
    const message = `Homeostat replaced the leaking pod; ${proof}`;
    return { state, reason: 'Effective', outcome: 'Healed', message };
  }
  const change = isNewProgram ? 'a new pod template was rolled out' : 'the leaking pod was deleted';
  return {
    state,
    reason: 'SubjectGone',
    outcome: 'FixedBySomeone',
    message: `${change}; ${proof}`,
  };
};

/** Pods that never leaked prove nothing, unless they came after those that did. A rollout may start them earlier. */
const successorOf = (input: EndingInput): Run | undefined => {
  const { status, runs, nowMs } = input;
  const { template, lastOccurredAt = status.openedAt } = status.occurrences;
  const others = runs
    .filter((run) => leakedRunOf(run, input) === undefined)
    .sort((a, b) => ageMs(b, nowMs) - ageMs(a, nowMs));
  return (
    others.find(({ pod }) => pod.createdAtMs >= Date.parse(lastOccurredAt) - 1_000) ??
    others.find((run) => template && run.pod.templateHash && !isOldProgram(run, input))
  );
};

/** Returns how the leak has ended, or why it is not known to be over. */
export const endingOf = (input: EndingInput): Standing => {
  const { status, runs, cure, desiredReplicas, nowMs } = input;
  const [row] = status.evidence ?? [];
  const leaked = runs.filter((run) => leakedRunOf(run, input) !== undefined);
  const growing = runs.filter(({ evidence }) => growsLike(row, evidence));
  const suspected = runs.filter((run) => !leaked.includes(run) && mayLeak(run, input));
  // During a rollout the replacements leave before they have shown anything.
  const isInDoubt =
    growing.length > 0 ||
    new Set(runs.flatMap(({ pod }) => pod.templateHash || [])).size > 1 ||
    suspected.length > 0;
  const isFirstCure = cure !== undefined && status.needsCodeFixSince === undefined;
  if (isFirstCure && leaked.length === 0 && !isInDoubt) {
    const message = cure.status?.message ?? '';
    return { state: 'Resolved', reason: 'Effective', outcome: 'Healed', message };
  }
  const next = successorOf(input);
  const witnesses = leaked.length > 0 || next === undefined ? leaked : [next];
  const waiting = [
    ...witnesses.filter((run) => !provesRecovery(run, input)),
    ...growing,
    ...suspected.filter((run) => isOldProgram(run, input) && run !== next),
  ];
  if (waiting.length === 0) {
    const isIncomplete = witnesses.length === 0 && runs.length < desiredReplicas;
    return isIncomplete ? unconfirmed(undefined, input) : resolved(witnesses[0], input);
  }
  const silenceMs = Math.max(SILENCE_MS, 2 * probationMs(status));
  const isLostSightOf =
    nowMs - Date.parse(status.occurrences.lastSeenAt) >= silenceMs &&
    waiting.every(
      (run) => isSilent(run) && run.evidence !== null && ageMs(run, nowMs) >= silenceMs,
    );
  if (!isLostSightOf) return unconfirmed(waiting[0], input);
  const message = `no container was killed for ${humanDuration(silenceMs)}, but whether the leak has stopped is unknown: ${waiting[0]?.evidence?.summary}`;
  return { state: 'Resolved', reason: 'NoData', outcome: 'NoLongerObserved', message };
};
