// SPDX-License-Identifier: Apache-2.0
import { Cron } from 'croner';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { scheduleOf } from '../../../../src/api/schedule.ts';
import { nearestStartMs } from '../../../../src/control/safety/window-starts.ts';
import { schedule } from '../../../fuzz/windows.ts';
import { ofLength } from '../../../length.ts';

const MINUTE = 60_000;

/** Changes of the clocks: by an hour, by half an hour, at midnight, and at midnight UTC. */
const CHANGES = [
  ['Europe/Berlin', '2026-03-29T01:00:00Z'],
  ['Europe/Berlin', '2026-10-25T01:00:00Z'],
  ['America/New_York', '2026-11-01T06:00:00Z'],
  ['Australia/Lord_Howe', '2026-10-03T15:30:00Z'],
  ['Australia/Lord_Howe', '2026-04-04T15:00:00Z'],
  ['America/Santiago', '2026-09-06T04:00:00Z'],
  ['Asia/Jerusalem', '2026-03-27T00:00:00Z'],
  ['UTC', '2028-02-29T00:00:00Z'],
] as const;

describe('nearestStartMs', () => {
  it('finds the starts that croner finds', async () => {
    const minutes = fc.oneof(
      fc.integer({ min: -150, max: 150 }),
      fc.integer({ min: -3e5, max: 3e5 }),
    );
    await fc.assert(
      fc.property(schedule, fc.constantFrom(...CHANGES), minutes, (text, [zone, change], away) => {
        const atMs = Date.parse(change) + away * MINUTE;
        const cron = new Cron(text, { timezone: zone, mode: '5-part' });
        const next = cron.nextRun(new Date(atMs))?.getTime() ?? Number.POSITIVE_INFINITY;
        expect(nearestStartMs(scheduleOf(text), zone, atMs, 1)).toBe(next);
        const [last] = cron.previousRuns(1, new Date(atMs + 1_000));
        // No window is open for longer than 31 days.
        const longAgoMs = atMs - 400 * 24 * 60 * MINUTE;
        expect(Math.max(longAgoMs, nearestStartMs(scheduleOf(text), zone, atMs, -1))).toBe(
          Math.max(longAgoMs, last?.getTime() ?? longAgoMs),
        );
      }),
      { numRuns: ofLength(100, 5_000) },
    );
  });

  it('finds 29 February across a century without a leap day', () => {
    const found = nearestStartMs(scheduleOf('0 0 29 2 *'), 'UTC', Date.UTC(2096, 1, 29), 1);
    expect(found).toBe(Date.UTC(2104, 1, 29));
  });

  it('gives up on a schedule that fires only in the hour that is skipped', () => {
    const skipped = scheduleOf('*/30 2 * 3 0L');
    expect(nearestStartMs(skipped, 'Europe/Berlin', Date.UTC(2026, 0), 1)).toBe(Infinity);
  });
});
