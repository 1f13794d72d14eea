// SPDX-License-Identifier: Apache-2.0
/** `temporal`: four forms in an operator's words, and a formula for the rest. All become one {@link TemporalRule}. */
import { z } from 'zod';
import { durationSchema } from '../../../api/scalars.ts';
import { counted } from '../../../base/domain/text/format.ts';
import {
  atMost,
  condition,
  eventually,
  historically,
  implies,
  not,
} from '../../../theory/temporal/formula.ts';
import { MAX_WINDOW_HOURS, parseFormula } from '../../../theory/temporal/parse.ts';
import { bindingsSchema } from '../cel-variables.ts';
import type { Invariant } from '../invariant.ts';
import { faultAt, type RuleFault, secondsOf, type TemporalRule } from '../temporal/rule.ts';
import { ruleInvariant } from '../temporal/rule-invariant.ts';
import { testsFault, testsSchema } from '../temporal/rule-tests.ts';
import { MAX_CHANGES } from '../temporal/rule-tracker.ts';

const text = (description: string) => z.string().min(1).max(2048).optional().describe(description);
const duration = (description: string) => durationSchema.optional().describe(description);

const params = z
  .object({
    whenever: text('A CEL condition that starts a deadline. Needs `then` and `within`.'),
    // biome-ignore lint/suspicious/noThenProperty: a field of the API, whose value is never a function.
    then: text('A CEL condition that must become true by the deadline, or with `until` stay true.'),
    until: text(
      'A CEL condition that must become true by the deadline. `then` must be true from `whenever` until it does.',
    ),
    within: duration('The deadline after `whenever`, such as 2m.'),
    never: text('A CEL condition that must not stay true. Needs `longerThan`.'),
    longerThan: duration('How long `never` may be true without a break, such as 30s.'),
    atMost: z
      .int32()
      .min(0)
      .optional()
      .describe('How often `times` may become true. Needs `times` and `per`.'),
    times: text('A CEL condition whose changes from false to true are counted.'),
    per: duration('The sliding window in which they are counted, such as 1h.'),
    formula: text(
      'A formula in metric temporal logic over CEL conditions, such as `replicas < 2 implies eventually[0s, 5m] replicas >= 2`.',
    ),
    bindings: bindingsSchema.describe(
      'Other objects in the namespace, and telemetry, that the conditions may read.',
    ),
    tests: testsSchema,
  })
  .describe(
    'A rule over time, in one of the forms `whenever`, `never`, `atMost` and `formula`. Its conditions read the variables of `cel`. Never blocks an action.',
  );

type Params = z.output<typeof params>;
type Field = Exclude<keyof Params, 'bindings' | 'tests'>;
type Complete = { readonly [F in Field]-?: NonNullable<Params[F]> } & Pick<Params, 'bindings'>;

interface Form {
  readonly needs: readonly Field[];
  readonly allows?: Field;
  /** The field with its deadline or window. */
  readonly window?: 'within' | 'longerThan' | 'per';
  /** @param settings has every field that the form needs */
  readonly ruleOf: (settings: Complete) => TemporalRule | RuleFault;
}

/** Each occurrence is two changes, and the one that violates the rule must fit too. */
const MAX_TIMES = MAX_CHANGES / 2 - 12;
const MAX_NAME = 48;

const conditionsOf = (settings: Complete, ...fields: readonly Exclude<Field, 'atMost'>[]) =>
  fields.map((field) => {
    const { [field]: expression, bindings } = settings;
    return { name: field, field, expression, bindings, source: expression, offset: 0 };
  });

const upTo = (written: string) => ({ from: 0, to: secondsOf(written) });

const wheneverRule = (settings: Complete): TemporalRule => {
  const { within } = settings;
  if ((settings as Params).until === undefined) {
    return {
      formula: implies(condition(0), eventually(upTo(within), condition(1))),
      conditions: conditionsOf(settings, 'whenever', 'then'),
      clearedBy: 1,
      violation: `\`then\` did not follow \`whenever\` within ${within}`,
      success: `no deadline of ${within} is overdue`,
    };
  }
  return {
    formula: implies(condition(0), {
      kind: 'until',
      ...upTo(within),
      left: condition(1),
      right: condition(2),
    }),
    conditions: conditionsOf(settings, 'whenever', 'then', 'until'),
    clearedBy: 2,
    violation: `after \`whenever\`, \`then\` ended before \`until\`, or \`until\` did not follow within ${within}`,
    success: `\`then\` has lasted, and no deadline of ${within} is overdue`,
  };
};

