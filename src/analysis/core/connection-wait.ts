// SPDX-License-Identifier: Apache-2.0
/** The one rule for "waits for a connection", by the name of a database client's span. */

/** `SELECT connection` reads a table. */
const WAIT = /^(?:\S*connection|(?:\S+ )?\S*(?:connect|acquire))$/i;
const NO_WAIT =
  /(?:disconnect|(?:close|release|return|destroy|validate)[\W_]?connection|(?:lock|mutex|semaphore)[\W_]?acquire)$/i;
/** SQLAlchemy's span for its pool is a bare `connect`. */
const OPENS = /.(?<!pool[\W_]?)connect$|(?:create|new|open)[\W_]?connection$/i;

/**
 * - `pool`: it takes a connection from a pool. Only such a wait can be part of a deadlock.
 * - `new`: it opens one, often inside a span of the first sort.
 */
export const connectionWaitOf = (name: string): 'pool' | 'new' | null => {
  if (!WAIT.test(name) || NO_WAIT.test(name)) return null;
  return OPENS.test(name) ? 'new' : 'pool';
};
