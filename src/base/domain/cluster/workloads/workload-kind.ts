// SPDX-License-Identifier: Apache-2.0

/** What healing needs to know about one kind of workload. To add one, list it in ../workload-kinds.ts. */
export interface WorkloadKind {
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  readonly kind: string;
  /** As kubectl accepts it. */
  readonly shortName?: string;
  readonly namespaced: true;
  /** The path of each number of pods. */
  readonly counts: Readonly<Record<'desired' | 'present' | 'ready' | 'updated', readonly string[]>>;
  /** Where it keeps its previous templates. Without ReplicaSets, it owns its pods directly. */
  readonly revisions: 'replicasets' | 'controllerrevisions';
  /** What a replacement has in common with the pod that it replaces. */
  readonly podIdentity: 'none' | 'ordinal' | 'node';
  /** `template`: the previous one is written back. `abort`: so too, but an update in progress is aborted. */
  readonly undo: 'template' | 'abort';
}

export const REPLICAS: WorkloadKind['counts'] = {
  desired: ['spec', 'replicas'],
  present: ['status', 'replicas'],
  ready: ['status', 'readyReplicas'],
  updated: ['status', 'updatedReplicas'],
};
