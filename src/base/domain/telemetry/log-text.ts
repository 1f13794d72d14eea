// SPDX-License-Identifier: Apache-2.0
/**
 * Prepares a container's log for display: masks credentials, drops user data, and picks the lines that most likely say
 * why the program ended. Pass a log through `maskedLines` first; the other functions take its result.
 */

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
  /** Selects the log of the previous container run. */
  readonly previous: boolean;
}

const MAX_LINE = 400;
/** The part of an email address before the `@`. It is no credential, but logs contain the addresses of customers. */
const MAILBOX = /(?<![\w.+/-])[\w.+-]+(?=@[a-z][\w-]*\.[a-z])/gi;
/** Control characters, except line breaks and the parts of terminal escape sequences, which `redact` removes whole. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: see above
const CONTROL = /(?![\n\x07\x1b\x9b])[\p{Cc}\p{Cf}]/gu;

const cleanLine = (line: string, maxLength: number): string => {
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
    .map((line) => cleanLine(line, maxLength))
    .filter((line) => line !== '');

/** A line in which a supervisor or a package manager says only that its child process has ended. */
const WRAPPER_EXIT_LINE =
  /failed to boot|startup failed|command failed|exit(?:ed|ing)?(?: with)? (?:code|status)|non-zero exit|^npm (?:ERR!|error)|ELIFECYCLE|app crashed|^(?:aborting|exiting|shutting down)\b|entered FATAL state|^make\S*: \*\*\*/i;
/** Only the last few errors can have ended the program. It has survived any earlier exception. */
const LAST_ERRORS = 3;

/** Returns the lines that report an error, the one that most likely ended the program first. */
const rankedErrors = (lines: readonly string[]): readonly string[] => {
  const newestFirst = parseLog(lines).errors.toReversed();
  const isFromProgram = ({ reason, classes }: ParsedError) =>
    classes.length > 0 || !WRAPPER_EXIT_LINE.test(reason);
  const fromProgram = newestFirst.filter(isFromProgram);
  const fatal = fromProgram.filter(({ isFatal }) => isFatal);
  const recentAndSpecific = fromProgram
    .slice(0, LAST_ERRORS)
    .filter((error) => error.isException || error.classes.length > 0);
  return [...fatal, ...recentAndSpecific, ...fromProgram, ...newestFirst].flatMap(
    ({ line }) => lines[line] ?? [],
  );
};

/** Returns a line without its user data. Replacing the data can make the line longer, so it is shortened again. */
export const quoteOf = (maskedLine: string): string =>
  cleanLine(withoutData(maskedLine), MAX_LINE + 1);

/** Quotes the lines that most likely say why a program ended, in log order. Without any error, it quotes the last lines. */
export const exitReasonLines = (lines: readonly string[], count: number): readonly string[] => {
  const errors = rankedErrors(lines);
  if (errors.length === 0) return lines.slice(-count).map(quoteOf);
  const last = lines.findLast((line) => !isFrame(line) && !isAccessLine(line));
  const chosen = [...new Set([errors[0], last, ...errors])].slice(0, count);
  return lines
    .filter((line, at) => chosen.includes(line) && lines.lastIndexOf(line) === at)
    .map(quoteOf);
};

/** Returns the line that most likely says why a program has ended, with its data; `undefined` if none reports an error. */
export const errorLine = (lines: readonly string[]): string | undefined => rankedErrors(lines)[0];

/** Like {@link errorLine}, but falls back to the last line. The result still has user data: never store or show it. */
export const endingLine = (lines: readonly string[]): string | undefined =>
  errorLine(lines) ?? lines.at(-1);

/** Returns the error class of a line, if any. It is shown instead of the line where quotes are forbidden. */
export const classOfLine = (maskedLine: string): ErrorClass | undefined =>
  parseLog([maskedLine], 'error').errors[0]?.classes[0];
