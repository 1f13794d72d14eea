// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import { neededMs } from '../../../../src/analysis/leaks/urgency.ts';
import { DETECTORS } from '../../../../src/analysis/registry.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import type { Batch, GaugeQuantity } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import { ofLength } from '../../../length.ts';
import { factsOf } from '../view-of.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const TICK_MS = 10_000;
const LIMIT = 256 * 2 ** 20;
const TRIGGER = { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'leak' };
const POD = factsOf().ref.pod.uid;

/** One life of a container. */
interface Life {
  readonly lengthMs: number;
  /** Memory as a share of the limit, by the share of the life that has passed. */
  readonly memory: (share: number) => number;
  /** The resident set, where it is told beside the working set. */
  readonly resident?: Life['memory'];
  /** Why it ended. */
  readonly reason?: string;
  readonly podReady?: boolean;
}

const leak = (lengthMs: number): Life => ({ lengthMs, memory: (share) => 0.2 + 0.8 * share });

const batchOf = (
  timeMs: number,
  value: number,
  quantity: GaugeQuantity = 'container.memory.working_set',
): Batch => ({
  signal: 'metrics',
  receivedAtMs: timeMs,
  items: 1,
  rejected: 0,
  rejectionMessage: '',
  gauges: [
    {
      claim: { podUid: POD, container: 'web' },
      quantity,
      timeMs,
      value,
    },
  ],
});

const isToBeActedOn = ({ firing, measures }: Evidence): boolean =>
  firing && (measures['lower80TimeToOomMs'] ?? NaN) < (measures['horizonMs'] ?? NaN);

/**
 * Plays lives of one container to the engine. Returns for each how much of it was left when there was
 * first something to act on; `null`: there never was.
 */
const timesLeft = (lives: readonly Life[], params = {}, sampleMs = 30_000): (number | null)[] => {
  const engine = createEngine({ detectors: DETECTORS });
  engine.bind([{ trigger: TRIGGER, detector: 'MemoryLeak', params, containers: [`${POD}/web`] }]);
  const random = new Random(1);
  let startedAtMs = 1_000 * HOUR_MS;
  return lives.map(({ lengthMs, memory, resident, podReady = true }, restartCount) => {
    const reason = lives[restartCount - 1]?.reason;
    const lastTermination =
      reason === undefined ? null : { reason, finishedAtMs: startedAtMs - 1_000 };
    const facts = factsOf({
      startedAtMs,
      restartCount,
      lastTermination,
      podReady,
      memoryLimitBytes: LIMIT,
    });
    engine.apply([{ kind: 'upsert', podUid: POD, containers: [facts] }]);
    let left: number | null = null;
    for (let ageMs = TICK_MS; ageMs < lengthMs; ageMs += TICK_MS) {
      const timeMs = startedAtMs + ageMs;
      if (ageMs % sampleMs === 0) {
        const value = LIMIT * (memory(ageMs / lengthMs) + 0.001 * random.normal());
        engine.ingest(batchOf(timeMs, value), timeMs);
      }
      if (ageMs % sampleMs === 0 && resident !== undefined) {
        const value = LIMIT * (resident(ageMs / lengthMs) + 0.001 * random.normal());
        engine.ingest(batchOf(timeMs, value, 'container.memory.rss'), timeMs);
      }
      if (engine.tick(timeMs).some(isToBeActedOn)) left ??= lengthMs - ageMs;
    }
    startedAtMs += lengthMs + 2_000;
    return left;
  });
};

/** What a replacement takes while nothing is known of the workload. */
const REPLACEMENT_MS = neededMs(MINUTE_MS, 30_000) / 2;

