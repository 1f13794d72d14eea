// SPDX-License-Identifier: Apache-2.0
/** Regular expressions in RE2 syntax. */
import * as fc from 'fast-check';

const grammar = (atoms: readonly string[], repeats: readonly string[]): fc.Arbitrary<string> => {
  const { sequence } = fc.letrec<{ sequence: string; piece: string }>((tie) => ({
    sequence: fc.array(tie('piece'), { minLength: 1, maxLength: 4 }).map((each) => each.join('')),
    piece: fc
      .tuple(
        fc.oneof(
          { maxDepth: 3, depthSize: 'small' },
          fc.constantFrom(...atoms),
          tie('sequence').map((each) => `(${each})`),
          fc.tuple(tie('sequence'), tie('sequence')).map(([a, b]) => `(?:${a}|${b})`),
        ),
        fc.constantFrom('', '', '', ...repeats),
      )
      .map((each) => each.join('')),
  }));
  return fc
    .tuple(fc.constantFrom('', '', '(?i)', '(?m)', '(?s)'), sequence)
    .map((each) => each.join(''));
};

const ATOMS = [
  'a',
  'b',
  'A',
  '.',
  '[ab]',
  '[^a]',
  '\\w',
  '\\n',
  '😀',
  '^',
  '$',
  '\\b',
  '\\B',
  '\\A',
  '\\z',
];

/** Small ones, with every kind of instruction. */
export const plainPattern = grammar(ATOMS, ['*', '+', '?', '*?', '{2}', '{0,2}']);

const COSTLY = ['\\pL', '[B-\\x{1E942}]', '\\Qa)\\E', '[ab]*a[ab]{14}c', '(a?){60}a{60}c'];

/** Also those that are expensive to compile or to match. */
export const anyPattern = fc.oneof(
  plainPattern,
  grammar([...ATOMS, ...COSTLY], ['*', '{14}', '{250}', '{0,1000}']),
  fc
    .tuple(
      fc.constantFrom('', '(?i)'),
      fc.constantFrom('a', 'a{0,1000}', ...COSTLY),
      fc.constantFrom(1, 10, 120),
      fc.constantFrom('', '{1000}', '\\Q\\E{1000}', '(?i){1000}'),
    )
    .map(([flags, atom, times, repeat]) => `${flags}(${atom.repeat(times)})${repeat}`),
);
