// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { burstyDemands } from '../../../bench/autoscale/bursts.ts';
import {
  type Contender,
  hpa,
  inPool,
  kpa,
  own,
  SURGING,
  score,
  USUAL,
} from '../../../bench/autoscale/contenders.ts';
import { spikyDemand } from '../../../bench/autoscale/spikes.ts';

const ours = own(USUAL);

describe('repeated spikes', () => {
  it('that nothing announces are late for less than two thirds as long as with an HPA', () => {
    const demand = spikyDemand('rising spikes', 100, 2);
    const [rival, found] = [score(demand, hpa(70)), score(demand, hpa(70, ours))];
    // Release cabea28 has 0.66 at 1.46 times the cost. Without the fast catch-up it is 0.72.
    expect(found.violatedSeconds / rival.violatedSeconds).toBeLessThan(0.65);
    expect(found.podHours / rival.podHours).toBeLessThan(1.4);
  });

  it('that came yesterday have their pods in time, although replicas only double at each step', () => {
    const demand = spikyDemand('spikes by the clock', 100);
    // The second day is for learning to trust yesterday.
    const found = score({ ...demand, warmUpSeconds: 2 * 86_400 }, hpa(70, ours));
    expect(found.violatedSeconds).toBeLessThan(120);
  });

  it('are met by a surge about as well as by Knative, with a tenth of its reversals', () => {
    const demand = spikyDemand('sudden spikes', 100, 2);
    const [rival, found] = [score(demand, kpa), score(demand, own(SURGING))];
    expect(found.violatedSeconds / rival.violatedSeconds).toBeLessThan(1.2);
    expect(found.podHours / rival.podHours).toBeLessThan(1.1);
    expect(found.flaps / rival.flaps).toBeLessThan(0.1);
  });

  it('at a pool of workers are late for less time with a surge, and least with a report from outside', () => {
    const demand = { ...spikyDemand('sudden spikes', 100, 0.4), warmUpSeconds: 7_200 };
    const late = (contender: Contender): number => score(demand, contender).violatedSeconds;
    const alone = late(own(inPool(SURGING, 'nothing')));
    expect(alone).toBeLessThan(0.8 * late(own(inPool(USUAL, 'nothing'))));
    expect(late(own(inPool(SURGING, 'caller')))).toBeLessThan(0.8 * alone);
  });

  it('are met as without `surge` when telemetry is too late for one', () => {
    const demand = { ...spikyDemand('sudden spikes', 100, 0.25), warmUpSeconds: 0 };
    const delivery = { intervalSeconds: 5, transitSeconds: 30, hasGauge: true };
    const late = score(demand, own({ ...USUAL, delivery }));
    expect(score(demand, own({ ...SURGING, delivery }))).toEqual(late);
    expect(late.violatedSeconds).toBeGreaterThan(score(demand, ours).violatedSeconds);
  });
});

describe('bursts every few minutes', () => {
  // One trace alone differs by half between two draws of its requests.
  const demands = [100, 101, 102, 103]
    .flatMap(burstyDemands)
    .filter(({ name }) => name.startsWith('frequent bursts'));
  const late = (contender: Contender): number =>
    demands.reduce((sum, demand) => sum + score(demand, contender).violatedSeconds, 0);

  it.each(['caller', 'proxy', 'nothing'] as const)(
    'are late for about as long with `surge` as without it, if the queue is reported by: %s',
    (report) => {
      const without = late(own(inPool(USUAL, 'nothing')));
      expect(late(own(inPool(SURGING, report))) / without).toBeLessThan(1.2);
    },
  );
});
