// SPDX-License-Identifier: Apache-2.0
import type { Incident } from '../../api/incident.ts';
import type { OpenFault } from '../../base/domain/diagnosis/open-fault.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { measuresOf } from './evidence.ts';
import { symptomUidOf } from './new-incident.ts';

const faultsOf = oncePer((incident: Incident): readonly OpenFault[] => {
  const { metadata, spec, status } = incident;
  const { since, subject } = spec;
  if (since === undefined || status?.state === 'Resolved') return [];
  const { count = 1, lastOccurredAt = since } = status?.occurrences ?? {};
  const rows = status?.evidence ?? [];
  const workloadUid = symptomUidOf(incident);
  const name = workloadUid === subject.workload.uid ? subject.workload.name : rows[0]?.workload;
  return rows
    .filter((row) => row.workload === name)
    .map(({ quantity, classification, summary, fact, key, measures }, row) => ({
      id: `${metadata.uid}/${count}/${row}`,
      namespace: metadata.namespace,
      workloadUid,
      quantity,
      classification,
      summary: fact ?? summary,
      key,
      sinceMs: Date.parse(count > 1 ? lastOccurredAt : since),
      measures: measuresOf(measures),
    }));
});

/** Lists the symptoms that open Incidents record of their own workloads. */
export const openFaults = oncePer((incidents: readonly Incident[]): readonly OpenFault[] =>
  incidents.flatMap(faultsOf),
);
