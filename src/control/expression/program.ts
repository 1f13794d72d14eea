// SPDX-License-Identifier: Apache-2.0
import { unparse } from '@bufbuild/cel';
import { buildPart, type Local, type Part, type Run } from './evaluate.ts';
import { failureOf, withinCel } from './functions.ts';
import type { Limits } from './limits.ts';
import { ELEMENT_BYTES, Meter } from './meter.ts';
import { Failure, type Outcome } from './outcome.ts';
import type { Privacy } from './privacy.ts';
import type { Schema, Variables } from './schema.ts';
import type { Expr, Syntax } from './syntax.ts';
import { toValue } from './values.ts';

/** An expression that has been checked, and can be evaluated any number of times. */
export interface Program {
  /** Steps that it takes at most, by its schema; see `limits.ts`. */
  readonly cost: number;
  /** Where an evaluation ends. */
  readonly limits: Pick<Limits, 'maxSteps' | 'maxBytes'>;
  readonly variables: Variables;
  readonly syntax: Syntax;
  /** What each part is, by the id of its node. */
  readonly types: ReadonlyMap<bigint, Schema>;
  readonly privacy: Privacy;
  readonly part: Part;
}

/** The values of the variables, by name: JSON, with `Missing` where telemetry is missing or stale. */
export type Values = Readonly<Record<string, unknown>>;

/** Begins an evaluation, in which each variable is converted once. */
export const begin = ({ variables, privacy }: Program, values: Values, meter: Meter): Run => {
  const known = new Map<string, Outcome>();
  const variable = (name: string): Outcome | undefined => {
    const schema = Object.hasOwn(variables, name) ? variables[name] : undefined;
    if (schema === undefined || known.has(name)) return known.get(name);
    const outcome = Object.hasOwn(values, name)
      ? toValue(values[name], schema, name, { meter, isPrivate: privacy.variables.includes(name) })
      : new Failure([`\`${name}\` is not known`]);
    known.set(name, outcome);
    return outcome;
  };
  return { meter, variable };
};

/** Works a program out, whatever its result is. Never throws. */
export const workOut = (
  program: Program,
  values: Values,
  meter = new Meter(program.limits),
): Outcome => {
  try {
    return withinCel(() => program.part(begin(program, values, meter)));
  } catch (thrown) {
    return failureOf(thrown);
  }
};

/** Evaluates single parts of a program, together within the limits of one evaluation. Only within CEL. */
export class PartEvaluator {
  readonly meter: Meter;
  readonly #program: Program;
  readonly #run: Run;
  readonly #built = new Map<Expr, { readonly part: Part; readonly text: string }>();

  constructor(program: Program, values: Values) {
    this.#program = program;
    this.meter = new Meter(program.limits);
    this.#run = begin(program, values, this.meter);
  }

  /** @throws FailureError at a limit, since the outcome would then be wrong */
  of(expr: Expr, locals?: Local): Outcome {
    const outcome = this.#build(expr, locals).part(this.#run, locals);
    this.meter.check();
    return outcome;
  }

  /** The part as the user wrote it, but for spaces. */
  text(expr: Expr, locals?: Local): string {
    return this.#build(expr, locals).text;
  }

  #build(expr: Expr, locals?: Local): { readonly part: Part; readonly text: string } {
    const known = this.#built.get(expr);
    if (known !== undefined) return known;
    const { privacy, syntax } = this.#program;
    const names: string[] = [];
    for (let local = locals; local !== undefined; local = local.outer) names.push(local.name);
    const built = {
      part: buildPart(expr, privacy, names),
      text: unparse({ ...syntax.parsed, expr }),
    };
    this.meter.charge(ELEMENT_BYTES * built.text.length);
    this.#built.set(expr, built);
    return built;
  }
}
