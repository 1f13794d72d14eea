// SPDX-License-Identifier: Apache-2.0
/** Why a copy did not reach a peer. */
export type CopyDrop =
  /** No connection to the peer. */
  | 'unreachable'
  /** The queue of copies was full. */
  | 'queue'
  /** No room in the budget for bodies in flight. */
  | 'budget'
  /** The connection broke before the answer. */
  | 'lost'
  /** The peer was busy for too long. */
  | 'expired'
  /** The peer did not take it; sending it again is useless. */
  | 'refused'
  /** The sender may speak for more namespaces than the channel carries. */
  | 'oversized';

/** The kinds of answers to a request. */
type AnswerKind =
  | 'accepted'
  | 'partial'
  | 'invalid'
  | 'tooLarge'
  | 'unsupportedEncoding'
  | 'busy'
  | 'unavailable';

/** What a replica counts of the others: totals since the start of its receiver, and levels where it says so. */
export interface PeerCounters {
  /** Requests sent to the leader on behalf of a sender. */
  relayed: number;
  /** Answers of the leader to them, by kind. */
  relayAnswers: Record<AnswerKind, number>;
  /** Requests of which a copy was kept for peers. */
  copied: number;
  /** Copies that peers acknowledged. */
  copiesAcknowledged: number;
  /** Copies that did not reach a peer, by reason. */
  copiesDropped: Record<CopyDrop, number>;
  /** Requests that came from peers. */
  received: Record<'relay' | 'copy', number>;
  /** Relayed requests that were refused because this replica does not lead. */
  refusedNotLeading: number;
  /** Requests of senders that were refused because who leads is not known. */
  refusedUnknownLeader: number;
  /** Requests that were accepted while the right to answer as the leader ran out. */
  answeredTooLate: number;
  /** Requests that the leader accepted and that this standby could not take in. */
  missed: number;
  /** Connections from a peer that failed before they were secure. */
  failedHandshakes: number;
  /** Answers of peers that made no sense. */
  malformed: number;
  /** Replicas beside this one. A level, as all that follow. */
  peers: number;
  /** Those with an open connection from here. */
  connected: number;
  /** 1: this replica answers as the leader. */
  isActive: number;
  /** Copies that wait for a peer or for its answer. */
  waitingCopies: number;
  /** Their bytes; several peers share the bytes of one copy. */
  waitingBytes: number;
  /** Age of the oldest of them in milliseconds: how far the standby may be behind. */
  lagMs: number;
}

/** Builds counters that are all zero. */
export const createPeerCounters = (): PeerCounters => ({
  relayed: 0,
  relayAnswers: {
    accepted: 0,
    partial: 0,
    invalid: 0,
    tooLarge: 0,
    unsupportedEncoding: 0,
    busy: 0,
    unavailable: 0,
  },
  copied: 0,
  copiesAcknowledged: 0,
  copiesDropped: {
    unreachable: 0,
    queue: 0,
    budget: 0,
    lost: 0,
    expired: 0,
    refused: 0,
    oversized: 0,
  },
  received: { relay: 0, copy: 0 },
  refusedNotLeading: 0,
  refusedUnknownLeader: 0,
  answeredTooLate: 0,
  missed: 0,
  failedHandshakes: 0,
  malformed: 0,
  peers: 0,
  connected: 0,
  isActive: 0,
  waitingCopies: 0,
  waitingBytes: 0,
  lagMs: 0,
});