const neverRule = (settings: Complete): TemporalRule => ({
  formula: not(historically(upTo(settings.longerThan), condition(0))),
  conditions: conditionsOf(settings, 'never'),
  violation: `\`never\` has been true for longer than ${settings.longerThan}`,
  success: `\`never\` has not been true for the last ${settings.longerThan}`,
});

const atMostRule = (settings: Complete): TemporalRule | RuleFault => {
  const { atMost: times, per } = settings;
  if (times > MAX_TIMES) {
    const message = `\`atMost: ${times}\` needs too much memory, the limit is ${MAX_TIMES}: lower it, and shorten \`per\` by as much`;
    return { field: 'atMost', message };
  }
  const limit = `${counted(times, 'time')} in ${per}`;
  return {
    formula: atMost(times, condition(0), secondsOf(per)),
    conditions: conditionsOf(settings, 'times'),
    violation: `\`times\` became true more than ${limit}`,
    success: `\`times\` became true at most ${limit}`,
  };
};

const formulaRule = ({ formula: source, bindings }: Complete): TemporalRule | RuleFault => {
  const parsed = parseFormula(source);
  if ('message' in parsed) return faultAt('formula', source, parsed.offset, parsed);
  return {
    formula: parsed.formula,
    conditions: parsed.conditions.map(({ text: expression, offset }) => {
      const line = expression.replaceAll(/\s+/g, ' ');
      const name = line.length > MAX_NAME ? `${line.slice(0, MAX_NAME)}...` : line;
      return { name, field: 'formula', expression, bindings, source, offset };
    }),
    violation: 'the formula is false',
    success: 'the formula is true',
  };
};

const FORMS: readonly Form[] = [
  {
    needs: ['whenever', 'then', 'within'],
    allows: 'until',
    window: 'within',
    ruleOf: wheneverRule,
  },
  { needs: ['never', 'longerThan'], window: 'longerThan', ruleOf: neverRule },
  { needs: ['atMost', 'times', 'per'], window: 'per', ruleOf: atMostRule },
  { needs: ['formula'], ruleOf: formulaRule },
];

const ONE_FORM =
  'write `whenever`, `then` and `within`; or `never` and `longerThan`; or `atMost`, `times` and `per`; or `formula`';

const windowFault = (field: string, written: string | undefined): RuleFault | null => {
  if (written === undefined)
    return {
      field,
      message: `the rule has no deadline: add \`${field}\`, such as \`${field}: 5m\``,
    };
  const seconds = secondsOf(written);
  if (seconds === 0)
    return {
      field,
      message: `\`${field}\` is 0s: make it longer, or use \`cel\` for a rule about one moment`,
    };
  if (seconds <= MAX_WINDOW_HOURS * 3_600) return null;
  const message = `\`${field}: ${written}\` needs too much history in memory, the limit is ${MAX_WINDOW_HOURS}h: shorten it`;
  return { field, message };
};

const ruleOf = (settings: Params): TemporalRule | RuleFault => {
  const isSet = (field: Field | undefined) => field !== undefined && settings[field] !== undefined;
  const firstSet = ({ needs, allows }: Form) => [...needs, allows].find(isSet);
  const [form, other] = FORMS.filter(firstSet);
  if (form === undefined) return { field: '', message: `\`temporal\` has no rule: ${ONE_FORM}` };
  if (other !== undefined) {
    const field = firstSet(other) ?? '';
    return { field, message: `\`${field}\` does not go with \`${firstSet(form)}\`: ${ONE_FORM}` };
  }
  const { needs, window } = form;
  const missing = needs.find((field) => field !== window && !isSet(field));
  if (missing !== undefined)
    return { field: missing, message: `\`${missing}\` is missing: ${ONE_FORM}` };
  const rule =
    (window && windowFault(window, settings[window])) ?? form.ruleOf(settings as Complete);
  return 'message' in rule ? rule : { ...rule, bindings: settings.bindings };
};

/** A rule over time. */
export const temporal: Invariant<'Temporal', Params> = {
  id: 'Temporal',
  params,
  bindings: ({ bindings = [] }) => bindings,
  ...ruleInvariant(ruleOf, (rule, { tests = [] }, spend) => testsFault(rule, tests, spend)),
};
