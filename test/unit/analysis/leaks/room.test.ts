// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { GaugeView } from '../../../../src/analysis/core/gauge-view.ts';
import { growthIn } from '../../../../src/analysis/leaks/growth.ts';
import { GivingRoom } from '../../../../src/analysis/leaks/room.ts';
import { Verdicts } from '../../../../src/analysis/leaks/verdicts.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import {
  awaitsProof,
  hasPassedLimit,
  needsRoom,
} from '../../../../src/base/domain/evidence/room.ts';
import { Dice } from '../../../soak/dice.ts';
import { bucketsOf, factsOf, viewOf } from '../view-of.ts';

const LIMIT = 256 * 2 ** 20;
const TRIGGER = { policyUid: 'p', policyNamespace: 'shop', policyName: 'leaks', trigger: 'leak' };
const WITH_ROOM = { memoryLimitBytes: 2 * LIMIT, originalLimitBytes: LIMIT };

interface Story {
  /** Resident memory as a share of the original limit. */
  readonly shareAt: (seconds: number) => number;
  readonly cacheAt?: (seconds: number) => number;
  readonly seconds: number;
  readonly sampleS?: number;
  readonly facts?: Partial<ContainerFacts>;
  /** The measures of a trend that fires. */
  readonly trend?: Evidence['measures'];
}

/** Returns the evidence of each round, and how often a series was built. */
const play = ({ shareAt, cacheAt = () => 0, seconds, sampleS = 10, trend, ...story }: Story) => {
  const facts = factsOf(story.facts);
  const leak = {
    subject: facts.ref,
    firing: trend !== undefined,
    classification: trend ? 'leak' : 'unknown',
    measures: { lower80TimeToOomMs: 0, horizonMs: 0, ...trend },
  };
  const detector = new GivingRoom(
    new Verdicts(
      {
        resolutionMs: 10_000,
        windowBuckets: 120,
        analysisIntervalMs: 10_000,
        detect: () => (trend || facts.originalLimitBytes ? [leak as unknown as Evidence] : []),
      },
      { givesRoom: true, isTimed: false },
    ),
    { trigger: TRIGGER, asks: false },
  );
  const rounds: { readonly atS: number; readonly evidence: Evidence }[] = [];
  let built = 0;
  for (let atS = 10; atS <= seconds; atS += 10) {
    const times = Array.from({ length: Math.floor(atS / sampleS) + 1 }, (_, i) => i * sampleS);
    const gaugeOf = (at: (seconds: number) => number): GaugeView => {
      const samples = {
        timeMs: times.map((s) => 1_000 * s),
        value: times.map((s) => LIMIT * at(s)),
      };
      const buckets = bucketsOf(samples, { startMs: 0, stepMs: 10_000, length: atS / 10 + 1 });
      return {
        get buckets() {
          built += 1;
          return buckets;
        },
        newestSampleMs: samples.timeMs.at(-1)!,
        newestValue: samples.value.at(-1)!,
        sampleIntervalMs: times.length < 3 ? Number.NaN : 1_000 * sampleS,
        samples: times.length,
      };
    };
    const gauges = {
      'container.memory.rss': gaugeOf(shareAt),
      'container.memory.working_set': gaugeOf((s) => shareAt(s) + cacheAt(s)),
    };
    for (const evidence of detector.detect(viewOf(10_000, [{ facts, gauges }]), 1_000 * atS))
      rounds.push({ atS, evidence });
  }
  return {
    rounds,
    built,
    first: (is: typeof needsRoom) => rounds.find((r) => is(r.evidence))?.atS,
  };
};

const SEEDS = Array.from({ length: 12 }, (_, index) => index + 1);

