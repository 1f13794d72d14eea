// SPDX-License-Identifier: Apache-2.0
/** What the rest of the operator knows of a StatefulSet whose pods vote. */
import type { UnixMs } from '../runtime/clock.ts';

/** The database that the pod template of a StatefulSet shows. */
export interface RecognizedStore {
  /** What a policy would say in `quorum`. */
  readonly target: {
    readonly system: 'etcd' | 'patroni' | 'sentinel';
    readonly port?: number | undefined;
    readonly serverName?: string | undefined;
    readonly readMetrics?: boolean | undefined;
  };
  /** Patroni's name for the cluster, which several StatefulSets may share. */
  readonly scope?: string;
}

/** What one pod's metrics say of its connection to one peer, by the ids of both. */
export interface PeerSample {
  readonly podUid: string;
  readonly local: string;
  readonly remote: string;
  readonly isUp: boolean;
  readonly timeMs: UnixMs;
  /** Between which two scrapes the peer's last message came; `null`: none has. Absent: messages are not counted. */
  readonly heard?: { readonly fromMs: UnixMs; readonly toMs: UnixMs } | null;
  /** Bytes a second of keep-alives from all its peers together. Absent: not known. */
  readonly pulse?: number;
  /** The same a little earlier, over other keep-alives. */
  readonly pulseBefore?: number | undefined;
}

/** A member, with all that a span may call it by. */
export interface CalledPod {
  readonly podUid: string;
  readonly name: string;
  readonly ips: readonly string[];
}

/** What became of the last calls from one member to another, where all ended alike. */
export interface PeerCall {
  readonly from: string;
  readonly to: string;
  /** `unanswered`: the callee served them, and the caller failed. `lost`: the callee tells nothing of them. */
  readonly fate: 'answered' | 'unanswered' | 'lost';
  readonly timeMs: UnixMs;
}

/** How a group stands. Members go by the names of their pods. */
export interface GroupStanding {
  /** Verdict and what it means, for people. */
  readonly text: string;
  /** Healthy, steadily and at the newest look; with `allowWithoutFailover`, also if it only could not fail over. */
  readonly isCalm: boolean;
  /** Missing: nobody is known to lead. */
  readonly leader?: string | undefined;
  /** Empty: not known. */
  readonly voters: readonly string[];
  /** `null`: the operator cannot tell. */
  readonly serving: readonly string[] | null;
  /** Present where one primary has replicas, so that no majority of the members confirms a write. */
  readonly replication?: ReplicationStanding | undefined;
}

/** What else keeps the pods of a primary and its replicas from being stopped. */
export interface ReplicationStanding {
  /** Pods that must stay Ready, in place of a majority. */
  readonly minReady: number;
  /** The synchronous standbys. */
  readonly synchronous: readonly string[];
  /** Members that are empty after a restart. As primary, such a member then empties its replicas too. */
  readonly withoutPersistence: readonly string[];
  /** How a user hands over, and what that can lose. */
  readonly handover?: { readonly command: string; readonly loses: string } | undefined;
  /** Why the database would not replace its primary. */
  readonly noFailover?: string | undefined;
  /** False: `moveLeader` never sends a handover to this database. */
  readonly canMoveLeader: boolean;
  /** The recorded transfers after which the primary was another. */
  readonly handovers?: readonly { readonly from: string; readonly atMs: UnixMs }[] | undefined;
}

/** Finds a group by the uid of its workload; `undefined`: no policy calls it one. */
export type GroupLookup = (workloadUid: string) => GroupStanding | undefined;
