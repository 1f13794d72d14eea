// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps a slowdown from counting as recovered after a restart of the operator. An operator that starts during a
 * fault learns the slow responses as the baseline, and its evidence then says that all is well.
 *
 * The stored finding shows otherwise. Its measure `<name>BoundMs` has the time that counted as too slow, and the
 * measure `<name>LevelMs` of the new evidence has the time that is usual now.
 */

import type { Evidence } from '../../../base/domain/evidence/evidence.ts';

const BOUND = 'BoundMs';

/**
 * Says why healthy evidence shows no recovery; `null`: it does show one.
 * @param written the measures of the finding, as an Incident or a HealingAction stores them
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
