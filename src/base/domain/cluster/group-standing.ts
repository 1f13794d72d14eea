// SPDX-License-Identifier: Apache-2.0
/**
 * What the quorum controller shares with the rest of the operator about a group: a StatefulSet whose pods elect a
 * leader, such as etcd, Patroni or Redis with Sentinel. Also the telemetry about the links between its members.
 */
import type { UnixMs } from '../runtime/clock.ts';

/** The database that was recognized in the pod template of a StatefulSet. */
export interface RecognizedStore {
  /** What a policy would say in `quorum`. */
  readonly target: {
    readonly system: 'etcd' | 'patroni' | 'sentinel';
    readonly port?: number | undefined;
    readonly serverName?: string | undefined;
  };
  /** Patroni's name for the cluster, which several StatefulSets may share. */
  readonly scope?: string;
}

/** What one pod's metrics report about its connection to one peer. `local` and `remote` are member ids. */
export interface PeerSample {
  readonly podUid: string;
  readonly local: string;
  readonly remote: string;
  readonly isUp: boolean;
  readonly timeMs: UnixMs;
  /** The two scrapes between which the peer's last message came. `null` if none came, absent if they are not counted. */
  readonly heard?: { readonly fromMs: UnixMs; readonly toMs: UnixMs } | null;
  /** The heartbeat traffic from all peers together, in bytes per second. Absent if unknown. */
  readonly pulse?: number;
  /** The same rate for the heartbeats just before those. */
  readonly pulseBefore?: number | undefined;
}

/** A member, with the name and addresses by which a span may refer to it. */
export interface CalledPod {
  readonly podUid: string;
  readonly name: string;
  readonly ips: readonly string[];
}

/** The outcome of the last calls from one member to another, if they all had the same outcome. */
export interface PeerCall {
  readonly from: string;
  readonly to: string;
  /** `unanswered`: the callee served the calls, but the caller saw them fail. `lost`: the callee has no span for them. */
  readonly fate: 'answered' | 'unanswered' | 'lost';
  readonly timeMs: UnixMs;
}

/** The current state of a group. Members are given by the names of their pods. */
export interface GroupStanding {
  /** The verdict and what it means, for users. */
  readonly text: string;
  /** The group has been steadily healthy, up to the newest probe. With `allowWithoutFailover`, it need not be able to fail over. */
  readonly isCalm: boolean;
  /** Missing if no leader is known. */
  readonly leader?: string | undefined;
  /** Empty if unknown. */
  readonly voters: readonly string[];
  /** The members that serve clients, or `null` if unknown. */
  readonly serving: readonly string[] | null;
  /** Present for a primary with replicas, where writes are not confirmed by a majority of the members. */
  readonly replication?: ReplicationStanding | undefined;
}

/** What must also be considered before a pod of a primary or of its replicas is stopped. */
export interface ReplicationStanding {
  /** How many pods must stay Ready. This takes the place of a majority. */
  readonly minReady: number;
  /** The synchronous standbys. */
  readonly synchronous: readonly string[];
  /** The members that lose their data in a restart. If such a member is the primary, it then empties its replicas too. */
  readonly withoutPersistence: readonly string[];
  /** The command with which a user can switch the primary, and what that can lose. */
  readonly handover?: { readonly command: string; readonly loses: string } | undefined;
  /** Why the database would not replace its primary. */
  readonly noFailover?: string | undefined;
  /** False if `moveLeader` never switches the primary of this database. */
  readonly canMoveLeader: boolean;
  /** The recorded leader transfers that did change the primary. */
  readonly handovers?: readonly { readonly from: string; readonly atMs: UnixMs }[] | undefined;
}

/** Finds a group by the uid of its workload. Returns `undefined` if no policy treats the workload as a group. */
export type GroupLookup = (workloadUid: string) => GroupStanding | undefined;
