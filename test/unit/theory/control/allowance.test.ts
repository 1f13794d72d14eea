// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { autoscale } from '../../../../src/api/autoscale.ts';
import { rulesOf } from '../../../../src/control/scaling/decide/rules.ts';
import { play } from '../../../../src/offline/simulate/scaling/run.ts';
import { type Reactive, react, reactiveWith } from '../../../../src/theory/control/reactive.ts';
import {
  decideScale,
  NEW_SCALE,
  type ScaleDecision,
  type ScaleFacts,
  type ScaleRules,
} from '../../../../src/theory/control/scale.ts';
import { burstyDemands } from '../../../bench/autoscale/bursts.ts';
import { hpa, own, score } from '../../../bench/autoscale/contenders.ts';
import { ofLength } from '../../../length.ts';

const seeds = Array.from({ length: ofLength(1, 4) }, (_, i) => 100 + i);
const BOUNDS = { min: 1, max: 100 };

const rulesWith = (params: object = {}): ScaleRules =>
  rulesOf(autoscale.params.parse({ slo: { latency: '500ms', concurrency: 4 }, ...params }), BOUNDS);

/** Decides every 10 s on a demand that is forecast exactly. A pod serves 50 requests a second. */
const decisions = (
  seconds: number,
  factsAt: (now: number) => Partial<ScaleFacts> & { readonly rate: number },
  rules = rulesWith(),
  first = 2,
): ScaleDecision[] => {
  const all: ScaleDecision[] = [];
  for (let now = 0; now < seconds; now += 10) {
    const { state = NEW_SCALE, replicas = first } = all.at(-1) ?? {};
    const { rate, ...other } = factsAt(now);
    const facts: ScaleFacts = {
      now,
      current: replicas,
      running: replicas,
      started: replicas,
      holds: [],
      demand: { present: rate, expected: rate, upper: rate, voice: 'trend', horizonSeconds: 100 },
      capacity: { serviceSeconds: 0.08, concurrency: 4 },
      ...other,
    };
    all.push(decideScale(state, facts, rules));
  }
  return all;
};

/** A burst of 90 s every twenty minutes. */
const spikes = (now: number) => ({ rate: now % 1_200 >= 1_110 ? 1_500 : 50 });

describe('the allowance', () => {
  it.each(seeds)(
    'keeps bursts within 1.5 times the cost of an HPA, and no later, seed %d',
    (seed) => {
      const ours = own({ coverage: 0.9, windowSeconds: 600 });
      for (const demand of burstyDemands(seed)) {
        const rival = score(demand, hpa(70));
        for (const found of [score(demand, hpa(70, ours)), score(demand, ours)]) {
          expect(found.podHours / rival.podHours, demand.name).toBeLessThanOrEqual(1.5);
          expect(found.violatedSeconds, demand.name).toBeLessThanOrEqual(rival.violatedSeconds);
        }
      }
    },
  );

  it('follows the first burst in full, and reports that it limits later ones', () => {
    const all = decisions(3_600, spikes);
    const [first, third] = [all[119], all[359]];
    expect(first?.replicas).toBeGreaterThanOrEqual(first?.asked?.present ?? Number.NaN);
    expect(third?.by).toBe('allowance');
    expect(third?.replicas).toBeLessThan(10);
  });

  it('reaches a demand that lasts, and keeps its pods, however deep the debt', () => {
    const all = decisions(7_200, (now) => (now < 3_600 ? spikes(now) : { rate: 1_500 })).slice(360);
    expect(all[0]?.state.allowance?.balance).toBeLessThan(0);
    const reached = all.findIndex(({ replicas, asked }) => replicas >= (asked?.present ?? 0));
    expect(reached).toBeGreaterThan(0);
    expect(reached).toBeLessThan(100);
    expect(all.slice(reached).filter((each) => each.replicas < 31)).toEqual([]);
  });

  it('shortens the default scale-down window when overdrawn, but not one that a user has set', () => {
    const heldSeconds = (rules: ScaleRules): number =>
      10 *
      decisions(2_300, spikes, rules)
        .slice(120)
        .filter(({ replicas }) => replicas > 10).length;
    expect(heldSeconds(rulesWith())).toBe(290);
    const behavior = { scaleDown: { stabilizationWindowSeconds: 600 } };
    expect(heldSeconds(rulesWith({ behavior }))).toBe(590);
  });

  it.each([
    ['pods that a rollout keeps', { holds: ['a rollout'] }, 60],
    ['an autoscaler with a low target', { running: 60 }, 2],
    [
      'a latency goal that needs idle pods',
      { capacity: { serviceSeconds: 0.15, concurrency: 1 } },
      2,
    ],
  ] as const)('is not used up by %s', (_, facts, first) => {
    const last = decisions(7_200, () => ({ rate: 20, ...facts }), rulesWith(), first).at(-1);
    expect(last?.state.allowance?.balance).toBeGreaterThan(0);
  });

  it('keeps its debt over a gap in the data', () => {
    const gap = (now: number) => (now >= 2_500 && now < 3_000 ? { demand: null } : {});
    expect(decisions(3_600, (now) => ({ ...spikes(now), ...gap(now) })).at(-1)?.by).toBe(
      'allowance',
    );
  });
});

describe('the reactive model', () => {
  it.each(seeds)('costs what the simulated HPA does, within 15 %, seed %d', (seed) => {
    for (const demand of burstyDemands(seed)) {
      const { serviceSeconds, concurrency } = demand.pod;
      let model: Reactive = reactiveWith(1, 0);
      let [arrivals, podSeconds] = [0, 0];
      const course = {
        ...demand,
        demand: demand.perSecond,
        warmUpSeconds: 0,
        initialReplicas: 1,
        seed,
      };
      const { podHours } = play(course, hpa(70)(demand), (now, service) => {
        arrivals += service.arrivals;
        podSeconds += model.pods;
        if (now % 10 !== 9) return;
        const busy = ((arrivals / 10) * serviceSeconds) / concurrency;
        model = react(model, { now, seconds: 10, busy, needed: 0, horizonSeconds: 100 }, BOUNDS);
        arrivals = 0;
      });
      expect(Math.abs(podSeconds / 3_600 / podHours - 1), demand.name).toBeLessThan(0.15);
    }
  });
});
