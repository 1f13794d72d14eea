// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { arrivalRate, learnServiceTime } from '../../../../src/theory/control/service-time.ts';
import { Random } from '../../../../src/theory/series/random.ts';

const REQUESTS = 40_000;

/** The oracle: a queue played request by request, with a service time of 0.1 s. */
const played = (servers: number, arriving: number) => {
  const random = new Random(servers);
  const draw = (mean: number) => -mean * Math.log(1 - random.uniform());
  const free = Array.from({ length: servers }, () => 0);
  let [now, total, end] = [0, 0, 0];
  for (let request = 0; request < REQUESTS; request += 1) {
    now += draw(1 / arriving);
    const soonest = Math.min(...free);
    end = Math.max(now, soonest) + draw(0.1);
    free[free.indexOf(soonest)] = end;
    total += end - now;
  }
  return {
    step: { servers, perSecond: REQUESTS / end, meanSeconds: total / REQUESTS },
    growth: (end - now) / end,
  };
};

it.each([1, 4, 16].flatMap((servers) => [0.2, 0.9, 1.6].map((busy) => [servers, busy] as const)))(
  '%i servers at %f of their capacity tell the true service time and arrivals',
  (servers, busy) => {
    const arriving = (busy * servers) / 0.1;
    const { step, growth } = played(servers, arriving);
    expect(learnServiceTime({ seconds: 0, weight: 0 }, step).seconds).toBeCloseTo(0.1, 2);
    expect(arrivalRate(step, growth) / arriving).toBeCloseTo(1, 1);
  },
);
