// SPDX-License-Identifier: Apache-2.0
/** Decides from the runs of its container whether a leak is over. Pure. */

import { LEAK_CLASSES } from '../../../../analysis/leaks/assess.ts';
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident, IncidentStatus } from '../../../../api/incident.ts';
import type { Occurrences } from '../../../../api/incident-occurrences.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import {
  isLeakRule,
  isOpen,
  isStopgapRecord,
  phaseOf,
} from '../../../../kubernetes/objects/healing-action.ts';
import { measuresOf } from '../../../incidents/evidence.ts';
import { countOccurrences, openedAtMs, type PodContainer } from '../../../incidents/occurrences.ts';
import type { Recovery } from '../faults/problems.ts';
import { fillingMs, growsLike, isFreeOf, mayGrowLike, probationMs } from './growth.ts';

/** The present run of the leaking container in one pod. */
interface Run extends PodContainer {
  /** The newest evidence about this run, of any classification. */
  readonly evidence: Evidence | null;
}

/** The facts, sorted and counted. */
export interface LeakState {
  /** With the newest counts. */
  readonly status: IncidentStatus & { readonly occurrences: Occurrences };
  /** Those of pods that are not being deleted. */
  readonly runs: readonly Run[];
  /** The HealingAction that replaced the last leaking pod, if it was verified. */
  readonly cure: HealingAction | undefined;
  /** The most urgent first. */
  readonly firing: readonly FiringRun[];
  /** The HealingActions for this leak. */
  readonly actions: readonly HealingAction[];
  readonly desiredReplicas: number;
  readonly nowMs: UnixMs;
}

export interface LeakFacts {
  /** One for each pod of the workload. */
  readonly runs: readonly Run[];
  /** HealingActions on the workload, for whichever Incident, oldest first. */
  readonly actions: readonly HealingAction[];
  /** Replicas that the workload should have; 0 if it is deleted or no policy watches it for leaks. */
  readonly desiredReplicas: number;
}

export interface FiringRun extends Run {
  readonly evidence: Evidence;
}

const TRIED: ReadonlySet<string> = new Set(['Succeeded', 'Failed', 'Inconclusive', 'Undone']);

/** A rule is none: it neither holds back a page nor escalates, and the leak's end needs its own proof. */
export const isLiveFix = (record: HealingAction): boolean =>
  !isStopgapRecord(record) && !isLeakRule(record) && record.spec.mode !== 'DryRun';

const timeLeftMs = ({ evidence }: FiringRun): number =>
  evidence.measures['lower80TimeToOomMs'] ?? Number.MAX_VALUE;

/** Returns the last replacement that was tried, if it has ended since the leak last occurred. */
export const lastTried = ({
  actions,
  status,
}: Pick<LeakState, 'actions' | 'status'>): HealingAction | undefined =>
  actions.findLast(
    (record) =>
      isLiveFix(record) &&
      TRIED.has(phaseOf(record)) &&
      // A rollout, or the next restart, took the replacement away: its successor will show how the leak goes on.
      record.status?.reason !== 'ReplacementLost' &&
      !(phaseOf(record) === 'Undone' && record.status?.reason === 'SignalCleared') &&
      (record.status?.finishedAt ?? '') >= (status.occurrences.lastOccurredAt ?? ''),
  );

const plateauIn = (runs: readonly Run[]): Evidence | null | undefined =>
  runs.find(({ evidence }) => evidence?.measures['plateauBytes'] !== undefined)?.evidence;

