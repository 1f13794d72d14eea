// SPDX-License-Identifier: Apache-2.0
/** Decides whether symptoms are another occurrence of a fault that has an Incident, and reopens it. Pure. */
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident } from '../../../api/incident.ts';
import { timeText, type UnixMs } from '../../../base/domain/clock.ts';
import { isConcurrencyDetector } from '../../../base/domain/deadlock.ts';
import { isSure } from '../../../base/domain/disturbance.ts';
import { beganAtMs, type Evidence } from '../../../base/domain/evidence.ts';
import { isOpen, isSuspending } from '../../../kubernetes/objects/healing-action.ts';
import { evidenceRow } from '../../incidents/evidence.ts';
import { symptomUidOf } from '../../incidents/new-incident.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import { isRecurrence } from '../../incidents/recurrence.ts';
import type { IncidentReport } from '../../incidents/status.ts';
import { closedAtMs, type Fault } from './cases.ts';

const hasSameCause = ({ status }: Incident, { disturbance }: Fault): boolean => {
  const { cause, doubt } = status?.diagnosis ?? {};
  // A change that was taken back and is made again is a new event, with a revert of its own.
  const isOfChange = cause?.kind === 'Rollout' || cause?.kind === 'Configuration';
  if (isOfChange && (status?.outcome === 'Healed' || status?.outcome === 'FixedBySomeone'))
    return false;
  if (cause === undefined || doubt !== undefined || disturbance === null || !isSure(disturbance))
    return true;
  const [{ party, kind }] = disturbance.suspects;
  return party.name === cause.name && (isOfChange || kind !== 'Rollout');
};

/** The template of a symptom says nothing about an Incident that was opened at its cause. */
const ownTemplate = (incident: Incident, template: string): string =>
  symptomUidOf(incident) === incident.spec.subject.workload.uid
    ? template
    : (incident.status?.occurrences?.template ?? '');

/** Returns the Resolved Incident of a workload that a case reopens. */
export const recurringOf = (
  incidents: readonly Incident[],
  found: Fault,
  template: string,
  nowMs: UnixMs,
): Incident | undefined =>
  incidents
    .filter(
      (each) =>
        each.spec.since !== undefined &&
        each.status?.state === 'Resolved' &&
        each.status.supersededBy === undefined &&
        found.symptoms.some(
          ({ detector, trigger, subject }) =>
            detector === each.spec.detector &&
            trigger.policyName === each.spec.policyRef.name &&
            trigger.trigger === each.spec.trigger &&
            subject.workload?.uid === symptomUidOf(each),
        ) &&
        isRecurrence(each, ownTemplate(each, template), nowMs) &&
        hasSameCause(each, found),
    )
    .sort((a, b) => closedAtMs(b) - closedAtMs(a))[0];

/**
 * Returns whether the steps are tried anew for an Escalated Incident: the symptoms began after it was given up, or its
 * deadlock turns out to be a call cycle, for which there is another step.
 */
export const supersedesEscalation = (incident: Incident, { symptoms: [first] }: Fault): boolean =>
  incident.status?.state === 'Escalated' &&
  (beganAtMs(first) > closedAtMs(incident) ||
    (first.deadlock?.kind === 'Cycle' && incident.status.cause?.type !== 'CallCycle'));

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
  return {
    state: 'Flapping',
    reason: 'Detected',
    message: symptoms[0]?.summary,
    diagnosis: undefined,
    problems: undefined,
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
