// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { MaintenanceWindow } from '../../../../src/api/maintenance-window.ts';
import { windowBlockOf } from '../../../../src/control/safety/window-state.ts';
import { ofLength } from '../../../length.ts';

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;

const window = (change: Partial<MaintenanceWindow> = {}): MaintenanceWindow => ({
  name: 'w',
  kind: 'deny',
  schedule: '0 22 * * *',
  duration: '8h',
  timeZone: 'UTC',
  ...change,
});
const at = (text: string): number => Date.parse(text);
const opensAt = (windows: readonly MaintenanceWindow[], now: string): string | null | undefined => {
  const closure = windowBlockOf(windows, 'restart', at(now));
  if (closure === null) return undefined;
  return closure.opensAtMs === null ? null : new Date(closure.opensAtMs).toISOString();
};

/** What clocks on the wall show, minute by minute. */
interface Wall {
  readonly fromMs: number;
  /** Local time as if it were UTC. */
  readonly localMs: readonly number[];
}

const wallOf = (timeZone: string, from: string, days: number): Wall => {
  const format = new Intl.DateTimeFormat('sv', {
    timeZone,
    dateStyle: 'short',
    timeStyle: 'medium',
  });
  const fromMs = at(from);
  const local = (ms: number): number => at(`${format.format(ms).replace(' ', 'T')}Z`);
  return {
    fromMs,
    localMs: Array.from({ length: (days * DAY) / MINUTE }, (_, i) => local(fromMs + i * MINUTE)),
  };
};

/** Weeks in which clocks are set forward or back, and one in which they are not. */
const WALLS = new Map(
  (
    [
      ['Europe/Berlin', '2026-03-26T00:00:00Z'],
      ['America/New_York', '2026-10-29T00:00:00Z'],
      ['Australia/Lord_Howe', '2026-10-01T00:00:00Z'],
      ['Asia/Kolkata', '2026-06-01T00:00:00Z'],
    ] as const
  ).map(([zone, from]) => [zone, wallOf(zone, from, 7)]),
);

interface Daily {
  readonly minute: number;
  readonly hour: number;
  /** Empty: every day. */
  readonly weekdays: readonly number[];
}

const matches = ({ minute, hour, weekdays }: Daily, localMs: number): boolean => {
  const date = new Date(localMs);
  const isDay = weekdays.length === 0 || weekdays.includes(date.getUTCDay());
  return date.getUTCMinutes() === minute && date.getUTCHours() === hour && isDay;
};

/** Starts by the clock on the wall: once a day, and after a gap that swallows the time. */
const startsOf = ({ fromMs, localMs }: Wall, daily: Daily): readonly number[] => {
  const seen = new Set<number>();
  return localMs.flatMap((now, i) => {
    const before = localMs[i - 1] ?? now - MINUTE;
    for (let each = Math.min(before + MINUTE, now); each <= now; each += MINUTE) {
      if (!matches(daily, each) || seen.has(each)) continue;
      seen.add(each);
      return [fromMs + i * MINUTE];
    }
    return [];
  });
};

const randomDaily = fc.record({
  minute: fc.constantFrom(0, 15, 30),
  hour: fc.oneof(fc.constantFrom(1, 2, 3), fc.integer({ min: 0, max: 23 })),
  weekdays: fc.oneof(
    fc.constant([]),
    fc.uniqueArray(fc.integer({ min: 0, max: 6 }), { minLength: 1 }),
  ),
});
const randomWindow = fc.record({
  daily: randomDaily,
  kind: fc.constantFrom('allow', 'deny'),
  hours: fc.constantFrom(1, 3, 10, 26),
});

