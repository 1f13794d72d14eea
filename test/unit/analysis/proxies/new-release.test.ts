// SPDX-License-Identifier: Apache-2.0
// The error rate just after a release, and at other times.
import { describe, expect, it } from 'vitest';
import { Edge } from './edge.ts';

const servedBy = (pod: string, status: number) => (namespace: string) =>
  namespace === 'a' && { pod, status };

const secondsToFire = (edge: Edge, pod: string): number => {
  const fromMs = edge.nowMs;
  while (edge.fired.length === 0 && edge.nowMs < fromMs + 60_000) edge.run(5, servedBy(pod, 500));
  return (edge.nowMs - fromMs) / 1_000;
};

describe.each(['spans', 'metrics', 'own metrics'] as const)('with %s', (signal) => {
  const steady = () => new Edge([signal]).run(60);
  const released = () =>
    steady().put('a-2', { templateHash: 'v2' }).put('a-1', { podLeaving: true });
  const usualSeconds = () => secondsToFire(steady(), 'a-1');

  it('fires two slices sooner for the first requests of a release', () => {
    expect(secondsToFire(released(), 'a-2')).toBe(usualSeconds() - 10);
  });

  it('tolerates a burst of ten seconds in them', () => {
    const edge = released().run(10, servedBy('a-2', 500)).run(60, servedBy('a-2', 200));
    expect(edge.alarms).toEqual([]);
  });

  it('takes as long as ever once the release has served, and after a rollback', () => {
    const served = () => released().remove('a-1').run(90, servedBy('a-2', 200));
    const back = served().put('a-3', { templateHash: 'v1' }).remove('a-2');
    expect([secondsToFire(served(), 'a-2'), secondsToFire(back, 'a-3')]).toEqual([
      usualSeconds(),
      usualSeconds(),
    ]);
  });
});
