// SPDX-License-Identifier: Apache-2.0
/**
 * Reduces a statement to its form without values. The result is shown in Incidents and notifications, so anything that
 * may be a value is removed, even if that loses an identifier.
 */

import { redact } from '../../base/domain/text/redact.ts';
import { MASK } from '../../base/domain/text/redaction/rule.ts';

const MAX_CHARS = 160;
const SQL =
  /^[\s(]*(?:select|insert|update|delete|with|merge|replace|upsert|call|exec|execute|create|alter|drop|truncate|lock)\b/i;
const DEFINITION = /^\s*(?:create|alter|call|exec)/i;

/** Comments and string literals, in one pass since each may contain the other. An unclosed one runs to the end. */
const QUOTED =
  /--[^\n]*|\/\*[\s\S]*?(?:\*\/|$)|'(?:[^']|'')*(?:'|$)|"(?:[^"]|"")*(?:"|$)|\$([a-z_]*)\$[\s\S]*?(?:\$\1\$|$)/gi;
/**
 * SQL dialects disagree on whether these quotes open or close a string, so everything after them may be a value: an
 * escaped quote, an apostrophe in a MySQL comment, and Oracle's `q'[`.
 */
const AMBIGUOUS_QUOTE = /(?:\\['"]|#[^\n'"#]*\w'\w|\bn?q'[[({<!|])[\s\S]*/i;
const UUID = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi;
const VALUE = /\$\d+|(?<![:\w])[:@]\w+|%s|(?<![\w)])-?\d[\w.]*|\b(?:true|false)\b/gi;
/** MySQL also uses double quotes for values, so they are kept only where an identifier must follow. */
const BEFORE_NAME = /(?:\.|\b(?:from|join|into|update)\s+)$/i;

/** Removes comments and quoted values. */
export const withoutTexts = (statement: string): string => {
  const text = statement.replace(AMBIGUOUS_QUOTE, '');
  return text.replace(QUOTED, (found: string, _tag: unknown, at: number) => {
    if (found.startsWith('--') || found.startsWith('/*')) return ' ';
    const isName =
      found.startsWith('"') &&
      (text[at + found.length] === '.' || BEFORE_NAME.test(text.slice(Math.max(0, at - 16), at)));
    return isName ? found : '?';
  });
};

/** Long column lists are cut first: the table and the condition distinguish statements. */
const shortened = (form: string): string =>
  form.length <= MAX_CHARS
    ? form
    : form.replace(/^(select) .*? (from) /i, '$1 … $2 ').slice(0, MAX_CHARS);

/** Whether a statement's first word and the space after it show that it is not SQL. The rest then does not matter. */
export const isCommand = (text: string): boolean => /^\w+ /.test(text) && !SQL.test(text);

/**
 * In statements other than SQL (Redis, MongoDB), values cannot be recognized. Their fingerprint is the first two words
 * of the span name, by convention the operation and its target.
 */
export const fingerprint = (text: string, spanName = ''): string => {
  const bare = isCommand(text) ? '' : withoutTexts(text);
  const form = SQL.test(bare) ? bare : withoutTexts(spanName).split(' ', 2).join(' ');
  return shortened(
    // Only statements that define a user or a connection take a password without quotes.
    (DEFINITION.test(form) ? redact(form) : form)
      .replaceAll(MASK, '?')
      .replace(UUID, '?')
      .replace(VALUE, '?')
      .replace(/[\s\p{C}]+/gu, ' ')
      .replace(/\?(?: ?, ?\?)+/g, '?')
      .replace(/\( ?\? ?\)(?: ?, ?\( ?\? ?\))*/g, '(?)')
      .replace(/[ ;]+$/, '')
      .trim(),
  );
};