describe('windowBlockOf', () => {
  it('agrees with the clock on the wall, whatever windows overlap and whenever clocks are set', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(...WALLS.keys()),
        fc.array(randomWindow, { minLength: 1, maxLength: 4 }),
        fc.integer({ min: 2 * 24 * 60, max: 5 * 24 * 60 }),
        (timeZone, drawn, minute) => {
          const wall = WALLS.get(timeZone) as Wall;
          const rows = drawn.map(({ daily, kind, hours }) => ({
            kind,
            hours,
            starts: startsOf(wall, daily),
          }));
          const isOpenAt = (ms: number): boolean => {
            const open = rows.filter(({ starts, hours }) =>
              starts.some((start) => start <= ms && ms < start + hours * 60 * MINUTE),
            );
            if (open.some(({ kind }) => kind === 'deny')) return false;
            return open.length > 0 || rows.every(({ kind }) => kind === 'deny');
          };
          const windows = drawn.map(({ daily, kind, hours }, i) => {
            const days = daily.weekdays.length === 0 ? '*' : daily.weekdays.join(',');
            const schedule = `${daily.minute} ${daily.hour} * * ${days}`;
            return window({ name: `w${i}`, kind, schedule, duration: `${hours}h`, timeZone });
          });
          const nowMs = wall.fromMs + minute * MINUTE;
          const endMs = wall.fromMs + 7 * DAY;
          let opensAtMs = nowMs;
          while (opensAtMs < endMs && !isOpenAt(opensAtMs)) opensAtMs += MINUTE;
          const closure = windowBlockOf(windows, 'restart', nowMs);
          if (opensAtMs === nowMs) expect(closure).toBeNull();
          else if (opensAtMs < endMs) expect(closure?.opensAtMs).toBe(opensAtMs);
          // Beyond the week that is known here.
          else expect(closure?.opensAtMs ?? endMs).toBeGreaterThanOrEqual(endMs);
        },
      ),
      { numRuns: ofLength(200, 5_000) },
    );
  });

  it('ends a night at the minute, over midnight', () => {
    expect(opensAt([window()], '2026-06-01T21:59:59.999Z')).toBeUndefined();
    expect(opensAt([window()], '2026-06-01T22:00:00Z')).toBe('2026-06-02T06:00:00.000Z');
    expect(opensAt([window()], '2026-06-02T05:59:59.999Z')).toBe('2026-06-02T06:00:00.000Z');
    expect(opensAt([window()], '2026-06-02T06:00:00Z')).toBeUndefined();
  });

  it('finds no opening where windows leave no gap, or none that allows ever opens', () => {
    const always = window({ schedule: '0 * * * *', duration: '1h' });
    expect(opensAt([always], '2026-06-01T12:00:00Z')).toBeNull();
    const never = window({ kind: 'allow', schedule: '0 0 31 2 *' });
    expect(opensAt([never], '2026-06-01T12:00:00Z')).toBeNull();
  });

  it('finds 29 February across a century without a leap day', () => {
    const leap = window({ kind: 'allow', schedule: '0 0 29 2 *' });
    expect(opensAt([leap], '2096-03-01T00:00:00Z')).toBe('2104-02-29T00:00:00.000Z');
  });

  it('keeps a window open that began in the year before', () => {
    const freeze = window({ schedule: '0 0 20 12 *', duration: '480h' });
    expect(opensAt([freeze], '2027-01-02T00:00:00Z')).toBe('2027-01-09T00:00:00.000Z');
  });

  it('gives up on a schedule that fires only in the hour that is skipped', () => {
    const skipped = window({ kind: 'allow', schedule: '*/30 2 * 3 0L', timeZone: 'Europe/Berlin' });
    expect(opensAt([skipped], '2026-01-01T00:00:00Z')).toBeNull();
  });

  it('looks only at windows about the action', () => {
    const others = window({ actions: ['other'] });
    expect(opensAt([others], '2026-06-01T23:00:00Z')).toBeUndefined();
    expect(opensAt([{ ...others, kind: 'allow' }], '2026-06-01T12:00:00Z')).toBeUndefined();
    expect(opensAt([window({ actions: ['restart'] })], '2026-06-01T23:00:00Z')).toBeDefined();
  });
});
