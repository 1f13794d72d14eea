// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  Hpa,
  type HpaPod,
  normalise,
  replicasForCpu,
} from '../../../../../src/offline/simulate/scaling/hpa.ts';
import type { Pace } from '../../../../../src/theory/control/pace.ts';

/** Ages are seconds before now. */
interface Timed {
  readonly age: number;
  readonly n: number;
}

/** What the controller of Kubernetes 1.37 answered, see test/fixtures/hpa/README.md. */
interface Golden {
  readonly replicas: readonly {
    readonly current: number;
    readonly target: number;
    readonly pods: readonly (Pick<HpaPod, 'phase' | 'isDeleted' | 'isReady' | 'requestMilliCpu'> & {
      readonly startedAge: number;
      readonly readyChangedAge: number;
      readonly sample: { milliCpu: number; age: number; windowSeconds: number } | null;
    })[];
    readonly want: number | null;
  }[];
  readonly normalised: readonly {
    readonly recommendations: readonly Timed[];
    readonly changes: readonly Timed[];
    readonly current: number;
    readonly asked: number;
    readonly min: number;
    readonly max: number;
    readonly scaleUp?: Pace;
    readonly scaleDown?: Pace;
    readonly want: number;
  }[];
}

const golden = JSON.parse(
  readFileSync(new URL('../../../../fixtures/hpa/golden.json', import.meta.url), 'utf8'),
) as Golden;

const NOW = 1e6;

describe('replicasForCpu', () => {
  it('asks for what the real controller asks for', () => {
    for (const { current, target, pods, want } of golden.replicas) {
      const seen = pods.map(({ startedAge, readyChangedAge, sample, ...pod }) => ({
        ...pod,
        startedAt: NOW - startedAge,
        readyChangedAt: NOW - readyChangedAge,
        sample: sample && { ...sample, at: NOW - sample.age },
      }));
      const found = replicasForCpu(current, target, seen, NOW);
      expect(found, JSON.stringify({ current, target, pods })).toBe(want);
    }
  });
});

describe('normalise', () => {
  it('keeps windows, rates and bounds as the real controller does', () => {
    for (const each of golden.normalised) {
      const { current, asked, min, max, scaleUp, scaleDown, want } = each;
      const memory = {
        recommendations: each.recommendations.map(({ age, n }) => ({ at: NOW - age, replicas: n })),
        changes: each.changes.map(({ age, n }) => ({ at: NOW - age, by: n })),
      };
      const spec = {
        minReplicas: min,
        maxReplicas: max,
        targetUtilization: 70,
        ...(scaleUp && scaleDown ? { behavior: { scaleUp, scaleDown } } : {}),
      };
      const found = normalise(memory, spec, { current, asked, now: NOW });
      expect(found, JSON.stringify(each)).toBe(want);
    }
  });
});

describe('Hpa', () => {
  const spec = { minReplicas: 2, maxReplicas: 10, targetUtilization: 50 };
  const podsAt = (now: number, count: number, milliCpu: number): HpaPod[] =>
    Array.from({ length: count }, () => ({
      phase: 'Running',
      startedAt: 0,
      isReady: true,
      readyChangedAt: 0,
      requestMilliCpu: 100,
      sample: { milliCpu, at: now, windowSeconds: 15 },
    }));

  it('keeps the replicas of its first sync for five minutes', () => {
    const hpa = new Hpa();
    const wanted = [1_000, 1_015, 1_300, 1_301].map((now) =>
      hpa.sync(spec, 8, podsAt(now, 8, 10), now),
    );
    expect(wanted).toEqual([8, 8, 8, 2]);
  });

  it('goes to new bounds at once, and leaves a target alone that somebody scaled to zero', () => {
    const hpa = new Hpa();
    expect(hpa.sync(spec, 1, podsAt(9, 1, 10), 9)).toBe(2);
    expect(hpa.sync(spec, 12, podsAt(9, 12, 90), 9)).toBe(10);
    expect(hpa.sync(spec, 0, [], 9)).toBe(0);
  });

  it('changes nothing while no pod tells its CPU', () => {
    const silent = podsAt(9, 3, 10).map((pod) => ({ ...pod, sample: null }));
    expect(new Hpa().sync(spec, 3, silent, 9)).toBe(3);
  });

  it('forgets a rise when the next comes after its period, also for the way down', () => {
    const pace = (value: number, periodSeconds: number): Pace => ({
      stabilizationWindowSeconds: 0,
      selectPolicy: 'Max',
      policies: [{ type: 'Pods', value, periodSeconds }],
    });
    const paced = { ...spec, behavior: { scaleUp: pace(2, 15), scaleDown: pace(1, 100) } };
    const hpa = new Hpa();
    expect(hpa.sync(paced, 2, podsAt(1_000, 2, 200), 1_000)).toBe(4);
    expect(hpa.sync(paced, 4, podsAt(1_020, 4, 200), 1_020)).toBe(6);
    expect(hpa.sync(paced, 6, podsAt(1_040, 6, 1), 1_040)).toBe(3);
  });
});
