// SPDX-License-Identifier: Apache-2.0
import { type CelValue, isCelList, isCelMap } from '@bufbuild/cel';
import { elementsOf, type Local } from './evaluate.ts';
import { celCall, withinCel } from './functions.ts';
import type { Spend } from './meter.ts';
import { Failure, type Outcome } from './outcome.ts';
import type { Privacy } from './privacy.ts';
import { PartEvaluator, type Program, type Values } from './program.ts';
import { type Expr, type Loop, loopOf, partsOf } from './syntax.ts';
import { Fields } from './values.ts';

/** A part of an expression and what it was: `size(ready)` was `1`. */
export interface Reading {
  /** As the user wrote it, but for spaces. */
  readonly text: string;
  readonly value: string;
}

const MOST = 16;

const LONGEST = 100;

const shown = (outcome: Outcome, isPrivate: boolean): string => {
  if (outcome instanceof Failure) {
    return outcome.missing.join(', ') || (isPrivate ? 'unknown' : (outcome.fault ?? 'unknown'));
  }
  if (isPrivate && typeof outcome !== 'boolean') return 'not shown';
  if (isCelList(outcome)) return `a list of ${outcome.size}`;
  if ((outcome as unknown) instanceof Fields) return (outcome as unknown as Fields).label;
  if (isCelMap(outcome)) return 'an object';
  if (typeof outcome === 'string') return JSON.stringify(outcome.slice(0, LONGEST));
  if (outcome instanceof Uint8Array) return `${outcome.length} bytes`;
  const text: Outcome = outcome === null ? 'null' : celCall('string', [outcome]);
  return (typeof text === 'string' ? text : String(outcome as CelValue)).slice(0, LONGEST);
};

/** Says whether a part points to the same result as the whole: it has the same value, or none either. */
const agrees = (part: Outcome, whole: Outcome): boolean =>
  whole instanceof Failure ? part instanceof Failure : part === whole;

const isLiteral = (expr: Expr): boolean =>
  expr.exprKind.case === 'constExpr' ||
  (expr.exprKind.case === 'callExpr' && partsOf(expr).every(isLiteral));

class Explanation {
  readonly readings = new Map<string, string>();
  readonly #parts: PartEvaluator;
  readonly #privacy: Privacy;

  constructor(parts: PartEvaluator, privacy: Privacy) {
    this.#parts = parts;
    this.#privacy = privacy;
  }

  tell(expr: Expr, locals?: Local): void {
    const { exprKind } = expr;
    const loop = loopOf(expr);
    const name = exprKind.case === 'callExpr' ? exprKind.value.function : undefined;
    if (loop?.kind === 'all' || loop?.kind === 'exists') this.#loop(expr, loop, locals);
    else if (name === '_&&_' || name === '_||_') this.#logic(expr, locals);
    else if (name === '_?_:_') this.#choice(expr, locals);
    else if (name === '!_') for (const part of partsOf(expr)) this.tell(part, locals);
    else if (name === undefined) this.#read(expr, locals);
    else for (const part of partsOf(expr)) this.#read(part, locals);
  }

  #read(expr: Expr, locals?: Local): void {
    if (isLiteral(expr) || this.readings.size >= MOST) return;
    const value = shown(this.#parts.of(expr, locals), this.#privacy.hidesValue(expr));
    this.readings.set(this.#parts.text(expr, locals), value);
  }

  #logic(expr: Expr, locals?: Local): void {
    const whole = this.#parts.of(expr, locals);
    const telling = partsOf(expr).filter((part) => agrees(this.#parts.of(part, locals), whole));
    for (const part of telling) this.tell(part, locals);
  }

  #choice(expr: Expr, locals?: Local): void {
    const [condition, yes, no] = partsOf(expr);
    if (condition === undefined || yes === undefined || no === undefined) return;
    this.tell(condition, locals);
    const value = this.#parts.of(condition, locals);
    if (typeof value === 'boolean') this.tell(value ? yes : no, locals);
  }

  /** When one element decided, the first that did is told; otherwise how many were asked. */
  #loop(expr: Expr, { kind, range, variable, test }: Loop, outer?: Local): void {
    const whole = this.#parts.of(expr, outer);
    const over = this.#parts.of(range, outer);
    const elements = over instanceof Failure ? over : elementsOf(over);
    const isDecidedByOne = whole === (kind === 'exists') || whole instanceof Failure;
    if (test === undefined || elements instanceof Failure || !isDecidedByOne) {
      this.#read(range, outer);
      return;
    }
    for (const value of elements) {
      const scope: Local = { name: variable, value, outer };
      if (!agrees(this.#parts.of(test, scope), whole)) continue;
      this.readings.set(variable, shown(value, this.#privacy.hidesElement(expr)));
      this.tell(test, scope);
      return;
    }
  }
}

/**
 * Tells what decided an expression, for a counterexample: the sides of the comparisons that led to its
 * result, and of a macro the first element that did. At most 16 readings, none with private text. Never throws.
 */
export const explain = (program: Program, values: Values, spend?: Spend): readonly Reading[] => {
  const parts = new PartEvaluator(program, values);
  const explanation = new Explanation(parts, program.privacy);
  try {
    withinCel(() => explanation.tell(program.syntax.root));
  } catch {
    explanation.readings.set('the explanation', 'incomplete');
  }
  spend?.(parts.meter.cost);
  return [...explanation.readings].map(([text, value]) => ({ text, value }));
};
