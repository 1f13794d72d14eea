// SPDX-License-Identifier: Apache-2.0
/** Makes the log of a container fit to be shown. */

import type { ErrorClass } from '../diagnosis/fault.ts';
import { beginningOf, redact } from '../text/redact.ts';
import { MASK } from '../text/redaction/rule.ts';
import { isAccessLine } from './logs/line.ts';
import { isFrame, type ParsedError, parseLog } from './logs/parse.ts';
import { withoutData } from './logs/quote/without-data.ts';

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

const shown = (line: string, maxLength: number): string => {
  const text = line
    .replace(/\p{Cc}/gu, '')
    .replace(MAILBOX, MASK)
    .trimEnd();
  return (text.length > maxLength ? `${text.slice(0, maxLength)}…` : text).toWellFormed();
};

/** Returns the lines that are not empty, without credentials, mail addresses, colours and control characters. */
export const maskedLines = (log: string, maxLength = MAX_LINE): readonly string[] =>
  redact(
    log
      .split(/[\r\n\u2028\u2029]+/)
      .map(beginningOf)
      .join('\n')
      .replaceAll('\t', '  ')
      .replace(CONTROL, ''),
  )
    .split('\n')
    .map((line) => shown(line, maxLength))
    .filter((line) => line !== '');

/** A supervisor or a package manager says only that its child has ended. */
const WRAPPER_EXIT_LINE =
  /failed to boot|startup failed|command failed|exit(?:ed|ing)?(?: with)? (?:code|status)|non-zero exit|^npm (?:ERR!|error)|ELIFECYCLE|app crashed|^(?:aborting|exiting|shutting down)\b|entered FATAL state|^make\S*: \*\*\*/i;
/** An exception further above is from a request that the program has survived. */
const LAST_ERRORS = 3;

/** Returns the lines that report an error, the one that most likely ended the program first. */
const rankedErrors = (lines: readonly string[]): readonly string[] => {
  const all = parseLog(lines).errors.toReversed();
  const isOwn = ({ reason, classes }: ParsedError) =>
    classes.length > 0 || !WRAPPER_EXIT_LINE.test(reason);
  const own = all.filter(isOwn);
  return [
    ...own.filter(({ isFatal }) => isFatal),
    ...own.slice(0, LAST_ERRORS).filter((each) => each.isException || each.classes.length > 0),
    ...own,
    ...all,
  ].flatMap(({ line }) => lines[line] ?? []);
};

/** Dropping data can make a line a little longer. */
export const quoteOf = (maskedLine: string): string => shown(withoutData(maskedLine), MAX_LINE + 1);

/** Quotes the lines that most likely say why a program has ended, in their order: the last errors, else the end. */
export const tellingLines = (lines: readonly string[], count: number): readonly string[] => {
  const errors = rankedErrors(lines);
  if (errors.length === 0) return lines.slice(-count).map(quoteOf);
  const last = lines.findLast((line) => !isFrame(line) && !isAccessLine(line));
  const chosen = [...new Set([errors[0], last, ...errors])].slice(0, count);
  return lines
    .filter((line, at) => chosen.includes(line) && lines.lastIndexOf(line) === at)
    .map(quoteOf);
};

/** Quotes the line that most likely says why a program has ended; `undefined` if none reports an error. */
export const errorLine = (lines: readonly string[]): string | undefined =>
  rankedErrors(lines).slice(0, 1).map(quoteOf)[0];

/** Picks that line, or else the last one. It still has its data, so it must not be stored or shown. */
export const endingLine = (lines: readonly string[]): string | undefined =>
  rankedErrors(lines)[0] ?? lines.at(-1);

/** What is shown in place of a quote where a mark forbids one; `undefined`: the line has no class. */
export const classOfLine = (maskedLine: string): ErrorClass | undefined =>
  parseLog([maskedLine], 'error').errors[0]?.classes[0];
