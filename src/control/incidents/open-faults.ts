// SPDX-License-Identifier: Apache-2.0
import type { Incident } from '../../api/incident.ts';
import { oncePer } from '../../base/domain/once-per.ts';
import type { OpenFault } from '../../base/domain/open-fault.ts';
import { workloadOfEvidence } from '../../kubernetes/objects/released-text.ts';
import { measuresOf } from './evidence.ts';

const faultsOf = oncePer(({ metadata, spec, status }: Incident): readonly OpenFault[] => {
  const { since, subject } = spec;
  if (since === undefined || status?.state === 'Resolved') return [];
  const { count = 1, lastOccurredAt = since } = status?.occurrences ?? {};
  return (status?.evidence ?? [])
    .filter((row) => workloadOfEvidence(row) === subject.workload.name)
    .map(({ quantity, classification, summary, key, measures }, row) => ({
      id: `${metadata.uid}/${count}/${row}`,
      namespace: metadata.namespace,
      workloadUid: subject.workload.uid,
      quantity,
      classification,
      summary,
      key,
      sinceMs: Date.parse(count > 1 ? lastOccurredAt : since),
      measures: measuresOf(measures),
    }));
});

/** Lists the symptoms that open Incidents record of their own workloads. */
export const openFaults = oncePer((incidents: readonly Incident[]): readonly OpenFault[] =>
  incidents.flatMap(faultsOf),
);
