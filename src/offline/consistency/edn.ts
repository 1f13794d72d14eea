// SPDX-License-Identifier: Apache-2.0
/** Reads the EDN that Jepsen writes. A keyword or symbol becomes its name, and a tag is ignored. */

/** A value of EDN or JSON. An integer beyond 2^53 is a bigint, so that it equals no other. */
export type Datum =
  null | boolean | number | bigint | string | readonly Datum[] | { readonly [key: string]: Datum };

/** Something in a history that cannot be read. The message ends with what to do. */
export class HistoryError extends Error {
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.name = 'HistoryError';
    this.line = line;
  }
}

/** Deeper values would overflow the stack. */
export const MAX_DEPTH = 100;

/** Writes a value so that equal values give equal texts. */
export const textOf = (datum: Datum): string => {
  if (typeof datum === 'string') return JSON.stringify(datum);
  if (typeof datum !== 'object' || datum === null) return String(datum ?? 'nil');
  if (Array.isArray(datum)) return `[${datum.map(textOf).join(' ')}]`;
  const entries = Object.entries(datum).map(([key, value]) => `${textOf(key)} ${textOf(value)}`);
  return `{${entries.sort().join(', ')}}`;
};

/** Reads a number of EDN or JSON without rounding an integer. */
export const numberOf = (text: string): number | bigint =>
  /^[+-]?\d+$/.test(text) && !Number.isSafeInteger(Number(text)) ? BigInt(text) : Number(text);

/** A key that is no string, without quotes: escaping them again at each level would double the text each time. */
const keyText = (key: Datum): string => textOf(key).replaceAll('"', "'").replaceAll('\\', '/');

const TOKEN = /#[{_]|[()[\]{}"]|\\.[^\s,;()[\]{}"]*|[^\s,;()[\]{}"]+/y;
const NUMBER = /^[+-]?\d+(?:\.\d*)?(?:e[+-]?\d+)?(?=[NM]?$)/i;
const CLOSING = new Map(Object.entries({ '(': ')', '[': ']', '{': '}', '#{': '}' }));
const CONSTANTS = new Map<string, Datum>(Object.entries({ nil: null, true: true, false: false }));

/** Finds the quote that closes the string that opens at an offset; -1 if there is none. */
export const endOfString = (text: string, from: number): number => {
  for (let at = from + 1; at < text.length; at += text[at] === '\\' ? 2 : 1)
    if (text[at] === '"') return at;
  return -1;
};

/** Reads one value after the other. Every method throws a {@link HistoryError} for what is not EDN. */
export class EdnReader {
  /** The line of the next character. */
  line: number;
  readonly #text: string;
  #at = 0;

  constructor(text: string, line = 1) {
    this.#text = text;
    this.line = line;
  }

  /** Skips blanks and comments. @returns the next character; empty at the end */
  peek(): string {
    for (let isComment = false; ; this.#at += 1) {
      const next = this.#text.charAt(this.#at);
      if (next === '\n') this.line += 1;
      isComment = next === ';' || (isComment && next !== '\n');
      if (next === '' || !(isComment || next === ',' || next.trim() === '')) return next;
    }
  }

  /** Reads the values at the top, or those in a list at the top, each with its first line. */
  *records(): Generator<readonly [line: number, datum: Datum]> {
    for (let next = this.peek(); next !== ''; next = this.peek()) {
      const line = this.line;
      if (next !== '[' && next !== '(') yield [line, this.read()];
      else
        for (const opening = this.#token(); this.#hasMore(opening, line, 0);)
          yield [this.line, this.read()];
    }
  }

  /** Reads the next value. */
  read(depth = 0): Datum {
    if (depth > MAX_DEPTH) throw this.#error(`values are nested more than ${MAX_DEPTH} deep`);
    const token = this.#token();
    if (token === '"') return this.#string();
    if (CLOSING.has(token)) return this.#collection(token, depth);
    if (')]}'.includes(token))
      throw this.#error(token === '' ? 'a value is missing' : `unexpected ${token}`);
    if (token === '#_') this.read(depth + 1);
    if (/^#(?!#)/.test(token)) return this.read(depth + 1);
    if (CONSTANTS.has(token)) return CONSTANTS.get(token) ?? null;
    const number = NUMBER.exec(token)?.[0];
    return number === undefined ? token.replace(/^:/, '') : numberOf(number);
  }

  #token(): string {
    this.peek();
    TOKEN.lastIndex = this.#at;
    const token = TOKEN.exec(this.#text)?.[0] ?? '';
    this.#at += token.length;
    return token;
  }

  /** Consumes the closing bracket if it is next. */
  #hasMore(opening: string, line: number, depth: number): boolean {
    while (this.peek() === '#' && this.#text[this.#at + 1] === '_') {
      this.#token();
      this.read(depth + 1);
    }
    if (this.peek() === '') {
      throw new HistoryError(
        line,
        `${opening} is never closed. If the file is truncated, export it again`,
      );
    }
    if (this.peek() !== CLOSING.get(opening)) return true;
    this.#token();
    return false;
  }

  #collection(opening: string, depth: number): Datum {
    const line = this.line;
    const items: Datum[] = [];
    while (this.#hasMore(opening, line, depth)) items.push(this.read(depth + 1));
    if (opening === '#{') return items.sort((a, b) => (textOf(a) < textOf(b) ? -1 : 1));
    if (opening !== '{') return items;
    if (items.length % 2 === 1) throw this.#error('a map has a key without a value');
    const entry = (key: Datum, index: number) =>
      [typeof key === 'string' ? key : keyText(key), items[2 * index + 1] ?? null] as const;
    return Object.fromEntries(items.filter((_, index) => index % 2 === 0).map(entry));
  }

  #string(): string {
    const end = endOfString(this.#text, this.#at - 1);
    if (end < 0) throw this.#error('a string is never closed');
    const raw = this.#text.slice(this.#at, end);
    this.#at = end + 1;
    this.line += raw.split('\n').length - 1;
    return raw.replaceAll(/\\(u[\da-fA-F]{4}|.)/gs, (all, code: string) =>
      code.length > 1 || 'bfnrt'.includes(code) ? JSON.parse(`"${all}"`) : code,
    );
  }

  #error(what: string): HistoryError {
    return new HistoryError(this.line, `${what}. Correct the EDN, or export the history again`);
  }
}
