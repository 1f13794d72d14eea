// SPDX-License-Identifier: Apache-2.0
/** Small pieces of grammar. */

/** Such as `once` or `11 times`. */
export const timesText = (count: number): string => (count === 1 ? 'once' : `${count} times`);

/** `MemoryLeak` becomes `Memory leak`. */
export const inWords = (constant: string): string =>
  constant.replaceAll(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);

/** A name at the start keeps its case. */
export const capitalized = (clause: string): string =>
  clause.replace(/^[a-z](?=[a-z]*,? )/, (letter) => letter.toUpperCase());

/** Makes a sentence of a clause. A command at its end gets no full stop. */
export const sentence = (clause: string): string => {
  const text = capitalized(clause);
  return /^$|[.?!]$|: (?:kubectl|git|helm|flux|argocd) [^`;]+$/.test(text) ? text : `${text}.`;
};

/** Joins the clauses that are present, each as a sentence. */
export const sentences = (...clauses: readonly (string | false | undefined)[]): string =>
  clauses.flatMap((each) => (each ? sentence(each) : [])).join(' ');

/** Lists at most `max` parts, and counts the others. @param last what precedes the last part */
export const listText = (parts: readonly string[], max: number, last = ', and '): string => {
  const shown =
    parts.length > max ? [...parts.slice(0, max - 1), `${parts.length - max + 1} more`] : parts;
  return [shown.slice(0, -1).join(', '), shown.at(-1)].filter(Boolean).join(last);
};
