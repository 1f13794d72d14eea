// SPDX-License-Identifier: Apache-2.0
import { causeOf } from './cause.ts';
import { type EvidenceRow, factAbout } from './diagnosis.ts';
import { type IncidentFacts, isLeak, isOpenedByTrigger, isOwnFault } from './facts.ts';
import { exhaustionIn } from './problem.ts';
import type { Reading } from './time.ts';
import { sentence } from './words.ts';

/** A piece of evidence. One without text has the traces of what the summary says. */
export interface EvidenceText {
  readonly text: string;
  readonly traceIds: readonly string[];
}

/** Whether other lines have the same with newer values. */
const isOutdated = (
  { type, subject }: EvidenceRow,
  facts: IncidentFacts,
  hasChain: boolean,
): boolean => {
  const { diagnosis, outage, concurrency } = facts.status;
  switch (type) {
    case 'Outage':
      return subject === outage?.workload;
    case 'Crash':
    case 'OOMKill':
      return (
        subject === diagnosis?.cause?.name &&
        (['Crashing', 'OOMKilled'].includes(outage?.reason ?? '') ||
          diagnosis?.evidence[0]?.type === type)
      );
    case 'Forecast':
      return exhaustionIn(facts) !== null;
    case 'Concurrency':
      return concurrency !== undefined;
    case 'Measurement':
      return (
        subject === (diagnosis?.impact ?? facts.status.evidence?.[0])?.workload ||
        (hasChain && !!diagnosis?.chain.some(({ name }) => name === subject))
      );
    default:
      return false;
  }
};

const rowsOf = (facts: IncidentFacts): readonly EvidenceRow[] => {
  const { diagnosis, evidence = [], cause } = facts.status;
  // Without a diagnosis, the cause of a trigger's Incident is its first symptom.
  return (
    diagnosis?.evidence ??
    evidence
      .slice(isOpenedByTrigger(facts) && cause ? 1 : 0)
      .filter(({ summary }) => summary !== cause?.summary)
      .map(({ summary, workload, type }) => ({
        text: summary,
        subject: workload,
        type,
        traceIds: [],
      }))
  );
};

/** Lists the evidence that the other lines do not have, and each trace once. @param isWhole the whole cause and the chain are shown */
export const furtherEvidence = (
  facts: IncidentFacts,
  reading: Reading,
  isWhole = false,
): readonly EvidenceText[] => {
  const shown = isWhole ? causeOf(facts, reading).shown : [];
  const own = isOwnFault(facts) ? facts.spec.subject.workload.name : undefined;
  const traces = new Set<string>();
  const rows = rowsOf(facts).map((row) => {
    const isSaid = isLeak(facts) || shown.includes(row) || isOutdated(row, facts, isWhole);
    const traceIds = row.traceIds.filter((id) => !traces.has(id) && traces.add(id));
    return { text: isSaid ? '' : factAbout(own, row), traceIds };
  });
  const traceIds = rows.flatMap((row) => (row.text === '' ? row.traceIds : []));
  return [
    ...(traceIds.length === 0 ? [] : [{ text: '', traceIds }]),
    ...rows.filter(({ text }) => text !== ''),
  ];
};

/** Without a diagnosis, the cause is the first finding, and the advice may be its first remedy. */
export const saidOfFindings = ({ status }: IncidentFacts, todo: string): readonly string[] => {
  const [first] = status.diagnosis ? [] : (status.concurrency ?? []);
  return first ? [first.summary, ...first.remedies.filter((each) => sentence(each) === todo)] : [];
};
