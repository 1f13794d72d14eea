// SPDX-License-Identifier: Apache-2.0
/**
 * Builds the core of the status of an Incident about the symptoms of a workload. reporter.ts calls `caseReport`, and adds
 * the rest. headline.ts chooses the state, reason and message. This file adds the cause, the evidence and the counts, and
 * keeps a stored text while only its numbers change, to save writes. The states are:
 *
 * ```
 *   Open --a step is taken--> Mitigating --the symptoms are over--> Resolved --they return--> Flapping (open again)
 *    ^ |                        |   `--they go on, and no step is left--> Escalated --they are over--> Resolved
 *    `-+-----the next step------'
 *      `--the symptoms are over--> Resolved
 * ```
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../api/incident.ts';
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { withoutNumbers } from '../../../kubernetes/client/write-status.ts';
import { isOpen, isSuspending } from '../../../kubernetes/objects/healing-action.ts';
import { takesFields } from '../../../kubernetes/objects/helm-fields.ts';
import { updateConcurrency } from '../../incidents/concurrency.ts';
import { evidenceRow, runbookUrlIn } from '../../incidents/evidence.ts';
import { areCountsDue, countOccurrences } from '../../incidents/occurrences.ts';
import {
  type IncidentReport,
  isGivenUp,
  isSuspensionReason,
  MAX_MESSAGE,
  mergedInto,
} from '../../incidents/status.ts';
import {
  calibratedPercent,
  factAbout,
  placeText,
  suspectText,
} from '../../incidents/text/diagnosis.ts';
import { isDeployedByHelm } from '../../incidents/text/suspect.ts';
import { withReplicas } from '../detect/availability/replica-history.ts';
import { needlessRollback } from '../diagnose/assessment/stage.ts';
import { isFinding, symptomsIn } from '../diagnose/faults/cases.ts';
import { isOutage, outageStatus } from '../diagnose/faults/outages.ts';
import { isLeak } from '../diagnose/faults/problems.ts';
import { type CaseReportInput, type Headline, headlineOf, keepsReason } from './headline.ts';
import { suspensionOf } from './suspension-text.ts';

const MAX_CAUSE_SUMMARY = 1024;
const MAX_EVIDENCE_ROWS = 4;

/** Builds `status.cause` for a concurrency finding. The stored text stays while only its numbers change. */
const causeOfFinding = (
  { concurrency, deadlock, detector, summary }: Evidence,
  before: IncidentStatus['cause'],
): NonNullable<IncidentStatus['cause']> => {
  const type = deadlock?.kind === 'Cycle' ? 'CallCycle' : (concurrency?.[0]?.kind ?? detector);
  const text = summary.slice(0, MAX_CAUSE_SUMMARY);
  const isSame = before?.type === type && withoutNumbers(before.summary) === withoutNumbers(text);
  return isSame ? before : { type, summary: text };
};

/** Builds `status.cause` from a diagnosis. */
const causeOf = (diagnosis: IncidentDiagnosis) => {
  const { cause, doubt, contradiction, evidence } = diagnosis;
  if (cause === undefined || (cause.percent === 0 && doubt !== undefined))
    return { type: 'Unknown', summary: `The cause is not known: ${evidence[0]?.text ?? ''}` };
  const { name, kind } = cause;
  const suspect = suspectText(cause, calibratedPercent(diagnosis));
  const fact = factAbout(name, evidence[0]);
  if (doubt !== undefined) {
    const summary = `The cause is not confirmed. The first suspect is ${suspect}: ${fact}`;
    return { type: 'Unknown', summary };
  }
  if (contradiction !== undefined)
    return { type: kind, summary: `The cause may be ${suspect}, but ${contradiction}` };
  return {
    type: kind,
    summary: placeText(diagnosis, fact) ?? `The cause is ${suspect}: ${fact}`,
  };
};

/** If a rollback did not help, ends the message with that admission, and with how to bring the release back. */
const withNeedlessRollback = (
  message: string,
  rollback: HealingAction | undefined,
  isHelmRelease: boolean,
): string => {
  if (rollback === undefined) return message.slice(0, MAX_MESSAGE);
  const { undoCommand } = rollback.spec;
  // A `kubectl` command that changes fields would conflict with the chart, so a Helm release is deployed again instead.
  const advice =
    undoCommand === undefined || (isHelmRelease && takesFields(undoCommand))
      ? 'deploy it again'
      : `run: ${undoCommand}`;
  const admission = `; the rollback did not help, so the release was not the cause. To bring it back, ${advice}`;
  return message.slice(0, MAX_MESSAGE - admission.length) + admission;
};

/**
 * Corrects a headline by the stored status. An escalation lasts until the fault is over, or for an overdue suspension
 * until the suspension controller ends it. An Incident that has returned is Flapping in place of Open.
 */
const withHistory = (headline: Headline, before: Partial<IncidentStatus>): Headline => {
  const { reason = headline.reason, message = '', occurrences } = before;
  if (isGivenUp(before) && (headline.state !== 'Resolved' || isSuspensionReason(reason)))
    return { state: 'Escalated', reason, message };
  const hasReturned = (occurrences?.count ?? 1) > 1;
  return headline.state === 'Open' && hasReturned ? { ...headline, state: 'Flapping' } : headline;
};