export const leakOf = (
  incident: Incident,
  { runs, actions, desiredReplicas }: LeakFacts,
  nowMs: UnixMs,
): LeakState => {
  const { detector, subject } = incident.spec;
  const before = incident.status;
  const openedMs = openedAtMs(incident);
  const staying = runs.filter(({ pod }) => !pod.deleting);
  const firing = staying
    .filter((run): run is FiringRun => run.evidence?.firing === true)
    .sort((a, b) => timeLeftMs(a) - timeLeftMs(b));
  const workloadActions = actions.filter(
    ({ status }) => !(Date.parse(status?.finishedAt ?? '') < openedMs),
  );
  const counts = countOccurrences({
    incident,
    nowMs,
    containers: runs,
    showing: firing,
    actions: workloadActions,
  });
  const { replacements, containers } = counts.occurrences;
  const own = workloadActions.filter(
    ({ spec }) => spec.cause.type === detector && spec.target.container === subject.container,
  );
  const successors = new Set(own.map(({ status }) => status?.replacement?.uid));
  const isTested =
    staying.some(({ evidence }) => evidence?.measures['untested'] !== undefined) &&
    replacements <= desiredReplicas;
  const hasReturned =
    !isTested &&
    (own.some((each) => isOpen(each) && successors.has(each.spec.target.uid)) ||
      (replacements > 0 &&
        staying.some(
          ({ pod }) =>
            pod.createdAtMs >= openedMs - 1_000 &&
            containers?.some(({ podUid, run }) => podUid === pod.uid && run !== undefined),
        )));
  const leak: Omit<LeakState, 'cure'> = {
    firing,
    desiredReplicas,
    nowMs,
    runs: staying,
    status: {
      state: 'Open',
      openedAt: timeText(openedMs),
      ...before,
      ...counts,
      ...(hasReturned && { needsCodeFixSince: before?.needsCodeFixSince ?? timeText(nowMs) }),
      ...(plateauIn(staying) && { needsCodeFixSince: undefined }),
    },
    actions: own,
  };
  const last = lastTried(leak);
  const isCured =
    last && phaseOf(last) === 'Succeeded' && counts.occurrences.removedBy === 'Homeostat';
  return { ...leak, cure: isCured && !plateauIn(staying) ? last : undefined };
};

/** Without telemetry, containers that last this long and twice the probation end the Incident, but prove nothing. */
const SILENCE_MS = 3_600_000;

const ageMs = ({ container }: Run, nowMs: UnixMs): number =>
  nowMs - (container.startedAtMs ?? nowMs);

const isSilent = ({ evidence }: Run): boolean =>
  evidence === null || evidence.classification === 'unknown';

/** Returns the restart count of the last run in which a pod leaked. */
const leakedRunOf = ({ pod }: Run, { status }: LeakState): number | undefined =>
  status.occurrences.containers?.find(({ podUid }) => podUid === pod.uid)?.run;

const isOldProgram = ({ pod }: Run, { status }: LeakState): boolean =>
  pod.templateHash === status.occurrences.template;

/** A smaller change of the memory baseline, as a share of the limit, may be noise. */
const MEASURABLE_SHARE = 0.05;
/** Windows move on by whole buckets, so even one process sees a trend become a little shorter. */
const MIN_TREND_SHARE = 0.9;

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
    ageMs < sinceMs + (1 - MIN_TREND_SHARE) * trendAgeMs &&
    (LEAK_CLASSES as ReadonlySet<string>).has(now.classification);
  if (ageMs >= MIN_TREND_SHARE * trendAgeMs && !isRelearning) return false;
  if (nowBytes === undefined || now.classification === 'unknown') return true;
  const [grown, measurable] = [nowBytes - floorBytes, MEASURABLE_SHARE * limitBytes];
  const expected = (slopeBytesPerSecond * sinceMs) / 1e3;
  return !(grown < expected / 2 && expected - grown > measurable);
};

const provesRecovery = (run: Run, leak: LeakState): boolean => {
  const { status, nowMs } = leak;
  const [row] = status.evidence ?? [];
  const { startedAtMs, restartCount } = run.container;
  const leaked = leakedRunOf(run, leak);
  if (startedAtMs === null) return false;
  if (status.current?.pod.uid === run.pod.uid && isLeakUnseen(row, run.evidence)) return false;
  // A leak that has recurred, or was ended by a kill, may begin at any time in the next run.
  const isExpectedBack =
    leaked !== restartCount &&
    isOldProgram(run, leak) &&
    (leaked !== undefined ||
      status.occurrences.count > status.occurrences.pods ||
      status.needsCodeFixSince !== undefined);
  if (isExpectedBack && ageMs(run, nowMs) < probationMs(status)) return false;
  return isFreeOf(row, run.evidence, { startedMs: startedAtMs, nowMs });
};

/** A run that is too young for a verdict may have the leak, unless it is the replacement that was verified. */
const mayLeak = (run: Run, { status, cure, nowMs }: LeakState): boolean =>
  mayGrowLike(status.evidence?.[0], run.evidence) ||
  (run.evidence?.classification === 'unknown' &&
    run.pod.uid !== cure?.status?.replacement?.uid &&
    ageMs(run, nowMs) < fillingMs(status.evidence?.[0]));