describe('room', () => {
  it.each(SEEDS)('is needed 20 s or more before a steady rise kills (seed %i)', (seed) => {
    const dice = new Dice(seed);
    const [fromS, riseS] = [dice.whole(0, 200), dice.whole(110, 700)];
    const shareAt = (s: number) => 0.2 + (0.8 * Math.max(0, s - fromS)) / riseS;
    const { first } = play({ shareAt, seconds: fromS + riseS, sampleS: dice.pick([10, 15, 30]) });
    expect(first(needsRoom)).toBeLessThanOrEqual(fromS + riseS - 20);
  });

  it.each(SEEDS)('is not needed for memory that stays level, however high (seed %i)', (seed) => {
    const level = new Dice(seed).between(0.5, 0.98);
    const shareAt = (s: number) => level + 0.004 * Math.sin(s);
    expect(play({ shareAt, seconds: 300 }).rounds).toEqual([]);
  });

  it('costs no series for a container that does not grow', () => {
    const [short, long] = [60, 600].map((seconds) => play({ shareAt: () => 0.9, seconds }).built);
    expect(long).toBe(short);
    expect(play({ shareAt: () => 0.3, seconds: 60 }).built).toBe(0);
  });

  it('is needed when resident memory displaces page cache', () => {
    const shareAt = (s: number) => 0.2 + s / 600;
    const { first } = play({ shareAt, cacheAt: (s) => 0.99 - shareAt(s), seconds: 480 });
    expect(first(needsRoom)).toBeLessThan(460);
  });

  it('is no longer needed once the rise has ended', () => {
    const { rounds } = play({ shareAt: (s) => Math.min(0.9, 0.5 + s / 500), seconds: 600 });
    expect([rounds[0], rounds.at(-1)].map((each) => each?.evidence.firing)).toEqual([true, false]);
  });

  it('is not needed by a leak inside a heap', () => {
    const trend = { lower80TimeToOomMs: 1, horizonMs: 2, fullHeapBytes: LIMIT / 2 };
    expect(play({ shareAt: () => 0.9, seconds: 30, trend }).first(needsRoom)).toBeUndefined();
  });
});

describe('with room', () => {
  it('the proof is due as soon as resident memory passes the original limit', () => {
    const story = { shareAt: (s: number) => 0.8 + s / 975, cacheAt: () => 0.5, facts: WITH_ROOM };
    const { rounds, first } = play({ ...story, seconds: 200 });
    expect(first(hasPassedLimit)).toBe(200);
    const { firing, measures } = rounds.at(-1)!.evidence;
    expect(firing).toBe(true);
    expect(measures['lower80TimeToOomMs']).toBeLessThan(measures['horizonMs']!);
  });

  it.each([true, false])(
    'memory that wanders has leveled off if the pod is Ready: %s',
    (podReady) => {
      const shareAt = (s: number) => (s < 200 ? 0.95 : 0.958);
      const { first } = play({ shareAt, seconds: 320, facts: { ...WITH_ROOM, podReady } });
      expect(first(({ measures }) => 'leveledBytes' in measures)).toBe(podReady ? 310 : undefined);
    },
  );

  it.each([true, false])(
    'a rise is shown to the check for full heaps if one has failed: %s',
    (failsOnPlateau) => {
      const facts = { ...WITH_ROOM, failsOnPlateau };
      const { rounds, first } = play({ shareAt: (s) => 0.15 + s / 200, seconds: 140, facts });
      const isGrowth = (evidence: Evidence) => growthIn(evidence, LIMIT, 0) !== null;
      expect(rounds.some(({ evidence }) => isGrowth(evidence))).toBe(failsOnPlateau);
      expect(rounds.some(({ evidence }) => evidence.firing)).toBe(false);
      expect(first(needsRoom)).toBeUndefined();
    },
  );

  it.each([
    ['waits for the proof', { ttoMedianTimeToOomMs: 100_000 }, true],
    ['does not wait if the room would run out', { ttoMedianTimeToOomMs: 50_000 }, false],
    [
      'does not wait if the heap is full',
      { ttoMedianTimeToOomMs: 100_000, fullHeapBytes: 1 },
      false,
    ],
  ])('a trend that fires %s', (_, measures, waits) => {
    const trend = { ...measures, replacementMs: 60_000 };
    const { rounds } = play({ shareAt: () => 0.9, seconds: 10, facts: WITH_ROOM, trend });
    expect(rounds.map(({ evidence }) => awaitsProof(evidence))).toEqual([waits]);
  });

  it.each([
    ['waits if page cache has filled the room', (s: number) => Math.max(0, s - 10) / 90, true],
    ['does not wait if as much was never resident, like shared memory', () => 1, false],
  ])('a trend near the raised limit %s', (_, cacheAt, waits) => {
    const slopeHighBytesPerSecond = LIMIT / 500;
    const trend = { ttoMedianTimeToOomMs: 50_000, replacementMs: 60_000, slopeHighBytesPerSecond };
    const { rounds } = play({ shareAt: () => 0.9, cacheAt, seconds: 100, facts: WITH_ROOM, trend });
    expect(awaitsProof(rounds.at(-1)!.evidence)).toBe(waits);
  });
});
