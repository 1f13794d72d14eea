// SPDX-License-Identifier: Apache-2.0
/**
 * Rules in the user's own words, in CEL: true, false or unknown. All is decided from the values that are
 * given; there is no I/O, no clock and no chance. The time, when a rule needs it, is a variable.
 *
 * ```ts
 * const { program, faults } = compile('object.status.readyReplicas >= 2', {
 *   object: kubernetesKind('Deployment'),
 * });
 * if (program) evaluate(program, { object: deployment }); // { kind: 'true' }
 * ```
 */
import { check } from './check.ts';
import { costOf, dearestPart } from './cost.ts';
import { buildPart } from './evaluate.ts';
import { DEFAULT_LIMITS, type Limits } from './limits.ts';
import { Meter, type Spend } from './meter.ts';
import { Failure } from './outcome.ts';
import { Privacy } from './privacy.ts';
import { type Program, type Values, workOut } from './program.ts';
import type { Slip } from './scan.ts';
import type { Variables } from './schema.ts';
import { offsetOf, readSyntax } from './syntax.ts';

/** What is wrong with an expression, where, and what to write instead. */
export interface CompileError {
  /** Both from 1. */
  readonly line: number;
  readonly column: number;
  readonly message: string;
  /** The text ends too early: whoever read it from a file may have lost the rest. */
  readonly isCutShort?: true;
}

/** Either a program or at least one fault. */
export type Compiled =
  | { readonly program: Program; readonly faults?: never }
  | { readonly program?: never; readonly faults: readonly CompileError[] };

/**
 * - `unknown`: `missing` says which telemetry would have to be there for a verdict.
 * - `fault`: the expression cannot be worked out for these values, for example a field that is not set.
 * - `overLimit`: the evaluation was ended at a limit, which `message` names.
 */
export type Verdict =
  | { readonly kind: 'true' | 'false' }
  | { readonly kind: 'unknown'; readonly missing: readonly string[] }
  | { readonly kind: 'fault' | 'overLimit'; readonly message: string };

/** The limits, `isVerdict` and `isChecked` vary only in tests of the language itself. */
export interface Options extends Partial<Limits> {
  /** Variables whose text is never shown; see `privacy.ts`. */
  readonly privateVariables?: readonly string[];
  readonly spend?: Spend;
  /** False: the result may be anything. */
  readonly isVerdict?: boolean;
  /** False: what the parts are shows only as they run. */
  readonly isChecked?: boolean;
}

const faultAt = (text: string, { offset, ...rest }: Slip): CompileError => {
  const before = text.slice(0, offset).split('\n');
  return { line: before.length, column: (before.at(-1)?.length ?? 0) + 1, ...rest };
};

/** What parsing and checking take, in steps: for any expression, and for each character. */
const COMPILE_STEPS = 500;
const CHARACTER_STEPS = 25;

/** Checks an expression against the variables that it may read. Never throws. */
export const compile = (text: string, variables: Variables, options: Options = {}): Compiled => {
  const limits = { ...DEFAULT_LIMITS, ...options };
  options.spend?.(COMPILE_STEPS + CHARACTER_STEPS * Math.min(text.length, limits.maxLength));
  const syntax = readSyntax(text, limits);
  if ('message' in syntax) return { faults: [faultAt(text, syntax)] };
  const { types, slips, patternSteps } =
    options.isChecked === false
      ? { types: new Map(), slips: [], patternSteps: 0 }
      : check(syntax, variables, options.isVerdict ?? true);
  options.spend?.(patternSteps);
  if (slips.length > 0) return { faults: slips.map((slip) => faultAt(text, slip)) };
  const cost = costOf(syntax.root, types);
  if (cost > limits.maxCost) {
    const offset = offsetOf(syntax, dearestPart(syntax.root, types, limits.maxCost));
    const message = `this may take ${cost} steps, and ${limits.maxCost} are allowed: nest fewer macros, or simplify their conditions`;
    return { faults: [faultAt(text, { offset, message })] };
  }
  const privacy = new Privacy(syntax, types, options.privateVariables ?? []);
  const part = buildPart(syntax.root, privacy);
  return { program: { cost, limits, syntax, variables, types, privacy, part } };
};

/** Judges values by a program. Never throws. */
export const evaluate = (program: Program, values: Values, spend?: Spend): Verdict => {
  const meter = new Meter(program.limits);
  const outcome = workOut(program, values, meter);
  spend?.(meter.cost);
  const { excess } = meter;
  if (excess !== null) return { kind: 'overLimit', message: excess };
  if (outcome instanceof Failure) {
    return outcome.missing.length > 0
      ? { kind: 'unknown', missing: outcome.missing }
      : { kind: 'fault', message: outcome.fault ?? 'it has no value' };
  }
  if (typeof outcome === 'boolean') return { kind: outcome ? 'true' : 'false' };
  return { kind: 'fault', message: 'it is neither true nor false' };
};
