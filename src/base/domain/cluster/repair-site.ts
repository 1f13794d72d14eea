// SPDX-License-Identifier: Apache-2.0
/** What Kubernetes says of the pods, volumes and nodes that a repair of a group would touch. */

/** On a pod: its etcd starts as a group of one. The pod's template hands it on as `ETCD_FORCE_NEW_CLUSTER`. */
export const FORCE = 'homeostat.dev/force-new-cluster';

/** The ConfigMap from which the pods of a StatefulSet learn whom to join. */
export const joinMapOf = (statefulSet: string): string => `${statefulSet}-join`;

/** One member's part of it. */
export interface Lodging {
  readonly name: string;
  /** `null`: there is none, or it is being deleted. */
  readonly pod: {
    readonly uid: string;
    readonly isForced: boolean;
    /** The container of etcd, and another name for the image that it runs; empty: not known. */
    readonly container: number;
    readonly sameImage: string;
    readonly annotations: Readonly<Record<string, string>>;
    readonly resourceVersion: string;
  } | null;
  readonly isFenced: boolean;
  readonly claims: readonly {
    readonly name: string;
    /** Empty: there is none. */
    readonly uid: string;
    readonly isDeleting: boolean;
    /** Empty: it is not bound. */
    readonly volume: string;
    readonly isRetained: boolean;
  }[];
}

/** All of it, read live. */
export interface RepairSite {
  /** The controller of the StatefulSet; `null`: it has none. */
  readonly owner: string | null;
  /** What the StatefulSet lacks for the repair; `null`: nothing. */
  readonly lack: string | null;
  /** The entries `NAME=URL` with which a pod would join now. */
  readonly announced: readonly string[];
  readonly lodgings: readonly Lodging[];
}
