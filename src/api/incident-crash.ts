// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { objectNameSchema, timeSchema } from './scalars.ts';

export const crashLogSchema = z
  .object({
    pod: objectNameSchema.describe('The pod that crashed.'),
    container: z.string().max(63).describe('Its container.'),
    time: timeSchema.describe('When the container terminated.'),
    line: z
      .string()
      .max(512)
      .describe(
        'The last error of its log, or else the last line, without its data. Only its class with `homeostat.dev/no-log-quotes`.',
      ),
  })
  .describe('What a container logged before it crashed. Needs the chart value `readPodLogs`.');

export type CrashLog = z.output<typeof crashLogSchema>;
