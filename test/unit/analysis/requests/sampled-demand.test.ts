// SPDX-License-Identifier: Apache-2.0
// Behind the Collector of shards, a metric counts every request and 4 % of the spans arrive, each with a weight of 25.
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../rig/seeded-random.ts';
import { Shop, STEP_MS } from './shop.ts';

const [WEIGHT, PER_SECOND, EXPORT_MS] = [25, 60, 15_000];

const sampledShop = (seed: number) => {
  const [shop, random] = [new Shop(), seededRandom(seed)];
  const rates: number[] = [];
  /** The metric stays at the usual rate, as it does until its next export. */
  const serve = (seconds: number, perSecond: number): void =>
    void shop.run(seconds, () => {
      for (const podUid of ['a', 'b']) {
        const all = shop.spans((perSecond * STEP_MS) / 2_000, { podUid, weight: WEIGHT });
        shop.send(all.filter(() => random() < 1 / WEIGHT));
        if (shop.nowMs % EXPORT_MS === 0)
          shop.export(podUid, { count: (PER_SECOND * EXPORT_MS) / 2_000, overMs: EXPORT_MS });
      }
      rates.push(shop.demand()?.perSecond ?? 0);
    });
  serve(60, PER_SECOND);
  rates.length = 0;
  return { serve, rates };
};

describe.each([1, 2, 3])('the demand, by a metric and sampled spans (seed %d)', (seed) => {
  it('is not raised by the noise of the sample', () => {
    const { serve, rates } = sampledShop(seed);
    serve(600, PER_SECOND);
    expect(new Set(rates.map(Math.round))).toEqual(new Set([PER_SECOND]));
  });

  it('follows a surge that the spans show first', () => {
    const { serve, rates } = sampledShop(seed);
    serve(40, 4 * PER_SECOND);
    expect(rates.at(-1)).toBeGreaterThan(3 * PER_SECOND);
  });
});
