// SPDX-License-Identifier: Apache-2.0
import type { AnalysisEngine } from '../../../src/analysis/engine.ts';
import type { Incident } from '../../../src/api/incident.ts';
import { incidentStatusSchema } from '../../../src/api/incident.ts';
import type { OpenFault } from '../../../src/base/domain/diagnosis/open-fault.ts';
import { beganAtMs, type Evidence } from '../../../src/base/domain/evidence/evidence.ts';
import { timeText } from '../../../src/base/domain/runtime/clock.ts';
import { evidenceRow } from '../../../src/control/incidents/evidence.ts';
import { openFaults } from '../../../src/control/incidents/open-faults.ts';

/** What a new process reads in the Incident that firing evidence has opened. */
export const recorded = (evidence: Evidence | null | undefined): readonly OpenFault[] => {
  if (evidence?.firing !== true) throw new Error(`nothing fires: ${evidence?.summary}`);
  const { pod, workload } = evidence.subject;
  const since = timeText(beganAtMs(evidence));
  const status = { state: 'Open', openedAt: since, evidence: [evidenceRow(evidence)] };
  const incident = {
    metadata: { uid: 'incident', namespace: pod.namespace },
    spec: { since, subject: { workload } },
    status: incidentStatusSchema.parse(status),
  };
  return openFaults([incident as unknown as Incident]);
};

/** All that an engine has learned. */
export const savedBy = (engine: AnalysisEngine, nowMs: number): string => {
  let piece = engine.query({ kind: 'save', cursor: null, nowMs });
  let { text } = piece;
  while (piece.cursor !== null) {
    piece = engine.query({ kind: 'save', cursor: piece.cursor, nowMs });
    text += piece.text;
  }
  return text;
};
