// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { selectWindows } from '../../../../src/analysis/windows/selection.ts';

const KEYS: readonly string[] = ['a', 'b', 'c', 'd', 'e', 'f'];
const RESOLUTIONS = [10_000, 300_000, 3_600_000];

const windows = fc.array(
  fc.record({
    resolutionMs: fc.constantFrom(...RESOLUTIONS),
    windowBuckets: fc.integer({ min: 1, max: 288 }),
  }),
  { minLength: 1, maxLength: 4 },
);
const triggers = fc.array(
  fc.record({
    windows: fc.option(windows),
    containers: fc.uniqueArray(fc.constantFrom(...KEYS)),
  }),
  { maxLength: 4 },
);

describe('selectWindows', () => {
  it('gives each container the longest window of each resolution that any trigger asks for', async () => {
    await fc.assert(
      fc.property(triggers, (asked) => {
        const selection = selectWindows(asked);
        for (const key of KEYS) {
          const wanted = asked.flatMap((each) =>
            each.containers.includes(key) ? (each.windows ?? []) : [],
          );
          expect(selection.has(key)).toBe(wanted.length > 0);
          for (const resolutionMs of RESOLUTIONS) {
            const asks = wanted.filter((each) => each.resolutionMs === resolutionMs);
            const longest = Math.max(0, ...asks.map(({ windowBuckets }) => windowBuckets));
            expect(selection.get(key)?.get(resolutionMs) ?? 0).toBe(longest);
          }
        }
      }),
    );
  });

  it('holds one map for all containers that the same triggers ask about', async () => {
    await fc.assert(
      fc.property(triggers, (asked) => {
        const selection = selectWindows(asked);
        const askers = (key: string): string =>
          asked.map((each) => each.windows !== null && each.containers.includes(key)).join();
        const kinds = new Set([...selection.keys()].map(askers));
        expect(new Set(selection.values()).size).toBe(kinds.size);
      }),
    );
  });
});
