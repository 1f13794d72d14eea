// SPDX-License-Identifier: Apache-2.0
/** What all rules with CEL share: compiling an expression, describing its faults and values, and the limits of tests. */
import { LRUCache } from 'lru-cache';
import { type Binding, isTelemetry } from '../../api/binding.ts';
import { MAX_TESTS_DEPTH, MAX_TESTS_LENGTH } from '../../api/invariant-spec.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { explain } from '../expression/explain.ts';
import { type CompileError, compile, type Verdict } from '../expression/expression.ts';
import type { Spend } from '../expression/meter.ts';
import { remedyFor } from '../expression/nearest-name.ts';
import type { Program, Values } from '../expression/program.ts';
import { boundType } from './bound-values.ts';
import { VARIABLES } from './cel-variables.ts';
import type { InvariantResult } from './invariant.ts';

/** The result for a verdict that is neither true nor false; `null` for one that is. */
export const unknownOf = (
  verdict: Verdict,
): Extract<InvariantResult, { verdict: 'Unknown' }> | null => {
  switch (verdict.kind) {
    case 'unknown':
      return { verdict: 'Unknown', values: verdict.missing.join(', ') };
    case 'fault':
      return { verdict: 'Unknown', values: verdict.message };
    case 'overLimit':
      return { verdict: 'Unknown', values: verdict.message, limit: 'evaluation' };
    default:
      return null;
  }
};

/** The values that decided an expression, in one clause. */
export const explanation = (
  program: Program,
  values: Values,
  { kind }: Verdict,
  spend: Spend,
): string =>
  explain(program, values, spend)
    .map(({ text, value }) => `${text} is ${value}`)
    .join(', ') || `the expression is always ${kind}`;

/** Within braces YAML drops the rest without a word, and kubectl with it. */
const CUT = '. If more is written in the file, put quotes around all of it: YAML has cut it off';

const faultText = (
  expression: string,
  { line, column, message, isCutShort }: CompileError,
): string => {
  // Quoted as it arrived: YAML ends a text without quotes at ` #`, and within braces at a comma.
  const written = (expression.split('\n')[line - 1] ?? '').trim().slice(0, 80);
  const isCut = isCutShort === true && !expression.includes('\n');
  return `line ${line}, column ${column}, in \`${written}\`: ${message}${isCut ? CUT : ''}`;
};

/** Why an expression has no program. */
interface Faults {
  readonly faults: readonly CompileError[];
  readonly bindingFault?: string;
}

/** Describes the first faults of an expression, each with its position. */
export const faultsText = (expression: string, { faults, bindingFault }: Faults): string =>
  bindingFault ??
  faults
    .slice(0, 3)
    .map((each) => faultText(expression, each))
    .join('; ');

interface CompiledExpression extends Faults {
  readonly program: Program | null;
  readonly steps: number;
}

/** An expression, and what it may read besides {@link VARIABLES}. */
export interface Expression {
  readonly expression: string;
  readonly bindings?: readonly Binding[] | undefined;
}

const compileExpression = ({ expression, bindings = [] }: Expression): CompiledExpression => {
  const types = bindings.map((binding) => ({ binding, ...boundType(binding) }));
  const wrong = types.find(({ fault }) => fault !== undefined);
  if (wrong !== undefined) {
    const bindingFault = `binding \`${wrong.binding.name}\`: ${wrong.fault}`;
    return { program: null, faults: [], bindingFault, steps: 0 };
  }
  const bound = types.flatMap(({ binding: { name }, schema }) =>
    schema === undefined ? [] : [[name, schema] as const],
  );
  let steps = 0;
  const { program, faults } = compile(
    expression,
    { ...VARIABLES, ...Object.fromEntries(bound) },
    {
      privateVariables: [
        'pods',
        'workload',
        ...bindings.filter((each) => !isTelemetry(each)).map(({ name }) => name),
      ],
      spend: (more) => {
        steps += more;
      },
    },
  );
  return { program: program ?? null, faults: faults ?? [], steps };
};

/** Weighed in characters of the expression, each of which takes up to half a kilobyte once it is compiled. */
const compiled = new LRUCache<string, CompiledExpression, Expression>({
  maxSize: 150_000,
  sizeCalculation: ({ program }) => 100 + (program?.syntax.text.length ?? 0),
  memoMethod: (_key, _stale, { context }) => compileExpression(context),
});

/** Of a binding only the type matters here. */
const keyOf = oncePer(({ expression, bindings = [] }: Expression) => ({
  key: JSON.stringify([expression, bindings.map(({ selector: _, ...rest }) => rest)]),
}));

/** Compiles an expression, or finds it in a bounded cache. Callers do not keep the program. */
export const compiledExpression = (written: Expression): CompiledExpression =>
  compiled.memo(keyOf(written).key, { context: written });

/** What is wrong with a rule, if anything, and the steps that it took to find out. */
export interface Costed {
  readonly fault: string | null;
  readonly steps: number;
}

/** All `tests` of a rule together. */
export const TEST_STEPS = 300_000;

/** A condition with a longer message would be refused, and keys of `given` have no limit. */
export const MAX_FAULT = 2_048;

/** The fault of tests beyond {@link MAX_TESTS_LENGTH}. */
export const TESTS_TOO_LONG = `the tests are longer than the limit of ${MAX_TESTS_LENGTH} characters of JSON, or nested more than ${MAX_TESTS_DEPTH} levels deep: write fewer or smaller ones`;

/** The fault of tests beyond {@link TEST_STEPS}. */
export const TESTS_TOO_COSTLY = `the tests take more than the limit of ${TEST_STEPS} steps: write fewer or smaller ones`;

/** A clause about the first key of `given` that is no variable; empty if there is none. */
export const typoIn = (given: Values, { variables }: Program): string => {
  const names = Object.keys(variables);
  const unread = Object.keys(given).find((name) => !names.includes(name));
  return unread === undefined ? '' : `; \`${unread}\`: ${remedyFor(unread, names)}`;
};
