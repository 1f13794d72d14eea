// SPDX-License-Identifier: Apache-2.0
/**
 * Errors whose one important word would be masked as a value: the host that cannot be reached, or the table that does
 * not exist. It is kept only in these phrases of runtimes and drivers, where it is no data of a user.
 */

/** Libraries wrap these in long texts, at whose end or in whose quotes they would be lost. */
const NETWORK_FAULT =
  /connection (?:refused|reset|aborted|timed out)|(?:read|connect|operation) timed out|no route to host|network is unreachable|no such host|name or service not known|temporary failure in name resolution|name resolver error|broken pipe|certificate (?:has expired|verify failed)/i;
const ERRNO = /\bE(?:CONNREFUSED|CONNRESET|HOSTUNREACH|NOTFOUND|AI_AGAIN|TIMEDOUT)\b/;

const NAME = String.raw`[a-z\d][a-z\d.-]{0,62}`;
/** What goes on with `@` or `/` is a part of a URL, and may be a credential. */
const END = String.raw`(?![\w.@/-]|:\S)`;
const HOSTS = [
  String.raw`\blookup (${NAME})${END}`,
  String.raw`\bE(?:NOTFOUND|AI_AGAIN) (${NAME})${END}`,
  String.raw`(?:\bdial tcp|\bE[A-Z]{7,11}|\bconnect(?:ing|ion)? to|\bipv4:|refused:) ?(?:[a-z\d.-]{0,63}/)?(${NAME}:\d{1,5})${END}`,
  `(?:\\bhost=|\\bserver at |\\bhost name )["'](${NAME})["']`,
  `^(${NAME}): (?:name or service|temporary failure)`,
].map((each) => new RegExp(each, 'i'));

const OBJECT = '(?:relation|table|column|view|function|schema|database|sequence|index|type)';
const IDENTIFIER = '["\'`]?[a-z_][\\w$.]{0,62}["\'`]?';
const MISSING = new RegExp(
  [
    `\\b${OBJECT} ${IDENTIFIER} (?:of relation ${IDENTIFIER} )?does(?: not|n't) exist`,
    `\\bno such ${OBJECT}: ${IDENTIFIER}`,
    "\\b(?:unknown (?:column|table|database)|no module named) '[a-z_][\\w$.]{0,62}'",
  ].join('|'),
  'i',
);

/** Returns the phrase that matters in a message; `undefined`: it has none of them. */
export const knownErrorOf = (message: string): string | undefined => {
  const fault = NETWORK_FAULT.exec(message)?.[0].toLowerCase();
  const kind = fault ?? ERRNO.exec(message)?.[0];
  if (kind === undefined) return MISSING.exec(message)?.[0].replace(/["`]|(?<!n)'|'(?!t )/g, '');
  const [host] = HOSTS.flatMap((each) => each.exec(message)?.[1] ?? []);
  return host === undefined ? fault : `${kind} (${host})`;
};
