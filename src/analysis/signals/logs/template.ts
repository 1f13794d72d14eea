// SPDX-License-Identifier: Apache-2.0
/**
 * What stays the same in the lines of one log statement. As in Drain (He et al., ICWS 2017): what looks like a
 * value is masked, lines whose words mostly agree are one template, and where they differ is masked too.
 */

const ANY = '*';
const MAX_WORDS = 16;
/** Keys of JSON whose value is the message. */
const MESSAGE = /"(?:msg|message)"\s*:\s*"((?:[^"\\]|\\.)*)/;
/** What follows its name is a secret even if it looks like a word. */
const SECRET =
  /((?:password|passwd|secret|token|api[-_]?key|authorization)\s*:\s*)(?:(?:bearer|basic)\s+)?[^\s"',;)\]}]+/gi;
const QUOTED = /"[^"]*(?:"|$)|(?<!\w)'[^']*'|(?<==)[^\s,;)\]}]+/g;
const BETWEEN = /[\s[\](){},;:=|]+/;
const VALUE = /[\d@/]|^.{41}/;
/** `Cart#31`, `cart.go:31` */
const PLACE = /\b[a-z]\w{0,63}(?:#|\.(?:go|java|kt|py|rb|rs|[jt]s|cs|cc|cpp|php):)\d{1,5}\b/i;

/** Gives the first words of a line, with values masked. */
export const wordsOf = (line: string): string[] => {
  const message = (MESSAGE.exec(line)?.[1] ?? line).split('\n', 1)[0] ?? '';
  return message
    .replace(QUOTED, ANY)
    .replace(SECRET, `$1${ANY}`)
    .split(BETWEEN)
    .filter((word) => word !== '')
    .map((word) => (VALUE.test(word) ? ANY : word))
    .filter((word, at, all) => word !== ANY || all[at - 1] !== ANY)
    .slice(0, MAX_WORDS);
};

/** Gives the place in the source that a line names. */
export const placeOf = (line: string): string | undefined => PLACE.exec(line)?.[0];

/** True when at most a quarter of the words differ; of two or three, only the last of three. */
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
