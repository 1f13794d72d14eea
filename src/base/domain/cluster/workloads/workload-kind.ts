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
  /** Where the object has each count of pods, as a path of fields. */
  readonly counts: Readonly<Record<'desired' | 'present' | 'ready' | 'updated', readonly string[]>>;
  /** Where the kind keeps its previous templates. A kind without ReplicaSets owns its pods directly. */
  readonly revisions: 'replicasets' | 'controllerrevisions';
  /** What a replacement has in common with the pod that it replaces. */
  readonly podIdentity: 'none' | 'ordinal' | 'node';
  /** How a rollback works. `template` writes the previous template back. `abort` also aborts an update in progress. */
  readonly undo: 'template' | 'abort';
}

/** The paths of the pod counts in every kind that has `spec.replicas`. */
export const REPLICAS: WorkloadKind['counts'] = {
  desired: ['spec', 'replicas'],
  present: ['status', 'replicas'],
  ready: ['status', 'readyReplicas'],
  updated: ['status', 'updatedReplicas'],
};
