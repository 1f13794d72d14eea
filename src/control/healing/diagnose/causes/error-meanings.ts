// SPDX-License-Identifier: Apache-2.0
/**
 * Reads from a logged error whether it counts, and where the fault is: in the process that logged it, in a server's
 * response, or in a call that got no response.
 */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { type ErrorClue, textOfError } from '../../../../base/domain/diagnosis/clue.ts';
import { isMissingSchema } from '../../../../base/domain/telemetry/logs/error-classes.ts';
import {
  ERROR_TRAITS,
  type ErrorOrigin,
} from '../../../../base/domain/telemetry/logs/error-traits.ts';

/** Errors a minute. Probes and monitors leave some in every pod, so the sum alone would grow with the replicas. */
const FREQUENT_PER_MINUTE = { inOnePod: 12, inAll: 20 } as const;
/** How many times a log must have an error, depending on whether the error continues. */
const MIN_COUNT = { continuing: 2, ended: 6 } as const;

/**
 * Healthy programs log errors too. So an error must repeat, and be frequent if its rate before the onset is unknown. An
 * error before a crash, or a state that a server announces, counts even if it is logged only once.
 */
export const isSignificant = ({
  source,
  count,
  continues,
  perMinute,
  pods,
}: ErrorClue): boolean => {
  if (source !== 'Log') return true;
  if (count < (continues ? MIN_COUNT.continuing : MIN_COUNT.ended)) return false;
  // An error that was just as frequent before the onset is no clue at all, so a known earlier rate means a rise.
  const knowsEarlierRate = perMinute.before !== null;
  if (knowsEarlierRate) return true;
  return (
    perMinute.after >= FREQUENT_PER_MINUTE.inOnePod &&
    perMinute.after * pods.length >= FREQUENT_PER_MINUTE.inAll
  );
};

/**
 * The errors of SQLite, which runs inside the process: its name, and its messages about a missing table or column, a
 * lock, a read-only or corrupt file ("disk image is malformed"), and a full disk ("database or disk is full").
 */
const EMBEDDED_DATABASE_ERROR =
  /sqlite|no such (?:table|column)|has no column named|database (?:table )?is locked|readonly database|disk image|not a database|database or disk/i;
/**
 * Signs that a database server has sent the error. In the order of the alternatives:
 * - the marks of drivers and servers, from `SQLSTATE` to `ReplyError`;
 * - the error codes of MySQL (`ER_DUP_ENTRY`), Oracle (`ORA-00942`) and Redis (`NOPERM`);
 * - missing privileges, such as "permission denied for table" or "row-level security";
 * - other messages of servers: a file that cannot grow, a Redis key of the wrong type, a lock timeout, a deadlock.
 */
const DATABASE_DRIVER_ERROR =
  /SQL ?STATE|psycopg|asyncpg|\bpq:|PG::|PSQL|mysql|mariadb|redis|mongo|ReplyError|\bER_[A-Z]|ORA-\d|\b(?:NOPERM|WRONGTYPE|MISCONF|OOM command)|denied (?:for|to) |no permissions? to|must be owner|row-level|could not extend|wrong kind of value|lock (?:wait )?timeout|deadlock/i;

/**
 * Returns where an error comes from, or `undefined` if it has no class. Where the class allows both the process and a
 * server, the text decides.
 */
export const originOf = (error: ErrorClue): Exclude<ErrorOrigin, 'Either'> | undefined => {
  const { classes, server, source } = error;
  const logLine = textOfError(error);
  const origin = classes[0] && ERROR_TRAITS[classes[0]].origin;
  // A server that announces its own state, such as a recovery, speaks of its own process.
  if (source === 'State' && origin !== 'Call') return 'Process';
  if (origin !== 'Either') return origin;
  if (EMBEDDED_DATABASE_ERROR.test(logLine)) return 'Process';
  const isResponse =
    server !== undefined ||
    DATABASE_DRIVER_ERROR.test(logLine) ||
    classes.includes('ServerState') ||
    classes.includes('BadStatement');
  return isResponse ? 'Server' : 'Process';
};

