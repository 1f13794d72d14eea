// SPDX-License-Identifier: Apache-2.0
/** Decides whether symptoms are another occurrence of a fault that has an Incident, and reopens it. Pure. */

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

const hasSameCause = ({ status }: Incident, { disturbance }: Fault): boolean => {
  const { cause, doubt } = status?.diagnosis ?? {};
  // A change that was taken back and is made again is a new event, with a revert of its own.
  const wasCausedByChange = cause?.kind === 'Rollout' || cause?.kind === 'Configuration';
  if (wasCausedByChange && (status?.outcome === 'Healed' || status?.outcome === 'FixedBySomeone'))
    return false;
  if (cause === undefined || doubt !== undefined || disturbance === null || !isSure(disturbance))
    return true;
  const [{ party, kind }] = disturbance.suspects;
  return party.name === cause.name && (wasCausedByChange || kind !== 'Rollout');
};

/** The template of a symptom says nothing about an Incident that was opened at its cause. */
const ownTemplate = (incident: Incident, template: string): string =>
  symptomUidOf(incident) === incident.spec.subject.workload.uid
    ? template
    : (incident.status?.occurrences?.template ?? '');

/** Earlier releases stored no template, and resolved a leak whenever its evidence paused: that must be in the same pod. */
const isBack = (incident: Incident, symptom: Evidence, template: string): boolean => {
  const { spec, status } = incident;
  const { trigger, subject } = symptom;
  if (problemKey(symptom) !== firstKeyOf(incident)) return false;
  if (status?.occurrences === undefined)
    return isLeak(incident) && spec.subject.pod?.uid === subject.pod.uid;
  // The end of a symptom is read from the trigger that opened its Incident, and that of a leak from any.
  const isReadable =
    isLeak(incident) ||
    (trigger.policyName === spec.policyRef.name && trigger.trigger === spec.trigger);
  return isReadable && status.occurrences.template === ownTemplate(incident, template);
};

/** Another Incident has taken the place of this one. */
const isReplaced = (incident: Incident): boolean =>
  incident.status?.supersededBy !== undefined ||
  (isLeak(incident) && incident.status?.outcome === 'Merged');

/** Returns the Resolved Incident of a workload that a case reopens. */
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
        hasSameCause(each, fault),
    )
    .sort((a, b) => closedAtMs(b) - closedAtMs(a))[0];

/**
 * Returns whether the steps are tried anew for an Escalated Incident: the symptoms began after it was given up, or its
 * deadlock turns out to be a call cycle, for which there is another step.
 */
export const supersedesEscalation = (incident: Incident, { symptoms: [first] }: Fault): boolean =>
  isHandedOver(incident.status) &&
  !isLeftToUser(incident.status?.reason) &&
  (beganAtMs(first) > closedAtMs(incident) ||
    (first.deadlock?.kind === 'Cycle' && incident.status?.cause?.type !== 'CallCycle'));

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
  const isInCode = outcome === 'Healed' && isConcurrencyDetector(spec.detector);
  const again = { state: 'Flapping', reason: 'Detected', message: symptoms[0]?.summary } as const;
  // The occurrences of a leak are its container runs, which the next report counts.
  if (isLeak(incident)) return { ...again, evidence: symptoms.slice(0, 1).map(evidenceRow) };
  return {
    ...again,
    diagnosis: undefined,
    problems: undefined,
    harm: undefined,
    concurrency: undefined,
    outage: undefined,
    foldedInto: undefined,
    evidence: symptoms.slice(0, 4).map(evidenceRow),
    needsCodeFixSince: needsCodeFixSince ?? (isInCode ? now : undefined),
    occurrences: occurrences && {
      ...occurrences,
      template: ownTemplate(incident, template),
      count: occurrences.count + 1,
      lastOccurredAt: now,
      lastSeenAt: now,
    },
  };
};

/** Keeps the HealingActions of the newest occurrence: each begins with the first step. */
export const ofOccurrence = (
  incident: Incident,
  actions: readonly HealingAction[],
): readonly HealingAction[] =>
  (incident.status?.occurrences?.count ?? 1) === 1
    ? actions
    : actions.filter(
        (each) =>
          isOpen(each) ||
          isSuspending(each) ||
          !(Date.parse(each.status?.finishedAt ?? '') < occurredAtMs(incident)),
      );
