// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  decideScale,
  NEW_SCALE,
  type ScaleDecision,
  type ScaleFacts,
  type ScaleRules,
  USUAL_RULES,
} from '../../../../src/theory/control/scale.ts';
import { fuzzRun } from '../../../bench/autoscale/fuzz.ts';
import { ofLength } from '../../../length.ts';

const rules: ScaleRules = {
  ...USUAL_RULES,
  min: 2,
  max: 50,
  goal: { seconds: 0.5, percentile: 0.95 },
};
/** A pod serves 50 requests a second, and 45 in time. */
const capacity = { serviceSeconds: 0.08, concurrency: 4 };

const demandOf = (rate: number, upper = rate): ScaleFacts['demand'] => ({
  present: rate,
  expected: rate,
  upper,
  voice: 'trend',
  horizonSeconds: 100,
});

const facts: ScaleFacts = {
  now: 0,
  current: 10,
  running: 10,
  started: 10,
  demand: demandOf(400),
  capacity,
  holds: [],
};

/** Decides every 10 s with the same facts. */
const decideFor = (seconds: number, same: Partial<ScaleFacts>, with_ = rules): ScaleDecision => {
  let found: ScaleDecision = { state: NEW_SCALE, replicas: 10, by: 'hold', asked: null };
  for (let now = 0; now <= seconds; now += 10) {
    found = decideScale(found.state, { ...facts, ...same, current: found.replicas, now }, with_);
  }
  return found;
};

describe('decideScale', () => {
  it('raises at once, to what the upper bound needs', () => {
    const { replicas, by, asked } = decideScale(
      decideFor(3_600, {}).state,
      { ...facts, now: 3_610, demand: demandOf(500, 800) },
      rules,
    );
    expect(by).toBe('expected demand');
    expect(asked?.expected).toBeGreaterThan(10);
    expect(replicas).toBe(asked?.upper);
  });

  it('adds pods to work off the queue of an overload', () => {
    const saved = decideFor(3_600, {}).state;
    const overload = { ...facts, now: 3_610, demand: demandOf(500) };
    const { replicas, asked } = decideScale(saved, overload, rules);
    expect(asked?.present).toBe(11);
    expect(replicas).toBe(16);
    // The autoscaler above a floor already runs enough pods, so there is no queue.
    expect(decideScale(saved, { ...overload, running: 14 }, rules).replicas).toBe(11);
  });

  it('doubles the expected demand while requests queue for pods that start, if savings allow', () => {
    const saved = decideFor(7_200, {}).state;
    const demand = {
      present: 550,
      expected: 600,
      upper: 650,
      voice: 'trend',
      horizonSeconds: 100,
    } as const;
    const queueing = { ...facts, now: 7_210, current: 15, running: 15, demand };
    expect(decideScale(saved, queueing, rules).replicas).toBe(25);
    expect(decideScale(saved, { ...queueing, started: 12 }, rules).replicas).toBe(15);
    const allowance = saved.allowance && { ...saved.allowance, balance: -1_000 };
    expect(decideScale({ ...saved, allowance }, queueing, rules).replicas).toBe(15);
  });

  it('does nothing while the expected demand and some of the margin fit', () => {
    const found = decideScale(NEW_SCALE, { ...facts, demand: demandOf(400, 550) }, rules);
    expect(found).toMatchObject({ replicas: 10, by: 'nothing to change' });
    expect(found.asked?.upper).toBeGreaterThan(10);
    const tight = decideScale(NEW_SCALE, { ...facts, demand: demandOf(460, 590) }, rules);
    expect(tight.asked?.expected).toBe(10);
    expect(tight.replicas).toBe(tight.asked?.upper);
  });

  it('does not overtake an HPA with a floor below the step that the HPA would take', () => {
    const rising = { ...facts, now: 3_610, demand: demandOf(500, 560) };
    const { state } = decideFor(3_600, {});
    expect(decideScale(state, { ...rising, running: 11 }, rules).replicas).toBe(15);
    expect(decideScale(state, { ...rising, running: 13 }, rules).replicas).toBe(12);
  });

  it('lowers only after the window, and leaves a reserve', () => {
    expect(decideFor(590, { demand: demandOf(150) })).toMatchObject({
      replicas: 10,
      by: 'window not over',
    });
    const { replicas, asked } = decideFor(600, { demand: demandOf(150) });
    expect(replicas).toBe(Math.round(1.15 * (asked?.recent ?? 0)));
    expect(replicas).toBeLessThan(10);
  });

  it('holds where demand or capacity are not known, and then waits a whole window again', () => {
    const low = { demand: demandOf(150) };
    const { state } = decideFor(590, low);
    const blind = decideScale(state, { ...facts, now: 600, demand: null }, rules);
    expect(blind).toMatchObject({ replicas: 10, by: 'data missing', asked: null });
    const again = decideScale(blind.state, { ...facts, ...low, now: 610 }, rules);
    expect(again.by).toBe('window not over');
    expect(decideFor(1_200, { ...low, capacity: null }).replicas).toBe(10);
  });

  it('does not lower while something holds it, and raises nevertheless', () => {
    const holds = ['a rollout'];
    expect(decideFor(1_200, { demand: demandOf(150), holds })).toMatchObject({
      replicas: 10,
      by: 'hold',
    });
    expect(decideFor(0, { demand: demandOf(600), holds }).replicas).toBeGreaterThan(10);
  });

  it('stays between fewest and most, also when they have changed', () => {
    expect(decideFor(0, { demand: demandOf(1e9) }, { ...rules, max: 12 })).toMatchObject({
      replicas: 12,
      by: 'bounds',
    });
    expect(decideFor(0, {}, { ...rules, min: 15 }).replicas).toBe(15);
    expect(decideFor(0, {}, { ...rules, max: 5 }).replicas).toBe(5);
  });

  it('takes no more pods at a time than its pace allows', () => {
    const policies = [{ type: 'Pods', value: 3, periodSeconds: 60 }] as const;
    const slow = { ...rules, scaleUp: { ...rules.scaleUp, policies } };
    expect(decideFor(0, { demand: demandOf(1_500) }, slow)).toMatchObject({
      replicas: 13,
      by: 'pace',
    });
    expect(decideFor(50, { demand: demandOf(1_500) }, slow).replicas).toBe(13);
    expect(decideFor(60, { demand: demandOf(1_500) }, slow).replicas).toBe(16);
  });

  it('violates nothing with facts that lie, jump and stop, under any rules', () => {
    const runs = Array.from({ length: ofLength(300, 10_000) }, (_, seed) => seed);
    expect(runs.map(fuzzRun).filter((found) => found !== null)).toEqual([]);
  });
});
