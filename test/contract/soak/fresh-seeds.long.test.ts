// SPDX-License-Identifier: Apache-2.0
import { randomInt } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { drawEpisode } from '../../soak/draw.ts';
import { examine } from '../../soak/examine.ts';
import { type Summary, summaryOf, tallyOf } from '../../soak/tally.ts';

const EPISODES = 200;
const HALF_AN_HOUR_MS = 1_800_000;

describe('the soak on seeds that nobody has used', () => {
  it('meets every oracle', { timeout: HALF_AN_HOUR_MS }, async () => {
    const from = randomInt(1_000_000, 2 ** 31);
    const summaries: Summary[] = [];
    for (let seed = from; seed < from + EPISODES; seed += 1)
      summaries.push(summaryOf(await examine(drawEpisode(seed))));
    for (const { name, share, passed, failed, failedSeeds } of tallyOf(summaries, 1).oracles) {
      // So few checks show a share only roughly: four standard deviations are allowed. A share of 1 allows nothing.
      const expected = (1 - share) * (passed + failed);
      const replay = `${name} failed; replay with: npm run soak -- --seed N, for N in ${failedSeeds.join(' ')}`;
      expect.soft(failed, replay).toBeLessThanOrEqual(expected + 4 * Math.sqrt(expected * share));
    }
  });
});
