// SPDX-License-Identifier: Apache-2.0

import type { TrackRecordReport } from '../../console/model/track-record.ts';
import { faultsText } from '../../console/views/faults.ts';
import { PARSERS } from '../../console/views/objects.ts';
import { trackRecordReport } from '../../console/views/track-record.ts';
import { hasResource } from '../../kubernetes/client/discovery.ts';
import type { KubeObject, ResourceType } from '../../kubernetes/client/resource.ts';
import { expectNamespace } from '../cluster.ts';
import { KINDS } from '../kinds.ts';
import type { Asked } from '../subcommand.ts';

export interface Report extends TrackRecordReport {
  /** `null`: all. */
  readonly namespace: string | null;
  /** The number of faults and their time to recovery, in sentences; empty without Incidents. */
  readonly faults: string;
  readonly missing: readonly string[];
}

/** Reads the track record with the caller's permissions. */
export const readReport = async (asked: Asked): Promise<Report> => {
  const cluster = await asked.cluster();
  const { allNamespaces, program } = asked;
  const scope = allNamespaces ? {} : { namespace: cluster.namespace };
  const missing: string[] = [];
  const read = async <T>(type: ResourceType, parse: (raw: KubeObject) => readonly T[]) => {
    const listed = await cluster.list({ type, ...scope });
    const parsed = listed.items.flatMap((raw) => parse(raw));
    if (listed.missing !== '') missing.push(listed.missing);
    if (parsed.length < listed.items.length)
      missing.push(`some ${type.kind} objects: upgrade this plugin to the version of the operator`);
    return parsed;
  };
  const [records, incidents, actions, approvals, policies, ofCluster] = await Promise.all([
    read(KINDS.trackRecords, PARSERS.trackRecords),
    read(KINDS.incidents, PARSERS.incidents),
    read(KINDS.actions, PARSERS.actions),
    read(KINDS.approvals, PARSERS.approvals),
    read(KINDS.policies, (raw) => [raw]),
    // A tenant may not read these, and could not edit them either.
    cluster.list({ type: KINDS.clusterPolicies }),
  ]);
  if (records.length === 0) {
    if (!allNamespaces) await expectNamespace(cluster);
    if ((await hasResource(cluster.transport, KINDS.trackRecords)) === false)
      missing.push(
        `the stored totals, because the CRD of TrackRecord is not installed: see ${program} doctor`,
      );
  }
  const totals = trackRecordReport({
    records,
    incidents,
    actions,
    approvals,
    policies: [...ofCluster.items, ...policies],
    hasAllNamespaces: allNamespaces,
    isComplete: missing.length === 0,
    nowMs: asked.now,
  });
  return {
    namespace: scope.namespace ?? null,
    ...totals,
    faults: faultsText(incidents),
    missing: missing.sort(),
  };
};
