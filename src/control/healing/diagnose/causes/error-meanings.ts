// SPDX-License-Identifier: Apache-2.0
/** What each class of errors says about where a fault is, and what to do about it. */

import { type ErrorClue, textOfError } from '../../../../base/domain/clue.ts';
import type { ErrorClass } from '../../../../base/domain/fault.ts';

/** `Either`: a file and a server can both give it. `Call`: it only says that a call got no response. */
type Origin = 'Process' | 'Server' | 'Either' | 'Call';

export const MEANINGS: Readonly<
  Record<ErrorClass, readonly [origin: Origin, what: string, step: string]>
> = {
  NoSpace: ['Either', 'a lack of disk space', 'expand the volume, or delete what fills it'],
  ReadOnly: [
    'Either',
    'a write to something read-only',
    'find out why it is read-only, and make it writable',
  ],
  PermissionDenied: [
    'Either',
    'a denied permission',
    'restore the permission, unless it was revoked on purpose',
  ],
  Locked: ['Either', 'a wait for a lock', 'find the session or process that holds the lock'],
  BadStatement: [
    'Either',
    'a rejected statement',
    'compare the schema with what the application expects',
  ],
  DamagedData: ['Either', 'damaged data', 'repair the data, or restore it from a backup'],
  OutOfMemory: ['Either', 'a lack of memory', 'check its own memory settings and its limit'],
  LoginRefused: [
    'Server',
    'a refused login',
    "check that the password in the client's Secret is the one that the server expects",
  ],
  LoginDisabled: [
    'Server',
    'a disabled login',
    'enable the login, unless it was disabled on purpose',
  ],
  TooManyConnections: [
    'Server',
    'too many connections',
    'check its connection limit, and who holds the connections',
  ],
  UnknownDatabase: [
    'Server',
    'a missing database',
    'check that the database exists under that name',
  ],
  ServerState: [
    'Server',
    'a server that cannot do the work now',
    'check whether it is paused or in maintenance, and of a database its role and replication',
  ],
  RateLimited: ['Server', 'a rate limit', 'raise the limit, or send fewer requests'],
  CertificateExpired: ['Server', 'an expired certificate', 'renew the certificate'],
  TlsFailure: ['Server', 'a failed TLS handshake', 'compare the TLS settings of client and server'],
  TooManyFiles: [
    'Process',
    'too many open files',
    'look for leaked files or connections, or raise the limit',
  ],
  MissingFile: ['Process', 'a missing file', 'restore the file'],
  BadSetting: ['Process', 'an invalid setting', 'correct the setting'],
  ProgramBug: ['Process', 'an error in its code', 'find the input or data that the code fails on'],
  PoolExhausted: ['Call', 'a wait for a pooled connection', 'find what holds the connections'],
  Unreachable: ['Call', 'failed connections', 'check that it accepts connections'],
  StoppedListening: ['Call', 'refused connections', 'check that it accepts connections'],
  ConnectionLost: ['Call', 'closed connections', 'find out why it closes connections'],
  Timeout: ['Call', 'timeouts', 'check whether it hangs, or waits for a lock'],
};

const EMBEDDED =
  /sqlite|no such (?:table|column)|has no column named|database (?:table )?is locked|readonly database|disk image|not a database|database or disk/i;
const OF_DRIVERS =
  /SQL ?STATE|psycopg|asyncpg|\bpq:|PG::|PSQL|mysql|mariadb|redis|mongo|ReplyError|\bER_[A-Z]|ORA-\d|\b(?:NOPERM|WRONGTYPE|MISCONF|OOM command)|denied (?:for|to) |no permissions? to|must be owner|row-level|could not extend|wrong kind of value|lock (?:wait )?timeout|deadlock/i;

/** `undefined`: the error has no class. */
export const originOf = (error: ErrorClue): Exclude<Origin, 'Either'> | undefined => {
  const { classes, server, source } = error;
  const logLine = textOfError(error);
  const origin = classes[0] && MEANINGS[classes[0]][0];
  if (source === 'State' && origin !== 'Call') return 'Process';
  if (origin !== 'Either') return origin;
  if (EMBEDDED.test(logLine)) return 'Process';
  const isResponse =
    server !== undefined ||
    OF_DRIVERS.test(logLine) ||
    classes.includes('ServerState') ||
    classes.includes('BadStatement');
  return isResponse ? 'Server' : 'Process';
};

const OF_STATEMENT =
  /canceling statement due to (?:user|statement)|execution was interrupted|(?:statement|execution)[ _]time\b.{0,20} exceeded|exceeded time limit/i;

/** Returns whether a database has ended a statement that took too long, for its own limit or for its client. */
export const isOfStatement = (error: ErrorClue): boolean =>
  error.classes[0] === 'Timeout' && OF_STATEMENT.test(textOfError(error));

/** The client has waited for it in vain. A limit of the server may just be too low. */
export const wasGivenUp = (error: ErrorClue): boolean =>
  /due to user request/.test(textOfError(error));

const REPEATED_WORDS = 4;
const wordsOf = (error: ErrorClue): readonly string[] =>
  textOfError(error)
    .toLowerCase()
    .match(/\p{L}{2,}/gu) ?? [];

/** A driver wraps the words of its server, whatever they are. */
export const repeats = (ofClient: ErrorClue, ofServer: ErrorClue): boolean => {
  const [own, end] = [wordsOf(ofClient).join(' '), wordsOf(ofServer).slice(-REPEATED_WORDS)];
  return end.length === REPEATED_WORDS && own.includes(end.join(' '));
};
