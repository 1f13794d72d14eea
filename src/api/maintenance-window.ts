// SPDX-License-Identifier: Apache-2.0
/** Maintenance windows of a policy, in the shape of the sync windows of Argo CD: `kind`, `schedule`, `duration`, `timeZone`. */
import { z } from 'zod';
import { zoneOffsetMs } from '../base/domain/runtime/time-zone.ts';
import { ruled, setOf } from './rule.ts';
import { durationFrom, nameSchema } from './scalars.ts';
import { cronNear } from './schedule.ts';

const isRead = (read: () => unknown): boolean => {
  try {
    read();
    return true;
  } catch {
    return false;
  }
};

const PATTERN = '^([0-9A-Z*/,-]+ ){4}[0-9A-Z*/,-]+$';

// What the API server lets through, such as an hour 24, makes the policy Invalid: it never acts, and its status says so.
const scheduleSchema = ruled(z.string().max(100), {
  cel: `self.matches(r'${PATTERN}') && self.findAll(r'[0-9]+-[0-9]+').all(range, int(range.split('-')[0]) <= int(range.split('-')[1]))`,
  holds: (text) => new RegExp(PATTERN).test(text) && isRead(() => cronNear(text, 0)),
  message:
    'must be a schedule of five fields: minute, hour, day of month, month and day of week, such as `0 22 * * MON-FRI`',
});

const timeZoneSchema = ruled(z.string().max(64), {
  // The call fails for a name that the API server does not know. `Local` would be wherever that runs.
  cel: "self.matches('^[A-Z]') && self != 'Local' && timestamp('2026-01-01T12:00:00Z').getFullYear(self) > 0",
  holds: (timeZone) => /^[A-Z]/.test(timeZone) && isRead(() => zoneOffsetMs(timeZone, 0)),
  message: 'must be the name of a time zone, such as Europe/Berlin',
});

/** Schema of one window. */
export const maintenanceWindowSchema = z.object({
  name: nameSchema.describe('Name of the window, for messages and status.'),
  // In lower case, as Argo CD writes them: people copy their windows from there.
  kind: z
    .enum(['allow', 'deny'])
    .describe(
      'deny: no new action starts while the window is open. allow: new actions start only while an allow window is open. deny takes precedence.',
    ),
  schedule: scheduleSchema.describe(
    'When the window opens, in cron format: minute, hour, day of month, month and day of week.',
  ),
  duration: durationFrom('1m', '744h').describe('How long the window stays open.'),
  timeZone: timeZoneSchema.default('UTC').describe('Time zone of the schedule.'),
  actions: setOf(nameSchema, { min: 1, max: 16 })
    .optional()
    .describe('Names of the actions that the window applies to. Defaults to all.'),
});

/** One window of a policy. */
export type MaintenanceWindow = z.output<typeof maintenanceWindowSchema>;
