// SPDX-License-Identifier: Apache-2.0
/** Which courses are played, what counts as a success, and how sure a rate is. */
import { type Course, drawCourse, LEAKING } from './course.ts';
import { NEGATIVE } from './families.ts';
import { neededOf } from './product.ts';

/** Fewest figures, and fewest needed times, between visible growth and the end of a leak that can be found. */
const LEAST_SAMPLES = 12;
const LEAST_NEEDED = 3;

/** One course to play, by what it is drawn from. */
export interface Trial {
  readonly family: Course['family'];
  readonly seed: number;
}

/** What came of it; times in ms, Infinity: its pod was never to be replaced. */
export interface Result extends Trial {
  readonly leaks: boolean;
  readonly lengthMs: number;
  readonly neededMs: number;
  readonly plannedMs: number;
  readonly classification: string;
}

/** True when there is time to see a leak and to replace its pod. */
export const isDetectable = (course: Course): boolean =>
  course.lengthMs - course.visibleMs >=
  Math.max(LEAST_SAMPLES * course.sampleMs, LEAST_NEEDED * neededOf(course));

/** Draws so many courses, the same number of each family, from a first seed on; leaks that nobody can find are left out. */
export function* drawTrials(
  from: readonly Course['family'][],
  { count, first }: { readonly count: number; readonly first: number },
  onLeftOut?: () => void,
): Generator<Trial, void> {
  let drawn = 0;
  if (from.length === 0) return;
  for (let seed = first; ; seed += 1) {
    for (const family of from) {
      if (drawn === count) return;
      const course = drawCourse(family, seed);
      if (course.leaks && !isDetectable(course)) {
        onLeftOut?.();
        continue;
      }
      drawn += 1;
      yield { family, seed };
    }
  }
}

/** The families of either kind. */
export const FAMILIES = { leaks: LEAKING, healthy: NEGATIVE } as const;

/** True when the pod was to be replaced, and the replacement is there before the end; twice of that is needed time. */
export const isInTime = ({ lengthMs, plannedMs, neededMs }: Result): boolean =>
  lengthMs - plannedMs >= neededMs / 2;

/** True when the pod was to be replaced at all. */
export const isTouched = ({ plannedMs }: Result): boolean => Number.isFinite(plannedMs);

/** 97.5 % of a normal distribution lie below. */
const Z = 1.959_964;

/**
 * Returns where a rate lies in 95 of 100 cases, by a number of successes; `[0, 1]` without any trial.
 *
 * Source: Wilson, "Probable Inference, the Law of Succession, and Statistical Inference" (1927).
 */
export const wilson = (successes: number, trials: number): readonly [number, number] => {
  if (trials === 0) return [0, 1];
  const share = successes / trials;
  const weight = (Z * Z) / trials;
  const centre = (share + weight / 2) / (1 + weight);
  const half = (Z * Math.sqrt((share * (1 - share)) / trials + weight / trials / 4)) / (1 + weight);
  return [Math.max(0, centre - half), Math.min(1, centre + half)];
};
