// SPDX-License-Identifier: Apache-2.0
/**
 * Policy parameters of the MemoryLeak detector. The field `memoryLeak` has no schema defaults: omitted values stay
 * omitted, and the detector fills them in. The first release's form keeps its schema defaults.
 */
import { z } from 'zod';
import { ruled } from '../../api/rule.ts';
import { celIsDuration, durationFrom } from '../../api/scalars.ts';
import { durationMs } from '../../base/domain/text/duration.ts';

/** Defaults for omitted values. The horizon applies only if a resolution is set. */
export const DEFAULTS = { horizon: '30m', minSlopeBytesPerHour: 0 } as const;

/** The defaults that the API server wrote into first-release policies that omitted both values. */
const RELEASED_DEFAULTS = { horizon: '30m', resolution: '5m' } as const;

export interface ChosenTimes {
  readonly horizon?: string | undefined;
  readonly resolution?: string | undefined;
}

/** Treats the pair of first-release defaults as unset, because the user did not choose it. */
export const timesOf = ({ horizon, resolution }: ChosenTimes): ChosenTimes => {
  const isDefault = (name: keyof typeof RELEASED_DEFAULTS, value: string | undefined): boolean =>
    value !== undefined && durationMs(value) === durationMs(RELEASED_DEFAULTS[name]);
  const isUnset = isDefault('horizon', horizon) && isDefault('resolution', resolution);
  return isUnset ? {} : { horizon, resolution };
};

const horizon = durationFrom('1s', '720h');
const resolution = durationFrom('1s', '24h');
const minSlopeBytesPerHour = z
  .int()
  .min(0)
  .max(2 ** 40);

const MEANING = {
  horizon: 'Act when the container would run out of memory within this time',
  resolution:
    'Length of one bucket of samples; all other durations of the detector are multiples of it',
  minSlopeBytesPerHour: 'Minimum growth that counts as a leak, in bytes per hour',
} as const;

const TOO_LATE =
  '`horizon` must be at least `resolution`, or the leak is found too late: lengthen `horizon` or shorten `resolution`';

/** CEL for a horizon that may be left out. */
const HORIZON = `(has(self.horizon) ? self.horizon : '${DEFAULTS.horizon}')`;

/** Schema of the field `memoryLeak` of a trigger. */
export const memoryLeakParams = ruled(
  z
    .object({
      horizon: horizon
        .optional()
        .describe(
          `${MEANING.horizon}. By default, as late as still lets the replacement be Ready in time; ${DEFAULTS.horizon} if \`resolution\` is set.`,
        ),
      resolution: resolution
        .optional()
        .describe(
          `${MEANING.resolution}. By default, both leaks that take minutes and leaks that take weeks are found. ${RELEASED_DEFAULTS.resolution} with a horizon of ${RELEASED_DEFAULTS.horizon} is treated as unset.`,
        ),
      minSlopeBytesPerHour: minSlopeBytesPerHour
        .optional()
        .describe(`${MEANING.minSlopeBytesPerHour}. Defaults to ${DEFAULTS.minSlopeBytesPerHour}.`),
    })
    .describe('Watches for containers whose memory grows towards their limit.'),
  {
    cel: `!has(self.resolution) || !${celIsDuration(HORIZON)} || !${celIsDuration('self.resolution')} || duration(${HORIZON}) >= duration(self.resolution)`,
    holds: (params) =>
      params.resolution === undefined ||
      durationMs(params.horizon ?? DEFAULTS.horizon) >= durationMs(params.resolution),
    message: TOO_LATE,
  },
);

/** The operator adds how soon a step with `resize.when: NearLimit` gives room, if the policy has one. */
export const boundMemoryLeakParams = memoryLeakParams.safeExtend({
  room: z.enum(['AtOnce', 'AfterApproval']).optional(),
});

/** Schema of `detector.params`, the first release's form. It must not change. */
export const releasedMemoryLeakParams = ruled(
  z.object({
    horizon: horizon.default('30m').describe(`${MEANING.horizon}.`),
    resolution: resolution.default('5m').describe(`${MEANING.resolution}.`),
    minSlopeBytesPerHour: minSlopeBytesPerHour
      .default(0)
      .describe(`${MEANING.minSlopeBytesPerHour}.`),
  }),
  {
    cel: `!${celIsDuration('self.horizon')} || !${celIsDuration('self.resolution')} || duration(self.horizon) >= duration(self.resolution)`,
    holds: (params) => durationMs(params.horizon) >= durationMs(params.resolution),
    message: TOO_LATE,
  },
);
