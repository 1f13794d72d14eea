// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps the text of logs, probes, spans and alerts out of Incidents, if a namespace or workload is marked with `no-log-quotes`. The
 * class of an error is still reported.
 */

import type { IncidentInvestigation } from '../../../../api/incident-investigation.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { forbidsLogQuotes, type Marks } from '../../../../base/domain/cluster/marks.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { hasQuote, withoutQuotes } from '../../../../base/domain/telemetry/quotation.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';

type State = Pick<ClusterState, 'allWorkloads' | 'podsOf' | 'runsOf'> & {
  namespace(name: string): { readonly labels: Marks; readonly annotations: Marks } | undefined;
};

/** Whether the text that the pods of a workload print is withheld. */
export type Withholds = (workload: Pick<WorkloadRef, 'kind' | 'namespace' | 'name'>) => boolean;

/**
 * Builds the test for the mark on a workload, its namespace or its pods. A namespace that has not been seen counts as
 * marked, to be safe. Pods are checked because a Job's annotations are not watched.
 */
export const withholdsIn =
  (state: State): Withholds =>
  ({ kind, namespace, name }) => {
    const namespaceFacts = state.namespace(namespace);
    if (namespaceFacts === undefined || forbidsLogQuotes(namespaceFacts)) return true;
    const workload = state
      .allWorkloads(namespace)
      .find(({ ref }) => ref.kind === kind && ref.name === name);
    if (workload === undefined) return false;
    const jobs = isBatch(workload.ref) ? (state.runsOf(workload.ref) ?? []) : [];
    const pods = [workload.ref, ...jobs]
      .flatMap(({ uid }) => state.podsOf(uid))
      .map(({ facts }) => facts);
    return [workload, ...pods].some(forbidsLogQuotes);
  };

/** Call it on all evidence that comes from the analysis. */
export const withheldEvidence = (evidence: Evidence, withholds: Withholds): Evidence => {
  const { workload } = evidence.subject;
  const isWithheld = workload !== null && hasQuote(evidence.summary) && withholds(workload);
  return isWithheld ? withoutQuotes(evidence) : evidence;
};

/**
 * Removes the quoted lines and probe outputs that must be withheld. A backend's log may repeat what its client has
 * sent, so the mark of the Incident's subject withholds the text of its backends too.
 */
export const withoutWithheldText = (
  investigation: IncidentInvestigation,
  subject: WorkloadRef,
  withholds: Withholds,
): IncidentInvestigation => {
  const isWithheld = (workload: string): boolean => {
    const [kind = '', name = ''] = workload.split('/');
    return withholds(subject) || withholds({ kind, namespace: subject.namespace, name });
  };
  return {
    ...investigation,
    errors: investigation.errors.map((row) => {
      const { line, ...rest } = row;
      return line !== undefined && isWithheld(row.workload) ? rest : row;
    }),
    ...(investigation.workers && {
      workers: investigation.workers.map((row) => {
        const { line, ...rest } = row;
        return line !== undefined && isWithheld(row.workload) ? rest : row;
      }),
    }),
    probes: investigation.probes.map((row) => {
      const { output, ...rest } = row;
      return output !== undefined && isWithheld(row.workload) ? rest : row;
    }),
  };
};
