// SPDX-License-Identifier: Apache-2.0
/** Makes the log of a container fit to be shown. Its secrets are not known, so masking goes by their names and shapes. */

const MASK = 'REDACTED';
const MAX_LINE = 400;
/** Bounds the search. It is far beyond what is shown, so that a cut does not leave half a secret unrecognized. */
const MAX_SEARCHED = 4_000;

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are a terminal's CSI and OSC sequences
const ESCAPES = /(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b\n]*(?:\x07|\x1b\\)/g;

const NAME =
  '(?:pass(?:w(?:or)?d|phrase)|(?<![a-z])(?:pass|pwd?|sig|auth)|secret|token|credentials?|signature|session_?id|(?:api|access|account|private|secret|license|signing|encryption)[ _-]?key|_key)(?:_base)?';
const VALUE = String.raw`\\"(?:(?!\\").)*(?:\\")?|"(?:\\.|[^"\\])*"?|'[^']*'?|\S+`;
/** As in "cannot read token: permission denied". */
const PROSE = '(?:no|not|open|permission|missing|invalid|failed|cannot|unable|must|is) ';

/** The first group stays, and the rest of the match is masked. */
const SECRETS: readonly RegExp[] = [
  /(:\/\/)(?:[^\s/:"]*:\S*|[^\s/"]+)(?=@)/g,
  /(^|[\s"'=])[\w.-]+:\S+(?=@(?:tcp|unix)\()/g,
  /((?:authorization|cookie)\\?["']?\s*[:=]\s*).+/gi,
  /(\b(?:[Bb]earer|Basic) )(?![a-z]+\b)[\w.~+/=-]{8,}/g,
  new RegExp(String.raw`(${NAME}\\?["']?\s*(?:=>|[:=])\s*)(?!${PROSE})(?:${VALUE})`, 'gi'),
  new RegExp(String.raw`(--[\w-]{0,40}${NAME} |requirepass )(?!-|${PROSE})(?:${VALUE})`, 'gi'),
  new RegExp(`((?:password|identified by) )(?=["'])(?:${VALUE})`, 'gi'),
  /()\beyJ[\w-]{8,}\.[\w.-]+/g,
  /()\b(?:A[KS]IA|AIza|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|[sr]k_(?:live|test)_|sk-|hvs\.)[\w-]{16,}/g,
  /(hooks\.slack\.com\/)\S+/g,
  // A line of a PEM block whose first line is not in the log's end.
  /(^\s*)[A-Za-z\d+/]{60,}=*$/g,
  // Random text has several digits between letters of both cases, which a class name has not.
  /()(?<![\w+])(?=[\w+]*[a-z])(?=[\w+]*[A-Z])(?=(?:[A-Za-z_+]*\d+(?!\d)){3})[\w+]{24,}=*/g,
  /()(?<![\w.+/-])[\w.+-]+@(?=[a-z][\w-]*\.[a-z])/gi,
];
const PRIVATE_KEY = /-----BEGIN [A-Z ]*PRIVATE KEY.*?(?:-----END [A-Z ]*-----|$)/gs;

const masked = (line: string): string => {
  const plain = line
    .slice(0, MAX_SEARCHED)
    .replaceAll('\t', '  ')
    .replace(/[\p{Cc}\p{Cf}]/gu, '');
  const text = SECRETS.reduce(
    (rest, pattern) =>
      rest.replace(pattern, (all, kept) => kept + MASK + (!kept && all.endsWith('@') ? '@' : '')),
    plain.trimEnd(),
  );
  return (text.length > MAX_LINE ? `${text.slice(0, MAX_LINE)}…` : text).toWellFormed();
};

/** Returns the lines that are not empty, without credentials, mail addresses, colours and control characters. */
export const maskedLines = (log: string): readonly string[] =>
  log
    .replace(ESCAPES, '')
    .replace(PRIVATE_KEY, MASK)
    .split(/[\r\n\u2028\u2029]+/)
    .map(masked)
    .filter((line) => line !== '');

const FATAL =
  /\b(?:panic|fatal|emerg|critical|caused by|out of memory|segmentation fault)\b|^F\d{4} /i;
const ERROR =
  /error|exception|fail|cannot|can't|could not|unable|denied|refused|invalid|not found|no such|missing|^E\d{4} /i;
const FRAME =
  /^\s+(?:at |File "|from |raise |throw |\/|\.\.\. \d)|^goroutine \d|^[\w./*()-]+\(.*\)$/;

/** Picks the lines that most likely say why a program has ended, in their order: the last errors, else the end. */
export const tellingLines = (lines: readonly string[], count: number): readonly string[] => {
  const distinct = lines.filter((line, at) => lines.lastIndexOf(line) === at && !FRAME.test(line));
  const [fatal = [], errors = []] = [FATAL, ERROR].map((pattern) =>
    distinct.filter((line) => pattern.test(line)).reverse(),
  );
  if (fatal.length + errors.length === 0) return lines.slice(-count);
  const chosen = [...new Set([...distinct.slice(-1), ...fatal, ...errors])].slice(0, count);
  return distinct.filter((line) => chosen.includes(line));
};
