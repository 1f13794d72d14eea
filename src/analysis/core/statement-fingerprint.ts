// SPDX-License-Identifier: Apache-2.0
/**
 * The form of a statement without its values. It is shown in Incidents and notices, so what may be a value goes,
 * also where that costs a name.
 */

const MAX_CHARS = 160;
const SQL =
  /^[\s(]*(?:select|insert|update|delete|with|merge|replace|upsert|call|exec|execute|create|alter|drop|truncate|lock)\b/i;

/** Comments and quoted texts, in one pass since each may hold the other; one that is cut off goes to the end. */
const QUOTED =
  /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|'(?:[^']|'')*(?:'|$)|"(?:[^"]|"")*(?:"|$)|\$([a-z_]*)\$[\s\S]*?(?:\$\1\$|$)/gi;
/**
 * Dialects differ in whether these quotes begin or end a text, so nothing behind them can be told from a value: an
 * escaped one, an apostrophe in a comment of MySQL, and Oracle's `q'[`.
 */
const UNSURE_QUOTE = /(?:\\['"]|#[^\n'"#]*\w'\w|\bn?q'[[({<!|])[\s\S]*/i;
const UUID = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi;
const VALUE = /\$\d+|(?<![:\w])[:@]\w+|%s|(?<![\w)])-?\d[\w.]*|\b(?:true|false)\b/gi;
/** In MySQL double quotes hold values too: they stay only where none can stand. */
const BEFORE_NAME = /(?:\.|\b(?:from|join|into|update)\s+)$/i;

/** Takes comments and quoted values out of a statement. */
export const withoutTexts = (statement: string): string => {
  const text = statement.replace(UNSURE_QUOTE, '');
  return text.replace(QUOTED, (found: string, _tag: unknown, at: number) => {
    if (found.startsWith('--') || found.startsWith('/*')) return ' ';
    const isName =
      found.startsWith('"') &&
      (text[at + found.length] === '.' || BEFORE_NAME.test(text.slice(Math.max(0, at - 16), at)));
    return isName ? found : '?';
  });
};

/** Long lists of columns go first: the table and the condition tell statements apart. */
const shortened = (form: string): string =>
  form.length <= MAX_CHARS
    ? form
    : form.replace(/^(select) .*? (from) /i, '$1 … $2 ').slice(0, MAX_CHARS);

/**
 * Gives the fingerprint of a statement. Of what is not SQL (Redis, MongoDB) nobody can tell the values: the
 * first two words of the name of its span stand for it, by convention the operation and its target.
 */
export const fingerprint = (text: string, spanName = ''): string => {
  const bare = withoutTexts(text);
  const form = SQL.test(bare) ? bare : withoutTexts(spanName).split(' ', 2).join(' ');
  return shortened(
    form
      .replace(UUID, '?')
      .replace(VALUE, '?')
      .replace(/[\s\p{C}]+/gu, ' ')
      .replace(/\?(?: ?, ?\?)+/g, '?')
      .replace(/\( ?\? ?\)(?: ?, ?\( ?\? ?\))*/g, '(?)')
      .replace(/[ ;]+$/, '')
      .trim(),
  );
};
