// SPDX-License-Identifier: Apache-2.0
/**
 * Extracts the constant part of log lines, as in Drain (He et al., ICWS 2017): words that look like values are masked,
 * lines whose words mostly agree share a template, and the words in which they differ are masked too.
 */

import { valueHasher } from '../../../base/domain/runtime/hash-value.ts';
import { maskedLines, quoteOf } from '../../../base/domain/telemetry/log-text.ts';
import { fieldsOf } from '../../../base/domain/telemetry/logs/fields.ts';
import { redact } from '../../../base/domain/text/redact.ts';
import { MASK } from '../../../base/domain/text/redaction/rule.ts';

const ANY = '*';
const DIGEST = '#';
/** The seed is fixed, because digests are saved. */
const hashWord = valueHasher(0);
const MAX_WORDS = 16;
/** JSON keys whose value is the message. */
const MESSAGE = /"(?:msg|message)"\s*:\s*"((?:[^"\\]|\\.)*)/;
const QUOTED = /"[^"]*(?:"|$)|(?<!\w)'[^']*'|(?<==)[^\s,;)\]}]+/g;
const BETWEEN = /[\s[\](){},;:=|]+/;
const VALUE = new RegExp(String.raw`[\d@/]|^.{41}|${MASK}`);
/** `Cart#31`, `cart.go:31` */
const SOURCE_LOCATION =
  /\b[a-z]\w{0,63}(?:#|\.(?:go|java|kt|py|rb|rs|[jt]s|cs|cc|cpp|php):)\d{1,5}\b/i;

/** The first words of a line, without credentials and other values. */
export const wordsOf = (line: string): string[] => wordsIn(redact(messageIn(line)));

/** The first words of the message and the error of a line in JSON or logfmt; `undefined`: it has neither. */
export const wordsOfFields = (line: string): string[] | undefined => {
  const { message = '', errors: [error = ''] = [] } = fieldsOf(line) ?? {};
  const text = [message, error].map((each) => each.split('\n', 1)[0]).join(' ');
  return text === ' ' ? undefined : wordsIn(redact(text));
};

export const messageIn = (line: string): string =>
  (MESSAGE.exec(line)?.[1] ?? line).split('\n', 1)[0] ?? '';

/** The first words of a message that has passed `redact`, without values. */
export const wordsIn = (message: string): string[] =>
  message
    .replace(QUOTED, ANY)
    .split(BETWEEN)
    .filter((word) => word !== '')
    .map((word) => (VALUE.test(word) ? ANY : word))
    .filter((word, at, all) => word !== ANY || all[at - 1] !== ANY)
    .slice(0, MAX_WORDS);

/** Names a template by the words of a line. The data is dropped first, since only the whole line shows what is data. */
export const nameOf = (line: string): string => {
  const [first = ''] = maskedLines(line.split('\n', 1)[0] ?? '', Infinity);
  return wordsIn(quoteOf(first)).join(' ');
};

/** One byte of a word's hash: enough to tell templates apart, and too little to find the word. No word has a digit. */
export const digestOf = (word: string): string =>
  word === ANY || /^#\d+$/.test(word) ? word : DIGEST + (hashWord(word) % 256);

const isSame = (own: string | undefined, word: string | undefined): boolean =>
  own === word || (own?.[0] === DIGEST && word !== undefined && own === digestOf(word));

/** Masks the words in which two quotes of one template differ, since those are values. */
export const commonQuote = (earlier: string, quote: string): string => {
  const [a, b] = [earlier.split(' '), quote.split(' ')];
  return a.length === b.length ? merged(a, b).join(' ') : earlier;
};

/** The source location that a line names. */
export const placeOf = (line: string): string | undefined => {
  const place = SOURCE_LOCATION.exec(line)?.[0];
  // `Winter#24` may be a password.
  return place?.includes('#') ? SOURCE_LOCATION.exec(redact(line))?.[0] : place;
};

/** True when the first two words match and at most about a quarter of all words differ. */
export const isAlike = (template: readonly string[], words: readonly string[]): boolean => {
  let [same, other] = [0, 0];
  for (let at = 0; at < Math.max(template.length, words.length); at += 1) {
    if (template[at] === ANY) continue;
    if (isSame(template[at], words[at])) same += 1;
    else if (at < 2) return false;
    else other += 1;
  }
  return 3 * other <= same + 1;
};

/** Masks the words of a template in which a line differs. */
export const merged = (template: readonly string[], words: readonly string[]): string[] =>
  template.map((word, at) => (isSame(word, words[at]) ? (words[at] ?? ANY) : ANY));
