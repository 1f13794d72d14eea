// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  adjustedToGrowth,
  asOfNow,
  chooseEvaluation,
  type Evaluation,
  pauseBuckets,
  unlessFallen,
  untilActMs,
} from '../../../../src/analysis/leaks/evaluation.ts';
import { factsOf, gaugeOf } from '../view-of.ts';

const LIMIT = 1_000;

const lookOf = (
  classification: string,
  firing: boolean,
  times: { readonly atMs: number; readonly leftMs: number; readonly horizonMs: number },
): Evaluation => ({
  atMs: times.atMs,
  evidence: {
    detector: 'MemoryLeak',
    subject: factsOf().ref,
    classification,
    firing,
    trigger: { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'leak' },
    quantity: 'container.memory.working_set',
    window: { fromMs: 0, toMs: times.atMs },
    newestSampleMs: times.atMs,
    sampleIntervalMs: 10_000,
    samples: 20,
    summary: '',
    measures: {
      lower80TimeToOomMs: times.leftMs,
      horizonMs: times.horizonMs,
      floorBytes: 500,
      limitBytes: LIMIT,
      headroomBytes: 500,
      slopeBytesPerSecond: 1,
      ageMs: 1e8,
      confirmations: 0,
    },
  },
});

const NOW_MS = 1_000_000;
const anyLook = fc
  .record({
    kind: fc.constantFrom(
      ['unknown', false] as const,
      ['noise', false] as const,
      ['leak', false] as const,
      ['leak', true] as const,
    ),
    atMs: fc.integer({ min: 0, max: NOW_MS }),
    leftMs: fc.oneof(fc.nat(5_000_000), fc.constant(Number.POSITIVE_INFINITY)),
    horizonMs: fc.nat(5_000_000),
  })
  .map(({ kind: [classification, firing], ...times }) => lookOf(classification, firing, times));

const gaugeAt = (bytes: number) =>
  gaugeOf(
    { timeMs: [NOW_MS], value: [bytes] },
    { resolutionMs: 10_000, nowMs: NOW_MS, windowBuckets: 3 },
  );

describe('choose', () => {
  it('says what is to be acted on first, else the verdict of the longest view', async () => {
    await fc.assert(
      fc.property(fc.array(anyLook, { minLength: 1, maxLength: 5 }), (looks) => {
        const chosen = chooseEvaluation(looks, NOW_MS) as Evaluation;
        const firing = looks.filter(({ evidence }) => evidence.firing);
        if (firing.length > 0) {
          expect(chosen.evidence.firing).toBe(true);
          const soonest = Math.min(...firing.map((look) => untilActMs(look, NOW_MS)));
          expect(untilActMs(chosen, NOW_MS)).toBe(soonest);
        } else {
          const known = looks.filter(({ evidence }) => evidence.classification !== 'unknown');
          expect(chosen).toBe(known.at(-1) ?? looks[0]);
        }
      }),
    );
    expect(chooseEvaluation([], NOW_MS)).toBeUndefined();
  });
});

describe('asOfNow', () => {
  it('takes the time that has passed off the time that was left', async () => {
    await fc.assert(
      fc.property(anyLook, (look) => {
        const { evidence, atMs } = look;
        const told = asOfNow(look, gaugeAt(500), NOW_MS);
        if (evidence.classification !== 'unknown') {
          const left = (evidence.measures['lower80TimeToOomMs'] as number) - (NOW_MS - atMs);
          expect(told.measures['lower80TimeToOomMs']).toBe(Math.max(0, left));
        }
        expect(told.measures['horizonMs']).toBe(evidence.measures['horizonMs']);
        expect(told.firing).toBe(evidence.firing);
      }),
    );
  });
});

describe('unlessFallen', () => {
  it('takes a firing back when memory is lower than the floor that was found', () => {
    const look = lookOf('leak', true, { atMs: NOW_MS, leftMs: 2_000, horizonMs: 100_000 });
    const isFiring = (bytes: number): boolean => unlessFallen(look, gaugeAt(bytes)).evidence.firing;
    expect([520, 480, 460].map(isFiring)).toEqual([true, true, false]);
    const calm = lookOf('noise', false, { atMs: NOW_MS, leftMs: 2_000, horizonMs: 100_000 });
    expect(unlessFallen(calm, gaugeAt(460))).toBe(calm);
  });

  it('takes the trough after a collection for no fall', () => {
    const { evidence } = lookOf('leak', true, { atMs: NOW_MS, leftMs: 2_000, horizonMs: 100_000 });
    const measures = { ...evidence.measures, headroomBytes: 200 };
    const saw = { atMs: NOW_MS, evidence: { ...evidence, measures } };
    const isFiring = (bytes: number): boolean => unlessFallen(saw, gaugeAt(bytes)).evidence.firing;
    expect([370, 330].map(isFiring)).toEqual([true, false]);
  });
});

describe('adjustedToGrowth', () => {
  it('counts down as far as memory has risen, never faster than the clock, and stairs by the clock', () => {
    const times = { atMs: NOW_MS - 60_000, leftMs: 100_000, horizonMs: 0 };
    const left = (classification: string) => (bytes: number) =>
      untilActMs(adjustedToGrowth(lookOf(classification, true, times), gaugeAt(bytes)), NOW_MS);
    expect([500, 530, 590].map(left('leak'))).toEqual([100_000, 70_000, 40_000]);
    expect(left('staircase')(500)).toBe(40_000);
  });
});

describe('pauseBuckets', () => {
  it.each([
    ['far from the limit', 'noise', 1_000, 500, 30],
    ['while it fires', 'leak', 1_000, 500, 8],
    ['with little time left', 'leak', 16, 500, 4],
    ['near the end', 'leak', 10, 500, 1],
    ['when memory has jumped', 'noise', 1_000, 700, 2],
    ['without a verdict', 'unknown', 1_000, 500, 2],
  ])('%s', (_, classification, bucketsLeft, bytes, pause) => {
    const times = { atMs: 0, leftMs: bucketsLeft * 60_000, horizonMs: 0 };
    const look = lookOf(classification, classification === 'leak', times);
    expect(pauseBuckets(look, 60_000, bytes)).toBe(pause);
  });
});

it('unlessFallen does not take the age of the newest sample for a fall', () => {
  const look = lookOf('leak', true, { atMs: NOW_MS, leftMs: 1_000, horizonMs: 2_000 });
  const gauge = gaugeOf(
    { timeMs: [0], value: [0] },
    { resolutionMs: 1, nowMs: 1, windowBuckets: 1 },
  );
  const firesAfter = (ageMs: number) =>
    unlessFallen(look, { ...gauge, newestValue: 440, newestSampleMs: NOW_MS - ageMs }).evidence
      .firing;
  expect([firesAfter(0), firesAfter(60_000)]).toEqual([false, true]);
});
