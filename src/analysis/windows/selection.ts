// SPDX-License-Identifier: Apache-2.0
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { WindowSpecs } from './gauge-series.ts';

/** What one trigger asks for; `null`: nothing. */
interface Asked {
  readonly windows: readonly WindowSpec[] | null;
  /** Keys of the containers that its policy selects. */
  readonly containers: Iterable<string>;
}

const NONE: WindowSpecs = new Map();

const unite = (specs: WindowSpecs, windows: readonly WindowSpec[]): WindowSpecs => {
  const united = new Map(specs);
  for (const { resolutionMs, windowBuckets } of windows) {
    united.set(resolutionMs, Math.max(united.get(resolutionMs) ?? 0, windowBuckets));
  }
  return united;
};

/**
 * Returns for each container what all triggers together ask for: the longest window of each resolution.
 * Containers that the same triggers ask about share one map, so that ten thousand of them cost little.
 */
export const selectWindows = (triggers: Iterable<Asked>): ReadonlyMap<string, WindowSpecs> => {
  const selection = new Map<string, WindowSpecs>();
  for (const { windows, containers } of triggers) {
    if (windows === null || windows.every(({ windowBuckets }) => windowBuckets === 0)) continue;
    const united = new Map<WindowSpecs, WindowSpecs>();
    for (const key of containers) {
      const before = selection.get(key) ?? NONE;
      const specs = united.get(before) ?? unite(before, windows);
      united.set(before, specs);
      selection.set(key, specs);
    }
  }
  return selection;
};
