// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { Level, type LevelInput } from '../../../../src/analysis/leaks/level.ts';
import { within } from '../../../../src/analysis/leaks/urgency.ts';
import { chooseMemorySource } from '../../../../src/analysis/windows/memory-source.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { factsOf, gaugeOf, viewOf } from '../view-of.ts';

const MIB = 2 ** 20;
const STEP_MS = 10_000;
const BORN = 1_000;

/** Looks so many times, two buckets apart, at a leak of 2 MiB a bucket. */
const looks = (times: number, changes: Partial<LevelInput>, level = levelOf()): Evidence[] =>
  Array.from({ length: times }, (_, look) => {
    const age = 80 + 2 * look;
    const nowMs = (BORN + age) * STEP_MS;
    const timeMs = Array.from({ length: age }, (__, i) => (BORN + i) * STEP_MS);
    const value = timeMs.map((__, i) => (40 + 2 * i) * MIB);
    const gauge = gaugeOf({ timeMs, value }, { resolutionMs: STEP_MS, nowMs, windowBuckets: age });
    const facts = factsOf({ startedAtMs: BORN * STEP_MS });
    const gauges = { 'container.memory.working_set': gauge };
    const container = viewOf(STEP_MS, [
      { facts, gauges },
    ]).containers()[0] as LevelInput['container'];
    const source = chooseMemorySource(container, nowMs);
    return level.evaluate({
      container,
      source,
      nowMs,
      urgency: within(3_600_000, 60_000),
      ...changes,
    });
  });

const levelOf = (): Level =>
  new Level({
    detector: 'MemoryLeak',
    resolutionMs: STEP_MS,
    minSlopeBytesPerHour: 0,
    leastPoints: 12,
    trigger: { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'leak' },
  });

describe('Level', () => {
  it.each([1, 2, 3])('fires when as many looks agree as the urgency wants: %i', (wanted) => {
    const urgency = { ...within(3_600_000, 60_000), confirmations: () => wanted };
    const firing = looks(4, { urgency }).map((evidence) => evidence.firing);
    expect(firing).toEqual([1, 2, 3, 4].map((look) => look >= wanted));
  });

  it('never fires on growth that something else excuses, and asks about leaks only', () => {
    const asked: string[] = [];
    const reclassify: LevelInput['reclassify'] = ({ classification }) => {
      asked.push(classification);
      return 'noise';
    };
    for (const { firing, classification } of looks(5, { reclassify })) {
      expect([firing, classification]).toEqual([false, 'noise']);
    }
    expect(asked).toEqual(Array(5).fill('leak'));
  });

  it('begins to count anew when a container has been gone', () => {
    const level = levelOf();
    expect(looks(3, {}, level).at(-1)?.firing).toBe(true);
    level.keepOnly(new Set());
    expect(looks(3, {}, level).map(({ firing }) => firing)).toEqual([false, false, true]);
  });
});
