// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { play } from '../../../../../src/offline/simulate/scaling/run.ts';
import { SimulatedService } from '../../../../../src/offline/simulate/scaling/service.ts';

const pod = { serviceSeconds: 0.1, concurrency: 5, startSeconds: 60, startSpread: 0.25 };
const goal = { seconds: 0.5, percentile: 0.95 };
const course = {
  demand: new Float64Array(600).fill(200),
  pod,
  goal,
  warmUpSeconds: 0,
  initialReplicas: 5,
  seed: 3,
};

describe('SimulatedService', () => {
  it('answers as fast as it serves while workers are free', () => {
    const service = new SimulatedService(pod, goal, 10, 1);
    for (let now = 0; now < 60; now += 1) service.tick(now, 100);
    expect(service.latencySeconds).toBeCloseTo(Math.log(20) * 0.1, 6);
    expect(service.busy).toBeGreaterThan(5);
    expect(service.busy).toBeLessThan(15);
  });

  it('queues what it cannot serve, for half a minute at most, and loses the rest', () => {
    const service = new SimulatedService(pod, goal, 1, 1);
    let lost = 0;
    for (let now = 0; now < 300; now += 1) {
      service.tick(now, 100);
      lost += service.lost;
    }
    expect(service.latencySeconds).toBeGreaterThan(30);
    expect(service.inFlight).toBeCloseTo(5 + 30 * 50, 6);
    expect(lost / 300).toBeCloseTo(45, -1);
  });

  it('lets pods start first, and removes those that have not started before others', () => {
    const service = new SimulatedService(pod, goal, 2, 1);
    service.scaleTo(5, 0);
    service.tick(1, 10);
    expect(service.ready).toBe(2);
    service.tick(200, 10);
    expect(service.ready).toBe(5);
    service.scaleTo(6, 200);
    service.scaleTo(5, 201);
    service.tick(202, 10);
    expect(service.ready).toBe(5);
  });
});

describe('play', () => {
  it('gives the same result for the same seed', () => {
    const scaler = (now: number, _: SimulatedService, replicas: number): number =>
      now % 100 === 0 ? 9 - replicas : replicas;
    expect(play(course, scaler)).toEqual(play(course, scaler));
  });

  it('counts pod-hours, seconds above the goal, changes and those that turn back', () => {
    const scaler = (now: number, _: SimulatedService, replicas: number): number =>
      now === 100 ? 2 : now === 200 ? 5 : replicas;
    const score = play(course, scaler);
    expect(score.podHours).toBeCloseTo((101 * 5 + 100 * 2 + 399 * 5) / 3_600, 6);
    expect(score).toMatchObject({ seconds: 600, changes: 2, flaps: 1 });
    expect(score.violatedSeconds).toBeGreaterThan(100);
    expect(play({ ...course, warmUpSeconds: 300 }, scaler)).toMatchObject({ changes: 0, flaps: 0 });
  });
});
