// SPDX-License-Identifier: Apache-2.0
/**
 * Parses a formula such as `errors > 5 implies eventually[0s, 2m] errors == 0`. Whatever is between the operators is a
 * condition, and is returned as text. From the strongest binding to the weakest: the prefix operators, `until` and
 * `since`, `and`, `or`, `implies`.
 */
import {
  always,
  type Bounds,
  condition,
  eventually,
  type Formula,
  historically,
  implies,
  not,
  once,
  reachOf,
} from './formula.ts';
import { MAX_CONDITIONS } from './monitor.ts';
import { type Operator, type Token, tokensOf } from './tokens.ts';

/** The longest window of a formula, its past and its future together. */
export const MAX_WINDOW_HOURS = 168;
const MAX_OPERATORS = 32;
const MAX_DEPTH = 24;

/** A condition as it is written, and where it first occurs. */
export interface ConditionText {
  readonly text: string;
  readonly offset: number;
}

/** What is wrong with a formula, where, and what to write instead. */
export interface FormulaFault {
  readonly offset: number;
  readonly message: string;
}

/** A formula with its conditions by index, or its first fault. */
export type ParsedFormula =
  { readonly formula: Formula; readonly conditions: readonly ConditionText[] } | FormulaFault;

class ParseError extends Error {
  readonly offset: number;

  constructor(offset: number, message: string) {
    super(message);
    this.offset = offset;
  }
}

const PREFIXES = { always, eventually, historically, once } as const;
const isPrefix = (operator: Operator | undefined): operator is keyof typeof PREFIXES =>
  operator !== undefined && Object.hasOwn(PREFIXES, operator);

const UNIT_SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3_600 };
const CONNECT =
  'outside a condition write `and`, `or`, `not` and `implies`; `&&`, `||` and `!` work only inside one';