/** `lastSeenAt` alone is worth a write this often. */
const LAST_SEEN_INTERVAL_MS = 300_000;

/** Counts the occurrences. Returns no fields if the new counts are not worth a write. */
const countsOf = (input: CaseReportInput, isWrittenAnyway: boolean) => {
  const { incident, incidentCase, containers, workloadActions: actions, nowMs } = input;
  const showing = (incidentCase?.symptoms ?? []).flatMap(({ subject }) =>
    containers.filter(
      ({ pod, container }) => pod.uid === subject.pod.uid && container.name === subject.container,
    ),
  );
  const hasOutage = incidentCase?.symptoms.some(isOutage) === true;
  const counts = countOccurrences({
    incident,
    containers,
    showing,
    isShowing: hasOutage,
    actions,
    nowMs,
  });
  const before = incident.status?.occurrences;
  const lastSeenLagMs =
    Date.parse(counts.occurrences.lastSeenAt) - Date.parse(before?.lastSeenAt ?? '');
  const isDue =
    isWrittenAnyway ||
    areCountsDue(before, counts.occurrences, nowMs) ||
    lastSeenLagMs >= LAST_SEEN_INTERVAL_MS;
  return isDue ? counts : {};
};

/** Returns the message to store. The stored message stays if it is final, or if only its numbers would change. */
const messageOf = (
  headline: Headline,
  { incident, incidentCase, actions }: CaseReportInput,
): string => {
  const { state, reason, message: stored = '' } = incident.status ?? {};
  const isKept = keepsReason(incident.status) && headline.message === stored;
  const staysEscalated = isGivenUp(incident.status) && headline.state === state;
  if (isKept || staysEscalated) return stored;
  // Only the numbers differ. While an action runs or suspends deploys, new numbers are written all the same.
  const message = withNeedlessRollback(
    headline.message,
    needlessRollback(actions, incidentCase),
    isDeployedByHelm(incident.status),
  );
  const isUnchanged =
    reason === headline.reason &&
    !actions.some((each) => isOpen(each) || isSuspending(each)) &&
    withoutNumbers(stored) === withoutNumbers(message);
  return isUnchanged ? stored : message;
};

/**
 * Builds the report on an Incident that is not merged into a leak's. In the result, later fields override earlier
 * ones.
 */
const reportOfOwnFault = (input: CaseReportInput): IncidentReport => {
  const { incident, incidentCase, assessment } = input;
  const { reportedCause: diagnosis, stage, weighing, changes, deploy, unknownChanges } = assessment;
  const stored: Partial<IncidentStatus> = incident.status ?? {};
  const { namespace } = incident.metadata;
  const finding =
    incidentCase !== null && isFinding(incidentCase) ? incidentCase.symptoms[0] : null;
  const symptoms = incidentCase && symptomsIn(namespace, incidentCase);
  const concurrencyRows = symptoms?.flatMap(({ concurrency = [] }) => concurrency) ?? [];
  // Without a fault to diagnose, the diagnosis is one from an earlier pass, and the message need not agree with it.
  const hasFaultToDiagnose = weighing !== undefined;
  const shown = hasFaultToDiagnose && diagnosis ? diagnosis : null;
  const headline = withHistory(headlineOf(input, shown), stored);
  return {
    problems: input.problems,
    supersededBy: input.supersededBy,
    ...runbookUrlIn(symptoms),
    // The first evidence of an occurrence stays.
    evidence: stored.evidence ?? symptoms?.slice(0, MAX_EVIDENCE_ROWS).map(evidenceRow),
    concurrency: updateConcurrency(
      namespace,
      stored.concurrency,
      concurrencyRows,
      stage === 'settled',
    ),
    outage: withReplicas(
      outageStatus(namespace, incidentCase, input.before.outage),
      input.before.outage,
      input.availability,
    ),
    suspension: suspensionOf(input.actions, stored.gitBaseline),
    // While there is a fault, the headline decides whether the Incident is folded. Afterwards the last value stays.
    foldedInto: incidentCase === null ? input.before.foldedInto : undefined,
    ...headline,
    message: messageOf(headline, input),
    ...(diagnosis && { cause: causeOf(diagnosis) }),
    diagnosis,
    ...(weighing && { changes, deploy, unknownChanges }),
    ...(finding && { cause: causeOfFinding(finding, stored.cause) }),
    ...countsOf(input, stored.reason !== headline.reason),
  };
};

/** Builds the report on an unresolved Incident. If its symptoms follow from a leak, it is merged into the leak's Incident. */
export const caseReport = (input: CaseReportInput): IncidentReport => {
  const { incident, incidentCase, actions } = input;
  const explaining = incidentCase?.incident;
  const followsLeak =
    explaining?.metadata.namespace === incident.metadata.namespace && isLeak(explaining);
  return followsLeak && !actions.some(isOpen)
    ? mergedInto(explaining.metadata)
    : reportOfOwnFault(input);
};
