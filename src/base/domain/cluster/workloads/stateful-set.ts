// SPDX-License-Identifier: Apache-2.0
import { REPLICAS, type WorkloadKind } from './workload-kind.ts';

export const STATEFUL_SETS = {
  group: 'apps',
  version: 'v1',
  resource: 'statefulsets',
  kind: 'StatefulSet',
  shortName: 'sts',
  namespaced: true,
  counts: REPLICAS,
  revisions: 'controllerrevisions',
  podIdentity: 'ordinal',
  undo: 'template',
} as const satisfies WorkloadKind;
