// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { areTooLong } from '../../../api/invariant-spec.ts';
import { atomicList } from '../../../api/rule.ts';
import { readyReplicasIn } from '../../../base/domain/actions/healing.ts';
import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import { brokenParts } from '../../expression/broken-parts.ts';
import { evaluate } from '../../expression/expression.ts';
import type { Spend } from '../../expression/meter.ts';
import { Missing } from '../../expression/outcome.ts';
import type { Program, Values } from '../../expression/program.ts';
import { isMovedByActions } from '../bound-values.ts';
import {
  type Costed,
  compiledExpression,
  explanation,
  faultsText,
  MAX_FAULT,
  TEST_STEPS,
  TESTS_TOO_COSTLY,
  TESTS_TOO_LONG,
  typoIn,
  unknownOf,
} from '../cel-expression.ts';
import { bindingsSchema, POD_STEPS, valuesOf } from '../cel-variables.ts';
import type { Invariant } from '../invariant.ts';

const testSchema = z.object({
  given: z
    .looseObject({})
    .describe(
      'The input of the expression, such as `{ pods: [{ ready: true }, { ready: false }] }`.',
    ),
  holds: z.boolean().describe('The expected result for that input.'),
});

const params = z
  .object({
    expression: z
      .string()
      .min(1)
      .max(2048)
      .describe(
        'The CEL expression that must be true, such as `pods.filter(p, p.ready).size() >= 2`. It may read `pods`, `replicas`, `requests`, `workload` and `now`.',
      ),
    bindings: bindingsSchema.describe(
      'Other objects in the namespace, and telemetry, that the expression may read. They have their current values.',
    ),
    tests: atomicList(testSchema, { min: 1, max: 16 })
      .optional()
      .describe('Test cases for the expression. While one fails, the rule is Unknown.'),
  })
  .describe('A custom CEL expression is true.');

type Params = z.output<typeof params>;

/** The faults that do not depend on unpredictable values; `null`: some of them might. */
const lastingFaults = (
  program: Program,
  { bindings = [] }: Params,
  values: Values,
  spend: Spend,
): readonly string[] | null => {
  const moved = ['requests', ...bindings.filter(isMovedByActions).map(({ name }) => name)];
  const unpredictable = moved.map((name) => [name, new Missing('this value cannot be predicted')]);
  const all = brokenParts(program, values, spend);
  if (all === null) return null;
  const lasting = brokenParts(program, { ...values, ...Object.fromEntries(unpredictable) }, spend);
  return all.length === lasting?.length ? all : null;
};

const runTests = (program: Program, { tests = [] }: Params): Costed => {
  if (areTooLong(tests)) return { fault: TESTS_TOO_LONG, steps: 0 };
  let steps = 0;
  const spend: Spend = (more) => {
    steps += more;
  };
  for (const [index, { given, holds }] of tests.entries()) {
    const verdict = evaluate(program, given, spend);
    if (steps > TEST_STEPS) return { fault: TESTS_TOO_COSTLY, steps };
    if (verdict.kind === String(holds)) continue;
    const typo = typoIn(given, program);
    const unknown = unknownOf(verdict);
    const outcome =
      unknown === null
        ? `it is ${verdict.kind}: ${explanation(program, given, verdict, spend)}`
        : `the result is unknown: ${unknown.values}`;
    const fault = `test ${index + 1} says \`holds: ${holds}\`, and ${outcome}${typo}`;
    return { fault: fault.slice(0, MAX_FAULT), steps };
  }
  return { fault: null, steps };
};

/** Compiling and testing, once for each version of an object. It keeps no program: there may be any number of objects. */
const checked = oncePer((settings: Params): Costed => {
  const { program, steps, ...wrong } = compiledExpression(settings);
  const tested =
    program === null
      ? { fault: faultsText(settings.expression, wrong), steps: 0 }
      : runTests(program, settings);
  return { fault: tested.fault, steps: steps + tested.steps };
});

const programOf = (settings: Params): Program | null =>
  checked(settings).fault === null ? compiledExpression(settings).program : null;

/** A custom rule in CEL. */
export const cel: Invariant<'Cel', Params> = {
  id: 'Cel',
  params,
  needs: ['requests'],
  bindings: ({ bindings = [] }) => bindings,
  faultOf: (settings) => checked(settings).fault,
  faultField: () => 'expression',
  // An expression that is true without any input can never be false.
  isAlwaysTrue: (settings) => {
    const program = programOf(settings);
    return program !== null && evaluate(program, {}).kind === 'true';
  },
  evaluate: (settings, state, facts, budget) => {
    const { refusal, spend } = budget;
    if (refusal !== null) return refusal;
    const { fault, steps } = checked(settings);
    budget.spendOnce(settings, steps);
    const program = programOf(settings);
    if (program === null) return { verdict: 'Unknown', values: fault ?? '' };
    spend(POD_STEPS * state.pods.length);
    const whole = valuesOf(settings, state, facts, false);
    const first = evaluate(program, whole, spend);
    // The trouble of a pod is not held against its replacement.
    const rest = first.kind === 'false' ? valuesOf(settings, state, facts, true) : whole;
    const verdict = rest === whole ? first : evaluate(program, rest, spend);
    const unknown = unknownOf(verdict);
    if (unknown !== null) return unknown;
    const values = explanation(program, rest, verdict, spend);
    const margin = readyReplicasIn(state);
    if (verdict.kind === 'true') return { verdict: 'True', margin, values };
    const faults = lastingFaults(program, settings, rest, spend);
    return { verdict: 'False', margin, values, ...(faults && { faults }) };
  },
};
