// SPDX-License-Identifier: Apache-2.0
/** One probe of a primary and its replicas, in terms that no database owns. Members go by the names of their pods. */

/** What one member claims, and what others claim about it. A field that is absent is not known. */
export interface MemberReport {
  readonly name: string;
  /**
   * `closed`: it has no process. `silent`: nothing came in time. `failed`: it refused the credentials, runs an
   * unknown version or sent nonsense, which voids the whole probe.
   */
  readonly answer: 'ok' | 'closed' | 'silent' | 'failed';
  /** What is wrong with it, and what to do. Free of positions and times, because each change is written. */
  readonly note?: string | undefined;
  /** Absent while its server does not run. A member that is not `ok` has one only if it is seen in another way. */
  readonly role?: 'primary' | 'replica' | undefined;
  /** It acts or is labeled as primary, and provably is not the result of a newer failover than the named primary. */
  readonly isReplaced?: boolean | undefined;
  /** The database is starting or stopping it, or copying the data to it. */
  readonly isBusy?: boolean | undefined;
  /** Its agent reports that its server takes no queries. */
  readonly isDown?: boolean | undefined;
  /** Its server was told to shut down or restart, and has not finished. */
  readonly isStopping?: boolean | undefined;
  /** Changes whenever its server starts. */
  readonly runId?: string | undefined;
  /** Bytes of the log that a primary has written, or a replica received. */
  readonly position?: bigint | undefined;
  /** Bytes of the log that a replica has applied, if that can be less. */
  readonly applied?: bigint | undefined;
  /** A replica claims a connection to the named primary. The claim can outlast a partition by a minute. */
  readonly isConnected?: boolean | undefined;
  /** The named primary claims a connection to it, which can be just as outdated. */
  readonly isListed?: boolean | undefined;
  /** The primary acknowledges no write that this replica lacks. */
  readonly isSynchronous?: boolean | undefined;
  /** False: its settings forbid promoting it. */
  readonly mayLead?: boolean | undefined;
  /** Whether it reaches the store that holds the lease, where there is one. */
  readonly reachesStore?: boolean | undefined;
  /** Members that it reaches, and does not reach, by checks of its own that are a few seconds old at most. */
  readonly reaches?: readonly string[] | undefined;
  readonly misses?: readonly string[] | undefined;
  /** False: it is empty after a restart. */
  readonly isPersistent?: boolean | undefined;
  /** It has the setting by which Homeostat makes it refuse writes. */
  readonly isFenced?: boolean | undefined;
  /** As a primary, it has fewer replicas than its own settings require. */
  readonly refusesWrites?: boolean | undefined;
  /** Why clients cannot write to it as the primary, for that or any other reason. */
  readonly writeRefusal?: string | undefined;
  /** Why they may be unable to. It changes no verdict. */
  readonly writeDoubt?: string | undefined;
  /**
   * For a primary: what was seen that is not accounted for, and what a handover from it, or a fence, could therefore
   * cost. Either then needs approval. Free of positions and times, because an approval is for exactly this text.
   */
  readonly atStake?: string | undefined;
}

/** Who is the primary according to those who must agree: the store of the lease, or a majority of the watchers. */
export type Authority =
  /** `term` differs after each change of the primary. */
  | { readonly kind: 'named'; readonly name: string; readonly term: bigint }
  /** They agree that there is none, or name one that is no pod of the group and that they cannot reach. */
  | { readonly kind: 'vacant' }
  /** The operator hears too few of them, or they differ. */
  | { readonly kind: 'unknown'; readonly reason: string };

/** How the database changes its primary on request. */
export interface Handover {
  /** `lossless`: no acknowledged write can be lost. `risky`: the last ones can. `manual`: Homeostat never sends it. */
  readonly safety: 'lossless' | 'risky' | 'manual';
  /** Who may succeed: the replica that the request names, a synchronous one that it names, or the database's choice. */
  readonly successor: 'named' | 'synchronous' | 'chosen';
}

/** A setting with which the database can lose acknowledged writes, or fail to replace its primary. */
export interface DataRisk {
  readonly setting: string;
  /** What can be lost and when, and what to set instead. */
  readonly message: string;
}

/** What an adapter makes of the answers of one group. */
export interface ReplicationProbe {
  /** One for each pod. */
  readonly members: readonly MemberReport[];
  readonly authority: Authority;
  /** Why nothing here can be believed, such as pods of two clusters, and what to do. */
  readonly doubt?: string | undefined;
  /** Why the database must be left to itself: its own failover is running or scheduled, or it is paused. */
  readonly inProgress?: string | undefined;
  /** Why it could not replace its primary if the primary's pod were lost now, or cannot now that it is. */
  readonly cannotFailOver?: string | undefined;
  /** Why a failover would not happen, or may fail, by a choice of its administrator. It changes no verdict. */
  readonly failoverObstacle?: { readonly isCertain: boolean; readonly message: string } | undefined;
  /** How long it may take to replace a lost primary, by its own timers. */
  readonly failoverMs?: number | undefined;
  /** If the primary is lost, the timer that starts its own failover has not run out. */
  readonly isFailoverDue?: boolean | undefined;
  /** Says that the primary has recently come back without its data. */
  readonly dataLoss?: string | undefined;
  /** Pods that must stay Ready for it to serve and to keep the votes for a failover. */
  readonly minReady: number;
  readonly handover: Handover;
  readonly risks: readonly DataRisk[];
}

/**
 * What several probes show of a member.
 * - `Primary`: it is named, and acts as one. `Replaced`: it acts or is labeled as one, and is not named.
 * - `CaughtUp`: it has just passed a position of the primary. `Lagging`: it advances, but late.
 * - `Cut`: nothing reaches it from the primary, although a connection is claimed, or a check of its own fails.
 * - `Stuck`: its connection was closed while it kept up, so the network worked. `Disconnected`: it has none, for unknown reasons.
 */
export type MemberCondition =
  | 'Primary'
  | 'Replaced'
  | 'CaughtUp'
  | 'Lagging'
  | 'Cut'
  | 'Stuck'
  | 'Disconnected'
  | 'Busy'
  | 'Unknown';
