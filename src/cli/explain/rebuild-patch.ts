// SPDX-License-Identifier: Apache-2.0
/** Builds the patch that an Incident leaves out, from the revisions that the user may read. */
import type { IncidentSource } from '../../api/incident-source.ts';
import { workloadKind } from '../../base/domain/cluster/workload-kinds.ts';
import { revisionsOf } from '../../control/healing/diagnose/release/revisions.ts';
import { patchBack } from '../../control/healing/source/template-changes.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';

/** @returns the patch, or why there is none */
export const rebuildPatch = async (
  cluster: Cluster,
  workload: unknown,
  { goodTemplateHash, templateHash }: IncidentSource,
): Promise<Pick<IncidentSource, 'patch'> & { readonly patchMissing?: string }> => {
  if (goodTemplateHash === undefined) return {};
  const resource = workloadKind(textAt(workload, 'kind'))?.revisions ?? 'replicasets';
  const { namespace } = cluster;
  const { items, missing } = await cluster.list({
    type: { ...BUILT_IN.replicaSets, resource },
    namespace,
  });
  const revisions = revisionsOf(items, textAt(workload, 'uid'));
  const [good, bad] = [goodTemplateHash, templateHash].map((wanted) =>
    revisions.find(({ hash }) => hash === wanted),
  );
  if (good && bad) return { patch: JSON.stringify(patchBack(good, bad)) };
  const why =
    missing ||
    `${textAt(workload, 'name')} no longer has both revisions, so take the values from Git`;
  return {
    patchMissing: `The patch has values of variables or arguments, which are read from the ${resource} in ${namespace}: ${why}`,
  };
};
