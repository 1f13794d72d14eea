// SPDX-License-Identifier: Apache-2.0
/**
 * Masks secrets that are not known, by their names, shapes and places; `redact` is for known ones.
 * In each pattern the first group stays, and the rest of the match is masked.
 */

export const MASK = 'REDACTED';
/** Bounds the search. It is far beyond what is shown, so that a cut does not leave half a secret unrecognized. */
const MAX_SEARCHED = 4_096;

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are a terminal's CSI and OSC sequences
const ESCAPES = /(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b\n]*(?:\x07|\x1b\\)/g;
const PRIVATE_KEY = /-----BEGIN [A-Z ]*PRIVATE KEY.*?(?:-----END [A-Z ]*-----|$)/gs;

const pattern = (...parts: Parameters<typeof String.raw>): RegExp =>
  new RegExp(String.raw(...parts), 'gi');

const PASSWORD = 'pass(?:w(?:or)?d|phrase)';
const NAME = `(?:${PASSWORD}|(?<!by|com|sur)pass|pwd|masterauth|(?<![a-z])(?:pw|sig|auth)|secret|token|credentials?|signature|session_?id|(?:api|access|account|private|secret|license|signing|encryption)[ _-]?key|_key)(?:_base)?`;
const QUOTED = String.raw`\\"(?:(?!\\").)*(?:\\")?|"(?:\\.|[^"\\])*"?|'[^']*'?`;
const VALUE = String.raw`(?:${QUOTED}|${MASK}(?=[,}\]])|\S+)`;
/** The quote around a name in JSON, which may itself be quoted. */
const Q = String.raw`\\?["']?`;
/** As in "cannot read token: permission denied". */
const PROSE = '(?:no|not|open|permission|missing|invalid|failed|cannot|unable|must|is) ';

/** Short options mean a password only to some programs. */
const option = (programs: string, flag: string): RegExp =>
  new RegExp(String.raw`(\b(?:${programs})\b.{0,300}?[ "']${flag})${VALUE}`, 'g');
const THEN = `(?: +|["'], ?)`;

/** Options, directives and XML elements: no `=` or `:` marks their values. */
const OPTIONS: readonly RegExp[] = [
  pattern`(<[\w:.-]{0,40}${NAME}(?: [^<>]{0,100})?>)(?:<!\[CDATA\[.*?\]\]>|[^<]+)`,
  pattern`((?:(?:--|(?<!\S)-)[\w.-]{0,40}${NAME}|requirepass|(?:master|primary)auth|auth-pass \S+)${THEN})(?![ -]|${PROSE})${VALUE}`,
  pattern`((?:password|identified by) )(?=["'])${VALUE}`,
  option(String.raw`mysql\w*|mariadb`, '-p'),
  option(String.raw`mongo\w*|sshpass|cqlsh|login`, `-p${THEN}?`),
  option(String.raw`sqlcmd|mosquitto_\w+`, `-P${THEN}?`),
  option('(?:redis|valkey|keydb)-(?:cli|benchmark)', `-a${THEN}`),
  option('curl|etcdctl', `(?:-[a-zA-Z]{0,5}?u${THEN}?|--(?:proxy-)?user(?:=|${THEN}))`),
];
const MAY_HAVE_OPTION = /(?<!\w)-[a-z]|<\w|(?:auth|pass) /i;

