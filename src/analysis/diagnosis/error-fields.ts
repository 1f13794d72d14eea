// SPDX-License-Identifier: Apache-2.0
/** Classifies the error messages of runtimes and drivers, before they become part of a sentence. */
import type { ErrorClass, Quote } from '../../base/domain/disturbance.ts';

const CLASSES: readonly (readonly [ErrorClass, RegExp])[] = [
  [
    'LoginRefused',
    /auth(?:entication)? ?(?:fail|required|error)|access denied for user|login failed|invalid (?:password|credentials|username|api key)|(?:wrong|bad|incorrect) (?:password|credentials)|\b(?:WRONGPASS|NOAUTH|28P01|ER_ACCESS_DENIED_ERROR|ACCESS_REFUSED|unauthenticated|unauthorized|HTTP 401)\b/i,
  ],
  [
    'Unreachable',
    /\bE(?:CONNREFUSED|HOSTUNREACH|NOTFOUND|AI_AGAIN|TIMEDOUT)\b|connection refused|no route to host|no such host|name not resolved|timeout expired|(?:connect(?:ion)?|read|command|i\/o) time(?:d )?out/i,
  ],
  [
    'ConnectionLost',
    /\bE(?:CONNRESET|PIPE)\b|socket hang up|broken pipe|other side closed|RemoteDisconnected|closed (?:the )?connection|conn(?:ection)? ?(?:is |was |already |has been )?(?:reset|closed|terminated)|bad connection|has gone away|not queryable/i,
  ],
  ['CertificateExpired', /cert(?:ificate)?[ _]?(?:has[ _])?expired|expired certificate/i],
  [
    'BadStatement',
    /\b(?:relation|column|table|function) \S{1,128} does(?: not|n't) exist|unknown column|no such (?:table|column)|invalid (?:object|column) name|syntax error at|SQL syntax|\b42(?:P01|703|601)\b/i,
  ],
  [
    'ProgramBug',
    // Node's fetch reports a failed connection as a TypeError.
    /\bTypeError:? (?!fetch failed|terminated)|\b(?:Reference|Name|Attribute|NoMethod|ZeroDivision)Error\b|\b(?:NullPointer|NullReference|ClassCast)Exception\b|nil pointer dereference/,
  ],
  ['Timeout', /time(?:d[ _]?)?out|deadline[ _]?exceeded/i],
  [
    'ServerState',
    /read[ _-]?only[ _]?(?:sql[ _]?)?(?:transaction|replica|slave|option)|running in read-only|mode during recovery|\bnot[ _]?(?:writable[ _]?)?(?:primary|master|leader)|stepped ?down|system is (?:shutting down|starting up|in recovery)|due to administrator command|\b(?:25006|57P0[13]|MASTERDOWN|CLUSTERDOWN)\b/i,
  ],
];

/** The error of a span has its host in brackets. A log line has it after the words of the failed step. An IPv6 address is no name. */
const HOST =
  /(?:(?:\bE[A-Z_]{7,11}|refused|reset|timed out|host|unreachable|resolved|known|resolution|failure|resolver error) \(|\b(?:lookup|dial tcp|ENOTFOUND|EAI_AGAIN|ECONNREFUSED|connect(?:ing|ion)? to) )(?![a-f\d]{1,4}:[a-f\d]{0,4}:[a-f\d:])([a-z\d](?:[a-z\d.-]*[a-z\d])?)/;

const REFUSED = /\bECONNREFUSED\b|connection refused/i;

/**
 * @param callee what the call is known to have gone to
 * @param isKnownDatabase it is a database, and has answered this caller before
 */
export const errorFieldsOf = (
  message = '',
  callee?: string,
  isKnownDatabase = false,
): Pick<Quote, 'errors' | 'hosts'> => {
  const errors = CLASSES.flatMap(([name, words]) => (words.test(message) ? name : []));
  if (isKnownDatabase && REFUSED.test(message)) errors.push('StoppedListening');
  const hosts = [callee, HOST.exec(message)?.[1]].filter((each) => each !== undefined);
  return { ...(errors.length > 0 && { errors }), ...(hosts.length > 0 && { hosts }) };
};
