// SPDX-License-Identifier: Apache-2.0
import type { Step } from './path.ts';

type Interval = Pick<Step, 'startMs' | 'durationMs'>;

/**
 * Divides the duration of a visit among its calls and itself. A moment belongs to the running call that ends
 * last: the others could be faster, and the answer would come no sooner. O(k log k) for k calls.
 * @returns `waitsMs[i]` belongs to `calls[i]`; with `selfMs` they add up to the duration
 */
export const criticalPath = (
  entry: Interval,
  calls: readonly Interval[],
): { readonly selfMs: number; readonly waitsMs: readonly number[] } => {
  const waitsMs = calls.map(() => 0);
  const lastFirst = calls
    .map(({ startMs, durationMs }, index) => {
      const fromMs = startMs - entry.startMs;
      return { index, fromMs: Math.max(0, fromMs), toMs: fromMs + durationMs };
    })
    .sort((a, b) => b.toMs - a.toMs);
  let cursorMs = entry.durationMs;
  let selfMs = entry.durationMs;
  for (const { index, fromMs, toMs } of lastFirst) {
    const waitMs = Math.min(cursorMs, toMs) - fromMs;
    if (waitMs <= 0) continue;
    waitsMs[index] = waitMs;
    selfMs -= waitMs;
    cursorMs = fromMs;
  }
  return { selfMs: Math.max(0, selfMs), waitsMs };
};
