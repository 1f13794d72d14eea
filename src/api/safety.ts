// SPDX-License-Identifier: Apache-2.0
/** The guardrails of a policy. Each field is read by one guard in `plan/guards`. */
import { z } from 'zod';
import { durationMs } from '../base/domain/text/duration.ts';
import { listBy, ruled } from './rule.ts';
import {
  celIsDuration,
  countOrPercentSchema,
  durationFrom,
  durationSchema,
  nameSchema,
} from './scalars.ts';

const budgetSchema = z.object({
  name: nameSchema.describe('Name of the budget, for messages and status.'),
  max: z
    .int32()
    .min(0)
    .max(1000)
    .describe(
      'Maximum number of actions in the window, each counted from when it made its change. 0 allows none.',
    ),
  window: durationFrom('1s').default('1h').describe('Length of the sliding window.'),
  scope: z
    .enum(['Policy', 'Workload', 'Namespace'])
    .describe(
      'Which actions count: those of this policy, or those of all policies on the workload or in the namespace.',
    ),
});

/** A limit on the number of actions in a window. */
export type Budget = z.output<typeof budgetSchema>;

const stormSchema = z.object({
  unhealthyAbove: countOrPercentSchema
    .default('40%')
    .describe(
      'A storm is in progress while more than this many target pods have become unhealthy in the last 10 minutes, or on a lost node in the last hour. OOM-killed pods do not count, and a percentage needs at least two pods.',
    ),
  cooldown: durationSchema
    .default('5m')
    .describe(
      'How long actions stay blocked after a storm. Rollbacks, restarts for a deadlock, and actions on a leak that keep every ready replica do not wait for it.',
    ),
});

const cooldownSchema = z.object({
  perTarget: durationSchema
    .optional()
    .describe(
      "Minimum time between two actions on one workload, by any policy. A second action never starts before the first one's replacement is Ready. Defaults to 10m between actions that remove a ready replica.",
    ),
  perAction: durationSchema
    .optional()
    .describe(
      'Minimum time between two actions of the same kind by this policy. Defaults to 5m between actions that remove a ready replica.',
    ),
});

const breakerSchema = z.object({
  failures: z
    .int32()
    .min(1)
    .max(100)
    .default(3)
    .describe(
      'Number of failed or inconclusive actions in the window that opens the breaker. After a failure, actions that are not yet verified also count toward this number, until a later one has succeeded.',
    ),
  window: durationFrom('1s').default('4h').describe('Window in which failures are counted.'),
  openFor: durationFrom('1s')
    .default('1h')
    .describe(
      'How long the breaker stays open. One trial action is then allowed, and no other until its outcome is known.',
    ),
});

const recurrenceSchema = z.object({
  max: z
    .int32()
    .min(1)
    .max(100)
    .optional()
    .describe(
      'Maximum consecutive restarts of a container and its replacements for one cause before the Incident is escalated. Defaults to 3 if a restart removes a ready replica. Otherwise, by default, restarts continue while each pod runs at least ten times as long as it took to replace, or three times if it leaks.',
    ),
  window: durationFrom('1s').default('6h').describe('How far back restarts count.'),
});

export const DEFAULT_MIN_HEALTHY = '51%';

const seconds = (field: string): string => `duration(${field}).getSeconds()`;

/** Schema of `HealingPolicy.spec.safety`. */
export const safetySchema = ruled(
  z.object({
    maxConcurrent: z
      .int32()
      .min(1)
      .max(100)
      .optional()
      .describe(
        'Maximum number of workloads that this policy acts on at once, from the decision until the replacement is Ready; verification does not count. Defaults to 1 workload that loses a ready replica, and 10 that lose none.',
      ),
    minHealthy: countOrPercentSchema
      .default(DEFAULT_MIN_HEALTHY)
      .describe(
        'Ready replicas that must remain throughout an action. A percentage refers to the desired replicas and is rounded up. A pod that holds a database lock or is stuck in a call cycle does not count as ready. With the default, a leaking pod of one or two that cannot be replaced first is restarted after approval, and an approved rollback or revert may stop pods of which nearly all requests fail.',
      ),
    storm: stormSchema
      .prefault({})
      .describe(
        'Blocks actions while many pods newly fail together, which suggests that the cause is elsewhere. A rollback or revert that needs approval is not blocked.',
      ),
    budgets: listBy('name', budgetSchema, { min: 1, max: 20 })
      .optional()
      .describe(
        'Limits on the number of actions; the most restrictive applies. Defaults to 5 actions per hour in the namespace that remove a ready replica.',
      ),
    cooldown: cooldownSchema.prefault({}).describe('Minimum time between actions.'),
    breaker: breakerSchema
      .prefault({})
      .describe(
        'Circuit breaker that stops actions when they do not help: for the whole policy if they remove a ready replica, otherwise for that kind of action on the one workload.',
      ),
    recurrence: recurrenceSchema
      .prefault({})
      .describe(
        'Stops restarts when the problem keeps coming back, even though each restart helped.',
      ),
  }),
  {
    cel: `!has(self.cooldown.perTarget) || !${celIsDuration('self.recurrence.window')} || !${celIsDuration('self.cooldown.perTarget')} || duration(self.recurrence.window) > duration(self.cooldown.perTarget)`,
    holds: ({ recurrence, cooldown }) =>
      cooldown.perTarget === undefined ||
      durationMs(recurrence.window) > durationMs(cooldown.perTarget),
    message:
      '`recurrence.window` must be longer than `cooldown.perTarget`, or no restart is ever counted: lengthen the window or shorten the cooldown',
  },
  {
    cel: `!has(self.cooldown.perAction) || !${celIsDuration('self.breaker.window')} || !${celIsDuration('self.cooldown.perAction')} || ${seconds('self.breaker.window')} > ${seconds('self.cooldown.perAction')} * (self.breaker.failures - 1)`,
    holds: ({ breaker, cooldown }) =>
      cooldown.perAction === undefined ||
      Math.trunc(durationMs(breaker.window) / 1_000) >
        Math.trunc(durationMs(cooldown.perAction) / 1_000) * (breaker.failures - 1),
    message:
      '`breaker.window` must be longer than `cooldown.perAction` x (`breaker.failures` - 1), or that many failures never fit in one window: lengthen the window or lower the number',
  },
);

/** `HealingPolicy.spec.safety`. */
export type Safety = z.output<typeof safetySchema>;
