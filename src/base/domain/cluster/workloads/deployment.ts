// SPDX-License-Identifier: Apache-2.0
import { REPLICAS, type WorkloadKind } from './workload-kind.ts';

export const DEPLOYMENTS = {
  group: 'apps',
  version: 'v1',
  resource: 'deployments',
  kind: 'Deployment',
  shortName: 'deploy',
  namespaced: true,
  counts: REPLICAS,
  revisions: 'replicasets',
  podIdentity: 'none',
  undo: 'template',
} as const satisfies WorkloadKind;
