// SPDX-License-Identifier: Apache-2.0
/** The `tests` of a temporal rule: timelines that run through the same tracker as a workload does. */
import { z } from 'zod';
import { areTooLong } from '../../../api/invariant-spec.ts';
import { atomicList } from '../../../api/rule.ts';
import { durationSchema } from '../../../api/scalars.ts';
import { isRecord } from '../../../base/domain/runtime/json.ts';
import { durationText } from '../../../base/domain/text/duration.ts';
import { reachOf } from '../../../theory/temporal/formula.ts';
import type { Spend } from '../../expression/meter.ts';
import { remedyFor } from '../../expression/nearest-name.ts';
import type { Values } from '../../expression/program.ts';
import type { Variables } from '../../expression/schema.ts';
import { MAX_FAULT, TEST_STEPS, TESTS_TOO_COSTLY, TESTS_TOO_LONG } from '../cel-expression.ts';
import type { InvariantResult } from '../invariant.ts';
import { type RuleFault, readingsOf, secondsOf, type TemporalRule } from './rule.ts';
import { RuleTracker } from './rule-tracker.ts';

const stepSchema = z.object({
  at: durationSchema.describe('Time since the start of the test, such as 0s or 2m30s.'),
  given: z
    .looseObject({})
    .optional()
    .describe(
      'Variables that change at this time, such as `{ requests: { errorRate: 0.2 } }`. The others keep their values.',
    ),
});

const testSchema = z.object({
  timeline: atomicList(stepSchema, { min: 1, max: 64 }).describe(
    'The input over time, in order. The test ends with the last step.',
  ),
  holds: z
    .boolean()
    .describe(
      'true: the rule is never violated, and holds at the end. false: it is violated at some time.',
    ),
});

/** Schema of the `tests` of a temporal rule. */
export const testsSchema = atomicList(testSchema, { min: 1, max: 16 })
  .optional()
  .describe('Test cases for the rule. While one fails, the rule is Unknown.');

type Test = z.output<typeof testSchema>;

interface Outcome {
  /** The first violation, or else the result at the end. */
  readonly result: InvariantResult;
  readonly at: string;
}

/** Takes the steps of the evaluation, and says when they are too many. */
interface Meter {
  readonly spend: Spend;
  isSpent(): boolean;
}

/** A step that sets `requests.errorRate` leaves `requests.perSecond` as it is. */
const withChanges = (values: Values, given: Values = {}): Values => ({
  ...values,
  ...Object.fromEntries(
    Object.entries(given).map(([name, value]) => {
      const previous = values[name];
      return [name, isRecord(previous) && isRecord(value) ? { ...previous, ...value } : value];
    }),
  ),
});

/** A misspelt name would leave the previous value in place, and the test could pass for the wrong reason. */
const typoIn = (given: Values, variables: Variables): string | undefined => {
  const unknownIn = (values: Values, known: Variables, prefix = ''): readonly string[] =>
    Object.keys(values)
      .filter((name) => !Object.hasOwn(known, name))
      .slice(0, 1)
      .map((name) => `\`${prefix}${name}\`: ${remedyFor(name, Object.keys(known))}`);
  const fields = Object.entries(variables).flatMap(([name, schema]) => {
    const value = given[name];
    return schema.kind === 'object' && schema.others === undefined && isRecord(value)
      ? unknownIn(value, schema.fields, `${name}.`)
      : [];
  });
  return [...unknownIn(given, variables), ...fields][0];
};

const play = (rule: TemporalRule, { timeline }: Test, meter: Meter): Outcome | null => {
  const tracker = new RuleTracker(rule, false, Number.POSITIVE_INFINITY);
  let outcome: Outcome | null = null;
  let values: Values = {};
  for (const { at, given } of timeline) {
    if (outcome?.result.verdict === 'False' || meter.isSpent()) break;
    values = withChanges(values, given);
    outcome = { result: tracker.take(1_000 * secondsOf(at), values, meter.spend), at };
  }
  return outcome;
};

const outcomeText = (rule: TemporalRule, { result, at }: Outcome): string => {
  if (result.verdict === 'True') return 'it is never violated';
  if (result.verdict === 'False') return `it is violated by ${at}: ${result.values}`;
  const { past, future } = reachOf(rule.formula);
  if ('isObserving' in result)
    return `it is still unknown at ${at}: add a last step that is at least ${durationText(1_000 * (past + future))} after all variables have a value`;
  return `the result is unknown at ${at}: ${result.values}`;
};

const testFault = (rule: TemporalRule, test: Test, meter: Meter): string | null => {
  const seconds = test.timeline.map(({ at }) => secondsOf(at));
  const early = seconds.findIndex((second, index) => second <= (seconds[index - 1] ?? -1));
  if (early >= 0)
    return `has step ${early + 1} less than a second after step ${early}: put the steps in order`;
  const variables = readingsOf(rule, {})[0]?.program.variables ?? {};
  for (const { at, given = {} } of test.timeline) {
    const typo = typoIn(given, variables);
    if (typo !== undefined) return `at ${at} sets the unknown ${typo}`;
  }
  const outcome = play(rule, test, meter);
  if (outcome === null || outcome.result.verdict === (test.holds ? 'True' : 'False')) return null;
  return `says \`holds: ${test.holds}\`, and ${outcomeText(rule, outcome)}`;
};

/** Runs the tests of a rule whose conditions compile, and returns the first failure. */
export const testsFault = (
  rule: TemporalRule,
  tests: readonly Test[],
  spend: Spend,
): RuleFault | null => {
  if (areTooLong(tests)) return { field: 'tests', message: TESTS_TOO_LONG };
  let steps = 0;
  const meter: Meter = {
    spend: (more) => {
      steps += more;
      spend(more);
    },
    isSpent: () => steps > TEST_STEPS,
  };
  for (const [index, test] of tests.entries()) {
    const fault = testFault(rule, test, meter);
    if (meter.isSpent()) return { field: 'tests', message: TESTS_TOO_COSTLY };
    if (fault !== null)
      return {
        field: `tests[${index}]`,
        message: `test ${index + 1} ${fault}`.slice(0, MAX_FAULT),
      };
  }
  return null;
};
