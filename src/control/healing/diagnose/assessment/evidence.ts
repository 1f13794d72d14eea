// SPDX-License-Identifier: Apache-2.0
/** Builds `status.diagnosis.evidence`. Pure. */
import {
  type IncidentDiagnosis,
  DIAGNOSIS_LIMITS as MAX,
} from '../../../../api/incident-diagnosis.ts';
import type { Sign, Suspect } from '../../../../base/domain/diagnosis/disturbance.ts';
import { type Evidence, observationIn } from '../../../../base/domain/evidence/evidence.ts';
import { asClause } from '../../../../base/domain/text/format.ts';
import { observationRow } from '../../../incidents/evidence.ts';

type Row = IncidentDiagnosis['evidence'][number];

export const clause = (text: string): string => asClause(text).slice(0, MAX.text).toWellFormed();

const rowOf = ({ text, observed, traceIds }: Sign): Row => ({
  text: clause(text),
  ...(observed && { subject: observed.subject.slice(0, MAX.name), ...observationRow(observed) }),
  ...(observed?.brief && { brief: clause(observed.brief) }),
  traceIds: traceIds.slice(0, MAX.traces),
});

/** The same for two rows that differ only in their measured values. */
export const identityOf = ({ subject, type, topic, text }: Row): string =>
  topic === undefined ? text : `${subject} ${type} ${topic}`;

export const evidenceFor = (cause: Suspect | undefined, symptoms: readonly Evidence[]): Row[] => {
  // The advice refers to the statement, so the limit on evidence must not drop it.
  const isFirst = ({ detector }: Evidence): number =>
    Number(cause?.kind === 'SlowQuery' && detector === 'SlowQuery');
  const own = cause?.signs.slice(0, MAX.signs - 1) ?? [];
  const isRepeated = (symptom: Evidence): boolean => {
    // The comparison of a release has the same share of errors.
    if (symptom.detector === 'ErrorRate')
      return symptoms.some(
        (each) =>
          each.detector === 'RolloutRegression' &&
          each.classification === 'errors' &&
          each.subject.workload?.uid === symptom.subject.workload?.uid,
      );
    // The database and its client report the same statement.
    const { topic } = observationIn(symptom);
    return (
      symptom.detector === 'SlowQuery' && own.some(({ observed }) => observed?.topic === topic)
    );
  };
  const further = symptoms
    .filter((each) => !isRepeated(each))
    .toSorted((a, b) => isFirst(b) - isFirst(a))
    .map((each) => ({
      text: each.summary,
      observed: observationIn(each),
      traceIds: each.symptom?.traceIds ?? [],
    }));
  return [...Map.groupBy([...own, ...further].map(rowOf), identityOf).values()]
    .flatMap((same) => same.slice(0, 1))
    .slice(0, MAX.signs);
};

/** A cause can be proven, and its diagnosis held, before enough spans have shown the error. That is added later. */
export const withError = (
  held: IncidentDiagnosis,
  current: IncidentDiagnosis,
): IncidentDiagnosis => {
  const name = held.cause?.name;
  // The rows of an earlier release have no type, and may have the error already.
  if (name !== current.cause?.name || held.evidence.some(({ type }) => type === undefined))
    return held;
  const best = ['Error', 'Status']
    .flatMap((wanted) =>
      [...held.evidence, ...current.evidence].filter(({ type }) => type === wanted),
    )
    .find(({ subject }) => subject === name);
  return best === undefined || held.evidence.includes(best)
    ? held
    : { ...held, evidence: [...held.evidence.slice(0, MAX.signs - 1), best] };
};
