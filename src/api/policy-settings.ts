// SPDX-License-Identifier: Apache-2.0
/** `verify` and `history` of a policy. */

import { z } from 'zod';
import { durationMs } from '../base/domain/text/duration.ts';
import { ruled } from './rule.ts';
import { celIsDuration, durationFrom, durationSchema } from './scalars.ts';

export const verifySchema = ruled(
  z.object({
    initialDelay: durationSchema
      .default('30s')
      .describe('Delay after the replacement is Ready before verification samples count.'),
    window: durationFrom('1s').default('10m').describe('Length of the verification window.'),
    interval: durationFrom('100ms')
      .default('15s')
      .describe('Interval between verification checks.'),
    minSamples: z
      .int32()
      .min(1)
      .max(10_000)
      .default(5)
      .describe('Minimum number of samples. With fewer, the action ends as Inconclusive.'),
  }),
  {
    cel: `!${celIsDuration('self.window')} || !${celIsDuration('self.interval')} || duration(self.window) >= duration(self.interval)`,
    holds: ({ window, interval }) => durationMs(window) >= durationMs(interval),
    message:
      '`window` must be at least `interval`, or the action is never verified: lengthen `window` or shorten `interval`',
  },
);

export const historySchema = z.object({
  successfulActionsLimit: z
    .int32()
    .min(0)
    .max(1000)
    .default(20)
    .describe('Number of successful HealingActions to keep.'),
  failedActionsLimit: z
    .int32()
    .min(0)
    .max(1000)
    .default(50)
    .describe('Number of other finished HealingActions to keep.'),
  ttl: durationFrom('1s')
    .default('168h')
    .describe('Finished HealingActions older than this are deleted.'),
});
