// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { canSurge, NEW_QUEUE, observeQueue } from '../../../../src/theory/control/surge.ts';

/** Ten pods serve 400 requests a second. */
const capacity = { serviceSeconds: 0.1, concurrency: 4 };

/** A fluid queue that gets 300 requests a second for a minute, and then changes for twenty seconds. */
const resultOf = ({ rate = 300, ready = 10, slowdown = 1, callSeconds = 0.02 }) => {
  let state = NEW_QUEUE;
  const served = Math.min(rate, (40 * ready) / slowdown);
  const ended = (at: number) => {
    if (at <= 0) return { served: 900, failed: 0, seconds: 90, callSeconds: 18 };
    const [count, duration] = [3 * served, 0.1 * slowdown + at * (1 - served / rate)];
    return {
      served: count,
      failed: 0,
      seconds: count * duration,
      callSeconds: count * callSeconds,
    };
  };
  for (let now = -60; now <= 21; now += 3) {
    const sample = {
      newest: ended(now),
      previous: ended(now - 3),
      seconds: 3,
      delaySeconds: 6,
      weight: 1,
      busiest: ended(now - 3).seconds / 3 / ready,
      active: null,
      isProxied: false,
      callers: null,
    };
    state = observeQueue(state, {
      now,
      sample,
      ready: now > 0 ? ready : 10,
      capacity,
      horizonSeconds: 100,
      budget: NEW_QUEUE.budget,
    });
  }
  return state;
};

describe('a queue', () => {
  it.each([450, 800, 1_600])('shows that %d requests arrive, although only 400 end', (rate) => {
    const { surge } = resultOf({ rate });
    expect(surge?.perSecond).toBeCloseTo(rate);
    expect(surge?.pods).toBeGreaterThan(rate / 40);
  });

  it('is assumed when a rise keeps all workers busy, which does not let the forecast keep less in reserve', () => {
    const state = resultOf({ rate: 400 });
    expect(state).toMatchObject({ source: 'workers', surge: { isAssumed: true } });
    expect(canSurge(state)).toBe(false);
    expect(canSurge(resultOf({}))).toBe(false);
    expect(canSurge(resultOf({ rate: 800 }))).toBe(true);
  });

  it.each([
    ['no queue', { rate: 350 }],
    ['no rise', { ready: 5 }],
    ['slow workers', { rate: 1_200, slowdown: 2 }],
    ['slow calls', { rate: 1_200, callSeconds: 0.08 }],
  ])('gets no surge: %s', (verdict, change) => {
    expect(resultOf(change)).toMatchObject({ verdict, surge: null });
  });
});
