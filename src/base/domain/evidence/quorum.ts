// SPDX-License-Identifier: Apache-2.0
// What the operator asks of a database whose members vote. An adapter speaks to the address that it is given and to no
// other: it follows no redirect and no URL that a member advertises. It never rejects, and never sends a change twice.

/** A member, as the database writes it in its metrics. For etcd: lower-case hexadecimal without leading zeros. */
export type MemberId = string;

/** Where one member is asked. */
export interface MemberAddress {
  /** The IP address of its pod. */
  readonly host: string;
  readonly port: number;
  /** The name that its certificate must hold, where there is TLS. */
  readonly serverName: string;
}

/** How the members let us in. Certificates and keys are PEM. */
export interface GroupAccess {
  readonly tls?: { readonly ca: string; readonly cert?: string; readonly key?: string };
  /** The user is empty where the database has a default one. */
  readonly login?: Login;
  /** For the watchers beside the members, if they have a login of their own. */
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
 * The answer to a question. `closed`: the host refused the connection, so the network works and the process does not.
 * `silent`: nothing came in time. `failed`: something answered, with an error or with nonsense.
 */
export type Answer<T> =
  | { readonly kind: 'ok'; readonly value: T }
  | { readonly kind: 'closed' | 'silent' | 'failed'; readonly reason: string };

/** What came of a change. `refused` promises that nothing changed; after `unknown` the group must be read again. */
export type ChangeOutcome =
  | { readonly kind: 'ok' }
  | { readonly kind: 'refused' | 'unknown'; readonly reason: string };

/** What one member believes. One that is cut off answers too. */
export interface MemberView {
  readonly clusterId: string;
  readonly id: MemberId;
  /** Absent while it knows of none. */
  readonly leader?: MemberId;
  readonly term: bigint;
  readonly commitIndex: bigint;
  readonly appliedIndex: bigint;
  /** Release of its program, such as `3.5.21`. Absent if it does not say. */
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
    /** Where its peers reach it. Only ever handed back to the database. */
    readonly peerUrls?: readonly string[];
  }[];
}

/** A majority has confirmed a read that began after we asked for it. */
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
  /** Bytes since its start, by sender. Keep-alives count as from member 0. */
  readonly received: ReadonlyMap<MemberId, number>;
}

/** What must still be so when a change is sent. The adapter reads it just before, and refuses otherwise. */
export interface Expected {
  readonly clusterId: string;
  /** The member at the address is this one, and leads. */
  readonly leader: MemberId;
  readonly term: bigint;
  readonly voters: readonly MemberId[];
}

/**
 * One step in a change of who belongs. Nobody is ever added as a voter: an unseen cut would then cost the majority.
 * `wake` sends a learner an entry of the log that changes nothing, and may be repeated at will.
 */
export type MemberChange =
  | { readonly kind: 'remove' | 'promote' | 'wake'; readonly id: MemberId }
  | { readonly kind: 'addLearner'; readonly peerUrls: readonly string[] };

/** One kind of database. Every call ends when its signal aborts. */
export interface QuorumAdapter {
  view(at: MemberAddress, signal: AbortSignal): Promise<Answer<MemberView>>;
  /** `local` is what the member has stored; `agreed` is answered only with a majority. */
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
  /** Refuses beside another learner, and to remove the leader. Absent: only its owner changes the members. */
  changeMembers?(
    at: MemberAddress,
    change: MemberChange,
    expected: Expected,
    signal: AbortSignal,
  ): Promise<ChangeOutcome>;
  /** Ends its connections. */
  close(): void;
}
