// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { HeapCeiling } from '../../../../src/base/domain/cluster/heap-ceiling.ts';
import { ofLength } from '../../../length.ts';
import { LIMIT_BYTES, MINUTE_MS, playRuns, type Run } from './replica.ts';

const JVM_HEAP = 'jvm.memory.used_after_last_gc';
const NODE_HEAP = 'v8js.memory.heap.used';
/** Enough for the replacement to be Ready. */
const IN_TIME_MS = 30_000;

const declaring = (setting: HeapCeiling['setting'], share: number) => ({
  facts: { heapCeiling: { setting, bytes: share * LIMIT_BYTES } },
});
const GO = declaring('GOMEMLIMIT', 0.86);
const JVM = declaring('-Xmx', 0.75);

/** Rises in a straight line from a tenth of the limit, and stays at its top. */
const rising = (top: number, minutes: number) => (ageMs: number) =>
  0.1 + (top - 0.1) * Math.min(1, ageMs / (minutes * MINUTE_MS)) + 0.001 * Math.sin(ageMs);
const filling = (top: number, minutes = 10): Run => ({
  lengthMs: (minutes + 10) * MINUTE_MS,
  memory: rising(top, minutes),
});
const leaking = (minutes: number): Run => ({
  lengthMs: minutes * MINUTE_MS,
  memory: rising(1, minutes),
  endsWith: 'OOMKilled',
});
const timesLeft = (...runs: Run[]) => playRuns(runs).map(({ leftMs }) => leftMs);

describe('a declared heap ceiling', () => {
  it('may be filled at any rate, with the overhead of its runtime', async () => {
    const runtime = fc.constantFrom(
      { ...GO, top: 0.89 },
      { ...JVM, top: 0.93 },
      { ...declaring('maxmemory', 0.7), top: 0.92 },
      { ...declaring('innodb_buffer_pool_size', 0.5), top: 0.88 },
      { ...declaring('--max-old-space-size', 0.8), top: 0.92 },
    );
    const options = fc.record({
      sampleMs: fc.constantFrom(10_000, 30_000, 60_000),
      quantity: fc.constantFrom('container.memory.working_set', 'metrics.k8s.io' as const),
      params: fc.constantFrom({}, { horizon: '1h' }, { resolution: '10s', horizon: '10m' }),
    });
    await fc.assert(
      fc.property(runtime, fc.integer({ min: 4, max: 30 }), options, (each, minutes, how) => {
        const [outcome] = playRuns([{ ...filling(each.top, minutes), facts: each.facts }], how);
        expect(outcome?.evidence.filter(({ firing }) => firing)).toEqual([]);
      }),
      { numRuns: ofLength(10, 300) },
    );
  });

  it('is named in the evidence, where the same rise without it is a leak', () => {
    expect(timesLeft(filling(0.89))).not.toEqual([null]);
    const [outcome] = playRuns([{ ...filling(0.89), ...GO }]);
    const excused = outcome?.evidence.find(({ measures }) => 'ceilingBytes' in measures);
    expect(excused).toMatchObject({ classification: 'warming', measures: { confirmations: 0 } });
  });

  it.each([15, 60])('does not protect a leak that grows past it in %i minutes', (minutes) => {
    expect(timesLeft({ ...leaking(minutes), ...GO })[0]).toBeGreaterThanOrEqual(IN_TIME_MS);
  });

  it('of a cache may be filled again after an OOM kill, but not outgrown', () => {
    const cache = declaring('maxmemory', 0.85);
    const killed = { ...filling(0.9), ...cache, endsWith: 'OOMKilled' };
    expect(timesLeft(killed, killed, killed)).toEqual([null, null, null]);
    expect(timesLeft({ ...leaking(60), ...cache })[0]).toBeGreaterThanOrEqual(IN_TIME_MS);
  });

  const TIGHT = declaring('GOMEMLIMIT', 0.95);

  it('does not protect a container that was OOM-killed, nor a template that was twice', () => {
    const fast = { ...leaking(6), ...TIGHT };
    const fixed = { ...filling(0.95), facts: { ...TIGHT.facts, templateHash: 'fixed' } };
    const replaced = timesLeft(fast, fast, fast, fast, fast, fixed).map(
      (ms) => (ms ?? 0) >= IN_TIME_MS,
    );
    expect(replaced).toEqual([false, true, false, true, true, false]);
  });

  it('still protects a killed container that now grows much more slowly', () => {
    const sound = { ...filling(0.95, 15), ...TIGHT };
    expect(timesLeft({ ...leaking(6), ...TIGHT }, sound)).toEqual([null, null]);
  });

  it('remembers the rate of a leak when a later run is killed before it has a verdict', () => {
    const runs = [leaking(6), leaking(1), filling(0.95, 15)].map((run) => ({ ...run, ...TIGHT }));
    expect(timesLeft(...runs)).toEqual([null, null, null]);
  });

  it('is where the next run is expected to end, after a run crashed while growing there', () => {
    const crashing = {
      lengthMs: 15 * MINUTE_MS,
      memory: rising(0.55, 15),
      endsWith: 'Error',
      ...declaring('--max-old-space-size', 0.5),
    };
    const [first, second] = playRuns([crashing, crashing]);
    expect(first?.leftMs).toBeNull();
    expect(second?.leftMs).toBeGreaterThanOrEqual(IN_TIME_MS);
    expect(second?.evidence.at(-1)?.measures['limitBytes']).toBe(LIMIT_BYTES);
  });

  it('is blamed for a failed liveness probe only when that happens again', () => {
    const hanging = {
      lengthMs: 15 * MINUTE_MS,
      memory: rising(0.55, 15),
      endsWith: 'Error',
      isStopped: true,
      ...declaring('--max-old-space-size', 0.5),
    };
    expect(timesLeft(hanging, hanging, hanging)).toEqual([null, null, expect.any(Number)]);
  });

  it('is not blamed for a crash long after memory has levelled off', () => {
    const sound = { ...filling(0.9), ...JVM, endsWith: 'Error' };
    expect(timesLeft(sound, sound)).toEqual([null, null]);
  });
});

