// SPDX-License-Identifier: Apache-2.0
/** Parses the part of PromQL that the operator writes. Anything else throws, so a new query cannot be answered wrongly. */

/** A test of one label. A missing label is the empty string. */
export type Matcher = readonly [label: string, test: (value: string) => boolean];

/** The labels of a `by`, `without` or `on` clause. */
export interface Grouping {
  readonly labels: readonly string[];
  readonly isWithout: boolean;
}

/** A node of the syntax tree. Aggregations are calls with a grouping. */
export type Expression =
  | { readonly kind: 'literal'; readonly value: string }
  | {
      readonly kind: 'selector';
      readonly name: string;
      readonly matchers: readonly Matcher[];
      readonly windowMs: number;
    }
  | {
      readonly kind: 'call';
      readonly name: string;
      readonly args: readonly Expression[];
      readonly grouping: Grouping | null;
    };

const TOKEN = /"(?:[^"\\]|\\.)*"|[\w:.]+|=~|!~|!=|\S/g;
/** Binary operators, from the lowest precedence. */
const LEVELS = [['or'], ['and', 'unless'], ['>'], ['+', '-'], ['*', '/']];

const testOf = (operator: string, text: string): Matcher[1] => {
  if (operator === '=') return (value) => value === text;
  if (operator === '!=') return (value) => value !== text;
  const pattern = new RegExp(`^(?:${text})$`, 's');
  return (value) => pattern.test(value) === (operator === '=~');
};

class Parser {
  readonly #tokens: readonly string[];
  #at = 0;

  constructor(query: string) {
    this.#tokens = query.match(TOKEN) ?? [];
  }

  whole(): Expression {
    const expression = this.#binary(0);
    this.#expect('');
    return expression;
  }

  #binary(level: number): Expression {
    const operators = LEVELS[level];
    if (operators === undefined) return this.#operand();
    let left = this.#binary(level + 1);
    while (operators.includes(this.#peek())) {
      const name = this.#next();
      const grouping = this.#grouping();
      // Products are always evaluated one to many, so the modifier needs no node.
      if (this.#skip('group_right')) this.#list('(', ')', () => this.#expect(')'));
      left = { kind: 'call', name, grouping, args: [left, this.#binary(level + 1)] };
    }
    return left;
  }

  #operand(): Expression {
    const name = this.#next();
    if (name === '(') {
      const inner = this.#binary(0);
      this.#expect(')');
      return inner;
    }
    if (name.startsWith('"')) return { kind: 'literal', value: JSON.parse(name) };
    if (/^\d/.test(name)) return { kind: 'literal', value: name };
    const grouping = this.#grouping();
    if (this.#peek() === '(')
      return { kind: 'call', name, grouping, args: this.#list('(', ')', () => this.#binary(0)) };
    const matchers = this.#list(
      '{',
      '}',
      (): Matcher => [this.#next(), testOf(this.#next(), JSON.parse(this.#next()))],
    );
    const [seconds = ''] = this.#peek() === '[' ? this.#list('[', ']', () => this.#next()) : ['0s'];
    return { kind: 'selector', name, matchers, windowMs: 1_000 * Number(seconds.slice(0, -1)) };
  }

  #grouping(): Grouping | null {
    if (!['by', 'without', 'on'].includes(this.#peek())) return null;
    const isWithout = this.#next() === 'without';
    return { isWithout, labels: this.#list('(', ')', () => this.#next()) };
  }

  #list<T>(open: string, close: string, item: () => T): T[] {
    const items: T[] = [];
    this.#expect(open);
    while (!this.#skip(close)) {
      if (items.length > 0) this.#expect(',');
      items.push(item());
    }
    return items;
  }

  #peek(): string {
    return this.#tokens[this.#at] ?? '';
  }

  #next(): string {
    return this.#tokens[this.#at++] ?? '';
  }

  #skip(token: string): boolean {
    const isNext = this.#peek() === token;
    if (isNext) this.#at += 1;
    return isNext;
  }

  #expect(token: string): void {
    if (!this.#skip(token)) throw new Error(`PromQL: expected "${token}", got "${this.#peek()}"`);
  }
}

/** Parses a query. */
export const parsePromql = (query: string): Expression => new Parser(query).whole();
