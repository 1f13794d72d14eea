// SPDX-License-Identifier: Apache-2.0
/** A small, fixed part of the bench that must not get worse unnoticed; the bench itself tells rates. */
import { describe, expect, it } from 'vitest';
import { LEAK_CLASSES } from '../../../../src/analysis/leaks/assess.ts';
import { drawCourse } from '../../../bench/leak/course.ts';
import { drawTrace, type Family, NEGATIVE, POSITIVE } from '../../../bench/leak/families.ts';
import { playCourse } from '../../../bench/leak/product.ts';
import { PER_BUCKET, recordTape, replayLife } from '../../../bench/leak/replay.ts';
import { isDetectable } from '../../../bench/leak/trials.ts';
import { ofLength } from '../../../length.ts';

const SEEDS = ofLength([3_000], [3_000, 3_001]);

/** Plays the first life of a series: the sample of the alarm, and when the leak began and ended. */
const playFamily = (family: Family, seed: number) => {
  const trace = drawTrace(family, 'standard', seed);
  const life = trace.lives[0]!;
  const { alarmBucket, evidence } = replayLife(recordTape(trace), life);
  if (evidence !== null) expect(LEAK_CLASSES.has(evidence.classification as never)).toBe(true);
  return { alarm: alarmBucket * PER_BUCKET, onset: life.onset, end: life.to };
};

describe('MemoryLeak without any parameter, over courses of the bench', () => {
  it.each<[string, Family, number]>([
    ['whose load grows beside it', 'P_cyc', 4_000],
    ['that gets faster', 'P_accel', 1_071],
    ['that climbs in three steps', 'P_stair', 1_012],
  ])('has a leak replaced in time %s', (_, family, seed) => {
    const course = drawCourse(family, seed);
    const { plannedMs, neededMs } = playCourse(course);
    expect(course.lengthMs - plannedMs).toBeGreaterThanOrEqual(neededMs / 2);
  });

  it('leaves a warm-up alone that has time left', () => {
    expect(playCourse(drawCourse('N_warm', 4_042)).plannedMs).toBe(Number.POSITIVE_INFINITY);
  });

  it('counts no start-up as growth of a leak that jumps once before its end', () => {
    expect(isDetectable(drawCourse('P_stair', 2_015))).toBe(false);
    expect(isDetectable(drawCourse('P_stair', 4_010))).toBe(true);
  });
});

describe('MemoryLeak over the generator families', () => {
  // A cache that fills for more than half a day is not told from a leak by one series alone.
  it.each(NEGATIVE.filter((family) => family !== 'N_cache'))('is silent on %s', (family) => {
    for (const seed of SEEDS) expect(playFamily(family, seed).alarm).toBe(Number.POSITIVE_INFINITY);
  });

  it.each(POSITIVE)('finds %s between its onset and its end', (family) => {
    const found = SEEDS.map((seed) => playFamily(family, seed));
    for (const { alarm, onset } of found) expect(alarm).toBeGreaterThan(onset);
    expect(found.some(({ alarm, end }) => alarm <= end + PER_BUCKET)).toBe(true);
  });

  it('draws the same series from the same seed', () => {
    const [one, two, other] = [7, 7, 8].map((seed) => drawTrace('P_gc', 'hard', seed));
    expect(two).toEqual(one);
    expect(other!.memory).not.toEqual(one!.memory);
  });
});
