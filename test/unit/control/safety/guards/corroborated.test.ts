// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import type { CorroborationSeries } from '../../../../../src/base/domain/actions/healing.ts';
import { SEND_MEMORY } from '../../../../../src/base/domain/telemetry/coverage.ts';
import { RESOURCE_METRICS } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import { corroborated } from '../../../../../src/control/safety/guards/corroborated.ts';
import { Random } from '../../../../../src/theory/series/random.ts';
import { HOUR, having, MINUTE, NOW, points, SECOND, valid } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

type Point = CorroborationSeries['points'][number];
const QUANTITY = 'container.memory.working_set';
const MIB = 2 ** 20;

const series = (patch: Partial<CorroborationSeries>) =>
  having({ corroboration: { quantity: QUANTITY, points, oomKilledAtMs: null, ...patch } });
/** The same of what an SDK says of its process. */
const ofProcess = (change: (point: Point, index: number) => Partial<Point>) => {
  const { plan } = valid;
  const evidence = { ...plan.diagnosis.evidence, quantity: 'process.memory.usage' as const };
  const input = series({
    quantity: 'process.memory.usage',
    points: points.map((point, i) => ({ ...point, ...change(point, i) })),
  });
  return { ...input, plan: { ...plan, diagnosis: { ...plan.diagnosis, evidence } } };
};
const each = (change: (point: Point, index: number) => Partial<Point>) =>
  series({ points: points.map((point, i) => ({ ...point, ...change(point, i) })) });
/** Both sources agree at the given ages, and grow by 60 MiB an hour. */
const at = (...agesMs: number[]) =>
  series({
    points: agesMs.map((ageMs) => {
      const bytes = (220 - (ageMs / HOUR) * 60) * MIB;
      return { timeMs: NOW - ageMs, independentBytes: bytes, telemetryBytes: bytes };
    }),
  });

it.each([
  [6_000, 2.1, 'Pass'],
  [6_000, 1.9, 'Refuse'],
  [600, 0.9, 'Refuse'],
])('a trend of a day towards %d MiB, with samples of %d hours: %s', (limitMib, hours, kind) => {
  const input = at(hours * HOUR, HOUR / 2, 0);
  const { diagnosis } = input.plan;
  const evidence = {
    ...diagnosis.evidence,
    window: { fromMs: NOW - 24 * HOUR, toMs: NOW },
    measures: { limitBytes: limitMib * MIB, slopeBytesPerSecond: MIB / 60 },
  };
  const plan = { ...input.plan, diagnosis: { ...diagnosis, evidence } };
  expect(corroborated.check({ ...input, plan }).kind).toBe(kind);
});

it.each([
  ['grows as claimed', (share: number) => 100 + 100 * share, 'Pass'],
  ['was as high during it', (share: number) => (share < 0.7 ? 200 : 100 + 100 * share), 'Refuse'],
])('after an outage of the telemetry, memory that %s', (_, mibAt, kind) => {
  const input = series({
    points: Array.from({ length: 21 }, (_, i) => ({
      timeMs: NOW - (20 - i) * 15 * SECOND,
      independentBytes: mibAt(i / 20) * MIB,
      telemetryBytes: i < 14 ? null : mibAt(i / 20) * MIB,
    })),
  });
  const { diagnosis } = input.plan;
  const evidence = {
    ...diagnosis.evidence,
    window: { fromMs: NOW - 5 * MINUTE, toMs: NOW },
    measures: { floorBytes: 200 * MIB, slopeBytesPerSecond: MIB / 3 },
  };
  const plan = { ...input.plan, diagnosis: { ...diagnosis, evidence } };
  expect(corroborated.check({ ...input, plan }).kind).toBe(kind);
});

