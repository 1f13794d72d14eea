// SPDX-License-Identifier: Apache-2.0
/** A problem is what one detector finds in one workload. An Incident stores its problems, and ends with them. Pure. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident } from '../../../../api/incident.ts';
import { type IncidentProblem, MAX_PROBLEMS } from '../../../../api/incident-problems.ts';
import { outageLevel } from '../../../../base/domain/diagnosis/impact-level.ts';
import {
  type Evidence,
  hasCleared,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { isOpen } from '../../../../kubernetes/objects/healing-action.ts';
import { workloadOfEvidence } from '../../../../kubernetes/objects/released-text.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { occurredAtMs, openedAtMs } from '../../../incidents/occurrences.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { relearned } from '../../detect/relearned.ts';
import { RECOVERY_LAG_MS } from './cases.ts';

/** After this long a higher latency is the new baseline, even for an operator process that saw it begin. */
const NEW_BASELINE_MS = 3 * 86_400_000;

/** A batch or two without harm are chance, so no alarm ends sooner after the last harm. */
const QUIET_MS = 15_000;

/** What one detector finds in one workload now. */
export interface Problem {
  readonly detector: string;
  readonly workloadUid: string;
  /** `Fading`: the harm has stopped, and only its alarm lasts. It opens no Incident, and changes no diagnosis. */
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

export const isFading = (symptoms: readonly Evidence[]): boolean =>
  symptoms.every((each) => problemOf(each).state === 'Fading');

/** Brings a stored problem up to date. Where several triggers look for it, the last harm counts. */
export const currentProblem = (
  row: IncidentProblem,
  evidence: readonly Evidence[],
  nowMs: UnixMs,
): Problem => {
  const { detector, workloadUid, state, endedAt = '', lastTransitionTime } = row;
  const [raised] = evidence
    .filter((each) => each.firing || (state === 'Firing' && isBeingConfirmed(each)))
    .map(problemOf)
    .sort((a, b) => b.harmSeenMs - a.harmSeenMs);
  if (raised !== undefined) return raised;
  if (state !== 'Firing')
    return {
      detector,
      workloadUid,
      state,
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

export const subjectOf = ({ spec }: Incident): string => spec.subject.workload.uid;

/** A leak is a problem of one container, in whichever pod and run it shows. All others are of a whole workload. */
export const isLeak = ({ spec }: Incident): boolean => spec.since === undefined;

const keyOf = (detector: string, workloadUid: string, container = ''): string =>
  `${detector}/${workloadUid}/${container}`;

export const problemKey = (each: Evidence | IncidentProblem): string => {
  if ('workloadUid' in each) return keyOf(each.detector, each.workloadUid);
  const { detector, subject, symptom } = each;
  return symptom === undefined
    ? keyOf(detector, subject.workload?.uid ?? '', subject.container)
    : keyOf(detector, subjectKey(each));
};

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

/** Picks the unresolved one among the Incidents of a problem. Earlier releases opened one for each run of a leak. */
export const ongoingOf = (
  incidents: readonly Incident[],
  actionsOf: (incident: Incident) => readonly HealingAction[],
): Incident | undefined => {
  const unresolved = incidents.filter(isUnresolved);
  return (
    unresolved.find(({ status }) => status?.occurrences !== undefined) ??
    unresolved.find((each) => actionsOf(each).some(isOpen)) ??
    unresolved.find(({ status }) => status?.state !== 'Escalated') ??
    unresolved.at(-1)
  );
};

/** Earlier releases and their CRDs store no problems, but name the detectors that have fired. */
export const problemsOf = (incident: Incident): readonly IncidentProblem[] => {
  const { metadata, spec, status } = incident;
  if (status?.problems !== undefined) return status.problems;
  const { name: workload } = spec.subject.workload;
  const own = status?.diagnosis?.symptoms.filter(
    (each) => each.workload === `${metadata.namespace}/${workload}`,
  );
  const detectors = new Set([spec, ...(own ?? [])].map(({ detector }) => detector));
  const lastTransitionTime = status?.occurrences?.lastSeenAt ?? timeText(occurredAtMs(incident));
  const common = { workload, workloadUid: symptomUidOf(incident), lastTransitionTime };
  return [...detectors].map((detector) => ({ ...common, detector, state: 'Unknown' }));
};

/** Returns whether a problem is over for good, or may only pause. */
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
  | { readonly state: 'Gone'; readonly reason?: 'NoData'; readonly message: string };

/** Reads the newest evidence of each trigger that looks for a problem. The worst counts. */
export const readingOf = (
  { status }: Incident,
  evidence: readonly Evidence[],
  nowMs: UnixMs,
): Reading => {
  const known = evidence.filter(({ classification }) => classification !== 'unknown');
  const now = known.find((each) => !hasCleared(each)) ?? known[0];
  if (now === undefined)
    return { state: 'Unknown', message: evidence[0]?.summary ?? 'no telemetry yet' };
  if (!hasCleared(now)) return { state: 'Firing', message: now.summary };
  const first = status?.evidence?.find(
    (row) =>
      row.quantity === now.quantity &&
      workloadOfEvidence(row) === now.subject.workload?.name &&
      nowMs - Date.parse(row.observedAt) <= NEW_BASELINE_MS,
  );
  const stillSlow = first && relearned(first.measures, now);
  return { state: stillSlow ? 'Firing' : 'Clear', message: stillSlow || now.summary };
};

/** Several triggers may look for one problem. It has ended when the last of them saw it end. */
const endIn = (evidence: readonly Evidence[]): Pick<IncidentProblem, 'endedAt'> => {
  const times = evidence.flatMap(({ symptom }) => symptom?.endedMs ?? []);
  return times.length === 0 ? {} : { endedAt: timeText(Math.max(...times)) };
};

/** Adds problems to the stored ones, and brings their states up to date. */
export const nextProblems = (
  stored: readonly IncidentProblem[],
  joining: readonly Evidence[],
  read: (problem: IncidentProblem) => {
    state: IncidentProblem['state'];
    evidence?: readonly Evidence[];
  },
  nowMs: UnixMs,
): IncidentProblem[] => {
  const all = new Map(stored.map((each) => [problemKey(each), each]));
  const lastTransitionTime = timeText(nowMs);
  for (const each of joining) {
    const before = all.get(problemKey(each)) ?? ({ state: 'Firing', lastTransitionTime } as const);
    const isDown = each.outage !== undefined && outageLevel(each.outage) === 'Outage';
    const place = { workload: each.subject.workload?.name ?? '', workloadUid: subjectKey(each) };
    all.set(problemKey(each), {
      state: before.state,
      lastTransitionTime: before.lastTransitionTime,
      ...place,
      detector: each.detector,
      ...(isDown && { down: true }),
    });
  }
  return [...all.values()].slice(0, MAX_PROBLEMS).map((each) => {
    const { state, evidence = [] } = read(each);
    if (each.state === 'Clear' && state !== 'Firing') return each;
    const { endedAt: _, ...rest } = each;
    if ((state === 'Firing') === (each.state === 'Firing')) return { ...rest, state };
    const end = state === 'Clear' && endIn(evidence);
    return { ...rest, state, lastTransitionTime, ...end };
  });
};

/** Names the evidence of one trigger about one workload. */
export const symptomKey = (evidence: Evidence): string =>
  `${evidence.trigger.policyUid} ${evidence.trigger.trigger} ${subjectKey(evidence)}`;

export const isBeingConfirmed = ({ firing, measures }: Evidence): boolean =>
  !firing && (measures['confirmations'] ?? 0) > 0;
