// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the redaction rules that a text may need, with one table lookup for each character (the Aho-Corasick algorithm).
 * Most telemetry needs no rule, and a regular expression with as many alternatives takes several times as long.
 */

const ASCII = 128;
/** Stands for every character beyond ASCII. */
export const NOT_ASCII = '\x7f';

/** Returns a search whose result has bit `i` set if the text contains a word of list `i`, in any case. At most 32 lists. */
export const hintSearch = (lists: readonly (readonly string[])[]): ((text: string) => number) => {
  // A state is the prefix of a word that has just been read. State 0 is the empty prefix, and shorter ones come first.
  const prefixes = lists.flat().flatMap((word) => [...word].map((_, at) => word.slice(0, at + 1)));
  const states = ['', ...new Set(prefixes)].sort((a, b) => a.length - b.length);
  const children = Map.groupBy([...states.entries()].slice(1), ([, prefix]) => prefix.slice(0, -1));
  // For each state and character: the next state.
  const next = new Uint16Array(states.length * ASCII);
  // For each state: the bits of the lists that have a word ending there.
  const matches = new Int32Array(states.length);
  // For each state: its longest proper suffix that is also a state.
  const fallback = new Uint16Array(states.length);
  for (const [state, prefix] of states.entries()) {
    const row = state * ASCII;
    const suffixState = fallback[state] ?? 0;
    // A state inherits the transitions and matches of its fallback, and then adds its own.
    next.copyWithin(row, suffixState * ASCII, (suffixState + 1) * ASCII);
    matches[state] = lists.reduce(
      (bits, words, bit) => (words.includes(prefix) ? bits | (1 << bit) : bits),
      matches[suffixState] ?? 0,
    );
    for (const [child, childPrefix] of children.get(prefix) ?? []) {
      const last = childPrefix.slice(-1);
      fallback[child] = next[row + last.charCodeAt(0)] ?? 0;
      for (const char of [last, last.toUpperCase()]) next[row + char.charCodeAt(0)] = child;
    }
  }
  return (text) => {
    let state = 0;
    let bits = 0;
    for (let at = 0; at < text.length; at += 1) {
      state = next[state * ASCII + Math.min(ASCII - 1, text.charCodeAt(at))] ?? 0;
      bits |= matches[state] ?? 0;
    }
    return bits;
  };
};
