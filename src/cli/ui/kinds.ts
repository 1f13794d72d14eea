// SPDX-License-Identifier: Apache-2.0

import { WATCHED_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import type { Missing, WorkloadId } from '../../console/model/parts.ts';
import type { ListName } from '../../console/reader.ts';
import { BUILT_IN, type ResourceType } from '../../kubernetes/client/resource.ts';
import { KINDS } from '../kinds.ts';

/** The resource behind each list of the console. */
export const LISTED: Readonly<Record<ListName, ResourceType>> = {
  incidents: KINDS.incidents,
  actions: KINDS.actions,
  approvals: KINDS.approvals,
  policies: KINDS.policies,
  clusterPolicies: KINDS.clusterPolicies,
  holds: KINDS.holds,
  groups: KINDS.groups,
  invariants: KINDS.invariants,
  trackRecords: KINDS.trackRecords,
  namespaces: BUILT_IN.namespaces,
};

/** The resource of a workload; `undefined` for another owner of pods. */
export const workloadTypeOf = ({ kind }: WorkloadId): ResourceType | undefined =>
  WATCHED_KINDS.find((type) => type.kind === kind);

/** Says why a workload has no timeline. */
export const workloadNotFound = (workload: WorkloadId): { readonly missing: Missing } => {
  const { namespace, kind, name } = workload;
  return {
    missing: {
      what: 'the timeline',
      reason: 'NotFound',
      message: `${kind} ${name} was not found in namespace ${namespace}.`,
      command: `kubectl describe ${kind.toLowerCase()} ${name} -n ${namespace}`,
    },
  };
};
