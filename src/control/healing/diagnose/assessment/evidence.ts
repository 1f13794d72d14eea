// SPDX-License-Identifier: Apache-2.0
/** Builds `status.diagnosis.evidence`: first the signs that point to the cause, then the symptoms that add to them. */

import {
  type IncidentDiagnosis,
  DIAGNOSIS_LIMITS as MAX,
} from '../../../../api/incident-diagnosis.ts';
import type { Sign, Suspect } from '../../../../base/domain/diagnosis/disturbance.ts';
import { type Evidence, observationIn } from '../../../../base/domain/evidence/evidence.ts';
import { asClause } from '../../../../base/domain/text/format.ts';
import { observationRow } from '../../../incidents/evidence.ts';

type Row = IncidentDiagnosis['evidence'][number];

/** Turns a text into a clause that fits into a field of the status. */
export const clause = (text: string): string => asClause(text).slice(0, MAX.text).toWellFormed();

const rowOf = ({ text, observed, traceIds }: Sign): Row => ({
  text: clause(text),
  ...(observed && { subject: observed.subject.slice(0, MAX.name), ...observationRow(observed) }),
  ...(observed?.brief && { brief: clause(observed.brief) }),
  traceIds: traceIds.slice(0, MAX.traces),
});

/** Returns the same key for two rows that differ only in their measured values. */
export const identityOf = ({ subject, type, topic, text }: Row): string =>
  topic === undefined ? text : `${subject} ${type} ${topic}`;

/** Keeps the first row with each key, and at most `max` rows. */
export const uniqueBy = <T>(rows: readonly T[], keyOf: (row: T) => string, max: number): T[] =>
  [...Map.groupBy(rows, keyOf).values()].flatMap((same) => same.slice(0, 1)).slice(0, max);

/** Returns whether another symptom, or a sign of the cause, already says what this symptom says. */
const isRepeated = (
  symptom: Evidence,
  symptoms: readonly Evidence[],
  causeSigns: readonly Sign[],
): boolean => {
  // If the workload's release is reported for its errors, that symptom already has the error rate.
  if (symptom.detector === 'ErrorRate')
    return symptoms.some(
      (each) =>
        each.detector === 'RolloutRegression' &&
        each.classification === 'errors' &&
        each.subject.workload?.uid === symptom.subject.workload?.uid,
    );
  if (symptom.detector !== 'SlowQuery') return false;
  // The database and its client report the same statement.
  const { topic } = observationIn(symptom);
  return causeSigns.some(({ observed }) => observed?.topic === topic);
};

export const evidenceFor = (cause: Suspect | undefined, symptoms: readonly Evidence[]): Row[] => {
  // One row is left free, so that a symptom is shown however many signs the cause has.
  const causeSigns = cause?.signs.slice(0, MAX.signs - 1) ?? [];
  // The advice refers to the slow statement, so the limit on rows must not drop it.
  const priorityOf = ({ detector }: Evidence): number =>
    Number(cause?.kind === 'SlowQuery' && detector === 'SlowQuery');
  const symptomSigns = symptoms
    .filter((symptom) => !isRepeated(symptom, symptoms, causeSigns))
    .toSorted((a, b) => priorityOf(b) - priorityOf(a))
    .map((symptom) => ({
      text: symptom.summary,
      observed: observationIn(symptom),
      traceIds: symptom.symptom?.traceIds ?? [],
    }));
  return uniqueBy([...causeSigns, ...symptomSigns].map(rowOf), identityOf, MAX.signs);
};

/**
 * Adds the cause's error, or else its response status, to the evidence of a held diagnosis. A cause can be proven, and
 * so be held, before enough spans have shown the error.
 */
export const withError = (
  held: IncidentDiagnosis,
  current: IncidentDiagnosis,
): IncidentDiagnosis => {
  const causeName = held.cause?.name;
  if (causeName !== current.cause?.name) return held;
  const rows = [...held.evidence, ...current.evidence].filter(
    ({ subject }) => subject === causeName,
  );
  const errorRow =
    rows.find(({ type }) => type === 'Error') ?? rows.find(({ type }) => type === 'Status');
  // The held rows were searched first, so a row that the held diagnosis already has is not added again.
  if (errorRow === undefined || held.evidence.includes(errorRow)) return held;
  return { ...held, evidence: [...held.evidence.slice(0, MAX.signs - 1), errorRow] };
};
