// SPDX-License-Identifier: Apache-2.0
/** Makes the log of a container fit to be shown. */

import { beginningOf, redact } from './redact.ts';
import { MASK } from './redaction/rule.ts';

export interface LogPlace {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  /** Of the run before the present one. */
  readonly previous: boolean;
}

const MAX_LINE = 400;
/** No credential, but a log has those of customers. */
const MAILBOX = /(?<![\w.+/-])[\w.+-]+(?=@[a-z][\w-]*\.[a-z])/gi;
/** Except for line breaks, and the parts of a terminal's sequences, which `redact` removes whole. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: see above
const CONTROL = /(?![\n\x07\x1b\x9b])[\p{Cc}\p{Cf}]/gu;

const shown = (line: string): string => {
  const text = line
    .replace(/\p{Cc}/gu, '')
    .replace(MAILBOX, MASK)
    .trimEnd();
  return (text.length > MAX_LINE ? `${text.slice(0, MAX_LINE)}…` : text).toWellFormed();
};

/** Returns the lines that are not empty, without credentials, mail addresses, colours and control characters. */
export const maskedLines = (log: string): readonly string[] =>
  redact(
    log
      .split(/[\r\n\u2028\u2029]+/)
      .map(beginningOf)
      .join('\n')
      .replaceAll('\t', '  ')
      .replace(CONTROL, ''),
  )
    .split('\n')
    .map(shown)
    .filter((line) => line !== '');

const FATAL =
  /\b(?:panic|fatal|emerg|critical|caused by|out of memory|segmentation fault)\b|^F\d{4} /i;
const ERROR =
  /error|exception|fail|cannot|can't|could not|unable|denied|refused|invalid|not found|no such|missing|^E\d{4} /i;
const FRAME =
  /^\s+(?:at |File "|from |raise |throw |\/|\.\.\. \d)|^goroutine \d|^[\w./*()-]+\(.*\)$/;
/** Node.js prints the properties of an error below its stack. */
const DETAIL = /^Emitted '\w+' event |^\s+(?!message)\[?[a-z]\w*\]?: ['[{]/;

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

/** Picks the last fatal line, else the last error; `undefined` if no line looks like either. */
export const errorLine = (lines: readonly string[]): string | undefined =>
  [lines.filter((line) => !DETAIL.test(line)), lines]
    .flatMap((some) =>
      [FATAL, ERROR].map((pattern) =>
        some.findLast((line) => pattern.test(line) && !FRAME.test(line)),
      ),
    )
    .find(Boolean);