describe('MemoryLeak without any parameter', () => {
  it.each([8 * MINUTE_MS, 40 * MINUTE_MS, 3 * HOUR_MS])(
    'acts on a leak that takes %i ms in time, and as late as is safe',
    (lengthMs) => {
      const [left] = timesLeft([leak(lengthMs)]);
      expect(left).toBeGreaterThanOrEqual(REPLACEMENT_MS);
      expect(left).toBeLessThan(0.6 * lengthMs);
    },
  );

  it.each<[string, number, Life['memory']]>([
    ['gets faster towards its end', 40, (share) => 0.3 + 0.7 * share ** 3],
    [
      'begins late, below the peaks of a collector of garbage',
      90,
      (share) => 0.4 + 0.35 * ((80 * share) % 1) + 0.25 * Math.max(0, 2 * share - 1),
    ],
    ['climbs in few large steps', 36, (share) => 0.28 + 0.24 * Math.floor(3 * share)],
    ['climbs a step every 25 minutes', 75, (share) => 0.28 + 0.24 * Math.floor(3 * share)],
  ])('acts in time on a leak that %s', (_, minutes, memory) => {
    const [left] = timesLeft([{ lengthMs: minutes * MINUTE_MS, memory }], {}, 10_000);
    expect(left).toBeGreaterThanOrEqual(REPLACEMENT_MS);
  });

  it.each<[string, Life['memory']]>([
    ['is high', () => 0.95],
    ['warms up', (share) => 0.9 - 0.6 * 0.01 ** share],
    [
      'fills a cache to its cap, with time left when it gets there',
      (share) => Math.min(0.91, 0.4 + 1.53 * share),
    ],
  ])('acts on no memory that %s', (_, memory) => {
    expect(timesLeft([{ lengthMs: 2 * HOUR_MS, memory }])).toEqual([null]);
  });

  it.each([8, 9, 10, 11, 12, 14])(
    'acts in time on a leak of %i minutes with a figure a minute',
    (minutes) => {
      const [left] = timesLeft([leak(minutes * MINUTE_MS)], {}, MINUTE_MS);
      expect(left).toBeGreaterThanOrEqual(neededMs(MINUTE_MS, MINUTE_MS) / 2);
    },
  );

  it.each([18, 20, 25, 30])(
    'acts in time on memory that grows fivefold in %i minutes, ever faster, with a figure a minute',
    (minutes) => {
      const life = { lengthMs: minutes * MINUTE_MS, memory: (share: number) => 5 ** (share - 1) };
      const [left] = timesLeft([life], {}, MINUTE_MS);
      expect(left).toBeGreaterThanOrEqual(neededMs(MINUTE_MS, MINUTE_MS) / 2);
    },
  );

  it.each([23_000, 47_000, 78_000, 104_000])(
    'acts in time on a heap that doubles between collections, %i ms apart, while it leaks',
    (toothMs) => {
      const lengthMs = 2 * HOUR_MS;
      const memory = (share: number): number =>
        (0.1 + 0.4 * share) * (1 + (((share * lengthMs) / toothMs) % 1));
      expect(timesLeft([{ lengthMs, memory }])[0]).toBeGreaterThanOrEqual(REPLACEMENT_MS);
    },
  );

  it('takes no steep warm-up for a leak with a figure a minute', () => {
    const memory = (share: number): number => 0.95 - 0.9 * 0.01 ** share;
    expect(timesLeft([{ lengthMs: 15 * MINUTE_MS, memory }], {}, MINUTE_MS)).toEqual([null]);
  });

  it('leaves page cache alone, and growth that the policy calls slow, up to the very limit', () => {
    const life = leak(30 * MINUTE_MS);
    expect(timesLeft([{ ...life, resident: life.memory }])).not.toEqual([null]);
    expect(timesLeft([{ ...life, resident: () => 0.2 }])).toEqual([null]);
    expect(timesLeft([life], { minSlopeBytesPerHour: 2 * LIMIT })).toEqual([null]);
  });

  it.each([6, 7, 8, 9])('leaves page cache alone that fills a new pod in %i minutes', (minutes) => {
    const life = leak(minutes * MINUTE_MS);
    expect(timesLeft([{ ...life, resident: life.memory }])).not.toEqual([null]);
    expect(timesLeft([{ ...life, resident: () => 0.2 }])).toEqual([null]);
  });

  it('learns from a life that was killed for memory, and from no other', () => {
    const brief = leak(4 * MINUTE_MS);
    const [first, second] = timesLeft([{ ...brief, reason: 'OOMKilled' }, brief]);
    expect(first).toBeNull();
    expect(second).toBeGreaterThanOrEqual(MINUTE_MS);
    expect(timesLeft([{ ...brief, reason: 'Error' }, brief])).toEqual([null, null]);
  });

  it('does not take the start-up after an OOM kill for the same leak', () => {
    const brief = leak(4 * MINUTE_MS);
    const starting = { ...brief, podReady: false };
    expect(timesLeft([{ ...brief, reason: 'OOMKilled' }, starting])).toEqual([null, null]);
  });
});

describe('MemoryLeak after an hour of level memory', () => {
  const facts = factsOf({ startedAtMs: 1_000 * HOUR_MS, memoryLimitBytes: LIMIT });
  const watched = () => {
    const engine = createEngine({ detectors: DETECTORS });
    engine.bind([
      { trigger: TRIGGER, detector: 'MemoryLeak', params: {}, containers: [`${POD}/web`] },
    ]);
    engine.apply([{ kind: 'upsert', podUid: POD, containers: [facts] }]);
    const random = new Random(1);
    let nowMs = 1_000 * HOUR_MS;
    /** Lets time pass, and returns the last that is told in it. */
    const pass = (ms: number, isSent = true): Evidence | undefined =>
      Array.from({ length: ms / TICK_MS }, () => {
        nowMs += TICK_MS;
        if (isSent) engine.ingest(batchOf(nowMs, LIMIT * (0.5 + 0.001 * random.normal())), nowMs);
        return engine.tick(nowMs);
      })
        .flat()
        .at(-1);
    pass(HOUR_MS);
    return { engine, pass };
  };

  it('is unknown while no figures come, and no longer', () => {
    const { pass } = watched();
    expect(pass(130_000, false)?.classification).toBe('unknown');
    expect(pass(TICK_MS)?.classification).toBe('noise');
  });

  it('judges by a new limit at once', () => {
    const { engine, pass } = watched();
    const containers = [{ ...facts, memoryLimitBytes: 2 * LIMIT }];
    engine.apply([{ kind: 'upsert', podUid: POD, containers }]);
    expect(pass(TICK_MS)?.measures['limitBytes']).toBe(2 * LIMIT);
  });
});