const unconfirmed = (waiting: Run | undefined, leak: LeakState): Recovery => {
  if (waiting === undefined) {
    const message = 'the leaking pod is gone, and its replacement has not started yet';
    return { state: 'Firing', message };
  }
  const { pod, container, evidence } = waiting;
  const name = `container ${container.name} of pod ${pod.name}`;
  const leaked = leakedRunOf(waiting, leak);
  const hasEnded =
    leaked !== undefined && (leaked < container.restartCount || container.startedAtMs === null);
  if (isSilent(waiting) && leaked !== undefined && !hasEnded) {
    const message = `cannot determine whether ${name} still leaks: ${evidence?.summary ?? 'no telemetry yet'}`;
    return { state: 'Unknown', message };
  }
  const end = container.lastTermination?.reason === 'OOMKilled' ? 'was OOM-killed' : 'has crashed';
  const message = hasEnded
    ? `${name} ${end}, which freed its memory but does not fix the leak`
    : `the memory of ${name} does not show yet that the leak has stopped`;
  return { state: 'Firing', message };
};

const provenBy = (witness: Run | undefined, leak: LeakState): Recovery => {
  const { status, runs, desiredReplicas, nowMs } = leak;
  if (witness === undefined) {
    if (runs.length < desiredReplicas) return unconfirmed(undefined, leak);
    const isUnseen = runs.every(isSilent) && status.occurrences.removedBy !== 'Homeostat';
    return {
      state: isUnseen ? 'Gone' : 'Clear',
      message: 'the leaking pod is gone, and no other pod leaks',
    };
  }
  const message =
    leakedRunOf(witness, leak) === witness.container.restartCount
      ? `the memory of pod ${witness.pod.name} has stopped growing`
      : `pod ${witness.pod.name} has run for ${humanDuration(ageMs(witness, nowMs))} without the leak`;
  return { state: 'Clear', message };
};

/** Pods that never leaked prove nothing, unless they came after those that did. A rollout may start them earlier. */
const successorOf = (leak: LeakState): Run | undefined => {
  const { status, runs, nowMs } = leak;
  const { template, lastOccurredAt = status.openedAt } = status.occurrences;
  const others = runs
    .filter((run) => leakedRunOf(run, leak) === undefined)
    .sort((a, b) => ageMs(b, nowMs) - ageMs(a, nowMs));
  return (
    others.find(({ pod }) => pod.createdAtMs >= Date.parse(lastOccurredAt) - 1_000) ??
    others.find((run) => template && run.pod.templateHash && !isOldProgram(run, leak))
  );
};

/** Returns what shows that the leak of a watched workload is over, or why that is not known. */
export const recoveryOfLeak = (leak: LeakState): Recovery => {
  const { status, runs, firing, cure, nowMs } = leak;
  if (firing[0] !== undefined) return { state: 'Firing', message: firing[0].evidence.summary };
  const plateau = plateauIn(runs);
  if (plateau) return { state: 'Clear', message: plateau.summary };
  const [row] = status.evidence ?? [];
  const leaked = runs.filter((run) => leakedRunOf(run, leak) !== undefined);
  const growing = runs.filter(({ evidence }) => growsLike(row, evidence));
  const suspected = runs.filter((run) => !leaked.includes(run) && mayLeak(run, leak));
  // During a rollout the replacements leave before they have shown anything.
  const isInDoubt =
    growing.length > 0 ||
    new Set(runs.flatMap(({ pod }) => pod.templateHash || [])).size > 1 ||
    suspected.length > 0;
  const isFirstCure = cure !== undefined && status.needsCodeFixSince === undefined;
  if (isFirstCure && leaked.length === 0 && !isInDoubt)
    return { state: 'Clear', message: cure.status?.message ?? '' };
  const next = successorOf(leak);
  const witnesses = leaked.length > 0 || next === undefined ? leaked : [next];
  const waiting = [
    ...witnesses.filter((run) => !provesRecovery(run, leak)),
    ...growing,
    ...suspected.filter((run) => isOldProgram(run, leak) && run !== next),
  ];
  if (waiting.length === 0) return provenBy(witnesses[0], leak);
  const silenceMs = Math.max(SILENCE_MS, 2 * probationMs(status));
  const isLostSightOf =
    nowMs - Date.parse(status.occurrences.lastSeenAt) >= silenceMs &&
    waiting.every(
      (run) => isSilent(run) && run.evidence !== null && ageMs(run, nowMs) >= silenceMs,
    );
  if (!isLostSightOf) return unconfirmed(waiting[0], leak);
  const message = `no container was killed for ${humanDuration(silenceMs)}, but whether the leak has stopped is unknown: ${waiting[0]?.evidence?.summary}`;
  return { state: 'Gone', reason: 'NoData', message };
};
