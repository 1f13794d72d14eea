// SPDX-License-Identifier: Apache-2.0
import { isCelList, isCelMap, unparse } from '@bufbuild/cel';
import { buildPart, elementsOf, type Local, type Part, type Run } from './evaluate.ts';
import { celCall, withinCel } from './functions.ts';
import { Failure, type Outcome } from './outcome.ts';
import { begin, type Program, type Values } from './program.ts';
import { dottedName, type Expr, type Loop, loopOf, partsOf } from './syntax.ts';

/** Longest list; where more is broken, it is as if nobody could tell. */
const MOST = 1_000;

/** Text from which a value can be told from any other; `null`: there is none. */
const exact = (outcome: Outcome): string | null => {
  if (outcome instanceof Failure || isCelList(outcome) || isCelMap(outcome)) return null;
  if (typeof outcome === 'string') return JSON.stringify(outcome);
  const text: Outcome = outcome === null ? 'null' : celCall('string', [outcome]);
  return typeof text === 'string' ? text : null;
};

const isLiteral = ({ exprKind }: Expr): boolean => exprKind.case === 'constExpr';

const functionOf = ({ exprKind }: Expr): string | undefined =>
  exprKind.case === 'callExpr' ? exprKind.value.function : undefined;

/** The parts whose values say how far a test is from right: not the field or the written list in which it looks. */
const sidesOf = (expr: Expr): readonly Expr[] => {
  const parts = partsOf(expr);
  const [, range] = parts;
  if (functionOf(expr) !== '@in' || range === undefined) return parts;
  const isWritten = range.exprKind.case === 'listExpr' && partsOf(range).every(isLiteral);
  return isWritten || dottedName(range) !== undefined ? parts.slice(0, 1) : parts;
};

class BrokenParts {
  readonly found: string[] = [];
  /** False: something is broken that could get worse without a trace in {@link found}. */
  isComplete = true;
  readonly #program: Program;
  readonly #run: Run;
  /** One for each node: its elements are many. */
  readonly #built = new Map<Expr, Part>();

  constructor(program: Program, values: Values) {
    this.#program = program;
    this.#run = begin(program, values);
  }

  /** Works a part out. */
  of(expr: Expr, locals?: Local): Outcome {
    const names: string[] = [];
    for (let local = locals; local !== undefined; local = local.outer) names.push(local.name);
    const part = this.#built.get(expr) ?? buildPart(expr, names);
    this.#built.set(expr, part);
    return part(this.#run, locals);
  }

  /** Looks at a part whose result is what breaks the whole. */
  look(expr: Expr, locals?: Local): void {
    const loop = loopOf(expr);
    const whole = this.of(expr, locals);
    if (typeof whole !== 'boolean' || this.found.length >= MOST) this.isComplete = false;
    else if (loop?.kind === 'all' || loop?.kind === 'exists') this.#loop(expr, loop, whole, locals);
    else {
      const telling = this.#telling(expr, whole, locals);
      if (telling.length === 0) this.#note(expr, whole, locals);
      for (const part of telling) this.look(part, locals);
    }
  }

  /** Of a logical operator, the parts that decide it; of anything else none. */
  #telling(expr: Expr, whole: boolean, locals?: Local): readonly Expr[] {
    const parts = partsOf(expr);
    const isTruth = (part: Expr): boolean =>
      isLiteral(part) && typeof this.of(part, locals) === 'boolean';
    switch (functionOf(expr)) {
      case '!_':
        return parts;
      case '_&&_':
      case '_||_':
        return parts.filter((part) => this.of(part, locals) === whole);
      case '_?_:_': {
        const [test, yes, no] = parts as readonly [Expr, Expr, Expr];
        return [test, this.of(test, locals) === true ? yes : no];
      }
      case '_==_':
      case '_!=_':
        return parts.some(isTruth) ? parts.filter((part) => !isTruth(part)) : [];
      default:
        return [];
    }
  }

  /** Of a comparison both sides count. What else is true or false may hide how far it is from right. */
  #note(expr: Expr, whole: boolean, locals?: Local): void {
    // `has(a.b)` has no name of its own.
    const named = expr.exprKind.case === 'selectExpr' ? expr.exprKind.value.operand : expr;
    const isField = dottedName(named) !== undefined;
    const sides = isField ? [] : sidesOf(expr).map((part) => this.of(part, locals));
    const values = [...(isField ? [whole] : []), ...sides].map(exact);
    const isTold = isField || !sides.some((side) => typeof side === 'boolean');
    if (!isTold || values.includes(null)) this.isComplete = false;
    this.found.push(`${this.#text(expr)}: ${values.join(', ')}`);
  }

  #loop(expr: Expr, { kind, range, variable, test }: Loop, whole: boolean, outer?: Local): void {
    // No element decided: it is as far from right as can be.
    if (whole !== (kind === 'exists')) {
      this.found.push(this.#text(expr));
      return;
    }
    const over = this.of(range, outer);
    const elements = over instanceof Failure ? over : elementsOf(over);
    if (test === undefined || elements instanceof Failure) {
      this.isComplete = false;
      return;
    }
    for (const value of elements) {
      if (!this.isComplete) return;
      const scope: Local = { name: variable, value, outer };
      if (this.of(test, scope) === whole) this.look(test, scope);
    }
  }

  #text(expr: Expr): string {
    return unparse({ ...this.#program.syntax.parsed, expr });
  }
}

/**
 * Lists all that makes an expression false, comparison by comparison and element by element, with the values. Values
 * that add nothing to the list of others make nothing worse. `null`: it is not false, or such a list would not tell all.
 */
export const brokenParts = (program: Program, values: Values): readonly string[] | null =>
  withinCel(() => {
    const parts = new BrokenParts(program, values);
    const isFalse = parts.of(program.syntax.root) === false;
    if (isFalse) parts.look(program.syntax.root);
    return isFalse && parts.isComplete ? parts.found : null;
  });
