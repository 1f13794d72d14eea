// SPDX-License-Identifier: Apache-2.0
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { WindowSpecs } from './gauge-series.ts';

/** The windows that one trigger needs; `null`: none. */
interface TriggerWindows {
  readonly windows: readonly WindowSpec[] | null;
  /** Keys of the containers that its policy selects. */
  readonly containers: Iterable<string>;
}

const NONE: WindowSpecs = new Map();

const union = (specs: WindowSpecs, windows: readonly WindowSpec[]): WindowSpecs => {
  const united = new Map(specs);
  for (const { resolutionMs, windowBuckets } of windows) {
    united.set(resolutionMs, Math.max(united.get(resolutionMs) ?? 0, windowBuckets));
  }
  return united;
};

/**
 * Returns the windows that all triggers together need for each container: the longest of each resolution. Containers
 * with the same triggers share one map, so that ten thousand of them cost little.
 */
export const selectWindows = (
  triggers: Iterable<TriggerWindows>,
): ReadonlyMap<string, WindowSpecs> => {
  const selection = new Map<string, WindowSpecs>();
  for (const { windows, containers } of triggers) {
    if (windows === null || windows.every(({ windowBuckets }) => windowBuckets === 0)) continue;
    const united = new Map<WindowSpecs, WindowSpecs>();
    for (const key of containers) {
      const before = selection.get(key) ?? NONE;
      const specs = united.getOrInsertComputed(before, () => union(before, windows));
      selection.set(key, specs);
    }
  }
  return selection;
};
