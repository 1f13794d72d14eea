// SPDX-License-Identifier: Apache-2.0
/** Small pieces of grammar, and the comparison that keeps a text from saying something twice. */

/** Such as `once` or `11 times`. */
export const timesText = (count: number): string => (count === 1 ? 'once' : `${count} times`);

/** `MemoryLeak` becomes `Memory leak`. */
export const inWords = (constant: string): string =>
  constant.replaceAll(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);

/** Makes a sentence of a clause. A name at its start keeps its case, and a command at its end gets no full stop. */
export const sentence = (clause: string): string => {
  const text = clause.replace(/^[a-z](?=[a-z]*,? )/, (letter) => letter.toUpperCase());
  return /^$|[.?!]$|: (?:kubectl|git) [^`;]+$/.test(text) ? text : `${text}.`;
};

/** Joins the clauses that are present, each as a sentence. */
export const sentences = (...clauses: readonly (string | false | undefined)[]): string =>
  clauses.flatMap((each) => (each ? sentence(each) : [])).join(' ');

/** Measured values change while a sentence says the same. Digits in a name are part of it. */
const wordsOf = (text: string): readonly string[] =>
  text
    .toLowerCase()
    .split(/[\s,;:"`()]+|\.(?= |$)/)
    .filter((word) => !/^$|^\d[\d.]*[a-z]{0,2}$/.test(word));

/** Returns whether `whole` has all words of `part`, in the same order. */
export const covers = (whole: string, part: string): boolean => {
  const words = wordsOf(whole);
  let next = 0;
  return wordsOf(part).every((word) => {
    next = words.indexOf(word, next) + 1;
    return next > 0;
  });
};

/** Drops a first clause such as `The container is at its limit: ` if it has been said. */
export const withoutLead = (text: string, said: string): string => {
  const [, lead, rest = ''] = /^([^:.]+ [^:.]+): (.+)$/s.exec(text) ?? [];
  return lead !== undefined && covers(said, lead) ? sentence(rest) : text;
};

/** Drops a last clause that only advises one of these commands. */
export const withoutAdvice = (text: string, commands: readonly string[]): string =>
  text.replace(/(?:\. |, so )(?:(?!\. |, so )[^`])*: `([^`]+)`\.$/, (clause, command) =>
    commands.includes(command) ? '.' : clause,
  );

/** Splits at the semicolons outside of commands, quotations and parentheses. */
export const clausesOf = (text: string): readonly string[] =>
  (text.match(/(?:`[^`]*`|"[^"]*"|\([^()]*\)|;(?! )|[^;])+/g) ?? []).map((each) => each.trim());

/** Lists at most `max` parts, and counts the others. @param last what precedes the last part */
export const listText = (parts: readonly string[], max: number, last = ', and '): string => {
  const shown =
    parts.length > max ? [...parts.slice(0, max - 1), `${parts.length - max + 1} more`] : parts;
  return [shown.slice(0, -1).join(', '), shown.at(-1)].filter(Boolean).join(last);
};