/** A socket file, as nginx, libpq, MySQL's clients and PHP name it. */
const UNIX_SOCKET = /\bunix[: ]|\.sock\b|(?:on|through|domain) socket|\[2002\] no such file/i;

/** Returns whether the error is about another process of the same pod. */
export const isAboutLocalServer = (error: ErrorClue): boolean =>
  originOf(error) === 'Call' && UNIX_SOCKET.test(textOfError(error));

const REFUSED_CONNECTION = /ECONNREFUSED|connection ?(?:to \S+ )?refused|actively refused/i;

/** Returns whether a host has refused a new connection. It exists, so the client's address is not just outdated. */
export const isRefusedConnection = (error: ErrorClue): boolean =>
  originOf(error) === 'Call' && REFUSED_CONNECTION.test(textOfError(error));

/**
 * How databases report a statement that they have ended. In the order of the alternatives:
 * - PostgreSQL: "canceling statement due to user request" or "due to statement timeout";
 * - MySQL: "Query execution was interrupted";
 * - MySQL and MariaDB: "maximum statement execution time exceeded", "max_statement_time exceeded";
 * - MongoDB: "operation exceeded time limit".
 */
const STATEMENT_TIMEOUT =
  /canceling statement due to (?:user|statement)|execution was interrupted|(?:statement|execution)[ _]time\b.{0,20} exceeded|exceeded time limit/i;

/** Returns whether a database has ended a statement that took too long, for its own limit or for its client. */
export const isStatementTimeout = (error: ErrorClue): boolean =>
  error.classes[0] === 'Timeout' && STATEMENT_TIMEOUT.test(textOfError(error));

/**
 * Returns whether the client canceled the statement after waiting in vain. A timeout of the server says less, because
 * that limit may just be too low.
 */
export const wasGivenUp = (error: ErrorClue): boolean =>
  /due to user request/.test(textOfError(error));

/**
 * Errors that an old session can have while a new one works. In the order of the alternatives:
 * - its prepared statements are outdated or lost;
 * - it was left read-only, or in a failed transaction;
 * - its role has lost its privileges, as when the lease of a generated login ends.
 */
const SESSION_ERROR =
  /cached plan must not|prepared statement|read[ _-]?only (?:sql )?transaction|transaction is aborted|permission denied for (?!database)|command denied to user/i;

/** Returns whether an error may be about one session. Its server logs it all the same. */
export const isSessionError = (error: ErrorClue): boolean => SESSION_ERROR.test(textOfError(error));

/**
 * Returns whether a new pod would find a table or column missing too. Many programs create it when they start. It is
 * then empty, requests succeed with wrong data, and the old one can no longer simply be put back. An embedded database
 * ends with its pod, unless that has a volume.
 */
export const mayCreateSchema = (error: ErrorClue, pod: Pick<PodFacts, 'writableVolume'>): boolean =>
  isMissingSchema(textOfError(error)) &&
  (originOf(error) !== 'Process' || pod.writableVolume !== undefined);

const REPEATED_WORDS = 4;
/** Returns the words of two letters or more. Numbers and punctuation are dropped, because drivers reformat them. */
const wordsOf = (error: ErrorClue): readonly string[] =>
  textOfError(error)
    .toLowerCase()
    .match(/\p{L}{2,}/gu) ?? [];

/**
 * Returns whether a client's error contains the last words of a server's error. Drivers wrap what their server says.
 */
export const quotesServerError = (clientError: ErrorClue, serverError: ErrorClue): boolean => {
  const clientText = wordsOf(clientError).join(' ');
  const lastWords = wordsOf(serverError).slice(-REPEATED_WORDS);
  return lastWords.length === REPEATED_WORDS && clientText.includes(lastWords.join(' '));
};
