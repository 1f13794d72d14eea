// SPDX-License-Identifier: Apache-2.0
/**
 * Finds what web pages, chats and word processors put into YAML. A parser takes these characters as part of a key or a
 * value, so its error, or that of the schema, describes something other than the cause.
 */
import { type Document, Scalar, visit } from 'yaml';

/** Where in the text of a file, and what to do about it. */
export interface PasteFault {
  readonly offset: number;
  readonly message: string;
}

const INVISIBLE = '[\\u00a0\\u00ad\\u2000-\\u200f\\u202f\\u205f\\u2060\\u3000\\ufeff]';

/** Each is searched in text without quotes. Between the words of a value these characters are harmless. */
const LOOK_ALIKES: readonly (readonly [pattern: RegExp, what: string, remedy: string])[] = [
  [
    new RegExp(`(?<=^ *|^ *-|:)${INVISIBLE}|${INVISIBLE}(?=:? *$)|(?<=^\\S+)[\\u00ad\\u200b]`, 'm'),
    'a no-break space or another invisible character',
    'type a plain space, or delete it',
  ],
  [/^[\u201c\u201d\u201e\u2018\u2019\u201a«]/, 'a typographic quote', 'type a straight quote'],
  [
    /(?<=^ *)[\u2013\u2014\u2212\u2022](?=\s)/m,
    'a typographic dash or a bullet',
    'begin a list item with a hyphen',
  ],
  [/(?<=^ *\w+)\uff1a/m, 'a full-width colon', 'type a plain colon and a space'],
];

const FENCE = /^(?:```|~~~)/m;

const lookAlikeIn = (source: string, start: number): PasteFault[] =>
  LOOK_ALIKES.flatMap(([pattern, what, remedy]) => {
    const found = pattern.exec(source);
    if (found === null) return [];
    const code = found[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
    return { offset: start + found.index, message: `has ${what} (U+${code}): ${remedy}` };
  });

/** The first such character of a document, outside comments, quotes and block texts. @param text the whole file */
export const firstPasteFault = (
  document: Document.Parsed,
  text: string,
): PasteFault | undefined => {
  const [start, , end] = document.range;
  const fence = text.slice(start, end).search(FENCE);
  if (fence >= 0 && document.errors.length > 0) {
    return { offset: start + fence, message: 'has a Markdown code fence: delete this line' };
  }
  const faults: PasteFault[] = [];
  visit(document, {
    Scalar: (_, { type, range }) => {
      if (type === Scalar.PLAIN && range) {
        faults.push(...lookAlikeIn(text.slice(range[0], range[1]), range[0]));
      }
    },
  });
  return faults.toSorted((a, b) => a.offset - b.offset)[0];
};
