// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { podsFor, waitingShare, waitQuantile } from '../../../../src/theory/control/queue.ts';

/** The states of the queue one by one: each is as likely as the one before times load over busy servers. */
const byStates = (servers: number, load: number): number => {
  let [weight, free] = [1, 0];
  for (let busy = 0; busy < servers; busy += 1) {
    free += weight;
    weight *= load / (busy + 1);
  }
  const waiting = weight / (1 - load / servers);
  return waiting / (free + waiting);
};

const servers = fc.integer({ min: 1, max: 150 });
const busyShare = fc.double({ min: 0.01, max: 0.999, noNaN: true });

describe('waitingShare', () => {
  it('is the weight of the states in which all servers are busy', async () => {
    await fc.assert(
      fc.property(servers, busyShare, (count, share) => {
        expect(waitingShare(count, share * count)).toBeCloseTo(byStates(count, share * count), 9);
      }),
    );
  });

  it('is the utilisation for one server, and 1 in overload', () => {
    expect(waitingShare(1, 0.7)).toBeCloseTo(0.7, 12);
    expect(waitingShare(3, 3)).toBe(1);
    expect(waitingShare(3, 0)).toBe(0);
  });

  it('stays exact for thousands of servers', () => {
    // Halfin and Whitt (1981): with n - load = sqrt(n) the share tends to 1 / (1 + Phi(1) / phi(1)) = 0.2234.
    expect(waitingShare(1e6, 1e6 - 1e3)).toBeCloseTo(0.2234, 3);
  });
});

describe('podsFor', () => {
  const capacity = { serviceSeconds: 0.08, concurrency: 4 };
  const goal = { seconds: 0.5, percentile: 0.95 };

  it('finds the smallest number that answers in time', async () => {
    await fc.assert(
      fc.property(fc.double({ min: 0.01, max: 4_000, noNaN: true }), (rate) => {
        const patience = goal.seconds + Math.log(0.05) * capacity.serviceSeconds;
        let pods = 1;
        while (waitQuantile(pods, rate, capacity, 0.95) > patience) pods += 1;
        expect(podsFor(rate, capacity, goal, 1_000)).toBe(pods);
      }),
    );
  });

  it('stops at the most that there may be, whatever is asked of it', () => {
    for (const rate of [1e9, 1e300, Number.POSITIVE_INFINITY]) {
      expect(podsFor(rate, capacity, goal, 30)).toBe(30);
    }
    expect(podsFor(Number.NaN, capacity, goal, 30)).toBe(0);
    expect(podsFor(0, capacity, goal, 30)).toBe(0);
  });

  it('still serves the load where even an idle pod answers too late', () => {
    const slow = { seconds: 0.01, percentile: 0.95 };
    const pods = podsFor(1_000, capacity, slow, 1_000);
    expect(pods).toBeGreaterThanOrEqual(20);
    expect(pods).toBeLessThan(25);
  });
});
