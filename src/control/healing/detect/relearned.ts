// SPDX-License-Identifier: Apache-2.0
/**
 * An operator that starts during a fault learns the fault as usual, and calls it fine. What was written down of it
 * knows better: a finding names what was too slow as `<figure>BoundMs`, an all-clear what has become usual and still
 * is so as `<figure>LevelMs`.
 */
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';

const BOUND = 'BoundMs';

/**
 * Says why an all-clear is none; `null`: it stands.
 * @param written the measures of the finding, as an Incident or a record holds them
 */
export const relearned = (
  written: Readonly<Record<string, string>>,
  { measures }: Evidence,
): string | null => {
  for (const [name, text] of Object.entries(written)) {
    if (!name.endsWith(BOUND)) continue;
    const levelMs = measures[`${name.slice(0, -BOUND.length)}LevelMs`] ?? 0;
    if (levelMs > Number(text))
      return `it still takes ${Math.round(levelMs)} ms, and ${Math.round(Number(text))} counted as too slow; the operator has since learned this as the baseline`;
  }
  return null;
};
