// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { HealingPolicy } from '../../../../src/api/healing-policy.ts';
import {
  activeStorm,
  nextStorm,
  type Population,
  stormCooldownEndMs,
} from '../../../../src/control/safety/storm-state.ts';
import { afterStorm, HOUR, MINUTE, NOW, policy, population } from './valid-input.ts';

const [calm, stormy] = [population(10, 10), population(5, 10)];
const base = policy();

describe('nextStorm', () => {
  it.each([
    ['nothing happens', base, calm, null],
    ['it begins', base, stormy, [0, null]],
    ['it lasts', afterStorm(base, MINUTE), stormy, [MINUTE, null]],
    ['it ends', afterStorm(base, MINUTE), calm, [MINUTE, 0]],
    ['it has ended', afterStorm(base, HOUR, MINUTE), calm, [HOUR, MINUTE]],
    ['it returns within its cooldown', afterStorm(base, HOUR, MINUTE), stormy, [HOUR, null]],
    ['another begins', afterStorm(base, HOUR, 6 * MINUTE), stormy, [0, null]],
    ['nothing is known', afterStorm(base, MINUTE), null, [MINUTE, null]],
  ] as const)('when %s', (_, before, seen, ages) => {
    expect(nextStorm(before, seen, NOW)).toEqual(
      ages && { sinceMs: NOW - ages[0], endedAtMs: ages[1] === null ? null : NOW - ages[1] },
    );
  });
});

/** Follows a policy's status minute by minute, and returns the last minute in which actions are blocked. */
const lastBlockedMinute = (seenAt: (nowMs: number) => Population): number => {
  let [current, last]: [HealingPolicy, number] = [base, -1];
  for (let minute = 0; minute < 150; minute += 1) {
    const nowMs = NOW + minute * MINUTE;
    const seen = seenAt(nowMs);
    if (activeStorm(current, seen, nowMs) ?? stormCooldownEndMs(current, nowMs)) last = minute;
    const storm = nextStorm(current, seen, nowMs);
    if (storm === null) continue;
    const endedMs = storm.endedAtMs === null ? undefined : NOW - storm.endedAtMs;
    current = afterStorm(base, NOW - storm.sinceMs, endedMs);
  }
  return last;
};

describe('a storm in which nothing recovers', () => {
  const failed = fc.record({
    text: fc.constant('pod a'),
    sinceMs: fc.option(fc.integer({ min: 0, max: 90 }).map((minutes) => NOW - minutes * MINUTE)),
    isNodeLost: fc.boolean(),
    isFirstStart: fc.constant(false),
  });

  it('ends when it says, within an hour', async () => {
    await fc.assert(
      fc.property(fc.array(failed, { maxLength: 6 }), fc.nat(4), (all, healthy) => {
        const dated = all.map((each) => ({
          ...each,
          isNodeLost: each.isNodeLost && each.sinceMs !== null,
        }));
        const seen = { total: healthy + all.length, healthy, failed: dated };
        const endsAtMs = activeStorm(base, seen, NOW)?.endsAtMs;
        const last = lastBlockedMinute(() => seen);
        expect(last).toBe(endsAtMs === undefined ? -1 : (endsAtMs - NOW) / MINUTE + 4);
        expect(last).toBeLessThan(65);
      }),
      { numRuns: 60 },
    );
  });

  it('ends although its pods keep losing their readiness anew', () => {
    const flapping = (nowMs: number) =>
      ((nowMs - NOW) / MINUTE) % 3 === 2 ? calm : population(5, 10, NOW - nowMs);
    expect(lastBlockedMinute(flapping)).toBe(64);
  });
});
