// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { atomicList } from '../../../api/rule.ts';
import { durationFrom, percentageSchema } from '../../../api/scalars.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { Invariant } from '../invariant.ts';
import { type BurnLimit, BurnRateTracker } from '../temporal/burn-rates.ts';

const windowSchema = durationFrom('2m', '72h');

const params = z
  .object({
    objective: percentageSchema.describe('The share of requests that must succeed, such as 99.9%.'),
    burnRates: atomicList(
      z.object({
        rate: z
          .number()
          .min(0.1)
          .max(10_000)
          .describe('The highest allowed error rate, as a multiple of what the objective allows.'),
        long: windowSchema.describe('The window that shows that the errors matter.'),
        short: windowSchema.describe('The window that shows that they still occur.'),
      }),
      { min: 1, max: 4 },
    )
      .optional()
      .describe(
        'The rule is violated while both windows of an entry exceed its rate. Defaults to 14.4 over 1h and 5m, and 6 over 6h and 30m.',
      ),
  })
  .describe(
    'The workload does not burn the error budget of this availability objective too fast. Never blocks an action.',
  );

type Params = z.output<typeof params>;

/** The two alerts that page in the SRE workbook: 2% and 5% of the budget of 30 days. */
const DEFAULT_BURN_RATES = [
  { rate: 14.4, long: '1h', short: '5m' },
  { rate: 6, long: '6h', short: '30m' },
];

const minutesOf = (duration: string): number => Math.ceil(durationMs(duration) / 60_000);

const limitsOf = ({ burnRates = DEFAULT_BURN_RATES }: Params): readonly BurnLimit[] =>
  burnRates.map(({ rate, long, short }) => ({
    rate,
    long: minutesOf(long),
    short: minutesOf(short),
  }));

const budgetOf = ({ objective }: Params): number => (100 - Number.parseFloat(objective)) / 100;

const track = (settings: Params) => new BurnRateTracker(budgetOf(settings), limitsOf(settings));

const faultOf = (settings: Params): string | null => {
  if (budgetOf(settings) === 0)
    return 'an `objective` of 100% has no error budget: lower it, or use `maxErrorRate: { rate: 0% }`';
  if (limitsOf(settings).every(({ rate }) => rate * budgetOf(settings) >= 1)) {
    const highest = Number((1 / budgetOf(settings)).toPrecision(3));
    return `it can never be violated: with an \`objective\` of ${settings.objective}, a full outage burns the error budget at only ${highest}x. Raise it, or set \`burnRates\` with a lower \`rate\``;
  }
  const index = limitsOf(settings).findIndex(({ long, short }) => short > long);
  return index < 0
    ? null
    : `in \`burnRates[${index}]\`, \`short\` is longer than \`long\`: swap them`;
};

/** An availability objective, monitored by multi-window burn rates. */
export const availabilitySlo: Invariant<'AvailabilitySLO', Params> = {
  id: 'AvailabilitySLO',
  params,
  needs: ['requestMinutes'],
  faultOf,
  track,
  evaluate: (settings, state, facts, budget) => {
    const atMs = facts.workload.kind === 'known' ? facts.workload.observedAtMs : 0;
    return track(settings).observe({ atMs, state, facts }, budget);
  },
};
