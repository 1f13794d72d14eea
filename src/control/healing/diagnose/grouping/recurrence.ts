// SPDX-License-Identifier: Apache-2.0
/**
 * A fault that returns soon reopens its Incident, and gets no new one. Each return is an *occurrence*. This file decides
 * whether a fault is such a return, and builds the status with which the next occurrence begins.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident } from '../../../../api/incident.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isConcurrencyDetector } from '../../../../base/domain/evidence/deadlock.ts';
import { beganAtMs, type Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { isOpen, isSuspending } from '../../../../kubernetes/objects/healing-action.ts';
import { evidenceRow } from '../../../incidents/evidence.ts';
import { isLeftToUser } from '../../../incidents/left-to-user.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { occurredAtMs } from '../../../incidents/occurrences.ts';
import { isRecent } from '../../../incidents/recurrence.ts';
import { type IncidentReport, isHandedOver } from '../../../incidents/status.ts';
import { closedAtMs } from '../faults/cases.ts';
import { firstKeyOf, isLeak, problemKey } from '../faults/problems.ts';
import { fillingMs } from '../leaks/growth.ts';
import type { Fault } from '../model.ts';

const MAX_EVIDENCE_ROWS = 4;

/**
 * Returns whether a fault may have the cause that a resolved Incident had. A cause that is not confirmed, in the
 * Incident or in the fault, counts as the same.
 */
const mayHaveSameCause = ({ status }: Incident, { disturbance }: Fault): boolean => {
  const { cause, doubt } = status?.diagnosis ?? {};
  const wasCausedByChange = cause?.kind === 'Rollout' || cause?.kind === 'Configuration';
  const wasFixed = status?.outcome === 'Healed' || status?.outcome === 'FixedBySomeone';
  // A change that was reverted and is made again is a new event, with a revert of its own.
  if (wasCausedByChange && wasFixed) return false;
  if (cause === undefined || doubt !== undefined) return true;
  if (disturbance === null || !isSure(disturbance)) return true;
  const [{ party, kind }] = disturbance.suspects;
  // A bad release is a new cause even in the same workload, unless the Incident blamed a change too.
  return party.name === cause.name && (wasCausedByChange || kind !== 'Rollout');
};

/**
 * Returns the pod template hash to store in an Incident. If the Incident was opened at the cause and the symptom is in
 * another workload, the symptom's template says nothing, and the stored hash stays.
 */
const templateFor = (incident: Incident, symptomTemplate: string): string =>
  symptomUidOf(incident) === incident.spec.subject.workload.uid
    ? symptomTemplate
    : (incident.status?.occurrences?.template ?? '');

/** Returns whether a symptom is the problem that opened an Incident, in the same pod template. */
const isBack = (incident: Incident, symptom: Evidence, template: string): boolean => {
  const { spec, status } = incident;
  const { trigger, subject } = symptom;
  if (problemKey(symptom) !== firstKeyOf(incident)) return false;
  // Without counts there is no template to compare, so only a leak in the same pod is known to be the same.
  if (status?.occurrences === undefined)
    return isLeak(incident) && spec.subject.pod?.uid === subject.pod.uid;
  // The end of a symptom is read from the trigger that opened its Incident, so that trigger must fire again.
  // The end of a leak is read from any trigger.
  const isReadable =
    isLeak(incident) ||
    (trigger.policyName === spec.policyRef.name && trigger.trigger === spec.trigger);
  return isReadable && status.occurrences.template === templateFor(incident, template);
};

/** Returns whether another Incident has taken the place of this Incident. */
const isReplaced = (incident: Incident): boolean =>
  incident.status?.supersededBy !== undefined ||
  (isLeak(incident) && incident.status?.outcome === 'Merged');

/** Returns the resolved Incident that a fault reopens, if there is one. */
export const recurringOf = (
  incidents: readonly Incident[],
  fault: Fault,
  templateOf: (symptom: Evidence) => string,
  nowMs: UnixMs,
): Incident | undefined =>
  incidents
    .filter(
      (each) =>
        each.status?.state === 'Resolved' &&
        !isReplaced(each) &&
        fault.symptoms.some((symptom) => isBack(each, symptom, templateOf(symptom))) &&
        isRecent(each, nowMs, isLeak(each) ? fillingMs(each.status.evidence?.[0]) : 0) &&
        mayHaveSameCause(each, fault),
    )
    .sort((a, b) => closedAtMs(b) - closedAtMs(a))[0];

/**
 * Returns whether the policy's steps are tried again for an escalated Incident. They are if the symptoms began after the
 * escalation, or if the deadlock turns out to be a call cycle, for which there is another step.
 */
export const supersedesEscalation = (incident: Incident, { symptoms: [first] }: Fault): boolean => {
  const { status } = incident;
  if (!isHandedOver(status) || isLeftToUser(status?.reason)) return false;
  const isNewCallCycle = first.deadlock?.kind === 'Cycle' && status?.cause?.type !== 'CallCycle';
  return beganAtMs(first) > closedAtMs(incident) || isNewCallCycle;
};

/** Builds the report that begins another occurrence, which gets its own evidence and diagnosis. */
export const reopened = (
  incident: Incident,
  symptoms: readonly Evidence[],
  template: string,
  nowMs: UnixMs,
): IncidentReport => {
  const { spec, status } = incident;
  const now = timeText(nowMs);
  const { occurrences, outcome, needsCodeFixSince } = status ?? {};
  // A concurrency bug that returns after a successful fix is in the code.
  const needsCodeFix = outcome === 'Healed' && isConcurrencyDetector(spec.detector);
  const again = { state: 'Flapping', reason: 'Detected', message: symptoms[0]?.summary } as const;
  // The occurrences of a leak are its container runs, which the next report counts.
  if (isLeak(incident)) return { ...again, evidence: symptoms.slice(0, 1).map(evidenceRow) };
  // A field that is `undefined` clears what the last occurrence has stored there.
  return {
    ...again,
    diagnosis: undefined,
    problems: undefined,
    affectedWorkloads: undefined,
    harm: undefined,
    concurrency: undefined,
    outage: undefined,
    foldedInto: undefined,
    evidence: symptoms.slice(0, MAX_EVIDENCE_ROWS).map(evidenceRow),
    needsCodeFixSince: needsCodeFixSince ?? (needsCodeFix ? now : undefined),
    occurrences: occurrences && {
      ...occurrences,
      template: templateFor(incident, template),
      count: occurrences.count + 1,
      lastOccurredAt: now,
      lastSeenAt: now,
    },
  };
};

/**
 * Keeps the HealingActions of the newest occurrence, because each occurrence starts at the policy's first step. An
 * earlier action is kept too while it is open or keeps deploys suspended.
 */
export const ofOccurrence = (
  incident: Incident,
  actions: readonly HealingAction[],
): readonly HealingAction[] => {
  if ((incident.status?.occurrences?.count ?? 1) === 1) return actions;
  const finishedEarlier = ({ status }: HealingAction): boolean =>
    Date.parse(status?.finishedAt ?? '') < occurredAtMs(incident);
  return actions.filter((each) => isOpen(each) || isSuspending(each) || !finishedEarlier(each));
};
