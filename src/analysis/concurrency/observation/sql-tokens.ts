// SPDX-License-Identifier: Apache-2.0
/** Splits SQL of any common dialect into tokens. It accepts statements that were truncated or masked. */

export interface Token {
  /** `name` is quoted, so it is never a keyword. `parameter` includes a literal that the SDK masked. */
  readonly type: 'word' | 'name' | 'literal' | 'parameter' | 'sign';
  /** Without quotes; words and names in lower case. */
  readonly text: string;
  /** Number of open parentheses around it. */
  readonly depth: number;
  /** Position of a parameter among those of the statement, from 0; -1 for a named one, and other tokens. */
  readonly position: number;
}

const TOKEN = new RegExp(
  [
    String.raw`--[^\n]*|/\*[\s\S]*?(?:\*/|$)`,
    String.raw`(?:\b[en])?'(?<text>(?:[^']|'')*)(?:'|$)`,
    String.raw`\$(?<tag>[a-z_]*)\$(?<body>[\s\S]*?)(?:\$\k<tag>\$|$)`,
    String.raw`"(?<quoted>[^"]*)"?|\x60(?<ticked>[^\x60]*)\x60?|\[(?<bracketed>[a-z_][\w ]*)\]`,
    String.raw`(?<parameter>\$\d+|\?\d*|%s|%\(\w+\)s|(?<!:)[:@]\w+)`,
    String.raw`(?<number>\d[\w.]*)`,
    String.raw`(?<word>[\p{L}_][\p{L}\w$]*)`,
    String.raw`(?<sign>::|[<>!]=|<>|\S)`,
  ].join('|'),
  'giu',
);
/** Dialects disagree on where such a string literal ends, so anything after it could be a value. */
const AMBIGUOUS_QUOTE = /\\['"]|#[^\n'"#]*\w'\w|\bn?q'[[({<!|]/i;
const MAX_NAME_CHARS = 63;

type Groups = Readonly<Record<string, string | undefined>>;

const classify = (groups: Groups): Pick<Token, 'type' | 'text'> | null => {
  const { word, sign, parameter, text, body, number, quoted, ticked, bracketed } = groups;
  if (word !== undefined)
    return { type: 'word', text: word.slice(0, MAX_NAME_CHARS).toLowerCase() };
  if (sign !== undefined) return { type: 'sign', text: sign };
  if (parameter !== undefined) return { type: 'parameter', text: parameter };
  const literal = text ?? body ?? number;
  if (literal !== undefined)
    return { type: literal === '?' ? 'parameter' : 'literal', text: literal };
  const name = quoted ?? ticked ?? bracketed;
  if (name === undefined) return null;
  return { type: 'name', text: name.slice(0, MAX_NAME_CHARS).toLowerCase() };
};

/** Returns the tokens of a statement, without its comments. */
export const sqlTokens = (statement: string): readonly Token[] => {
  const ambiguous = statement.search(AMBIGUOUS_QUOTE);
  const tokens: Token[] = [];
  let depth = 0;
  let unnumbered = 0;
  const positionOf = (text: string): number => {
    if (text === '?' || text === '%s') return unnumbered++;
    return /^[$?:]\d+$/.test(text) ? Number(text.slice(1)) - 1 : -1;
  };
  for (const match of (ambiguous < 0 ? statement : statement.slice(0, ambiguous)).matchAll(TOKEN)) {
    const token = classify(match.groups ?? {});
    if (token === null) continue;
    const { type, text } = token;
    if (type === 'sign' && text === ')') depth -= 1;
    tokens.push({ type, text, depth, position: type === 'parameter' ? positionOf(text) : -1 });
    if (type === 'sign' && text === '(') depth += 1;
  }
  return tokens;
};
