// SPDX-License-Identifier: Apache-2.0

/** Bits of the flags of a row in the ring of spans; the lowest three are the kind of the span. */
export const FLAG = {
  kind: 7,
  error: 1 << 3,
  /** Its parent is known. */
  linked: 1 << 4,
  /** A span that it called is known. */
  answered: 1 << 5,
  /** What depends on others' arrival was decided. */
  settled: 1 << 6,
  /** A client span of the same service lies below. */
  clientBelow: 1 << 7,
  /** Not a span but one of its links: it waits for the span that it names as its parent. */
  isLink: 1 << 8,
  /** Its parent is in another process, as the sender says. */
  remoteParent: 1 << 9,
  /** Its parent is in the same process, as the sender says. */
  localParent: 1 << 10,
  /** It calls a database. */
  database: 1 << 11,
  /** A client span of the same service that calls a database lies below. */
  databaseBelow: 1 << 12,
  /** The span that called it is known. */
  called: 1 << 13,
  /** A client span that takes messages, or a link of one. */
  receives: 1 << 14,
  /** Its call was counted by a span that is neither a server's nor a consumer's. */
  vaguely: 1 << 15,
  /** It reports a request that the ledger has counted, by this span or by another. */
  request: 1 << 16,
  /** Such a span of the same pod lies below. */
  requestBelow: 1 << 17,
  /** That request was counted as failed. */
  requestFailed: 1 << 18,
  stream: 1 << 19,
  /** A call that failed without a response. */
  unanswered: 1 << 20,
  /** The span below it that reports a request is of the same service. */
  ownRequestBelow: 1 << 21,
} as const;
