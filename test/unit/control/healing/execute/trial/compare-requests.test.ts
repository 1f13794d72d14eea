// SPDX-License-Identifier: Apache-2.0
// Simulates trials that are checked after every step, as the real ones are.
import { expect, it } from 'vitest';
import type {
  ComparedStep,
  TrialVerdict,
} from '../../../../../../src/base/domain/actions/trial.ts';
import { compareRequests } from '../../../../../../src/control/healing/execute/trial/compare-requests.ts';
import { ofLength } from '../../../../../length.ts';
import { seededRandom } from '../../../../../rig/seeded-random.ts';

const RUNS = ofLength(200, 5_000);
/** The share of requests that fail at a time; the trial pod is Ready at second 0. */
type Fault = (second: number, isTrialPod: boolean) => number;
type Random = () => number;
/** Who reports a request: its pod, the pod unless it hangs, or only a caller. */
type Source = 'pods' | 'hanging' | 'caller';

const stepAt = (
  second: number,
  random: Random,
  fault: Fault,
  { source, otherPods, rate }: { source: Source; otherPods: number; rate: number },
): ComparedStep => {
  const sides = {
    trial: { total: 0, bad: 0 },
    others: { total: 0, bad: 0 },
    unassigned: { total: 0, bad: 0 },
  };
  for (let at = second; at < second + 5; at += 1 / rate) {
    const isTrialPod = second >= 0 && random() < 1 / (otherPods + 1);
    const fails = random() < fault(at, isTrialPod);
    const isUnassigned = source === 'caller' || (source === 'hanging' && fails);
    const side = isUnassigned ? sides.unassigned : sides[isTrialPod ? 'trial' : 'others'];
    side.total += 1;
    side.bad += Number(fails);
  }
  return { fromMs: 1_000 * second, toMs: 1_000 * (second + 5), ...sides };
};

const verdictOf = (random: Random, fault: Fault, source: Source): TrialVerdict => {
  const [otherPods, rate] = [1 + Math.floor(3 * random()), 2 ** Math.floor(5 * random())];
  const steps: ComparedStep[] = [];
  for (let second = -60; second < 190; second += 5) {
    steps.push(stepAt(second, random, fault, { source, otherPods, rate }));
    if (second < 0) continue;
    const { verdict } = compareRequests({
      steps,
      otherPods,
      resolutionMs: 5_000,
      actedMs: -5_000,
      sinceMs: 0,
      minMs: 30_000,
      warmUpMs: 0,
    });
    if (verdict !== 'Unclear' && verdict !== 'NoTraffic') return verdict;
  }
  return 'Unclear';
};

const shareOf = (
  verdict: TrialVerdict,
  source: Source,
  draw: (random: Random) => Fault,
): number => {
  const random = seededRandom(1);
  const verdicts = Array.from({ length: RUNS }, () => verdictOf(random, draw(random), source));
  return verdicts.filter((each) => each === verdict).length / RUNS;
};

const SHARED: Record<string, (random: Random) => Fault> = {
  lasts: (random) => {
    const share = Math.min(1, 0.05 + 1.3 * random());
    return () => share;
  },
  ends: (random) => {
    const end = 100 * random() - 20;
    return (second) => Number(second < end);
  },
  fades: (random) => {
    const [start, length] = [100 * random() - 40, 10 + 100 * random()];
    return (second) => 1 - (second - start) / length;
  },
  'comes in bursts': (random) => {
    const [period, phase] = [5 + 120 * random(), random()];
    return (second) => Number(((second + 60) / period + phase) % 1 < 0.6);
  },
};
const SOURCES = ['pods', 'hanging', 'caller'] as const;

it.each(SOURCES.flatMap((source) => Object.keys(SHARED).map((name) => [name, source] as const)))(
  'hardly ever credits the remedy if a shared fault %s; source: %s',
  (name, source) => {
    expect(shareOf('Better', source, SHARED[name]!)).toBeLessThanOrEqual(
      source === 'pods' ? 0.005 : 0.02,
    );
  },
);

it.each([
  ['pods', 1],
  ['pods', 0.3],
  ['hanging', 1],
  ['caller', 1],
] as const)('finds a cure; source: %s, share of failures: %d', (source, share) => {
  const cured: Fault = (_, isTrialPod) => (isTrialPod ? 0.01 : share);
  expect(shareOf('Better', source, () => cured)).toBeGreaterThan(0.9);
});

it.each(SOURCES)('rules the remedy out if all requests still fail; source: %s', (source) => {
  expect(shareOf('NotBetter', source, () => () => 1)).toBe(1);
});

it('stops a pod that does harm after its first requests', () => {
  const sides = {
    trial: { total: 10, bad: 10 },
    others: { total: 20, bad: 2 },
    unassigned: { total: 0, bad: 0 },
  };
  const times = { resolutionMs: 5_000, actedMs: 0, sinceMs: 0, minMs: 30_000, warmUpMs: 0 };
  const steps = [{ fromMs: 0, toMs: 5_000, ...sides }];
  expect(compareRequests({ ...times, steps, otherPods: 2 }).verdict).toBe('NotBetter');
});

it.each([
  ['retries keep the share up', { total: 40, bad: 10 }, true],
  ['they end', { total: 15, bad: 0 }, true],
  ['nothing changes', { total: 60, bad: 15 }, false],
  ['fewer requests arrive, and more of them fail', { total: 20, bad: 10 }, false],
])('counts the failures at an ingress by time: %s', (_, after, expected) => {
  const none = { total: 0, bad: 0 };
  const steps = Array.from({ length: 15 }, (_step, index) => ({
    fromMs: 10_000 * (index - 6),
    toMs: 10_000 * (index - 5),
    trial: none,
    others: none,
    unassigned: index < 6 ? { total: 60, bad: 15 } : after,
  }));
  const times = { resolutionMs: 30_000, actedMs: -5_000, sinceMs: 0, minMs: 30_000, warmUpMs: 0 };
  expect(compareRequests({ steps, otherPods: 2, ...times }).failsLessOften).toBe(expected);
});
