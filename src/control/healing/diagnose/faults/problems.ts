// SPDX-License-Identifier: Apache-2.0
/**
 * A *problem* is what one detector finds in one workload, such as the error rate of `web`. An Incident lists its problems
 * in `status.problems`, and ends when they are over. This file identifies problems, finds their Incidents, and brings
 * the list up to date from the newest evidence.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident } from '../../../../api/incident.ts';
import type { IncidentProblem } from '../../../../api/incident-problems.ts';
import { outageLevel } from '../../../../base/domain/diagnosis/impact-level.ts';
import {
  type Evidence,
  hasCleared,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { isOpen } from '../../../../kubernetes/objects/healing-action.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { occurredAtMs, openedAtMs } from '../../../incidents/occurrences.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { relearned } from '../../detect/relearned.ts';
import { RECOVERY_LAG_MS } from './cases.ts';

/** After this long a higher latency is the new baseline, even for an operator process that saw it begin. */
const NEW_BASELINE_MS = 3 * 86_400_000;

/** A batch or two without harm may be chance, so an alarm lasts at least this long after the last harm. */
const QUIET_MS = 15_000;

/** What one detector finds in one workload now. */
export interface Problem {
  readonly detector: string;
  readonly workloadUid: string;
  /** `Fading`: the harm has stopped, and only its alarm lasts. Such a problem opens no Incident, and changes no diagnosis. */
  readonly state: 'Active' | 'Fading' | 'Clear' | 'Unknown';
  readonly harmSeenMs: UnixMs;
}

/** Reads the evidence of an alarm. Telemetry that is late is no sign of recovery, so this reads no clock. */
export const problemOf = (evidence: Evidence): Problem => {
  const { detector, symptom, newestSampleMs, sampleIntervalMs } = evidence;
  const harmSeenMs = symptom?.harmSeenMs ?? newestSampleMs;
  // Pods are scraped at different moments, so the newest batch may reach back two intervals.
  const isQuiet = newestSampleMs - harmSeenMs > 2 * sampleIntervalMs + QUIET_MS;
  return {
    detector,
    workloadUid: subjectKey(evidence),
    state: isQuiet ? 'Fading' : 'Active',
    harmSeenMs,
  };
};

/** Returns whether the harm of all these symptoms has stopped, although their alarms last. */
export const isFading = (symptoms: readonly Evidence[]): boolean =>
  symptoms.every((each) => problemOf(each).state === 'Fading');

/**
 * Brings a stored problem up to date. Where several triggers look for it, the last harm counts. If none fires, a
 * problem that had already stopped keeps its state. One that was firing becomes `Clear` only on evidence of its end,
 * and `Unknown` otherwise.
 */
export const currentProblem = (
  row: IncidentProblem,
  evidence: readonly Evidence[],
  nowMs: UnixMs,
): Problem => {
  const { detector, workloadUid, state, endedAt = '', lastTransitionTime } = row;
  const [firing] = evidence
    // A problem that was firing also goes on while a trigger is confirming it again, as after a restart of the
    // operator.
    .filter((each) => each.firing || (state === 'Firing' && isBeingConfirmed(each)))
    .map(problemOf)
    .sort((a, b) => b.harmSeenMs - a.harmSeenMs);
  if (firing !== undefined) return firing;
  if (state !== 'Firing')
    return {
      detector,
      workloadUid,
      state,
      // Without a stored end, estimate it: the alarm lasted at least QUIET_MS longer than the harm.
      harmSeenMs: Date.parse(endedAt) || Date.parse(lastTransitionTime) - QUIET_MS,
    };
  const clear = evidence.find(hasCleared);
  return {
    detector,
    workloadUid,
    state: clear ? 'Clear' : 'Unknown',
    harmSeenMs: clear?.symptom?.endedMs ?? nowMs,
  };
};

/** Returns the uid of the workload that an Incident is about. */
export const subjectOf = ({ spec }: Incident): string => spec.subject.workload.uid;

/** Returns whether an Incident is about a leak. Every other Incident has an onset in `spec.since`. */
export const isLeak = ({ spec }: Incident): boolean => spec.since === undefined;

/** A leak is a problem of one container, in whichever pod it shows. All other problems are of a whole workload. */
const keyOf = (detector: string, workloadUid: string, container = ''): string =>
  `${detector}/${workloadUid}/${container}`;

/** Returns the key of a problem, which is the same for its row in an Incident and for the evidence about it. */
export const problemKey = (each: Evidence | IncidentProblem): string => {
  // Only a stored row has `workloadUid`.
  if ('workloadUid' in each) return keyOf(each.detector, each.workloadUid);
  const { detector, subject, symptom } = each;
  const isLeakEvidence = symptom === undefined;
  return isLeakEvidence
    ? keyOf(detector, subject.workload?.uid ?? '', subject.container)
    : keyOf(detector, subjectKey(each));
};

export const byProblemKey = oncePer(
  (rows: readonly IncidentProblem[]) => new Map(rows.map((row) => [problemKey(row), row])),
);

/** Returns the key of the problem for which an Incident was opened. */
export const firstKeyOf = (incident: Incident): string =>
  keyOf(
    incident.spec.detector,
    symptomUidOf(incident),
    isLeak(incident) ? incident.spec.subject.container : '',
  );

const byFirstProblem = oncePer((incidents: readonly Incident[]) =>
  Map.groupBy(
    incidents.toSorted(
      (a, b) => openedAtMs(a) - openedAtMs(b) || a.metadata.name.localeCompare(b.metadata.name),
    ),
    (each) => `${each.metadata.namespace}/${firstKeyOf(each)}`,
  ),
);

