// SPDX-License-Identifier: Apache-2.0
/** A temporal rule in the one form that is tracked and tested, however it was written. */
import type { Binding } from '../../../api/binding.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { Formula } from '../../../theory/temporal/formula.ts';
import type { Truth } from '../../../theory/temporal/monitor.ts';
import { constant, signalOf } from '../../../theory/temporal/signal.ts';
import { type CompileError, evaluate, type Verdict } from '../../expression/expression.ts';
import type { Spend } from '../../expression/meter.ts';
import type { Program, Values } from '../../expression/program.ts';
import { compiledExpression, type Expression, faultsText } from '../cel-expression.ts';

/** One CEL expression of a rule. */
export interface Condition extends Expression {
  /** What it is called in a timeline. */
  readonly name: string;
  /** The setting that it is written in, the whole text of that setting, and where in it the expression starts. */
  readonly field: string;
  readonly source: string;
  readonly offset: number;
}

export interface TemporalRule {
  readonly formula: Formula;
  /** In the order of the formula's indexes. */
  readonly conditions: readonly Condition[];
  readonly bindings?: readonly Binding[] | undefined;
  /** The index of the condition that ends a violation; absent: the formula alone does. */
  readonly clearedBy?: number;
  /** Clauses for a status, such as "`never` was true for more than 30s". */
  readonly violation: string;
  readonly success: string;
}

/** What is wrong with a rule, and the path of the setting. */
export interface RuleFault {
  readonly field: string;
  readonly message: string;
}

/** Converts a duration of a rule, rounded up. */
export const secondsOf = (duration: string): number => Math.ceil(durationMs(duration) / 1_000);

/** Describes a fault at an offset of a setting's text. */
export const faultAt = (
  field: string,
  source: string,
  offset: number,
  fault: Pick<CompileError, 'message' | 'isCutShort'>,
): RuleFault => {
  const lines = source.slice(0, offset).split('\n');
  const place = { line: lines.length, column: (lines.at(-1)?.length ?? 0) + 1 };
  return {
    field,
    message: `\`${field}\`, ${faultsText(source, { faults: [{ ...fault, ...place }] })}`,
  };
};

/** Compiles the conditions, and returns the first fault. */
export const conditionFault = ({ conditions }: TemporalRule, spend: Spend): RuleFault | null => {
  for (const each of conditions) {
    const { faults, bindingFault, steps } = compiledExpression(each);
    spend(steps);
    if (bindingFault !== undefined) return { field: 'bindings', message: bindingFault };
    const [fault] = faults;
    if (fault === undefined) continue;
    const { field, source, offset, expression } = each;
    const before = expression.split('\n').slice(0, fault.line - 1);
    const inside = before.reduce((sum, line) => sum + line.length + 1, fault.column - 1);
    // In a formula, a condition that ends early is followed by an operator: nothing was cut off.
    return faultAt(
      field,
      source,
      offset + inside,
      source === expression ? fault : { message: fault.message },
    );
  }
  return null;
};

/** A condition with its result for some values. */
export interface Reading {
  readonly name: string;
  readonly program: Program;
  readonly verdict: Verdict;
  readonly truth: Truth;
}

/** Evaluates the conditions of a rule that has no {@link conditionFault}. */
export const readingsOf = (
  { conditions }: TemporalRule,
  values: Values,
  spend?: Spend,
): readonly Reading[] =>
  conditions.map((each) => {
    const program = compiledExpression(each).program as Program;
    const verdict = evaluate(program, values, spend);
    const truth = verdict.kind === 'true' ? true : verdict.kind === 'false' ? false : null;
    return { name: each.name, program, verdict, truth };
  });

/** Returns whether the conditions that need no input already make the rule true. */
export const cannotFail = (rule: TemporalRule): boolean =>
  signalOf(
    rule.formula,
    readingsOf(rule, {}).map(({ truth }) => constant(truth)),
  ).certain.some(([start, end]) => start <= 0 && end > 0);
