// SPDX-License-Identifier: Apache-2.0
/**
 * The interface between the quorum controller and a database whose members vote, such as etcd. An adapter connects only
 * to the address that it is given: it follows no redirect, and no URL that a member advertises. Its promises never
 * reject, and it never sends a change twice.
 */

/** A member, as the database writes it in its metrics. For etcd: lower-case hexadecimal without leading zeros. */
export type MemberId = string;

/** The address of one member. */
export interface MemberAddress {
  /** The IP address of its pod. */
  readonly host: string;
  readonly port: number;
  /** The name that its certificate must hold, where there is TLS. */
  readonly serverName: string;
}

/** The credentials for the members. Certificates and keys are PEM. */
export interface GroupAccess {
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
  /** The user is empty where the database has a default one. */
  readonly login?: Login;
  /** For the processes that watch the members, such as Sentinels, if they have a login of their own. */
  readonly watcherLogin?: Login;
  /** For PostgreSQL itself, where `login` is that of Patroni. */
  readonly sqlLogin?: SqlLogin;
}

export interface SqlLogin extends Login {
  readonly database: string;
  /** With it, the server must offer TLS and a certificate that this authority has signed. */
  readonly ca?: string;
}

interface Login {
  readonly user: string;
  readonly password: string;
}

/**
 * The result of a read from a member.
 * - `closed`: the host refused the connection, so the network works and the process does not.
 * - `silent`: no response came in time.
 * - `failed`: the response was an error, or could not be understood.
 */
export type Answer<T> =
  | { readonly kind: 'ok'; readonly value: T }
  | { readonly kind: 'closed' | 'silent' | 'failed'; readonly reason: string };

/** The outcome of a change. `refused` guarantees that nothing changed. After `unknown`, read the group again. */
export type ChangeOutcome =
  { readonly kind: 'ok' } | { readonly kind: 'refused' | 'unknown'; readonly reason: string };

/** One member's own view of the group. A member that is cut off from the others still reports one. */
export interface MemberView {
  readonly clusterId: string;
  readonly id: MemberId;
  /** Absent while the member knows of no leader. */
  readonly leader?: MemberId;
  readonly term: bigint;
  readonly commitIndex: bigint;
  readonly appliedIndex: bigint;
  /** The version of the database, such as `3.5.21`, if the member reports it. */
  readonly version?: string | undefined;
}

/** Who belongs to the group. */
export interface Membership {
  readonly clusterId: string;
  readonly members: readonly {
    readonly id: MemberId;
    /** An adapter leaves it empty for a member that has never started. */
    readonly name: string;
    /** Set where the empty name was replaced by that of the member's pod, or by a placeholder. */
    readonly isUnstarted?: true;
    readonly isLearner: boolean;
    /** Where the member's peers reach it. The operator never connects there, and only passes these back to the database. */
    readonly peerUrls?: readonly string[];
  }[];
}

/** Proves that the group has a quorum: a majority has confirmed a read that began after our request. */
export interface CommitProof {
  readonly clusterId: string;
  readonly by: MemberId;
  readonly term: bigint;
}

/** What one member's metrics say of its peers. */
export interface PeerMetrics {
  readonly peers: readonly {
    readonly local: MemberId;
    readonly remote: MemberId;
    readonly isUp: boolean;
  }[];
  /** The bytes received since the member started, by sender. Heartbeats count as from member 0. */
  readonly received: ReadonlyMap<MemberId, number>;
}

/** The preconditions of a change. The adapter checks them just before it sends the change, and refuses if one fails. */
export interface Expected {
  readonly clusterId: string;
  /** The member at the given address must have this id, and must be the leader. */
  readonly leader: MemberId;
  readonly term: bigint;
  readonly voters: readonly MemberId[];
}

/**
 * One step in a change of the membership. A member is never added as a voter, because an undetected network partition
 * would then cost the majority. `wake` sends a learner a log entry that changes nothing, and is safe to repeat.
 */
export type MemberChange =
  | { readonly kind: 'remove' | 'promote' | 'wake'; readonly id: MemberId }
  | { readonly kind: 'addLearner'; readonly peerUrls: readonly string[] };

/** The client for one kind of database. Every call ends when its signal aborts. */
export interface QuorumAdapter {
  view(at: MemberAddress, signal: AbortSignal): Promise<Answer<MemberView>>;
  /** `local` reads what the member has stored. `agreed` succeeds only if a majority confirms it. */
  membership(
    at: MemberAddress,
    read: 'local' | 'agreed',
    signal: AbortSignal,
  ): Promise<Answer<Membership>>;
  /** Writes nothing. */
  proveCommit(at: MemberAddress, signal: AbortSignal): Promise<Answer<CommitProof>>;
  peerMetrics?(at: MemberAddress, signal: AbortSignal): Promise<Answer<PeerMetrics>>;
  moveLeader(
    at: MemberAddress,
    to: MemberId,
    expected: Expected,
    signal: AbortSignal,
  ): Promise<ChangeOutcome>;
  /**
   * Refuses to remove the leader, and refuses any change while another member is a learner. Absent if only the
   * database's owner may change the members.
   */
  changeMembers?(
    at: MemberAddress,
    change: MemberChange,
    expected: Expected,
    signal: AbortSignal,
  ): Promise<ChangeOutcome>;
  /** Ends its connections. */
  close(): void;
}
