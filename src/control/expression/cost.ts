// SPDX-License-Identifier: Apache-2.0
import { itemsIn } from './results.ts';
import { DYN, type Schema } from './schema.ts';
import { extentOfSchema, stepsInside } from './steps.ts';
import { type Call, type Expr, type Loop, literalText, loopOf, partsOf } from './syntax.ts';

type Types = ReadonlyMap<bigint, Schema>;

/** A time enters as text. */
const READING_STEPS = 60;

class Estimate {
  readonly #types: Types;

  constructor(types: Types) {
    this.#types = types;
  }

  of(expr: Expr): number {
    const { exprKind } = expr;
    const loop = loopOf(expr);
    if (loop !== undefined) return this.#loop(loop);
    const own = exprKind.case === 'callExpr' ? this.#call(exprKind.value) : this.#reading(expr);
    return partsOf(expr).reduce((sum, part) => sum + this.of(part), 1 + own);
  }

  #schema(expr: Expr): Schema {
    return this.#types.get(expr.id) ?? DYN;
  }

  #reading(expr: Expr): number {
    const { kind } = this.#schema(expr);
    return kind === 'timestamp' || kind === 'duration' ? READING_STEPS : 0;
  }

  #call({ function: name, target, args }: Call): number {
    const parts = target === undefined ? args : [target, ...args];
    const extents = parts.map((part) => extentOfSchema(this.#schema(part)));
    return stepsInside(name, extents, literalText(parts[1]));
  }

  #loop({ range, test, keep }: Loop): number {
    const each = [test, keep].reduce((sum, part) => sum + (part ? this.of(part) : 1), 0);
    return 1 + this.of(range) + itemsIn(this.#schema(range)) * each;
  }
}

/** The most steps that an expression can take, by how large the schema lets values be. */
export const costOf = (root: Expr, types: Types): number => Math.ceil(new Estimate(types).of(root));

/** The smallest part that alone takes more than `most` steps. */
export const dearestPart = (root: Expr, types: Types, most: number): Expr => {
  const estimate = new Estimate(types);
  const dearer = partsOf(root).find((part) => estimate.of(part) > most);
  return dearer === undefined ? root : dearestPart(dearer, types, most);
};
