// SPDX-License-Identifier: Apache-2.0
import type { WorkloadKind } from './workload-kind.ts';

export const DAEMON_SETS = {
  group: 'apps',
  version: 'v1',
  resource: 'daemonsets',
  kind: 'DaemonSet',
  shortName: 'ds',
  namespaced: true,
  counts: {
    desired: ['status', 'desiredNumberScheduled'],
    present: ['status', 'currentNumberScheduled'],
    ready: ['status', 'numberReady'],
    updated: ['status', 'updatedNumberScheduled'],
  },
  revisions: 'controllerrevisions',
  podIdentity: 'node',
  undo: 'template',
} as const satisfies WorkloadKind;
