// SPDX-License-Identifier: Apache-2.0

/** The flags of a row in the span ring. The lowest three bits are the span kind. */
export const FLAG = {
  kind: 7,
  failed: 1 << 3,
  /** The parent span was found. */
  linked: 1 << 4,
  /** The callee's span was found. */
  answered: 1 << 5,
  /** No longer waits for other spans. */
  settled: 1 << 6,
  /** Has a descendant client span in the same service. */
  clientBelow: 1 << 7,
  /** The row is a span link, and waits as a child of the span that it refers to. */
  isLink: 1 << 8,
  /** The sender reports that the parent is in another process. */
  remoteParent: 1 << 9,
  /** The sender reports that the parent is in the same process. */
  localParent: 1 << 10,
  /** A database call. */
  database: 1 << 11,
  /** Has a descendant database call in the same service. */
  databaseBelow: 1 << 12,
  /** The caller's span was found. */
  called: 1 << 13,
  /** A client span that receives messages, or a link of one. */
  receives: 1 << 14,
  /** The call was counted through a child that is neither a server nor a consumer span. */
  countedByNonCallee: 1 << 15,
  /** Reports a request that the ledger has counted, through this span or another. */
  request: 1 << 16,
  /** Has a descendant with `request` in the same pod. */
  requestBelow: 1 << 17,
  /** That request was counted as failed. */
  requestFailed: 1 << 18,
  stream: 1 << 19,
  /** A call that failed without a response. */
  unanswered: 1 << 20,
  /** The descendant with `request` is of the same service. */
  ownRequestBelow: 1 << 21,
  /** A call that failed without a response from the callee, and was not canceled. */
  lost: 1 << 22,
  /** A call that was canceled, or shows neither an error nor a response. */
  unconfirmed: 1 << 23,
  /** A call that was counted as a failed request without a span of the callee. */
  counted: 1 << 24,
  /** A request that took far longer than its route ever did. */
  overdue: 1 << 25,
  /** A request that reports an error itself. */
  errorStatus: 1 << 26,
} as const;
