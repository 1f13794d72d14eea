// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { durationFrom } from '../../../api/scalars.ts';
import { condition, once } from '../../../theory/temporal/formula.ts';
import { MAX_WINDOW_HOURS } from '../../../theory/temporal/parse.ts';
import type { Invariant } from '../invariant.ts';
import { secondsOf, type TemporalRule } from '../temporal/rule.ts';
import { ruleInvariant } from '../temporal/rule-invariant.ts';

const ALL_READY = 'pods.filter(p, p.ready).size() >= replicas';

const params = z
  .object({
    duration: durationFrom('1s', `${MAX_WINDOW_HOURS}h`).describe(
      'The longest time that the workload may be unhealthy, such as 5m.',
    ),
    healthy: z
      .string()
      .min(1)
      .max(2048)
      .optional()
      .describe(`A CEL expression that is true while it is healthy. Defaults to \`${ALL_READY}\`.`),
  })
  .describe(
    'Whenever the workload is unhealthy, it recovers within this time. Never blocks an action.',
  );

type Params = z.output<typeof params>;

const ruleOf = ({ duration, healthy: expression = ALL_READY }: Params): TemporalRule => ({
  formula: once({ from: 0, to: secondsOf(duration) }, condition(0)),
  conditions: [{ name: 'healthy', field: 'healthy', expression, source: expression, offset: 0 }],
  violation: `it has not recovered within ${duration}`,
  success: `it was healthy within the last ${duration}`,
});

/** Limits how long a workload stays unhealthy. */
export const recoversWithin: Invariant<'RecoversWithin', Params> = {
  id: 'RecoversWithin',
  params,
  ...ruleInvariant(ruleOf),
};
