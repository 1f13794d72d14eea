// SPDX-License-Identifier: Apache-2.0

/** What a replica counts of the others: totals since the start of its receiver, and levels where it says so. */
export const createPeerCounters = () => ({
  /** Requests sent to the leader on behalf of a sender. */
  relayed: 0,
  /** Answers of the leader to them, by kind. */
  relayAnswers: {
    accepted: 0,
    partial: 0,
    invalid: 0,
    tooLarge: 0,
    unsupportedEncoding: 0,
    busy: 0,
    unavailable: 0,
  },
  /** Requests of which a copy was kept for peers. */
  copied: 0,
  /** Copies that peers acknowledged. */
  copiesAcknowledged: 0,
  /** Copies that did not reach a peer, by reason. */
  copiesDropped: {
    /** No connection to the peer. */
    unreachable: 0,
    /** The queue of copies was full. */
    queue: 0,
    /** No room in the budget for bodies in flight. */
    budget: 0,
    /** The connection broke before the answer. */
    lost: 0,
    /** The peer was busy for too long. */
    expired: 0,
    /** The peer did not take it; sending it again is useless. */
    refused: 0,
    /** The sender may speak for more namespaces than the channel carries. */
    oversized: 0,
  },
  /** Requests that came from peers. */
  received: { relay: 0, copy: 0 },
  /** Relayed requests that were refused because this replica does not lead. */
  refusedNotLeading: 0,
  /** Requests of senders that were refused because who leads is not known. */
  refusedUnknownLeader: 0,
  /** Requests that were accepted while the right to answer as the leader ran out. */
  answeredTooLate: 0,
  /** Requests that the leader accepted and that this standby could not take in. */
  missed: 0,
  /** Connections from a peer that failed before they were secure. */
  failedHandshakes: 0,
  /** Answers of peers that made no sense. */
  malformed: 0,
  /** Replicas beside this one. A level, as all that follow. */
  peers: 0,
  /** Those with an open connection from here. */
  connected: 0,
  /** 1: this replica answers as the leader. */
  isActive: 0,
  /** Copies that wait for a peer or for its answer. */
  waitingCopies: 0,
  /** Their bytes; several peers share the bytes of one copy. */
  waitingBytes: 0,
  /** Age of the oldest of them in milliseconds: how far the standby may be behind. */
  lagMs: 0,
});

export type PeerCounters = ReturnType<typeof createPeerCounters>;
export type CopyDrop = keyof PeerCounters['copiesDropped'];
