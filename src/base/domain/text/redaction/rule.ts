// SPDX-License-Identifier: Apache-2.0
/**
 * The building blocks of the rules of `redact`. An attacker can choose the text, so each pattern must take linear time:
 * every repetition is bounded, or nothing after it can fail.
 */

export const MASK = 'REDACTED';

export interface RedactionRule {
  /** Lower-case words for skipping the rule quickly. Every text that the rule would change must contain one, in any case. */
  readonly hints: readonly string[];
  readonly apply: (text: string) => string;
}

/** Builds a rule that keeps the first group of each pattern, and masks the rest of the match. */
export const rule = (
  hints: RedactionRule['hints'],
  ...patterns: readonly RegExp[]
): RedactionRule => ({
  hints,
  apply: (text) => patterns.reduce((rest, regex) => rest.replace(regex, `$1${MASK}`), text),
});

/** A template tag that builds a global, case-insensitive regular expression. Backslashes need no escaping. */
export const pattern = (...parts: Parameters<typeof String.raw>): RegExp =>
  new RegExp(String.raw(...parts), 'gi');

/** An optional quote around a name in JSON. It is escaped if the JSON is itself inside a string. */
export const Q = String.raw`(?:\\{0,7}["']|&quot;|%22)?`;

/**
 * A quoted string: in escaped double quotes, double quotes, single quotes, backticks or typographic quotes. The closing
 * quote is missing if the text was cut off.
 */
export const QUOTED = [
  String.raw`\\{1,7}"(?:(?!(?<!\\)\\"|\\{3}"[,}\]]).){0,16384}(?:\\{1,3}")?`,
  String.raw`"(?:\\.|""|[^"\\\n]){0,16384}"?`,
  String.raw`'(?:\\.|''|[^'\\\n]){0,16384}'?`,
  '`[^`\\n]*`?',
  '[“‘«][^”’»\\n]*[”’»]?',
].join('|');

/** An unquoted value. It runs to the next space or the end of an enclosing string, as a password may have any punctuation. */
export const BARE = String.raw`\S*?(?=[,;:)}\]]?(?:\s|$)|\\?["'](?:[,:;)}\]]{0,4}(?:\s|$)|[}\]]{0,4},\\?["'{])|,\\?")`;

/** A value that is already masked. Text is often masked twice, and the second pass must not remove more. */
export const MASKED = String.raw`${MASK}(?![^\s,;:.)}\]"'\\<>@])`;

/** Any value: `REDACTED`, `"two words"` or `hunter2`. */
export const VALUE = String.raw`(?:${MASKED}|${QUOTED}|\S${BARE})`;