describe('corroborated', () => {
  itJudges(
    corroborated,
    ['corroboration'],
    [
      {
        when: 'there is no point',
        input: series({ points: [] }),
        says: ['NotCorroborated', '0 of 0'],
      },
      { when: 'three points span half of the window', input: at(HOUR, HOUR / 2, 0), says: 'Pass' },
      {
        when: 'two points span half of the window',
        input: at(HOUR, 0),
        says: ['NotCorroborated', '2 of 2', 'at least 3'],
      },
      {
        when: 'the same time is counted three times',
        input: at(HOUR, HOUR, 0, 0, 0),
        says: ['NotCorroborated', '2 of 2'],
      },
      {
        when: 'three points span less than half of the window',
        input: at(55 * MINUTE, 30 * MINUTE, 0),
        says: ['NotCorroborated', 'span 55m'],
      },
      {
        when: 'one of the usual points every 10 s is 60 s old, and the newest',
        input: series({ points: points.filter(({ timeMs }) => timeMs <= NOW - MINUTE) }),
        says: 'Pass',
      },
      {
        when: 'it is older than 60 s',
        input: series({ points: points.filter(({ timeMs }) => timeMs < NOW - MINUTE) }),
        says: ['NotCorroborated', 'newest sample from metrics.k8s.io is 70s old, the limit is 60s'],
      },
      {
        when: 'points come once a minute, and the newest is three minutes old',
        input: series({
          points: points.filter(
            ({ timeMs }) => timeMs <= NOW - 3 * MINUTE && timeMs % MINUTE === 0,
          ),
        }),
        says: 'Pass',
      },
      {
        when: 'points are rare, and the newest is older than five minutes',
        input: at(70 * MINUTE, 40 * MINUTE, 5 * MINUTE + 1),
        says: ['NotCorroborated', 'newest sample from metrics.k8s.io is 5m old'],
      },
      {
        when: 'a process is a part of its container, and both grow alike',
        input: ofProcess(({ telemetryBytes }) => ({ telemetryBytes: telemetryBytes! - 60 * MIB })),
        says: 'Pass',
      },
      {
        when: 'a process shares much of what it holds, and both grow alike',
        input: ofProcess(({ telemetryBytes }) => ({ telemetryBytes: telemetryBytes! + 90 * MIB })),
        says: 'Pass',
      },
      {
        when: 'only the process grows, as it says',
        input: ofProcess(() => ({ independentBytes: 260 * MIB })),
        says: ['NotCorroborated'],
      },
      {
        when: 'points lie in the future, and the newest of the others is old',
        input: at(70 * MINUTE, 40 * MINUTE, 6 * MINUTE, -SECOND),
        says: ['NotCorroborated', 'newest sample from metrics.k8s.io is 6m old'],
      },
      {
        when: 'points before the fitted window would be needed',
        input: at(3 * HOUR, 2.5 * HOUR, 0),
        says: ['NotCorroborated', '1 of 1'],
      },
      {
        when: 'one early sample is far from telemetry',
        input: each(({ telemetryBytes }, i) =>
          i === 30 ? { independentBytes: telemetryBytes! * 1.5 } : {},
        ),
        says: 'Pass',
      },
      {
        when: 'telemetry is 19 % above the pod throughout',
        input: each(({ independentBytes }) => ({ telemetryBytes: independentBytes * 1.19 })),
        says: 'Pass',
      },
      {
        when: 'telemetry is 21 % above the pod throughout',
        input: each(({ independentBytes }) => ({ telemetryBytes: independentBytes * 1.21 })),
        says: ['NotCorroborated', 'apart'],
      },
      {
        when: 'telemetry is 25 % below the pod throughout',
        input: each(({ independentBytes }) => ({ telemetryBytes: independentBytes * 0.75 })),
        says: ['NotCorroborated', 'apart'],
      },
      {
        when: 'a true history of a process ends with two forged samples',
        input: ofProcess((_, i) => (i >= points.length - 2 ? { telemetryBytes: 500 * MIB } : {})),
        says: ['NotCorroborated', 'apart'],
      },
      {
        when: 'the memory grows in steps, and one source saw a step ten seconds later',
        input: each((_, i) => ({
          telemetryBytes: (40 + 20 * Math.floor((i + 1) / 60)) * MIB,
          independentBytes: (40 + 20 * Math.floor(i / 60)) * MIB,
        })),
        says: 'Pass',
      },
      {
        when: 'it is twenty seconds later',
        input: each((_, i) => ({
          telemetryBytes: (40 + 20 * Math.floor((i + 2) / 60)) * MIB,
          independentBytes: (40 + 20 * Math.floor(i / 60)) * MIB,
        })),
        says: 'Pass',
      },
      {
        when: 'a figure is no number',
        input: each((_, i) => (i === 300 ? { independentBytes: Number.NaN } : {})),
        says: ['NotCorroborated'],
      },
      {
        when: 'telemetry is no number',
        input: each((_, i) => (i === 300 ? { telemetryBytes: Number.NaN } : {})),
        says: ['NotCorroborated'],
      },
      {
        when: 'the newest points are newer than the newest sample',
        input: each((_, i) => (i >= points.length - 4 ? { telemetryBytes: null } : {})),
        says: 'Pass',
      },
      {
        when: 'nothing of the last minutes can be compared',
        input: each((_, i) => (i >= points.length - 12 ? { telemetryBytes: null } : {})),
        says: ['NotCorroborated', 'can be compared is 2m old'],
      },
      {
        when: 'telemetry has a gap of a tenth',
        input: each((_, i) => (i % 10 === 5 ? { telemetryBytes: null } : {})),
        says: 'Pass',
      },
      {
        when: 'telemetry covers exactly half of the points',
        input: each((_, i) => (i % 2 === 0 ? { telemetryBytes: null } : {})),
        says: 'Pass',
      },
      {
        when: 'telemetry shows itself only where it fits',
        input: each((_, i) => (i % 10 > 3 ? { telemetryBytes: null } : {})),
        says: ['NotCorroborated', 'at least half'],
      },
      {
        when: 'the figures compared are of another quantity',
        input: series({ quantity: 'container.memory.rss' }),
        says: ['NotCorroborated', 'container.memory.rss'],
      },
      {
        when: 'the pod is flat while telemetry grows by 18 %',
        input: each((_, i) => ({
          independentBytes: 200 * MIB,
          telemetryBytes: (180 + i / 15) * MIB,
        })),
        says: ['NotCorroborated', 'grows'],
      },
      {
        when: 'the pod grows less than half as fast as telemetry',
        input: each((_, i) => ({
          independentBytes: (200 + i * 0.049) * MIB,
          telemetryBytes: (200 + i * 0.1) * MIB,
        })),
        says: ['NotCorroborated', 'grows'],
      },
      {
        when: 'the pod grows half as fast as telemetry',
        input: each((_, i) => ({
          independentBytes: (200 + i * 0.051) * MIB,
          telemetryBytes: (200 + i * 0.1) * MIB,
        })),
        says: 'Pass',
      },
      {
        when: 'the pod grows more than twice as fast as telemetry',
        input: each((_, i) => ({
          independentBytes: (200 + i * 0.021) * MIB,
          telemetryBytes: (200 + i * 0.01) * MIB,
        })),
        says: ['NotCorroborated', 'grows'],
      },
      {
        when: 'both shrink',
        input: each((_, i) => ({
          independentBytes: (200 - i * 0.01) * MIB,
          telemetryBytes: (200 - i * 0.01) * MIB,
        })),
        says: ['NotCorroborated', 'grows'],
      },
      {
        when: 'the container was OOMKilled within the window, whatever the points say',
        input: series({ points: [], oomKilledAtMs: NOW - HOUR }),
        says: 'Pass',
      },
      {
        when: 'the OOM kill lies before the window',
        input: series({ points: [], oomKilledAtMs: NOW - 2 * HOUR - 1 }),
        says: ['NotCorroborated'],
      },
      {
        when: 'the OOM kill lies in the future',
        input: series({ points: [], oomKilledAtMs: NOW + 1 }),
        says: ['NotCorroborated'],
      },
    ],
  );

  it('allows only a dry run of a resize on metrics.k8s.io alone', () => {
    const { plan } = valid;
    const evidence = { ...plan.diagnosis.evidence, quantity: RESOURCE_METRICS } as const;
    const alone = (live: boolean) => ({
      ...valid,
      plan: {
        ...plan,
        live,
        step: { ...plan.step, action: 'resize' },
        diagnosis: { ...plan.diagnosis, evidence },
      },
    });
    expect(corroborated.check(alone(false))).toEqual({ kind: 'Pass' });
    expect(corroborated.check(alone(true))).toMatchObject({
      reason: 'NotCorroborated',
      message: expect.stringContaining(SEND_MEMORY),
    });
  });

  it('refuses every forged rise that ends at the value of a pod that does not grow', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 50, max: 400 }),
        fc.double({ min: 0.01, max: 0.9, noNaN: true }),
        fc.constantFrom(0.5, 1, 2, 4),
        (trueMib, rise, shape) => {
          // From (1 - rise) of the true value up to it, straight or bent; the pod itself is flat
          // but for a ripple of 0.1 %.
          const forged = each((_, i) => {
            const progress = ((i + 1) / points.length) ** shape;
            return {
              independentBytes: trueMib * MIB * (1 + 0.001 * Math.sin(i)),
              telemetryBytes: trueMib * MIB * (1 - rise * (1 - progress)),
            };
          });
          expect(corroborated.check(forged).kind).toBe('Refuse');
        },
      ),
    );
  });

  /** Samples a curve every 15 s for so many minutes, and telemetry at other instants. */
  const sampled = (minutes: number, truth: Curve, reported: Curve) => {
    const window = { fromMs: NOW - minutes * MINUTE, toMs: NOW };
    const input = series({
      points: Array.from({ length: 4 * minutes + 1 }, (_, i) => ({
        timeMs: window.fromMs + 15 * SECOND * i,
        independentBytes: MIB * truth(15 * i),
        telemetryBytes: MIB * reported(15 * i),
      })),
    });
    const { plan } = valid;
    const diagnosis = { ...plan.diagnosis, evidence: { ...plan.diagnosis.evidence, window } };
    return corroborated.check({ ...input, plan: { ...plan, diagnosis } }).kind;
  };
  type Curve = (second: number) => number;
  /** A collection may come at any moment, so each source sees its own amount of garbage. */
  const garbageOf = (seed: number): (() => number) => {
    const random = new Random(seed);
    return () => random.uniform();
  };

  it('passes a leak under garbage that doubles the heap, whatever each source happens to see', () => {
    const refused = Array.from({ length: 300 }, (_, seed) => {
      const [garbage, minutes] = [garbageOf(seed), 4 + (seed % 20)];
      const heap: Curve = (second) => (15 + (100 * second) / (60 * minutes)) * (1 + garbage());
      return sampled(minutes, heap, heap);
    }).filter((kind) => kind !== 'Pass');
    // The guard is asked again with every new sample.
    expect(refused.length).toBeLessThanOrEqual(3);
  });

  it('refuses a forged leak of a pod that only collects garbage, however noisy the forgery is', () => {
    for (let seed = 0; seed < 300; seed += 1) {
      const [garbage, minutes, noise] = [garbageOf(seed), 4 + (seed % 20), 20 * (seed % 4)];
      const forged: Curve = (second) => 40 + (200 * second) / (60 * minutes) - noise * garbage();
      expect(sampled(minutes, () => 150 + 60 * garbage(), forged)).toBe('Refuse');
    }
  });

  it('passes every true growth that the kubelet measures within 5 %', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 50, max: 400 }),
        fc.double({ min: 0.3, max: 3, noNaN: true }),
        fc.iterator(fc.double({ min: -0.05, max: 0.05, noNaN: true }), { minLength: Infinity }),
        (baseMib, growth, noise) => {
          const leak = each((_, i) => {
            const bytes = baseMib * MIB * (1 + (growth * i) / points.length);
            return {
              independentBytes: bytes * (1 + noise.next().value!),
              telemetryBytes: bytes,
            };
          });
          expect(corroborated.check(leak)).toEqual({ kind: 'Pass' });
        },
      ),
      { numRuns: 50 },
    );
  });
});

it.each([
  [null, {}, 'Pass'],
  ['no probe fails', {}, 'Refuse'],
  ['no probe fails', { needsApproval: true }, 'Pass'],
  ['no probe fails', { live: false }, 'Pass'],
  [undefined, {}, 'Unknown'],
])(
  'corroborated, of a deadlock whose reason for approval is %s, in the plan %j',
  (why, more, kind) => {
    const plan = {
      ...valid.plan,
      ...more,
      diagnosis: { ...valid.plan.diagnosis, cause: 'Deadlock' },
    };
    const reason = why !== undefined && { approvalReason: known(why, 0, '') };
    expect(corroborated.check({ ...valid, plan, ...reason }).kind).toBe(kind);
  },
);