class Parser {
  readonly conditions: ConditionText[] = [];
  readonly #text: string;
  readonly #tokens: readonly Token[];
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    this.#text = text;
    this.#tokens = tokensOf(text);
  }

  parse(): Formula {
    const excess = this.#tokens.filter(({ operator }) => operator !== undefined)[MAX_OPERATORS];
    if (excess)
      this.#fail(`there are more than ${MAX_OPERATORS} operators: split the rule`, excess);
    // A rule must hold at all times anyway, so this one operator needs no deadline.
    const isWrapped = this.#next?.operator === 'always' && this.#tokens[1]?.text !== '[';
    if (isWrapped) this.#at += 1;
    const formula = isWrapped ? this.#unary(true) : this.#implication();
    const rest = this.#next;
    if (rest === undefined) return formula;
    if (rest.text === ')') this.#fail('this `)` closes nothing: remove it');
    if (!isWrapped || rest.operator === undefined) this.#failUnexpected(rest);
    return this.#fail(
      '`always` without an interval must cover the whole formula: put parentheses around the rest',
    );
  }

  get #next(): Token | undefined {
    return this.#tokens[this.#at];
  }

  #fail(message: string, token = this.#next): never {
    throw new ParseError(token?.offset ?? this.#text.trimEnd().length, message);
  }

  #failUnexpected({ text }: Token): never {
    return this.#fail(`\`${text.slice(0, 32)}\` is not expected here: ${CONNECT}`);
  }

  #take(text: string): boolean {
    const isThere = (this.#next?.operator ?? this.#next?.text) === text;
    if (isThere) this.#at += 1;
    return isThere;
  }

  #implication(): Formula {
    const left = this.#chain('or', () => this.#chain('and', () => this.#binary()));
    const token = this.#next;
    if (token === undefined || !this.#take('implies')) return left;
    return this.#withinWindow(implies(left, this.#implication()), token);
  }

  #chain(kind: 'and' | 'or', operand: () => Formula): Formula {
    let left = operand();
    for (let token = this.#next; token !== undefined && this.#take(kind); token = this.#next)
      left = this.#withinWindow({ kind, left, right: operand() }, token);
    return left;
  }

  #binary(): Formula {
    const left = this.#unary(false);
    const token = this.#next;
    const kind = token?.operator;
    if (token === undefined || (kind !== 'until' && kind !== 'since')) return left;
    const bounds = this.#bounds(token);
    return this.#withinWindow({ kind, ...bounds, left, right: this.#binary() }, token);
  }

  #unary(isAfterPrefix: boolean): Formula {
    const token = this.#next;
    if (this.#take('not')) return not(this.#unary(true));
    if (token !== undefined && isPrefix(token.operator)) {
      const bounds = this.#bounds(token);
      return this.#withinWindow(PREFIXES[token.operator](bounds, this.#unary(true)), token);
    }
    return token?.isGroup === true ? this.#group(token) : this.#condition(isAfterPrefix);
  }

  #group(open: Token): Formula {
    this.#depth += 1;
    if (this.#depth > MAX_DEPTH)
      this.#fail(`there are more than ${MAX_DEPTH} levels of parentheses: remove some`);
    this.#at += 1;
    const formula = this.#implication();
    if (this.#next === undefined) this.#fail('this `(` is not closed: add `)`', open);
    if (this.#next.text !== ')') this.#failUnexpected(this.#next);
    this.#at += 1;
    this.#depth -= 1;
    return formula;
  }

  #condition(isAfterPrefix: boolean): Formula {
    const first = this.#next;
    let [depth, end] = [0, 0];
    for (let token = first; token !== undefined; token = this.#next) {
      const { text, offset, operator, isGroup } = token;
      if (operator !== undefined || (text === ')' && depth === 0)) break;
      if (isGroup) this.#fail(`a condition cannot contain an operator of the formula: ${CONNECT}`);
      if (isAfterPrefix && depth === 0 && (text === '&&' || text === '||'))
        this.#fail(`it is unclear whether the operator before covers \`${text}\`: add parentheses`);
      depth += Number(/^[([{]$/.test(text)) - Number(/^[)\]}]$/.test(text));
      end = offset + text.length;
      this.#at += 1;
    }
    if (first === undefined || end === 0)
      return this.#fail('a condition is missing: write one, such as `replicas >= 2`');
    return this.#numbered(this.#text.slice(first.offset, end), first);
  }

  #numbered(text: string, first: Token): Formula {
    const known = this.conditions.findIndex((each) => each.text === text);
    if (known >= 0) return condition(known);
    if (this.conditions.length >= MAX_CONDITIONS)
      this.#fail(
        `there are more than ${MAX_CONDITIONS} conditions: join some with \`&&\` or \`||\``,
        first,
      );
    return condition(this.conditions.push({ text, offset: first.offset }) - 1);
  }

  /** Reads an operator's `[from, to]`, or `[to]`. */
  #bounds(operator: Token): Bounds {
    const { text } = operator;
    this.#at += 1;
    if (!this.#take('['))
      this.#fail(
        `\`${text}\` has no deadline: give it an interval, such as \`${text}[0s, 5m]\``,
        operator,
      );
    const start = this.#next;
    const first = this.#seconds();
    const [from, to] = this.#take(',') ? [first, this.#seconds()] : [0, first];
    if (!this.#take(']')) this.#fail('`]` is missing: write an interval such as `[0s, 5m]`');
    if (from > to) this.#fail('the interval ends before it starts: swap its bounds', start);
    return { from, to };
  }

  #seconds(): number {
    const text = this.#next?.text ?? '';
    if (!/^(0|(\d{1,12}[smh])+)$/.test(text))
      this.#fail(
        'a duration is expected: write whole seconds, minutes or hours, such as 90s or 1h30m',
      );
    this.#at += 1;
    return [...text.matchAll(/(\d+)(\D)/g)].reduce(
      (sum, [, amount, unit = '']) => sum + Number(amount) * (UNIT_SECONDS[unit] ?? 0),
      0,
    );
  }

  #withinWindow(formula: Formula, operator: Token): Formula {
    const { past, future } = reachOf(formula);
    const hours = Math.ceil((past + future) / 3_600);
    if (hours <= MAX_WINDOW_HOURS) return formula;
    return this.#fail(
      `this needs ${hours}h of history in memory, and the limit is ${MAX_WINDOW_HOURS}h: shorten the intervals`,
      operator,
    );
  }
}

/** Never throws. */
export const parseFormula = (text: string): ParsedFormula => {
  const parser = new Parser(text);
  try {
    return { formula: parser.parse(), conditions: parser.conditions };
  } catch (error) {
    if (error instanceof ParseError) return { offset: error.offset, message: error.message };
    throw error;
  }
};
