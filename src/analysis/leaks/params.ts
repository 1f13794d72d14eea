// SPDX-License-Identifier: Apache-2.0
/** Policy parameters of the MemoryLeak detector. */
import { z } from 'zod';
import { ruled } from '../../api/rule.ts';
import { celIsDuration, durationFrom } from '../../api/scalars.ts';
import { durationMs } from '../../base/domain/text/duration.ts';

/** Defaults for omitted values. The horizon applies only if a resolution is set. */
export const DEFAULTS = { horizon: '30m', minSlopeBytesPerHour: 0 } as const;

/** CEL for a horizon that may be left out. */
const HORIZON = `(has(self.horizon) ? self.horizon : '${DEFAULTS.horizon}')`;

/** Schema of the field `memoryLeak` of a trigger. */
export const memoryLeakParams = ruled(
  z
    .object({
      horizon: durationFrom('1s', '720h')
        .optional()
        .describe(
          `Act when the container would run out of memory within this time. By default, as late as still lets the replacement be Ready in time; ${DEFAULTS.horizon} if \`resolution\` is set.`,
        ),
      resolution: durationFrom('1s', '24h')
        .optional()
        .describe(
          'Length of one bucket of samples; all other durations of the detector are multiples of it. Set it only for a leak that kills within about three minutes: by default, both leaks that take minutes and leaks that take weeks are found. 5m with a horizon of 30m is treated as unset.',
        ),
      minSlopeBytesPerHour: z
        .int()
        .min(0)
        .max(2 ** 40)
        .optional()
        .describe(
          `Minimum growth that counts as a leak, in bytes per hour. Defaults to ${DEFAULTS.minSlopeBytesPerHour}.`,
        ),
    })
    .describe('Watches for containers whose memory grows towards their limit.'),
  {
    cel: `!has(self.resolution) || !${celIsDuration(HORIZON)} || !${celIsDuration('self.resolution')} || duration(${HORIZON}) >= duration(self.resolution)`,
    holds: (params) =>
      params.resolution === undefined ||
      durationMs(params.horizon ?? DEFAULTS.horizon) >= durationMs(params.resolution),
    message:
      '`horizon` must be at least `resolution`, or the leak is found too late: lengthen `horizon` or shorten `resolution`',
  },
);

/** The operator adds how soon a `resize` step gives room, if the policy has one. */
export const boundMemoryLeakParams = memoryLeakParams.safeExtend({
  room: z.enum(['AtOnce', 'AfterApproval']).optional(),
});
