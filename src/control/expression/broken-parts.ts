// SPDX-License-Identifier: Apache-2.0
import { isCelList, isCelMap } from '@bufbuild/cel';
import { elementsOf, type Local } from './evaluate.ts';
import { celCall, withinCel } from './functions.ts';
import type { Spend } from './meter.ts';
import { Failure, type Outcome } from './outcome.ts';
import { PartEvaluator, type Program, type Values } from './program.ts';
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
  readonly #parts: PartEvaluator;

  constructor(parts: PartEvaluator) {
    this.#parts = parts;
  }

  /** Looks at a part whose result is what breaks the whole. */
  look(expr: Expr, locals?: Local): void {
    const loop = loopOf(expr);
    const whole = this.#parts.of(expr, locals);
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
      isLiteral(part) && typeof this.#parts.of(part, locals) === 'boolean';
    switch (functionOf(expr)) {
      case '!_':
        return parts;
      case '_&&_':
      case '_||_':
        return parts.filter((part) => this.#parts.of(part, locals) === whole);
      case '_?_:_': {
        const [test, yes, no] = parts as readonly [Expr, Expr, Expr];
        return [test, this.#parts.of(test, locals) === true ? yes : no];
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
    const sides = isField ? [] : sidesOf(expr).map((part) => this.#parts.of(part, locals));
    const values = [...(isField ? [whole] : []), ...sides].map(exact);
    const isTold = isField || !sides.some((side) => typeof side === 'boolean');
    if (!isTold || values.includes(null)) this.isComplete = false;
    this.#add(`${this.#parts.text(expr, locals)}: ${values.join(', ')}`);
  }

  #add(part: string): void {
    this.#parts.meter.charge(part.length);
    this.found.push(part);
  }

  #loop(expr: Expr, { kind, range, variable, test }: Loop, whole: boolean, outer?: Local): void {
    // No element decided: it is as far from right as can be.
    if (whole !== (kind === 'exists')) {
      this.#add(this.#parts.text(expr, outer));
      return;
    }
    const over = this.#parts.of(range, outer);
    const elements = over instanceof Failure ? over : elementsOf(over);
    if (test === undefined || elements instanceof Failure) {
      this.isComplete = false;
      return;
    }
    for (const value of elements) {
      if (!this.isComplete) return;
      const scope: Local = { name: variable, value, outer };
      if (this.#parts.of(test, scope) === whole) this.look(test, scope);
    }
  }
}

/**
 * Lists all that makes an expression false, comparison by comparison and element by element, with the values. Values
 * that add nothing to the list of others make nothing worse. `null`: it is not false, or such a list would not tell all.
 * The list has private text: it is for comparing, never for showing.
 */
export const brokenParts = (
  program: Program,
  values: Values,
  spend?: Spend,
): readonly string[] | null => {
  const parts = new PartEvaluator(program, values);
  try {
    return withinCel(() => {
      if (parts.of(program.syntax.root) !== false) return null;
      const broken = new BrokenParts(parts);
      broken.look(program.syntax.root);
      return broken.isComplete ? broken.found : null;
    });
  } catch {
    return null;
  } finally {
    spend?.(parts.meter.cost);
  }
};
