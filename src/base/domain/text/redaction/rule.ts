// SPDX-License-Identifier: Apache-2.0
/**
 * What the rules of `redact` share. Anyone can choose the text, so each pattern takes linear time: a repetition is
 * bounded, or nothing after it can fail.
 */

export const MASK = 'REDACTED';

export interface RedactionRule {
  /** Every text that the rule would change contains one of these, in any case. They are in lower case. */
  readonly hints: readonly string[];
  readonly apply: (text: string) => string;
}

/** Of each pattern the first group stays, and the rest of the match is masked. */
export const rule = (
  hints: RedactionRule['hints'],
  ...patterns: readonly RegExp[]
): RedactionRule => ({
  hints,
  apply: (text) => patterns.reduce((rest, each) => rest.replace(each, `$1${MASK}`), text),
});

export const pattern = (...parts: Parameters<typeof String.raw>): RegExp =>
  new RegExp(String.raw(...parts), 'gi');

/** The quote around a name in JSON, which may itself be quoted. */
export const Q = String.raw`(?:\\{0,7}["']|&quot;|%22)?`;

/** The closing quote is missing if the text was cut. */
export const QUOTED = [
  String.raw`\\{1,7}"(?:(?!(?<!\\)\\"|\\{3}"[,}\]]).){0,16384}(?:\\{1,3}")?`,
  String.raw`"(?:\\.|""|[^"\\\n]){0,16384}"?`,
  String.raw`'(?:\\.|''|[^'\\\n]){0,16384}'?`,
  '`[^`\\n]*`?',
  '[“‘«][^”’»\\n]*[”’»]?',
].join('|');

/** Runs to the next space or the end of an enclosing string, as a password may have any punctuation. */
export const BARE = String.raw`\S*?(?=[,;:)}\]]?(?:\s|$)|\\?["'](?:[,:;)}\]]{0,4}(?:\s|$)|[}\]]{0,4},\\?["'{])|,\\?")`;

/** Text is often masked twice, which must not take more of it. */
export const MASKED = String.raw`${MASK}(?![^\s,;:.)}\]"'\\<>@])`;

export const VALUE = String.raw`(?:${MASKED}|${QUOTED}|\S${BARE})`;
