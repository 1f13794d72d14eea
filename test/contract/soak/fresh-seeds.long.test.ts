// SPDX-License-Identifier: Apache-2.0
import { randomInt } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { drawEpisode } from '../../soak/draw.ts';
import { drawDay } from '../../soak/draw-day.ts';
import { examine } from '../../soak/examine.ts';
import { type Summary, summaryOf, tallyOf } from '../../soak/tally.ts';

const HALF_AN_HOUR_MS = 1_800_000;

describe('the soak on seeds that nobody has used', () => {
  it.for([
    { what: 'half hours', count: 200, draw: drawEpisode, flag: '' },
    { what: 'nights and days', count: 12, draw: drawDay, flag: '--days ' },
  ])(
    'meets every oracle in $count $what',
    { timeout: HALF_AN_HOUR_MS },
    async ({ count, draw, flag }) => {
      const from = randomInt(1_000_000, 2 ** 31);
      const summaries: Summary[] = [];
      for (let seed = from; seed < from + count; seed += 1)
        summaries.push(summaryOf(await examine(draw(seed))));
      for (const { name, share, passed, failed, failedSeeds } of tallyOf(summaries, 1).oracles) {
        // So few checks show a share only roughly: four standard deviations are allowed. A share of 1 allows nothing.
        const expected = (1 - share) * (passed + failed);
        const replay = `${name} failed; replay with: npm run soak -- ${flag}--seed N, for N in ${failedSeeds.join(' ')}`;
        expect.soft(failed, replay).toBeLessThanOrEqual(expected + 4 * Math.sqrt(expected * share));
      }
    },
  );
});
