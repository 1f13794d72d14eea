// SPDX-License-Identifier: Apache-2.0
/**
 * Turns a raw log into typed errors that are safe to store. This is the entry point of the folder for code that reads the
 * logs of pods. Each error is classified first, then masked, and then shortened, because each step removes text that the
 * step before it needs.
 */

import type { ErrorClass } from '../../diagnosis/fault.ts';
import type { UnixMs } from '../../runtime/clock.ts';
import { maskedLines } from '../log-text.ts';
import { errorPhrases } from './error-classes.ts';
import { pathIn, serverIn } from './error-place.ts';
import { errorHas } from './error-traits.ts';
import type { Level } from './line.ts';
import { type ParsedError, parseLog } from './parse.ts';
import { withoutData } from './quote/without-data.ts';
import { lastingStates } from './server-states.ts';

export interface LoggedError {
  /** The kubelet's timestamp. */
  readonly atMs?: UnixMs;
  /** Equal for errors that differ only in their values. */
  readonly key: string;
  /** Short, and without credentials or data. */
  readonly quote: string;
  /** Short, and without credentials. It is for decisions, and is never stored or shown. */
  readonly textWithData?: string | undefined;
  /** The most specific first. Many errors have none. */
  readonly classes: readonly ErrorClass[];
  readonly host?: string;
  readonly port?: number;
  /** Present only for a class that is about files. */
  readonly path?: string;
  /** The error is a state that a server has announced once, and has not ended since. See server-states.ts. */
  readonly isState?: true;
}

/** What the kubelet puts before each line. */
export const TIMESTAMP = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:\d\d)(?: |$)/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal's colors
export const INVISIBLE = /\x1b\[[\d;]*[a-zA-Z]|[\r\ufeff]/g;
const MAX_QUOTE = 240;
/** How many characters a shortened text keeps after the phrase that shows its class. */
const AFTER_PHRASE = 60;
const MAX_KEY_WORDS = 24;

/** Shortens a text but keeps the phrase that shows its class. Wrapped errors have that last, so the middle is cut out. */
const shortened = (text: string): string => {
  if (text.length <= MAX_QUOTE) return text;
  const phrase = errorPhrases(text)[0]?.[1] ?? '';
  const phraseAt = phrase === '' ? -1 : text.indexOf(phrase);
  const end =
    phraseAt < 0 ? text.length : Math.min(text.length, phraseAt + phrase.length + AFTER_PHRASE);
  if (end < MAX_QUOTE) return `${text.slice(0, MAX_QUOTE - 1)}…`;
  // A third of the length goes to the head. The tail gets the rest, less two ellipses.
  const head = text.slice(0, MAX_QUOTE / 3);
  const tail = text.slice(end - (2 * MAX_QUOTE) / 3 + 2, end);
  return `${head}…${tail}${end < text.length ? '…' : ''}`;
};

/** Values in a message: `"mara"`, `[7, 8]`, `=42`. Quoted text with spaces is left, because it is the message of a driver. */
const VALUES = /"[^"\s]*"|'[^'\s]*'|\[[^\]]{0,80}\]|=[^\s"]+/g;
/** Words that differ between repeats of one error: numbers, addresses, paths, hexadecimal ids and HTTP methods. */
const VARIES = /[\d@/]|^[a-f-]{8,}$|^(?:GET|HEAD|POST|PUT|PATCH|DELETE)$/;

/** Returns the words that stay the same when an error repeats with other values. */
const constantWords = (text: string): readonly string[] =>
  text
    .replace(VALUES, ' ')
    .split(/[\s:,;(){}"']+/)
    .filter((word) => /\p{L}/u.test(word) && !VARIES.test(word))
    .slice(0, MAX_KEY_WORDS);

const masked = (text: string): string => maskedLines(text, Infinity).join(' ');

const toLoggedError = ({
  reason,
  context,
  classes,
}: Pick<ParsedError, 'reason' | 'context' | 'classes'>): LoggedError => {
  const text = masked(reason);
  const all = [text, ...context.map(masked)].join('\n');
  const server = serverIn(all);
  const path = classes.some((errorClass) => errorHas(errorClass, 'isAboutFile'))
    ? pathIn(all)
    : undefined;
  return {
    key: [classes[0], server.host, constantWords(text).join(' ')].join('|'),
    quote: shortened(withoutData(text)).toWellFormed(),
    textWithData: shortened(text),
    classes,
    ...server,
    ...(path !== undefined && { path }),
  };
};

const parseRawLog = (log: string, level?: Level) => {
  const lines = log.replace(INVISIBLE, '').split('\n');
  const timeOf = ({ line }: { readonly line: number }): { readonly atMs?: UnixMs } => {
    const atMs = Date.parse(TIMESTAMP.exec(lines[line] ?? '')?.[0].trim() ?? '');
    return Number.isFinite(atMs) ? { atMs } : {};
  };
  const { errors, ...rest } = parseLog(
    lines.map((line) => line.replace(TIMESTAMP, '')),
    level,
  );
  return {
    ...rest,
    lines: errors.map(({ line }) => lines[line]?.replace(TIMESTAMP, '') ?? ''),
    timeOf,
    errors: errors.map((error) => ({ ...timeOf(error), ...toLoggedError(error) })),
  };
};

/**
 * Returns one entry for each record that reports an error, in the order of the log.
 * @param level the level of records that state none
 */
export const loggedErrors = (log: string, level?: Level): readonly LoggedError[] =>
  parseRawLog(log, level).errors;

/** Returns the newest line of a log that has a certain error. It keeps its data: show it only to who may read that log. */
export const wholeLineOf = (
  log: string,
  isWanted: (error: LoggedError) => boolean,
): string | undefined => {
  const { errors, lines } = parseRawLog(log);
  const line = lines[errors.findLastIndex(isWanted)];
  return line && masked(line);
};

/** Returns the errors, the states that hold at the end of the log, and the requests that have failed. */
export const readLog = (log: string) => {
  const { errors, messages, responses, timeOf } = parseRawLog(log);
  return {
    errors,
    states: lastingStates(messages).map((state): LoggedError => {
      const error = toLoggedError({ reason: state.text, context: [], classes: [state.errorClass] });
      return { ...timeOf(state), ...error, key: `state|${error.key}`, isState: true };
    }),
    failures: responses
      .filter(({ status }) => status >= 500 && status < 600)
      .map((response) => ({ ...timeOf(response), status: response.status })),
  };
};
