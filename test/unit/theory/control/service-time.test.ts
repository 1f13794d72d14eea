// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { SimulatedService } from '../../../../src/offline/simulate/scaling/service.ts';
import {
  SimulatedTelemetry,
  STOCK_DELIVERY,
} from '../../../../src/offline/simulate/scaling/telemetry.ts';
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
    expect(arrivalRate(step, growth, { errorShare: 0, lastPerSecond: 0 }) / arriving).toBeCloseTo(
      1,
      1,
    );
  },
);

it.each([
  ['two thirds are refused while the wait still grows', 1_200, 0.5, 2 / 3],
  ['a queue is worked off', 2_400, -1, 0],
  ['new pods answer at once', 1_200, -2, 0],
])('1,200 arrivals a second count once when %s', (_, perSecond, growth, errorShare) => {
  const step = { perSecond, meanSeconds: 5, servers: 40 };
  expect(arrivalRate(step, growth, { errorShare, lastPerSecond: 1_200 })).toBeCloseTo(1_200);
});

it('simulated pods report the true mean duration of few requests', () => {
  const pod = { serviceSeconds: 1, concurrency: 100, startSeconds: 1, startSpread: 0 };
  const service = new SimulatedService(pod, { seconds: 5, percentile: 0.95 }, 1, 1);
  const telemetry = new SimulatedTelemetry(pod, STOCK_DELIVERY);
  for (let now = 0; now < 4_000; now += 1) {
    service.tick(now, 1);
    telemetry.record(now, service);
  }
  const { seconds, served } = telemetry.ended(0, 4_000);
  expect(Math.abs(seconds / served - 1)).toBeLessThan(0.035);
});
