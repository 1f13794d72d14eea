// SPDX-License-Identifier: Apache-2.0
/** Finds the server or the file that an error names. Pass it masked text, and never connect to what it returns. */

const NAME = String.raw`[a-z\d][a-z\d.-]{0,126}`;
/** The brackets are optional, because Node.js writes none, even before a port. */
const IPV6 = String.raw`\[?(?:[a-f\d]{0,4}:){2,7}[a-f\d]{1,4}\]?`;
const WITH_PORT = String.raw`(?:${NAME}|${IPV6}):\d{1,5}`;
/** The end of an address. Text that continues with `@` or `/` is part of a URL, and may be a credential. */
const END = String.raw`(?![\w.@/-]|:\S)`;
const compile = (source: string): RegExp => new RegExp(source, 'i');

/** How runtimes and drivers name the server of a failed connection. Group 1 is the address, as in `dial tcp db:5432`. */
const DIALED = [
  String.raw`\blookup (${NAME})${END}`,
  String.raw`\bE(?:NOTFOUND|AI_AGAIN) (${NAME})${END}`,
  String.raw`(?:\bdial tcp|\bE[A-Z]{7,11}|\bconnect(?:ing|ion)? to|\bipv[46]:|refused:) ?(?:[a-z\d.-]{0,63}/)?(${WITH_PORT})(?:${END}|\.(?!\S))`,
  `(?:\\bhost=|\\bserver (?:at|on) |\\bhost name )["'](${NAME})["']`,
  String.raw`\b(?:UnknownHostException:|resolve host:?|resolution failed for(?: target)?) (?:dns:/*)?(${NAME})(?::\d{1,5})?${END}`,
  `^(${NAME}): (?:name or service|temporary failure)`,
].map(compile);

/** Less certain mentions of a server. They exclude `from ...`, which names a client, and `a.js:12`, a line of a file. */
const MENTIONED = [
  String.raw`\b(?:read|write) tcp \S+->(${WITH_PORT})`,
  String.raw`\b(?:getaddrinfo for |server host '|resolve '|in upstream "|connect to \W?host=)(${NAME})`,
  String.raw`\b(?:connect\w* to|for) "?(${NAME})"? port \d`,
  String.raw`(?<!\b(?:see|at|visit|read):? )\b(?!file:)[a-z][a-z+]{1,14}://(?:[^\s/@]{0,256}@)?(${NAME}(?::\d{1,5})?)(?![\w.@-]|:\S)`,
  String.raw`\b(?:to|on|at|host|server|addr(?:ess)?|upstream|reading from)[ =:]{1,2}["'\x60[(]?(?!\d+:)(${NAME}(?<!\.(?:[cm]?[jt]s|go|py|rb|rs|php|java|cc?|conf|ya?ml)):\d{2,5})(?![\w@-]|:\d)`,
].map(compile);

const firstOf = (patterns: readonly RegExp[], text: string): string | undefined =>
  patterns.map((pattern) => pattern.exec(text)?.[1]).find(Boolean);

/** Returns the host of a failed connection as it is written, with its port if that follows. */
export const dialedAddressIn = (text: string): string | undefined => firstOf(DIALED, text);

const PORT = /\bport[ =:]{1,2}(\d{1,5})\b/i;

/** Returns the host and port that an error names, as far as it does. */
export const serverIn = (text: string): { readonly host?: string; readonly port?: number } => {
  const address = dialedAddressIn(text) ?? firstOf(MENTIONED, text);
  if (address === undefined) return {};
  const withPort = /^(.+):(\d+)$/.exec(address);
  const host = withPort?.[1] ?? address;
  const port = withPort?.[2] ?? PORT.exec(text)?.[1];
  return {
    host: host.replace(/[[\]]|\.$/g, '').toLowerCase(),
    ...(port !== undefined && Number(port) < 65_536 && { port: Number(port) }),
  };
};

/** An absolute file path. It excludes the path of a request, and a position in source code. */
const PATH =
  /(?<![\w/:.*])(?<!\b(?:GET|HEAD|POST|PUT|PATCH|DELETE|Exception on) )\/[\w.@+/-]{1,256}(?![\w.@+/-]|:\d| on line)/;

export const pathIn = (text: string): string | undefined => PATH.exec(text)?.[0].replace(/\.$/, '');