/** Lists the Incidents that were opened for a problem, oldest first. */
export const openedFor = (
  incidents: readonly Incident[],
  namespace: string,
  key: string,
): readonly Incident[] => byFirstProblem(incidents).get(`${namespace}/${key}`) ?? [];

/** Picks the unresolved Incident among those of one problem. One with an open action keeps its request that way. */
export const ongoingOf = (
  incidents: readonly Incident[],
  actionsOf: (incident: Incident) => readonly HealingAction[],
): Incident | undefined => {
  const unresolved = incidents.filter(isUnresolved);
  return (
    unresolved.find(({ status }) => status?.occurrences !== undefined) ??
    unresolved.find((each) => actionsOf(each).some(isOpen)) ??
    unresolved.at(-1)
  );
};

/** Returns the stored problems. Until there are any, the Incident has the one for which it was opened. */
export const problemsOf = (incident: Incident): readonly IncidentProblem[] => {
  const { spec, status } = incident;
  return (
    status?.problems ?? [
      {
        workload: spec.subject.workload.name,
        workloadUid: symptomUidOf(incident),
        detector: spec.detector,
        state: 'Unknown',
        lastTransitionTime: status?.occurrences?.lastSeenAt ?? timeText(occurredAtMs(incident)),
      },
    ]
  );
};

/** Returns whether a problem has been quiet for too long to be only pausing. */
export const hasEnded = ({ state, lastTransitionTime }: IncidentProblem, nowMs: UnixMs): boolean =>
  state !== 'Firing' && nowMs - Date.parse(lastTransitionTime) >= RECOVERY_LAG_MS;

/** The state of a problem, and what shows it. */
export interface Reading {
  readonly state: IncidentProblem['state'];
  readonly message: string;
}

/** Only `Clear` and `Gone` end an Incident. `Gone`: nothing is left to observe. */
export type Recovery =
  | Reading
  | {
      readonly state: 'Gone';
      readonly reason?: 'NoData' | 'PartlyRecovered';
      readonly message: string;
    };

/** Reads the newest evidence of each trigger that looks for a problem. The worst counts. */
export const readingOf = (
  { status }: Incident,
  evidence: readonly Evidence[],
  nowMs: UnixMs,
): Reading => {
  const known = evidence.filter(({ classification }) => classification !== 'unknown');
  const worst = known.find((each) => !hasCleared(each)) ?? known[0];
  if (worst === undefined)
    return { state: 'Unknown', message: evidence[0]?.summary ?? 'no telemetry yet' };
  if (!hasCleared(worst)) return { state: 'Firing', message: worst.summary };

  // A detector may have learned the higher latency as normal, so compare with what the Incident has stored.
  const stored = status?.evidence?.find(
    (row) =>
      row.quantity === worst.quantity &&
      row.workload === worst.subject.workload?.name &&
      nowMs - Date.parse(row.observedAt) <= NEW_BASELINE_MS,
  );
  const whyStillSlow = stored && relearned(stored.measures, worst);
  if (whyStillSlow) return { state: 'Firing', message: whyStillSlow };
  return { state: 'Clear', message: worst.summary };
};

/** Several triggers may look for one problem. It has ended when the last of them saw it end. */
const endIn = (evidence: readonly Evidence[]): Pick<IncidentProblem, 'endedAt'> => {
  const times = evidence.flatMap(({ symptom }) => symptom?.endedMs ?? []);
  return times.length === 0 ? {} : { endedAt: timeText(Math.max(...times)) };
};

type ReadProblem = (problem: IncidentProblem) => {
  state: IncidentProblem['state'];
  evidence?: readonly Evidence[];
};

/** Adds the problems of `symptoms` to the stored problems, and brings the states of all of them up to date. */
export const nextProblems = (
  stored: readonly IncidentProblem[],
  symptoms: readonly Evidence[],
  read: ReadProblem,
  nowMs: UnixMs,
): IncidentProblem[] => {
  const byKey = new Map(stored.map((each) => [problemKey(each), each]));
  const now = timeText(nowMs);
  for (const symptom of symptoms) {
    const before = byKey.get(problemKey(symptom));
    const isFullOutage = symptom.outage
      ? outageLevel(symptom.outage) === 'Outage'
      : symptom.symptom?.isTotal;
    byKey.set(problemKey(symptom), {
      state: before?.state ?? 'Firing',
      lastTransitionTime: before?.lastTransitionTime ?? now,
      workload: symptom.subject.workload?.name ?? '',
      workloadUid: subjectKey(symptom),
      detector: symptom.detector,
      ...(isFullOutage && { down: true }),
    });
  }
  return [...byKey.values()].map((problem) => {
    const { state, evidence = [] } = read(problem);
    // Missing telemetry does not take a recovery back.
    if (problem.state === 'Clear' && state !== 'Firing') return problem;
    // Drop the old `endedAt`. It is set again below, if the problem clears in this pass.
    const { endedAt: _, ...rest } = problem;
    // `lastTransitionTime` marks only the start and the end of firing, and not a step from Unknown to Clear.
    const hasStartedOrStopped = (state === 'Firing') !== (problem.state === 'Firing');
    if (!hasStartedOrStopped) return { ...rest, state };
    return { ...rest, state, lastTransitionTime: now, ...(state === 'Clear' && endIn(evidence)) };
  });
};

/** Names the evidence of one trigger about one workload. */
export const symptomKey = (evidence: Evidence): string =>
  `${evidence.trigger.policyUid} ${evidence.trigger.trigger} ${subjectKey(evidence)}`;

/** Returns whether a trigger has seen a problem, but not yet often enough to fire. */
export const isBeingConfirmed = ({ firing, measures }: Evidence): boolean =>
  !firing && (measures['confirmations'] ?? 0) > 0;