const CREDENTIALS: readonly RegExp[] = [
  /(:\/\/)(?:[^\s/:"]*:\S*|[^\s/"]+)(?=@(?!sha256:))/g,
  /(^|[\s"'=])[\w.-]+:\S+(?=@(?:tcp|unix)\()/g,
  // Oracle's user/password@host, unlike an image with a digest or a package with a version.
  /((?:^|[\s"'=]|oracle:\w+:)\w+\/)(?:"[^"]*"|[^\s/@]+)(?=@(?!sha\d+:|v\d|latest\b|\d+(?:\.\d+){0,2}(?![\d.])))/g,
  /((?<!require |\/[\w.-]{0,63})(?:authorization|cookie)\\?["']?(?:\s*=|:(?![\w.-]+["/@:]))\s*).+/gi,
  /(\b(?:[Bb]earer|Basic) )(?![a-z]+\b)[\w.~+/=-]{8,}/g,
  pattern`(${NAME}${Q}\s*=>?\s*|${PASSWORD}(?<!/[\w.-]{1,63})\s*:\s*)(?!\s|${PROSE})${VALUE}`,
  pattern`(${NAME}${Q},?\s*${Q}value${Q}\s*[:=]\s*)${VALUE}`,
  pattern`("value${Q}: ?)(?:${QUOTED})(?=, ?${Q}name${Q}: ?${Q}[\w.-]{0,63}${NAME}\\?")`,
  ...OPTIONS,
  /()\beyJ[\w-]{8,}\.[\w.-]+/g,
  /()\b(?:A[KS]IA|AIza|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|[sr]k_(?:live|test)_|sk-|hvs\.)[\w-]{16,}/g,
  /(hooks\.slack\.com\/)\S+/g,
  // A line of a PEM block whose first line is not in the log's end.
  /(^\s*)[A-Za-z\d+/]{60,}=*$/g,
  // Random text has several digits between letters of both cases, which a class name has not.
  /()(?<![\w+])(?=[\w+]*[a-z])(?=[\w+]*[A-Z])(?=(?:[A-Za-z_+]*\d+(?!\d)){3})[\w+]{24,}=*/g,
];

const IN_LOGS: readonly RegExp[] = [
  ...CREDENTIALS,
  pattern`((?:authorization|cookie)${Q}\s*:\s*).+`,
  pattern`(${NAME}${Q}\s*:\s*)(?!\s|${PROSE})${VALUE}`,
  /()(?<![\w.+/-])[\w.+-]+(?=@[a-z][\w-]*\.[a-z])/gi,
];

/** Keeps the program of a command, and masks its arguments. The end is missing if the message was cut. */
const command = (start: string, end: string): RegExp =>
  new RegExp(String.raw`(${start}(?![\w./-]*(?:${end}|$))(?:[\w./-]+ )?).+?(?=${end}|$)`, 'gs');

/** In Kubernetes' own words a colon also follows an image, a host, a taint and each part of an error. */
const AFTER_COLON = pattern`(${NAME}(?<!taint \{[\w./-]{1,320}|non-existent secret key)(?:(?<!/[\w.-]{1,63})\\?["']\s*:\s*|: +))(?! |[a-z]+(?:[ :,]|'t )|\d{3} [a-z]|(?:EOF|unknown|unauthorized|forbidden|denied|timeout)\b)${VALUE}`;

const IN_MESSAGES: readonly RegExp[] = [
  // As the kubelet, runc and crun quote the command of a probe, a hook or a container.
  command(
    String.raw`\bcommand(?: timed out:)? \\*"`,
    String.raw`\\*" timed out|(?<!\\)"(?=[\s:,]|$)(?!.*" timed out)`,
  ),
  command(String.raw`\bcommand '`, `' exited with|'(?!.*')`),
  command(String.raw`\bhook \(\[`, String.raw`\]\) for `),
  command(String.raw`\bexec: \\*"`, String.raw`\\*": [a-z]+ `),
  command('": stat ', ': (?:no such|not a|permission|file name)'),
  command('executable file `', '` not found'),
  /("https?:\/\/[^\s"?]*\?)(?:\\.|[^"\\])+/g,
  /([\w/]\?)[\w%][^\s"]*/g,
  // As the runtime, validation and webhooks quote variables and arguments.
  /(environment variable:? \\?"[\w.-]*=)(?:\\.|[^"\\])+/g,
  pattern`((?:\]\.value|\.(?:args|command)\[\d+\]): \w+ value: |"value\\?": ?|,\s*Value: ?)(?:${QUOTED})`,
  pattern`(\b(?:args|command)${Q}: ?(?:\[\]string\{|\[(?!\])))(?:${QUOTED}|[^\]}])+`,
  ...CREDENTIALS,
  AFTER_COLON,
];

const masked = (text: string, patterns: readonly RegExp[], mask = MASK): string =>
  patterns.reduce((rest, each) => rest.replace(each, `$1${mask}`), text.slice(0, MAX_SEARCHED));

/** Removes a terminal's escape sequences, which could split a name, and private keys, which span lines. */
export const withoutEscapesAndKeys = (text: string): string =>
  text.replace(ESCAPES, '').replace(PRIVATE_KEY, MASK);

export const maskedLogLine = (line: string): string => masked(line, IN_LOGS);

/** For telemetry, whose templates mask the other forms, and which has many lines. */
export const maskedOptions = (text: string, mask: string): string =>
  MAY_HAVE_OPTION.test(text) ? masked(text, OPTIONS, mask) : text;

export const hasCredential = (text: string): boolean =>
  masked(text, [...CREDENTIALS, AFTER_COLON]) !== text;

/** Masks a message of the kubelet, a controller or the API server. The names of objects, images and users stay. */
export const maskedMessage = (message: string): string =>
  message && masked(withoutEscapesAndKeys(message), IN_MESSAGES);
