// SPDX-License-Identifier: Apache-2.0
/** Turns a raw log into typed errors. Each is classified first, then masked, then shortened. */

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
  /** A server has announced it once, and has not ended it. */
  readonly isState?: true;
}

const TIMESTAMP = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d{1,9})?(?:Z|[+-]\d\d:\d\d)(?: |$)/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal's colors
const INVISIBLE = /\x1b\[[\d;]*[a-zA-Z]|[\r\ufeff]/g;
const MAX_QUOTE = 240;
const AFTER_PHRASE = 60;
const MAX_KEY_WORDS = 24;

/** Wrapped errors have their reason last, so the middle goes first. */
const shortened = (text: string): string => {
  if (text.length <= MAX_QUOTE) return text;
  const phrase = errorPhrases(text)[0]?.[1] ?? '';
  const at = phrase === '' ? -1 : text.indexOf(phrase);
  const end = at < 0 ? text.length : Math.min(text.length, at + phrase.length + AFTER_PHRASE);
  if (end < MAX_QUOTE) return `${text.slice(0, MAX_QUOTE - 1)}…`;
  const tail = `${text.slice(end - (2 * MAX_QUOTE) / 3 + 2, end)}${end < text.length ? '…' : ''}`;
  return `${text.slice(0, MAX_QUOTE / 3)}…${tail}`;
};

/** A quoted sentence is the message of a driver; a single quoted word is a value. */
const VALUES = /"[^"\s]*"|'[^'\s]*'|\[[^\]]{0,80}\]|=[^\s"]+/g;
const VARIES = /[\d@/]|^[a-f-]{8,}$|^(?:GET|HEAD|POST|PUT|PATCH|DELETE)$/;

const constantWords = (text: string): readonly string[] =>
  text
    .replace(VALUES, ' ')
    .split(/[\s:,;(){}"']+/)
    .filter((word) => /\p{L}/u.test(word) && !VARIES.test(word))
    .slice(0, MAX_KEY_WORDS);

const masked = (text: string): string => maskedLines(text, Infinity).join(' ');

const described = ({
  reason,
  context,
  classes,
}: Pick<ParsedError, 'reason' | 'context' | 'classes'>): LoggedError => {
  const text = masked(reason);
  const all = [text, ...context.map(masked)].join('\n');
  const server = serverIn(all);
  const path = classes.some((each) => errorHas(each, 'isAboutFile')) ? pathIn(all) : undefined;
  return {
    key: [classes[0], server.host, constantWords(text).join(' ')].join('|'),
    quote: shortened(withoutData(text)).toWellFormed(),
    textWithData: shortened(text),
    classes,
    ...server,
    ...(path !== undefined && { path }),
  };
};

const parsed = (log: string, level?: Level) => {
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
    timeOf,
    errors: errors.map((each) => ({ ...timeOf(each), ...described(each) })),
  };
};

/**
 * Returns one entry for each record that reports an error, in the order of the log.
 * @param level that of records which state none
 */
export const loggedErrors = (log: string, level?: Level): readonly LoggedError[] =>
  parsed(log, level).errors;

/** Returns the errors, the states that hold at the end of the log, and the requests that have failed. */
export const readLog = (log: string) => {
  const { errors, messages, responses, timeOf } = parsed(log);
  return {
    errors,
    states: lastingStates(messages).map((each): LoggedError => {
      const own = described({ reason: each.text, context: [], classes: [each.errorClass] });
      return { ...timeOf(each), ...own, key: `state|${own.key}`, isState: true };
    }),
    failures: responses
      .filter(({ status }) => status >= 500 && status < 600)
      .map((each) => ({ ...timeOf(each), status: each.status })),
  };
};
