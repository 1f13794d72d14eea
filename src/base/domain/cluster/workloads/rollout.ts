// SPDX-License-Identifier: Apache-2.0
import { REPLICAS, type WorkloadKind } from './workload-kind.ts';

export const ROLLOUTS = {
  group: 'argoproj.io',
  version: 'v1alpha1',
  resource: 'rollouts',
  kind: 'Rollout',
  shortName: 'ro',
  namespaced: true,
  counts: REPLICAS,
  revisions: 'replicasets',
  podIdentity: 'none',
  undo: 'abort',
} as const satisfies WorkloadKind;
