// SPDX-License-Identifier: Apache-2.0

import { DIAGNOSIS_LIMITS } from '../../api/incident-diagnosis.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { Observation } from '../../base/domain/evidence/observation.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';

/** Formats measured values as decimal text, which is how an Incident stores them. */
export const measuresText = (measures: Readonly<Record<string, number>>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(measures)
      .slice(0, 48)
      .map(([name, value]) => [name, String(value)]),
  );

/** The fields that are stored beside a sentence. */
export const observationRow = ({ type, topic, fact }: Observation) => ({
  type,
  topic: hashName('t', [topic]),
  fact: fact.slice(0, DIAGNOSIS_LIMITS.text).toWellFormed(),
});

/** Builds one row of `status.evidence`. */
export const evidenceRow = (evidence: Evidence) => ({
  quantity: evidence.quantity,
  ...(evidence.subject.workload && { workload: evidence.subject.workload.name }),
  classification: evidence.classification,
  observedAt: timeText(evidence.newestSampleMs),
  summary: evidence.summary.slice(0, 1024),
  ...(evidence.observed && observationRow(evidence.observed)),
  ...(evidence.symptom?.key !== undefined && { key: evidence.symptom.key }),
  measures: measuresText(evidence.measures),
});

/** Reads the values that {@link measuresText} has written. */
export const measuresOf = (text: Readonly<Record<string, string>>): Record<string, number> =>
  Object.fromEntries(
    Object.entries(text)
      .map(([name, value]) => [name, Number(value)] as const)
      .filter(([, value]) => Number.isFinite(value)),
  );

/** Builds `status.runbookUrl`, which outlasts its alert. */
export const runbookUrlIn = (symptoms: readonly Evidence[] | null): { runbookUrl?: string } => {
  const runbookUrl = symptoms?.map(({ symptom }) => symptom?.runbookUrl).find(Boolean);
  return runbookUrl ? { runbookUrl } : {};
};