describe('MemoryLeak with a horizon only', () => {
  it('acts within it', () => {
    const [late] = timesLeft([leak(3 * HOUR_MS)]);
    const [left] = timesLeft([leak(3 * HOUR_MS)], { horizon: '1h' });
    expect(left).toBeGreaterThan(late ?? Number.NaN);
    expect(Math.abs((left ?? 0) / HOUR_MS - 1)).toBeLessThan(0.3);
  });
});

describe('under a saw whose teeth are two or three figures long', () => {
  const lengthMs = 40 * MINUTE_MS;
  const TEETH_MS = [110_000, 125_000, 155_000, 170_000];
  const left = (toothMs: number, floor: Life['memory']) => {
    const memory = (share: number) => floor(share) + 0.2 * (((share * lengthMs) / toothMs) % 1);
    return timesLeft([{ lengthMs, memory }], {}, MINUTE_MS)[0];
  };

  it.each(TEETH_MS)('a leak is acted on before a peak ends it: %i ms', (toothMs) => {
    expect(left(toothMs, (share) => 0.55 + 0.27 * share) ?? 0).toBeGreaterThanOrEqual(
      neededMs(MINUTE_MS, MINUTE_MS) / 2,
    );
  });

  it('a leak whose peaks no figure shows until its last two minutes is acted on then, which is late', () => {
    expect(left(140_000, (share) => 0.55 + 0.27 * share)).not.toBeNull();
  });

  it.each(TEETH_MS)('peaks that have always been as high are left alone: %i ms', (toothMs) => {
    expect(left(toothMs, () => 0.76)).toBeNull();
  });
});

describe('MemoryLeak on memory that grows in bursts', () => {
  /** Bursts of 20 s and uneven size, 3 to 20 minutes apart, that add up to 1; the last ends with the run. */
  const bursts = (seed: number, count: number) => {
    const random = new Random(seed);
    let lengthMs = 0;
    const endsMs = Array.from({ length: count }, () => {
      lengthMs += MINUTE_MS * (3 + 17 * random.uniform() ** 3);
      return lengthMs;
    });
    const done = (share: number): number[] =>
      endsMs.map((endMs) => Math.min(1, Math.max(0, 1 + (share * lengthMs - endMs) / 20_000)));
    // The last is no larger than one before it: nothing could tell of a larger one.
    const sizes = endsMs.map((_, i) => (i === 1 || i === count - 1 ? 1 : random.between(0.2, 1)));
    const sum = sizes.reduce((a, b) => a + b);
    const grown = (share: number): number =>
      done(share).reduce((all, part, i) => all + (part * (sizes[i] ?? 0)) / sum, 0);
    return { lengthMs, done, grown };
  };
  const seeds = Array.from({ length: ofLength(3, 40) }, (_, seed) => seed);

  it.each(seeds)(
    'acts before the last of nine bursts, and not before the fifth, seed %d',
    (seed) => {
      const { lengthMs, done, grown } = bursts(seed, 9);
      const [left] = timesLeft([{ lengthMs, memory: (share) => 0.2 + 0.8 * grown(share) }]);
      expect(left).toBeGreaterThanOrEqual(REPLACEMENT_MS);
      expect(done(1 - (left ?? 0) / lengthMs)[4]).toBe(1);
    },
  );

  it.each(seeds.slice(0, ofLength(1, 10)))(
    'leaves alone what only looks alike, seed %d',
    (seed) => {
      const { lengthMs, grown } = bursts(seed, 9);
      const lives: Life[] = [
        { lengthMs, memory: (share) => 0.2 + 0.5 * grown(share) },
        { lengthMs, memory: (share) => 0.2 + 0.8 * grown(share), resident: () => 0.2 },
      ];
      expect(lives.flatMap((life) => timesLeft([life]))).toEqual([null, null]);
    },
  );

  it('respects the least growth that a policy asks for', () => {
    const { lengthMs, grown } = bursts(0, 9);
    const life = { lengthMs, memory: (share: number) => 0.2 + 0.8 * grown(share) };
    expect(timesLeft([life], { minSlopeBytesPerHour: 2 * LIMIT })).toEqual([null]);
  });
});
