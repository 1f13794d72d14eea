// SPDX-License-Identifier: Apache-2.0
/**
 * Finds where the syntax of an expression breaks. The parser only says where its last complete piece
 * ended, which can be a line away. In CEL values and operators alternate, so the first token that
 * breaks the turn is the place, and usually shows what was meant.
 */

/** A place in the text, counted from 0, and what to write there instead. */
export interface Slip {
  readonly offset: number;
  readonly message: string;
  /** The text ends too early: whoever read it from a file may have lost the rest. */
  readonly isCutShort?: true;
}

const TOKEN = new RegExp(
  [
    /(?<comment>\/\/[^\n]*)|(?<space>[ \t\r\n\f]+)/,
    /(?<raw>[bB]?[rR][bB]?(?:"""[\s\S]*?"""|'''[\s\S]*?'''|"[^"\r\n]*"|'[^'\r\n]*'))/,
    /(?<text>[bB]?(?:"""(?:\\[\s\S]|(?!""")[^\\])*"""|'''(?:\\[\s\S]|(?!''')[^\\])*'''|"(?:\\.|[^"\\\r\n])*"|'(?:\\.|[^'\\\r\n])*'))/,
    /(?<number>0[xX][0-9a-fA-F]+[uU]?|[0-9]*\.[0-9]+(?:[eE][-+]?[0-9]+)?|[0-9]+(?:[eE][-+]?[0-9]+|[uU])?)/,
    /(?<word>[A-Za-z_][A-Za-z0-9_]*)/,
    /(?<foreign>[=!]==|=[<>]|<>)/,
    /(?<sign>&&|\|\||[=!<>]=|[-+*/%<>!?:.,()[\]{}])/,
    /(?<other>[\s\S])/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'uy',
);

const CLOSING = new Map([
  ['(', ')'],
  ['[', ']'],
  ['{', '}'],
]);

/** What a backslash may begin; in other languages more. */
const ESCAPES =
  /\\(?:[abfnrtv\\?"'`]|[xX][0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U[0-9a-fA-F]{8}|[0-3][0-7]{2})/g;

const UNCLOSED = 'this string has no closing quote';

/** Operators of other languages. */
const WORDS = new Map([
  ['and', '&&'],
  ['or', '||'],
  ['not', '!'],
  ['is', '=='],
]);

/** What people write who know other languages, or what a page or an editor made of it. */
const OTHERS = new Map([
  ['#', 'write `//` before a comment'],
  ['“', "write a plain quote, `'`"],
  ['”', "write a plain quote, `'`"],
  ['‘', "write a plain quote, `'`"],
  ['’', "write a plain quote, `'`"],
  ['\u00a0', 'write a plain space: this one does not break lines'],
  ['≤', 'write `<=`'],
  ['≥', 'write `>=`'],
  ['≠', 'write `!=`'],
  ['=>', 'write `>=` to compare, or `x, ...` in a macro'],
  ['=<', 'write `<=`'],
  ['<>', 'write `!=`'],
  ['===', 'write `==`'],
  ['!==', 'write `!=`'],
  ['=', 'write `==` to compare'],
  ['&', 'write `&&`'],
  ['|', 'write `||`'],
  ['"', UNCLOSED],
  ["'", UNCLOSED],
  ['`', "write `a['some-name']`, or `'some-name' in a` to check whether it exists"],
]);

/** Of times and amounts, as other fields of Kubernetes take them. */
const TIME_UNIT = /^(?:ms|[smh])$/;
const AMOUNT_UNIT = /^(?:m|k|[KMGTPE]i|[MGTPE])$/;

/** YAML may have joined the lines (`>`): what followed a comment would silently be lost. */
const HIDING =
  'this comment hides an `&&` or `||`: begin the text with `|` in YAML, or leave the comment out';

const OPTIONAL = 'optional access does not exist here: write `has(a.b) && ...`';

class Scanner {
  readonly #open: { readonly sign: string; readonly offset: number; readonly isGroup: boolean }[] =
    [];
  #wantsValue = true;
  #last = '';
  /** How deep brackets have been in each other. */
  depth = 0;

  /** @returns what is wrong with this token, if anything */
  take(kind: string, token: string, offset: number): string | undefined {
    const wrong = this.#judge(kind, token, offset);
    this.#last = token;
    return wrong;
  }

  /** Says what the text still lacks when it ends at `offset`. */
  end(offset: number): Slip | undefined {
    const unclosed = this.#open.at(-1);
    if (unclosed !== undefined) {
      const message = `this \`${unclosed.sign}\` is never closed`;
      return { offset: unclosed.offset, message, isCutShort: true };
    }
    if (!this.#wantsValue) return undefined;
    const message = this.#missing('at the end');
    return this.#last === '%' ? { offset, message } : { offset, message, isCutShort: true };
  }

  #missing(where: string): string {
    return this.#last === '%' ? 'write `0.01` for 1%' : `a value is missing ${where}`;
  }

  #judge(kind: string, token: string, offset: number): string | undefined {
    const foreign = kind === 'text' ? /\\[\s\S]/.exec(token.replace(ESCAPES, '')) : null;
    if (foreign !== null) {
      return `\`${foreign[0]}\` is not an escape sequence: write \`\\${foreign[0]}\`, or \`r\` before the quote`;
    }
    if (kind === 'other' || kind === 'foreign')
      return OTHERS.get(token) ?? `unexpected \`${token}\``;
    if (CLOSING.has(token)) {
      // After a value it calls it or reads an element of it; otherwise it begins one.
      this.#open.push({ sign: token, offset, isGroup: token === '(' && this.#wantsValue });
      this.depth = Math.max(this.depth, this.#open.length);
      this.#wantsValue = true;
      return undefined;
    }
    if (/^[)\]}]$/.test(token)) return this.#close(token);
    const isOperator = kind === 'sign' || (token === 'in' && this.#last !== '.');
    return isOperator ? this.#operator(token) : this.#value(kind, token);
  }

  #value(kind: string, token: string): string | undefined {
    if (this.#wantsValue) {
      this.#wantsValue = false;
      return undefined;
    }
    const operator = kind === 'word' ? WORDS.get(token.toLowerCase()) : undefined;
    if (operator !== undefined) return `write \`${operator}\` instead of \`${token}\``;
    const before = WORDS.get(this.#last.toLowerCase());
    if (before !== undefined) return `write \`${before}\` instead of \`${this.#last}\``;
    const isUnit = TIME_UNIT.test(token) || AMOUNT_UNIT.test(token);
    if (/^[0-9.]+$/.test(this.#last) && isUnit) {
      const written = `'${this.#last}${token}'`;
      const ways = [
        ...(TIME_UNIT.test(token) ? [`\`duration(${written})\` for a time`] : []),
        ...(AMOUNT_UNIT.test(token) ? [`\`quantity(${written})\` for an amount`] : []),
      ];
      return `write ${ways.join(', ')}`;
    }
    return `an operator such as \`&&\` is missing before \`${token}\``;
  }

  #operator(token: string): string | undefined {
    if (token === '?' && /^[.[{,]$/.test(this.#last)) return OPTIONAL;
    const isPrefix = token === '-' || token === '!' || token === '.';
    if (this.#wantsValue && !isPrefix) return this.#missing(`before \`${token}\``);
    if (token === ',' && (this.#open.at(-1)?.isGroup ?? true)) {
      return 'write `[a, b]` for a list, `0.5` for a fraction';
    }
    if (!this.#wantsValue && token === '!') return 'write `!=` to compare, or `&& !`';
    this.#wantsValue = true;
    return undefined;
  }

  #close(token: string): string | undefined {
    const opened = this.#open.pop()?.sign;
    if (opened === undefined) return `nothing is open that \`${token}\` could close`;
    if (CLOSING.get(opened) !== token) return `\`${CLOSING.get(opened)}\` must come first`;
    const isComplete =
      !this.#wantsValue || this.#last === opened || (this.#last === ',' && token !== ')');
    this.#wantsValue = false;
    return isComplete ? undefined : this.#missing(`before \`${token}\``);
  }
}

/** What {@link scan} found: the first slip, if any, and how deep brackets lie in each other. */
export interface Scan {
  readonly slip: Slip | undefined;
  readonly depth: number;
}

const slipAt = (offset: number, message: string): Slip =>
  message === UNCLOSED ? { offset, message, isCutShort: true } : { offset, message };

/** Reads the tokens of an expression, in time linear in its length. */
export const scan = (text: string): Scan => {
  const scanner = new Scanner();
  TOKEN.lastIndex = 0;
  for (let offset = 0; offset < text.length; offset = TOKEN.lastIndex) {
    const groups = TOKEN.exec(text)?.groups ?? {};
    const [kind, token] = Object.entries(groups).find(([, each]) => each !== undefined) ?? [];
    if (kind === undefined || token === undefined) break;
    if (kind === 'space') continue;
    const message =
      kind === 'comment'
        ? (/&&|\|\|/.test(token) && HIDING) || undefined
        : scanner.take(kind, token, offset);
    if (message !== undefined) return { slip: slipAt(offset, message), depth: scanner.depth };
  }
  return { slip: scanner.end(text.length), depth: scanner.depth };
};
