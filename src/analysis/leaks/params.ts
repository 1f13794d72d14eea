// SPDX-License-Identifier: Apache-2.0
/**
 * Parameters of the MemoryLeak detector, as policies give them. The field `memoryLeak` has no defaults:
 * what a person left out stays out, and the detector fills it in. The form of the first release has
 * them, and keeps them.
 */
import { z } from 'zod';
import { ruled } from '../../api/rule.ts';
import { celIsDuration, durationFrom } from '../../api/scalars.ts';
import { durationMs } from '../../base/domain/duration.ts';

/** What counts where a person has set nothing; the horizon only beside a resolution. */
export const LEFT_OUT = { horizon: '30m', minSlopeBytesPerHour: 0 } as const;

/** What the API server wrote into every policy of the first release that left both out. */
const WRITTEN = { horizon: '30m', resolution: '5m' } as const;

/** The times that a person has chosen. */
export interface ChosenTimes {
  readonly horizon?: string | undefined;
  readonly resolution?: string | undefined;
}

/** Reads the times of a policy: what was written for a person who chose none is no choice. */
export const timesOf = ({ horizon, resolution }: ChosenTimes): ChosenTimes => {
  const isWritten = (name: keyof typeof WRITTEN, value: string | undefined): boolean =>
    value !== undefined && durationMs(value) === durationMs(WRITTEN[name]);
  const isNoChoice = isWritten('horizon', horizon) && isWritten('resolution', resolution);
  return isNoChoice ? {} : { horizon, resolution };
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
const HORIZON = `(has(self.horizon) ? self.horizon : '${LEFT_OUT.horizon}')`;

/** Schema of the field `memoryLeak` of a trigger. */
export const memoryLeakParams = ruled(
  z
    .object({
      horizon: horizon
        .optional()
        .describe(
          `${MEANING.horizon}. By default, as late as still lets the replacement be Ready in time; ${LEFT_OUT.horizon} if \`resolution\` is set.`,
        ),
      resolution: resolution
        .optional()
        .describe(
          `${MEANING.resolution}. By default, both leaks that take minutes and leaks that take weeks are found. ${WRITTEN.resolution} with a horizon of ${WRITTEN.horizon} is treated as unset.`,
        ),
      minSlopeBytesPerHour: minSlopeBytesPerHour
        .optional()
        .describe(`${MEANING.minSlopeBytesPerHour}. Defaults to ${LEFT_OUT.minSlopeBytesPerHour}.`),
    })
    .describe('Watches for containers whose memory grows towards their limit.'),
  {
    cel: `!has(self.resolution) || !${celIsDuration(HORIZON)} || !${celIsDuration('self.resolution')} || duration(${HORIZON}) >= duration(self.resolution)`,
    holds: (params) =>
      params.resolution === undefined ||
      durationMs(params.horizon ?? LEFT_OUT.horizon) >= durationMs(params.resolution),
    message: TOO_LATE,
  },
);

/** Schema of `detector.params`, the form of the first release: nothing in it changes. */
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
