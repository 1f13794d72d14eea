// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the rules that a text may need, with one table lookup for each character (Aho and Corasick, 1975). Most telemetry
 * needs none, and a regular expression with as many alternatives takes several times as long.
 */

const ASCII = 128;
/** Stands for every character beyond ASCII. */
export const NOT_ASCII = '\x7f';

/** Returns a search whose result has bit `i` set if the text contains a word of list `i`, in any case. At most 32 lists. */
export const hintSearch = (lists: readonly (readonly string[])[]): ((text: string) => number) => {
  const beginnings = lists
    .flat()
    .flatMap((word) => [...word].map((_, at) => word.slice(0, at + 1)));
  const states = ['', ...new Set(beginnings)].sort((a, b) => a.length - b.length);
  const children = Map.groupBy([...states.entries()].slice(1), ([, read]) => read.slice(0, -1));
  const next = new Uint16Array(states.length * ASCII);
  const found = new Int32Array(states.length);
  const fallback = new Uint16Array(states.length);
  for (const [state, read] of states.entries()) {
    const [row, shorter] = [state * ASCII, fallback[state] ?? 0];
    next.copyWithin(row, shorter * ASCII, (shorter + 1) * ASCII);
    found[state] = lists.reduce(
      (bits, words, bit) => (words.includes(read) ? bits | (1 << bit) : bits),
      found[shorter] ?? 0,
    );
    for (const [child, longer] of children.get(read) ?? []) {
      const last = longer.slice(-1);
      fallback[child] = next[row + last.charCodeAt(0)] ?? 0;
      for (const each of [last, last.toUpperCase()]) next[row + each.charCodeAt(0)] = child;
    }
  }
  return (text) => {
    let state = 0;
    let bits = 0;
    for (let at = 0; at < text.length; at += 1) {
      state = next[state * ASCII + Math.min(ASCII - 1, text.charCodeAt(at))] ?? 0;
      bits |= found[state] ?? 0;
    }
    return bits;
  };
};
