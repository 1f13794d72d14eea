// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a leak is over. A detector that falls silent proves nothing, because an OOM kill or a restart frees the
 * memory while the bug stays. grouping/update.ts calls `leakOf` to sort the facts, and then `recoveryOfLeak`.
 *
 * - A *run* lasts from a container's start to its end. Within a pod, the restart count identifies it.
 * - A *witness* is a run whose memory must prove the end of the leak: the current run of each pod that has leaked or,
 *   once those pods are gone, the run of a pod that came after them.
 * - The *recorded* leak is the last evidence that fired, as the Incident stores it.
 * - The *floor* is the memory baseline, without the peaks that garbage collection frees.
 * - The *probation* is how long the same program must run before the leak counts as not having returned.
 */

import { LEAK_CLASSES } from '../../../../analysis/leaks/assess.ts';
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident, IncidentStatus } from '../../../../api/incident.ts';
import type { Occurrences } from '../../../../api/incident-occurrences.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { isNearLimit } from '../../../../base/domain/evidence/room.ts';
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

/** The state of one leak in this pass. */
export interface LeakState {
  /** The Incident's status, with the newest counts of occurrences. */
  readonly status: IncidentStatus & { readonly occurrences: Occurrences };
  /** The runs in pods that are not being deleted. */
  readonly runs: readonly Run[];
  /** The HealingAction that replaced the last leaking pod, if it was verified. */
  readonly cure: HealingAction | undefined;
  /** The most urgent first. */
  readonly firing: readonly FiringRun[];
  /** The runs that near their limit, and are not known to leak. */
  readonly nearLimit: readonly FiringRun[];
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

const FINISHED_PHASES: ReadonlySet<string> = new Set([
  'Succeeded',
  'Failed',
  'Inconclusive',
  'Undone',
]);

/** Returns whether an action really replaces a leaking pod. Stopgaps, dry runs and the actions of rules do not count. */
export const isLiveFix = (action: HealingAction): boolean =>
  !isStopgapRecord(action) && !isLeakRule(action) && action.spec.mode !== 'DryRun';

/** The creation time of a pod is rounded down to seconds. */
const TIMESTAMP_SLACK_MS = 1_000;

/** Returns a cautious estimate of the time until the run is OOM-killed. */
const timeLeftMs = ({ evidence }: FiringRun): number =>
  evidence.measures['lower80TimeToOomMs'] ?? Number.MAX_VALUE;

/** Returns the last replacement that was tried, if it has ended since the leak last occurred. */
export const lastTried = ({
  actions,
  status,
}: Pick<LeakState, 'actions' | 'status'>): HealingAction | undefined =>
  actions.findLast((action) => {
    const { reason, finishedAt = '' } = action.status ?? {};
    if (!isLiveFix(action) || !FINISHED_PHASES.has(phaseOf(action))) return false;
    // A rollout, or the next restart, took the replacement away. Its successor will show how the leak goes on.
    if (reason === 'ReplacementLost') return false;
    // The restart was called off because the leak no longer showed, so nothing was tried.
    if (phaseOf(action) === 'Undone' && reason === 'SignalCleared') return false;
    // These timestamps have one format, so they can be compared as strings.
    return finishedAt >= (status.occurrences.lastOccurredAt ?? '');
  });

/** Returns the evidence that the growth of a run has leveled off, as that of a cache does. Then it was no leak. */
const plateauIn = (runs: readonly Run[]): Evidence | null | undefined =>
  runs.find(({ evidence }) => evidence?.measures['plateauBytes'] !== undefined)?.evidence;

/** Returns whether the leak has come back in a pod that replaced a leaking one, which shows that it is in the code. */
const hasReturned = (
  { runs, actions, desiredReplicas }: Pick<LeakState, 'runs' | 'actions' | 'desiredReplicas'>,
  { replacements, containers = [] }: Occurrences,
  openedMs: UnixMs,
  before: IncidentStatus | undefined,
): boolean => {
  // `untested` marks growth that may still level off, as that of a cache does. The first replacement of each replica
  // serves to find that out, so growth in it does not count yet.
  const isQuiet = runs.every(({ evidence }) => !evidence?.firing);
  const known = [...runs.map(({ evidence }) => evidence), isQuiet ? before?.evidence?.[0] : null];
  const mayLevelOff = known.some((each) => each?.measures['untested'] !== undefined);
  if (mayLevelOff && replacements <= desiredReplicas) return false;

  const replacementUids = new Set(actions.map(({ status }) => status?.replacement?.uid));
  // A replacement that is itself being replaced has leaked too.
  const isReplacingAgain = actions.some(
    (each) => isOpen(each) && replacementUids.has(each.spec.target.uid),
  );
  if (isReplacingAgain) return true;

  // So has a pod that was created since the Incident opened, and is counted with a leaking `run`.
  const hasLeaked = ({ pod }: Run): boolean =>
    containers.some(({ podUid, run }) => podUid === pod.uid && run !== undefined);
  const newRuns = runs.filter(({ pod }) => pod.createdAtMs >= openedMs - TIMESTAMP_SLACK_MS);
  return replacements > 0 && newRuns.some(hasLeaked);
};

/** Returns whether an Incident is about more than memory that nears its limit. */
export const hasShownLeak = (status: IncidentStatus | undefined): boolean =>
  status?.evidence?.some((row) => !isNearLimit(row)) === true ||
  status?.needsCodeFixSince !== undefined ||
  (status?.occurrences?.oomKills ?? 0) > 0;

/**
 * Brings the counts of a leak's Incident up to date, and sorts its runs and actions for the decisions of this pass.
 */
export const leakOf = (incident: Incident, facts: LeakFacts, nowMs: UnixMs): LeakState => {
  const { detector, subject } = incident.spec;
  const { desiredReplicas } = facts;
  const before = incident.status;
  const openedMs = openedAtMs(incident);
  const runs = facts.runs.filter(({ pod }) => !pod.deleting);
  const urgent = runs
    .filter((run): run is FiringRun => run.evidence?.firing === true)
    .sort((a, b) => timeLeftMs(a) - timeLeftMs(b));
  const firing = urgent.filter(({ evidence }) => !isNearLimit(evidence));
  const nearLimit = urgent.filter(({ evidence }) => isNearLimit(evidence));

  // Count the leaking runs, kills and replacements since the Incident was opened.
  const finishedEarlier = ({ status }: HealingAction): boolean =>
    Date.parse(status?.finishedAt ?? '') < openedMs;
  const workloadActions = facts.actions.filter((each) => !finishedEarlier(each));
  const actions = workloadActions.filter(
    ({ spec }) => spec.cause.type === detector && spec.target.container === subject.container,
  );
  const counts = countOccurrences({
    incident,
    nowMs,
    containers: facts.runs,
    // Once a leak is known, a pod that only nears its limit is no further case of it.
    showing: firing.length > 0 || hasShownLeak(before) ? firing : nearLimit,
    actions: workloadActions,
  });

  // A leak that returns needs a fix in the code, unless its growth has leveled off after all.
  const needsCodeFix = hasReturned(
    { runs, actions, desiredReplicas },
    counts.occurrences,
    openedMs,
    before,
  );
  const hasPlateau = Boolean(plateauIn(runs));
  // Later fields override earlier ones. The first two are defaults for an Incident that has no status yet.
  const status: LeakState['status'] = {
    state: 'Open',
    openedAt: timeText(openedMs),
    ...before,
    ...counts,
    ...(needsCodeFix && { needsCodeFixSince: before?.needsCodeFixSince ?? timeText(nowMs) }),
    ...(hasPlateau && { needsCodeFixSince: undefined }),
  };

  const last = lastTried({ actions, status });
  const isCured =
    last && phaseOf(last) === 'Succeeded' && counts.occurrences.removedBy === 'Homeostat';
  const cure = isCured && !hasPlateau ? last : undefined;
  return { firing, nearLimit, desiredReplicas, nowMs, runs, status, actions, cure };
};

/**
 * Without telemetry, an Incident ends as `NoData` once its containers have run for this long, or for twice the
 * probation if that is longer.
 */
export const SILENCE_MS = 3_600_000;

const ageMs = ({ container }: Run, nowMs: UnixMs): number =>
  nowMs - (container.startedAtMs ?? nowMs);

const hasNoVerdict = ({ evidence }: Run): boolean =>
  evidence === null || evidence.classification === 'unknown';

/** Returns the restart count of the last run in which a pod leaked, or `undefined` if the pod never has. */
const restartCountAtLeak = ({ pod }: Run, { status }: LeakState): number | undefined =>
  status.occurrences.containers?.find(({ podUid }) => podUid === pod.uid)?.run;

/** Returns whether a pod has the template with which the leak occurred. */
const hasLeakingTemplate = ({ pod }: Run, { status }: LeakState): boolean =>
  pod.templateHash === status.occurrences.template;

/** A smaller change of the memory baseline, as a share of the limit, may be noise. */
const MEASURABLE_SHARE = 0.05;
/** Windows move on by whole buckets, so a trend can look a little shorter even without a restart of the operator. */
const MIN_TREND_SHARE = 0.9;

/** The evidence of an Incident, or the cause of a HealingAction. */
interface RecordedLeak {
  readonly measures: Readonly<Record<string, string>>;
  readonly observedAt: string;
}

/**
 * Returns whether evidence that does not fire rests on too few samples to end a recorded leak. A slow leak takes hours to
 * show, so an operator that has just started finds none. Its verdict counts once it has watched the container for as long
 * as the recorded trend was, or when the memory contradicts that trend.
 */
const isTooEarlyToClear = (recorded: RecordedLeak | undefined, now: Evidence | null): boolean => {
  if (recorded === undefined || now === null || now.firing) return false;
  const recordedMeasures = measuresOf(recorded.measures);
  const {
    trendAgeMs = 0,
    floorBytes = 0,
    limitBytes = 0,
    slopeBytesPerSecond = 0,
  } = recordedMeasures;
  const { ageMs: watchedMs = Infinity, floorBytes: nowBytes, restartCount } = now.measures;
  // The recorded trend says nothing about another run of the container.
  if (restartCount !== recordedMeasures['restartCount']) return false;

  const sinceMs = now.newestSampleMs - Date.parse(recorded.observedAt);
  // The detector began to watch too late to have seen the recorded trend, as after a restart of the operator. It sees
  // the growth go on, but is not sure enough to fire yet.
  const isRelearning =
    watchedMs < sinceMs + (1 - MIN_TREND_SHARE) * trendAgeMs &&
    (LEAK_CLASSES as ReadonlySet<string>).has(now.classification);
  const isWatchedLongEnough = watchedMs >= MIN_TREND_SHARE * trendAgeMs;
  if (isWatchedLongEnough && !isRelearning) return false;
  if (nowBytes === undefined || now.classification === 'unknown') return true;

  // Even a short watch counts if the memory has grown much less than the recorded trend predicts.
  const grownBytes = nowBytes - floorBytes;
  const expectedBytes = (slopeBytesPerSecond * sinceMs) / 1_000;
  const contradictsTrend =
    grownBytes < expectedBytes / 2 && expectedBytes - grownBytes > MEASURABLE_SHARE * limitBytes;
  return !contradictsTrend;
};

/** Returns whether a witness shows that the leak is over. */
const provesRecovery = (run: Run, leak: LeakState): boolean => {
  const { status, nowMs } = leak;
  const [recorded] = status.evidence ?? [];
  const { startedAtMs, restartCount } = run.container;
  const leakedAtRestart = restartCountAtLeak(run, leak);
  if (startedAtMs === null) return false;
  // `status.current` is the pod in which the leak was last seen, so the recorded trend is that pod's.
  if (status.current?.pod.uid === run.pod.uid && isTooEarlyToClear(recorded, run.evidence))
    return false;
  // A leak that has recurred, or was ended by a kill, may begin at any time in the next run of the same program. Such a
  // run proves nothing until the probation is over. More leaking runs than pods mean that some pod has leaked twice.
  const hasRecurred =
    status.occurrences.count > status.occurrences.pods || status.needsCodeFixSince !== undefined;
  const isNextRunOfProgram = leakedAtRestart !== restartCount && hasLeakingTemplate(run, leak);
  const isExpectedBack = isNextRunOfProgram && (leakedAtRestart !== undefined || hasRecurred);
  if (isExpectedBack && ageMs(run, nowMs) < probationMs(status)) return false;
  return isFreeOf(recorded, run.evidence, { startedMs: startedAtMs, nowMs });
};

/**
 * Returns whether a run may have the leak: its best estimate grows like the leak, or it is too young for a verdict. The
 * replacement that was verified is not suspected for its age alone.
 */
const mayLeak = (run: Run, { status, cure, nowMs }: LeakState): boolean => {
  const [recorded] = status.evidence ?? [];
  if (mayGrowLike(recorded, run.evidence)) return true;
  const isTooYoung =
    run.evidence?.classification === 'unknown' && ageMs(run, nowMs) < fillingMs(recorded);
  return isTooYoung && run.pod.uid !== cure?.status?.replacement?.uid;
};

/** A kill alone shows no leak, since the limit may be too low. */
const isLeakKnown = ({ status }: LeakState): boolean => !isNearLimit(status.evidence?.[0]);

const nounOf = (leak: LeakState): string => (isLeakKnown(leak) ? 'leak' : 'growth');

const podOf = (leak: LeakState): string =>
  isLeakKnown(leak) ? 'the leaking pod' : 'the pod that neared its limit';

/** Says why the end of a leak is not confirmed. `waiting` is the run that has yet to show it. */
const unconfirmed = (waiting: Run | undefined, leak: LeakState): Recovery => {
  if (waiting === undefined) {
    const message = `${podOf(leak)} is gone, and its replacement has not started yet`;
    return { state: 'Firing', message };
  }
  const { pod, container, evidence } = waiting;
  const name = `container ${container.name} of pod ${pod.name}`;
  const leakedAtRestart = restartCountAtLeak(waiting, leak);
  const hasLeaked = leakedAtRestart !== undefined;
  const hasLeakingRunEnded =
    hasLeaked && (leakedAtRestart < container.restartCount || container.startedAtMs === null);
  if (hasNoVerdict(waiting) && hasLeaked && !hasLeakingRunEnded) {
    const message = `cannot determine whether ${name} still ${isLeakKnown(leak) ? 'leaks' : 'grows'}: ${evidence?.summary ?? 'no telemetry yet'}`;
    return { state: 'Unknown', message };
  }
  const end = container.lastTermination?.reason === 'OOMKilled' ? 'was OOM-killed' : 'has crashed';
  const outlook = isLeakKnown(leak) ? 'does not fix the leak' : 'may happen again under this limit';
  const message = hasLeakingRunEnded
    ? `${name} ${end}, which freed its memory but ${outlook}`
    : `the memory of ${name} does not show yet that the ${nounOf(leak)} has stopped`;
  return { state: 'Firing', message };
};

/** Says what shows that a leak is over, once no run is in doubt. */
const provenBy = (witness: Run | undefined, leak: LeakState): Recovery => {
  const { status, runs, desiredReplicas, nowMs } = leak;
  // No pod can be a witness: those that leaked are gone, and no successor has come. With all replicas there, the leak
  // is over. But if no run has a verdict and Homeostat did not remove the pod, nobody has seen that, so it is only
  // `Gone`.
  if (witness === undefined) {
    if (runs.length < desiredReplicas) return unconfirmed(undefined, leak);
    const isUnseen = runs.every(hasNoVerdict) && status.occurrences.removedBy !== 'Homeostat';
    return {
      state: isUnseen ? 'Gone' : 'Clear',
      message: `${podOf(leak)} is gone, and no other pod ${isLeakKnown(leak) ? 'leaks' : 'does'}`,
    };
  }
  const message =
    restartCountAtLeak(witness, leak) === witness.container.restartCount
      ? `the memory of pod ${witness.pod.name} has stopped growing`
      : `pod ${witness.pod.name} has run for ${humanDuration(ageMs(witness, nowMs))} without the ${nounOf(leak)}`;
  return { state: 'Clear', message };
};

/** Picks the witness among the pods that never leaked: the oldest that was created after the leak, or has a new template. */
const successorOf = (leak: LeakState): Run | undefined => {
  const { status, runs, nowMs } = leak;
  const { template, lastOccurredAt = status.openedAt } = status.occurrences;
  const others = runs
    .filter((run) => restartCountAtLeak(run, leak) === undefined)
    .sort((a, b) => ageMs(b, nowMs) - ageMs(a, nowMs));
  return (
    others.find(({ pod }) => pod.createdAtMs >= Date.parse(lastOccurredAt) - TIMESTAMP_SLACK_MS) ??
    others.find((run) => template && run.pod.templateHash && !hasLeakingTemplate(run, leak))
  );
};

/** Returns what shows that the leak of a watched workload is over, or why that is not known. */
export const recoveryOfLeak = (leak: LeakState): Recovery => {
  const { status, runs, firing, cure, nowMs } = leak;
  const [urgent] = [...firing, ...leak.nearLimit];
  if (urgent !== undefined) return { state: 'Firing', message: urgent.evidence.summary };
  const plateau = plateauIn(runs);
  if (plateau) return { state: 'Clear', message: plateau.summary };
  const [recorded] = status.evidence ?? [];
  const leaked = runs.filter((run) => restartCountAtLeak(run, leak) !== undefined);
  const growing = runs.filter(({ evidence }) => growsLike(recorded, evidence));
  const suspected = runs.filter((run) => !leaked.includes(run) && mayLeak(run, leak));

  // The first verified restart ends the Incident at once, unless another run is in doubt. A rollout, which shows as
  // pods of several templates, is a doubt too, because it removes the replacements before they have shown anything.
  const isRollingOut = new Set(runs.flatMap(({ pod }) => pod.templateHash || [])).size > 1;
  const isInDoubt = growing.length > 0 || suspected.length > 0 || isRollingOut;
  const isFirstCure = cure !== undefined && status.needsCodeFixSince === undefined;
  if (isFirstCure && leaked.length === 0 && !isInDoubt)
    return { state: 'Clear', message: cure.status?.message ?? '' };

  // Otherwise each witness must prove the recovery, and no other run may look like the leak.
  const successor = successorOf(leak);
  const witnesses = leaked.length > 0 || successor === undefined ? leaked : [successor];
  const waiting = [
    ...witnesses.filter((run) => !provesRecovery(run, leak)),
    ...growing,
    ...suspected.filter((run) => hasLeakingTemplate(run, leak) && run !== successor),
  ];
  if (waiting.length === 0) return provenBy(witnesses[0], leak);

  // Keep waiting for that proof, unless telemetry has been missing for so long that none will come.
  const silenceMs = Math.max(SILENCE_MS, 2 * probationMs(status));
  const lacksTelemetry =
    nowMs - Date.parse(status.occurrences.lastSeenAt) >= silenceMs &&
    waiting.every(
      (run) => hasNoVerdict(run) && run.evidence !== null && ageMs(run, nowMs) >= silenceMs,
    );
  if (!lacksTelemetry) return unconfirmed(waiting[0], leak);
  const message = `no container was killed for ${humanDuration(silenceMs)}, but whether the ${nounOf(leak)} has stopped is unknown: ${waiting[0]?.evidence?.summary}`;
  return { state: 'Gone', reason: 'NoData', message };
};
