// SPDX-License-Identifier: Apache-2.0
/** Reads one plain-text log line: its level, its message, and whether it is an access line, which only records a request. */

export type Level = 'fatal' | 'error' | 'warning' | 'info';

/** Names and their abbreviations, then the numbers of pino and Monolog. */
const LEVELS: readonly { readonly level: Level; readonly names: RegExp }[] = [
  {
    level: 'fatal',
    names: /^(?:f|ftl|fata|fatal|d?panic|crit|critical|emerg|emergency|alert|60|5[05]0|600)$/i,
  },
  { level: 'error', names: /^(?:e|err|erro|eror|error|severe|fail|50|400)$/i },
  { level: 'warning', names: /^(?:w|wrn|warn|warning|40|300)$/i },
  {
    level: 'info',
    names:
      /^(?:[id]|inf|info|information|note|notice|dbg|dbug|debu|debug|trace|[123]0|[12][05]0)$/i,
  },
];

export const levelNamed = (name = ''): Level | undefined =>
  LEVELS.find(({ names }) => names.test(name))?.level;

/** A word that may be a level: in capitals, in brackets, before a colon or between tabs. klog and Ruby start a line with its initial. */
const LEVEL_WORD =
  /^([DIWEF])(?:\d{4} [^\]]{0,80}\]|, \[[^\]]*\] +\w+ -- \w*:)|[[<](?:\w+:)?([a-z]+|[A-Z][a-z]*) *[\]>]|(?<![^\s[|.:])([A-Z]{3,9})(?![^\s\]|:[])|(?<![a-z] |\S)([a-z]{4,8})(?::|\t| {2})/g;
const MAX_HEADER = 120;
/** The timestamp at the start of a line, also with the `1:M ` of Redis before it or a `[pid]` after it. */
const TIME =
  /^(?:\d+:[MSCX] )?\[?(?:[A-Z][a-z]{2} |[\d/-]+[ T]|\d+[/-][A-Z][a-z]{2}[/-]\d+ ){0,4}\d\d:\d\d:\d\d[\d.,]*(?:Z| ?[+-]\d\d:?\d\d| UTC)?\]?(?: \[\d+\])?/;
/** Separators, and nginx's numbers of the process and the connection. */
const AFTER_HEADER = /^[\s\]:|#-]*(?:\d+#\d+: (?:\*\d+ )?)?/;

const METHOD = '(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS|CONNECT|PROPFIND)';
/** `GET /orders?id=7`, or `method=GET path=/orders` */
const REQUEST = new RegExp(String.raw`\b${METHOD}[\s|]{1,8}(?:path=)?"?(?:/|\* |https?:)\S*`);
/** An HTTP status that stands alone: `200`, `status=503`. */
const STATUS = /(?<![^\s|=(])[1-5]\d\d(?![^\s|),:])/;
/** The common log format, which may have anything in place of a request. */
const COMMON_FORMAT = /^(?:\S+ ){3,4}\[[^\]]{20,32}\] "| HTTP\/[\d.]+" \d/;
/** Rails and Spring log a response apart from its request: `Completed 503 Service Unavailable in 12ms`. */
const COMPLETED =
  /^(?:[^"]{0,200}?[\]:] +)?Completed ([1-5]\d\d) (?:[A-Za-z' -]{0,40} in \d[\d.]*ms\b|[A-Z_]+$)/;
/** The details of the request that nginx and Apache append to an error: `, client: 10.0.0.7, server: ...`. */
const REQUEST_SUFFIX = /, (?:client: \S+, server|referr?er): .*/;
/** A field with what a client has sent: ` user_agent="curl"`, `"query": "..."`. */
const REQUEST_FIELD =
  /["\s](?:[\w.]{0,24}[._])?(?:user[_-]?agent|ua|referr?er|uri|query|sql|statement|params|body)(?:=|": ?)(?:"(?:[^"\\]|\\.)*"?|\S*)/gi;
/** An SQL statement that a driver appends to its error: `[SQL: SELECT ...`, `statement: SELECT ...`. */
const STATEMENT =
  /(?:\[SQL: | for query (?=[A-Z]{3})|\((?:Connection: \w+, )?SQL: |\b(?:statement|execute \S+|Parameters): (?=[A-Z]{4}|\{|select|insert|update|delete)).*/;

/** Keeps only the upstream's address from a `REQUEST_SUFFIX`, because it names the backend. */
const upstreamIn = (suffix: string): string =>
  /, upstream: "\w+:\/\/[^/"]+/.exec(suffix)?.[0].concat('"') ?? '';

/** Removes what a client has sent, such as a URL, a user agent or an SQL statement. */
export const withoutRequest = (text: string): string =>
  text.replace(REQUEST_SUFFIX, upstreamIn).replace(REQUEST_FIELD, '').replace(STATEMENT, '').trim();

/** An error after the status, as in `GET /a 500: no space left`, makes it more than an access line. */
const REASON_AFTER = /^[^"]*?(?:\b5\d\d:|\bfailed\b|[eE]rr(?:or)?[:=]|Exception\b)/;

export const isAccessLine = (text: string): boolean => {
  if (COMMON_FORMAT.test(text) || COMPLETED.test(text)) return true;
  const request = REQUEST.exec(text);
  if (request === null || !STATUS.test(text)) return false;
  const before = text.slice(0, request.index);
  const after = text.slice(request.index + request[0].length);
  return !REASON_AFTER.test(before) && !REASON_AFTER.test(after);
};

/** Returns the status of an access line. It is the first number after the request, in all but a few formats. */
export const statusIn = (text: string): number => {
  const completed = COMPLETED.exec(text)?.[1];
  if (completed !== undefined) return Number(completed);
  const { index = 0 } = REQUEST.exec(text) ?? {};
  const after = text.slice(index).replace(/^[^"]*"(?= )/, '');
  return Number((STATUS.exec(after) ?? STATUS.exec(text))?.[0] ?? 0);
};

/** Text that reads like a sentence or an exception, and not like the header of a log line. */
const PROSE = /[a-z]{2} [a-z]+:? |Error|Exception/;

/** Splits a line into its level, if it has one, and its message without the header. */
export const splitLine = (line: string): { readonly level?: Level; readonly message: string } => {
  // The header ends at the first quote or path.
  const [header = ''] = line.slice(0, MAX_HEADER).split(/["']| \//, 1);
  for (const match of header.matchAll(LEVEL_WORD)) {
    const level = levelNamed(match.slice(1).find(Boolean));
    if (level === undefined) continue;
    // A level after a sentence belongs to a server's error that the line repeats, so that sentence is kept.
    const isQuoted = PROSE.test(header.slice(0, match.index));
    if (isQuoted && level === 'info') break;
    const rest = isQuoted ? line.replace(TIME, '') : line.slice(match.index + match[0].length);
    return { level, message: rest.replace(AFTER_HEADER, '') };
  }
  return { message: line.replace(TIME, '').replace(AFTER_HEADER, '') };
};
