// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { nextRunMs } from '../../../../src/control/healing/detect/availability/next-run.ts';

const next = (schedule: string, timeZone: string, lastMs: number) =>
  nextRunMs({ schedule, timeZone, scheduledMs: lastMs, editedMs: 0 }, lastMs);

it.each([
  ['30 8 * * 1-6', 'Europe/Paris', '05-16T06:30', '05-18T06:30'],
  ['30 2 * * *', 'Europe/Berlin', '03-28T01:30', '03-30T00:30'],
  ['CRON_TZ=Asia/Kolkata 0 9 * * ?', '', '05-16T03:30', '05-17T03:30'],
  ['5/20 * * * *', 'UTC', '05-16T03:05', '05-16T03:25'],
  ['0 0 */1 * MON', 'UTC', '05-11T00:00', '05-18T00:00'],
  ['*/90 * * * *', 'UTC', '05-16T03:00', '05-16T04:00'],
  ['0 */48 * * *', 'UTC', '05-16T00:00', '05-17T00:00'],
  ['@midnight', '', '05-16T00:00', '05-17T00:00'],
  ['@every 1h30m', '', '05-16T00:00', '05-16T01:30'],
])('%s in %s runs at %s and then at %s', (schedule, zone, last, expected) => {
  expect(next(schedule, zone, Date.parse(`2026-${last}Z`))).toBe(Date.parse(`2026-${expected}Z`));
});

it.each([
  ['0 0 30 2 *', 'UTC'],
  ['daily', ''],
  ['@every x', ''],
  ['* * * * *', 'Mars/Base'],
])('expects no run of %s in %s', (schedule, zone) => {
  expect(next(schedule, zone, 1e12)).toBe(Infinity);
});

it('is never early, whatever time zone the controller manager has', async () => {
  const zones = fc.constantFrom('UTC', 'Asia/Shanghai', 'America/New_York', 'Asia/Kolkata');
  const schedules = fc.constantFrom('0 9-17 * * 1-5', '15 4 * * *', '0 * * * *', '0 0 1 * *');
  await fc.assert(
    fc.property(zones, schedules, fc.integer({ min: 0, max: 9_000 }), (zone, schedule, hours) => {
      const lastMs = next(schedule, zone, Date.UTC(2026, 0, 1, hours));
      return next(schedule, '', lastMs) >= next(schedule, zone, lastMs);
    }),
    { seed: 1 },
  );
});