describe('the heap after collection', () => {
  const withHeap = (minutes: number, gauge: string, at: (ageMs: number) => number): Run => ({
    lengthMs: minutes * MINUTE_MS,
    memory: rising(0.9, 5),
    heap: [{ gauge, at }],
    ...(gauge === JVM_HEAP ? JVM : declaring('--max-old-space-size', 0.75)),
  });
  /** Garbage fills half of the free heap, and is collected every 70 s. */
  const withGarbage = (live: (ageMs: number) => number) => (ageMs: number) =>
    live(ageMs) + ((0.75 - live(ageMs)) / 2) * ((ageMs / 70_000) % 1);

  it.each([12, 120])('shows a leak of %i minutes that the working set hides', (minutes) => {
    const live = rising(0.72, minutes);
    const runs = [
      withHeap(minutes, JVM_HEAP, live),
      withHeap(minutes, NODE_HEAP, withGarbage(live)),
    ];
    for (const { leftMs } of playRuns(runs, { sampleMs: 10_000 })) {
      expect(leftMs).toBeGreaterThanOrEqual(IN_TIME_MS);
      expect(leftMs).toBeLessThan(0.4 * minutes * MINUTE_MS);
    }
  });

  it.each([
    ['no manifest declares', { facts: {} }, 0.55],
    ['is only the old generation of a declared heap', JVM, 0.5],
  ])('fills a size that %s', (_, facts, size) => {
    const live = rising(0.96 * size, 20);
    // Some collectors report a zero now and then.
    const heap = [
      { gauge: JVM_HEAP, at: (ageMs: number) => (ageMs % 210_000 === 0 ? 0 : live(ageMs)) },
      { gauge: 'jvm.memory.limit', at: () => size },
    ];
    const [leftMs] = timesLeft({
      lengthMs: 20 * MINUTE_MS,
      memory: rising(0.6, 5),
      heap,
      ...facts,
    });
    expect(leftMs).toBeGreaterThanOrEqual(IN_TIME_MS);
    expect(leftMs).toBeLessThan(8 * MINUTE_MS);
  });

  const withPool = (pool: string, at: (ageMs: number) => number): Run => ({
    ...withHeap(40, JVM_HEAP, () => 0.05),
    heap: [
      { gauge: JVM_HEAP, at: () => 0.05 },
      { gauge: 'jvm.memory.used', pool, at },
    ],
  });

  it('shows a leak in the old generation of G1 while the gauge of live data stands still', () => {
    const [leftMs] = timesLeft(withPool('G1 Old Gen', rising(0.73, 40)));
    expect(leftMs).toBeGreaterThanOrEqual(IN_TIME_MS);
    // The parallel collector cleans its old generation only when that is full.
    expect(timesLeft(withPool('PS Old Gen', rising(0.73, 40)))).toEqual([null]);
  });

  it('is no leak if garbage fills the old generation of G1 up to its threshold', async () => {
    const shape = fc.record({
      live: fc.double({ min: 0.1, max: 0.55, noNaN: true }),
      threshold: fc.double({ min: 0.6, max: 0.75, noNaN: true }),
      minutes: fc.integer({ min: 2, max: 40 }),
    });
    await fc.assert(
      fc.property(shape, ({ live, threshold, minutes }) => {
        const at = (ageMs: number) =>
          0.75 * (live + (threshold - live) * ((ageMs / (minutes * MINUTE_MS)) % 1));
        expect(timesLeft(withPool('G1 Old Gen', at))).toEqual([null]);
      }),
      { numRuns: ofLength(10, 300) },
    );
  });

  it.each<[string, string, (ageMs: number) => number]>([
    ['levels off', JVM_HEAP, rising(0.45, 10)],
    ['is high and constant', JVM_HEAP, (ageMs) => 0.7 + 0.002 * Math.sin(ageMs)],
    ['is mostly garbage', NODE_HEAP, (ageMs) => 0.2 + 0.55 * ((ageMs / 600_000) % 1)],
    ['is larger than its container', JVM_HEAP, (ageMs) => 1 + ageMs / 1e7],
  ])('is no leak if it %s', (_, gauge, at) => {
    expect(timesLeft(withHeap(40, gauge, at))).toEqual([null]);
  });
});
