// SPDX-License-Identifier: Apache-2.0
/**
 * Extracts the constant part of log lines, as in Drain (He et al., ICWS 2017): words that look like values are masked,
 * lines whose words mostly agree share a template, and the words in which they differ are masked too.
 */
import { maskedOptions } from '../../../base/domain/masking.ts';

const ANY = '*';
const MAX_WORDS = 16;
/** JSON keys whose value is the message. */
const MESSAGE = /"(?:msg|message)"\s*:\s*"((?:[^"\\]|\\.)*)/;
/** The value after one of these names is a secret, even if it looks like a word. */
const SECRET =
  /((?:password|passwd|secret|token|api[-_]?key|authorization)\s*:\s*)(?:(?:bearer|basic)\s+)?[^\s"',;)\]}]+/gi;
const QUOTED = /"[^"]*(?:"|$)|(?<!\w)'[^']*'|(?<==)[^\s,;)\]}]+/g;
const BETWEEN = /[\s[\](){},;:=|]+/;
const VALUE = /[\d@/]|^.{41}/;
/** `Cart#31`, `cart.go:31` */
const SOURCE_LOCATION =
  /\b[a-z]\w{0,63}(?:#|\.(?:go|java|kt|py|rb|rs|[jt]s|cs|cc|cpp|php):)\d{1,5}\b/i;

/** The first words of a line, with values masked. */
export const wordsOf = (line: string): string[] => {
  const message = (MESSAGE.exec(line)?.[1] ?? line).split('\n', 1)[0] ?? '';
  return maskedOptions(message, ANY)
    .replace(QUOTED, ANY)
    .replace(SECRET, `$1${ANY}`)
    .split(BETWEEN)
    .filter((word) => word !== '')
    .map((word) => (VALUE.test(word) ? ANY : word))
    .filter((word, at, all) => word !== ANY || all[at - 1] !== ANY)
    .slice(0, MAX_WORDS);
};

/** The source location that a line names. */
export const placeOf = (line: string): string | undefined => SOURCE_LOCATION.exec(line)?.[0];

/** True when the first two words match and at most about a quarter of all words differ. */
export const isAlike = (template: readonly string[], words: readonly string[]): boolean => {
  let [same, other] = [0, 0];
  for (let at = 0; at < Math.max(template.length, words.length); at += 1) {
    if (template[at] === ANY) continue;
    if (template[at] === words[at]) same += 1;
    else if (at < 2) return false;
    else other += 1;
  }
  return 3 * other <= same + 1;
};

/** Masks the words of a template in which a line differs. */
export const merged = (template: readonly string[], words: readonly string[]): string[] =>
  template.map((word, at) => (word === words[at] ? word : ANY));
