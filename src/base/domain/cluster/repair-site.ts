// SPDX-License-Identifier: Apache-2.0
/** The state of the pods, volumes and nodes that the repair of an etcd group would touch, as read from Kubernetes. */

/** Pod annotation that makes etcd start as a new group of one. The pod template passes it on as `ETCD_FORCE_NEW_CLUSTER`. */
export const FORCE = 'homeostat.dev/force-new-cluster';

/** Returns the name of the ConfigMap from which the pods of a StatefulSet learn which members to join. */
export const joinMapOf = (statefulSet: string): string => `${statefulSet}-join`;

/** The pod and the volumes of one member. */
export interface MemberStorage {
  readonly name: string;
  /** `null` if the member has no pod, or if its pod is being deleted. */
  readonly pod: {
    readonly uid: string;
    /** The pod has the annotation {@link FORCE}. */
    readonly isForced: boolean;
    /** The index of the etcd container. */
    readonly container: number;
    /** Another name for that container's image, or empty if unknown. Setting it restarts only that container. */
    readonly sameImage: string;
    readonly annotations: Readonly<Record<string, string>>;
    readonly resourceVersion: string;
  } | null;
  /** The member's nodes have the taint `node.kubernetes.io/out-of-service`. */
  readonly isFenced: boolean;
  readonly claims: readonly {
    readonly name: string;
    /** Empty if the claim does not exist. */
    readonly uid: string;
    readonly isDeleting: boolean;
    /** Empty if the claim is not bound. */
    readonly volume: string;
    readonly isRetained: boolean;
  }[];
}

/** The state of the whole group, read from the API server and not from a cache. */
export interface RepairSite {
  /** The controller of the StatefulSet; `null`: it has none. */
  readonly owner: string | null;
  /** What the StatefulSet lacks for a repair, or `null` if it has everything. */
  readonly lack: string | null;
  /** The entries `NAME=URL` with which a pod would join now. */
  readonly announced: readonly string[];
  readonly lodgings: readonly MemberStorage[];
}
