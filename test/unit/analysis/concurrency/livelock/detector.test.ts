// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { LivelockWatch } from '../../../../../src/analysis/concurrency/livelock/detector.ts';
import type {
  DatabaseStep,
  ObservedRequest,
} from '../../../../../src/analysis/concurrency/observation/observed.ts';
import { Random } from '../../../../../src/theory/series/random.ts';
import { ofLength } from '../../../../length.ts';
import { play, request, step } from './observed.ts';

const SEEDS = Array.from({ length: ofLength(2, 40) }, (_, index) => index + 1);

const watch = (requests: readonly ObservedRequest[], seconds: number, isSampled = false) => {
  const all = play(new LivelockWatch(), requests, seconds, { isSampled });
  const firing = all.filter(({ finding }) => finding.state === 'firing');
  return {
    all,
    firing,
    fromSecond: firing[0]?.second,
    last: firing.at(-1)?.finding,
    end: all.at(-1)?.finding.state,
  };
};

const arrivals = (random: Random, seconds: number, perSecond: (second: number) => number) => {
  const timesMs: number[] = [];
  for (
    let ms = 0;
    ms < 1_000 * seconds;
    ms += (-1_000 * Math.log(1 - random.uniform())) / perSecond(ms / 1_000)
  )
    timesMs.push(ms);
  return timesMs;
};

/** Optimistic transactions of 300 ms: an attempt fails if another has committed to its row meanwhile. */
const contention = (seed: number, rowsAt: (second: number) => number, showsConflicts: boolean) => {
  const random = new Random(seed);
  const running = arrivals(random, 260, () => 4).map((fromMs) => ({
    fromMs,
    atMs: fromMs,
    steps: [] as ReturnType<typeof step>[],
    row: Math.floor(random.uniform() * rowsAt(fromMs / 1_000)),
  }));
  const committedMs = new Map<number, number>();
  const done: ObservedRequest[] = [];
  while (running.length > 0) {
    running.sort((a, b) => a.atMs - b.atMs);
    const next = running[0]!;
    const { atMs, row, steps } = next;
    const lost = (committedMs.get(row) ?? -1) > atMs;
    const error = lost && showsConflicts && ({ failed: true, conflict: 'serialization' } as const);
    steps.push(step('SELECT bids', atMs), step('UPDATE bids', atMs + 299, error || {}));
    if (!lost) committedMs.set(row, atMs + 300);
    next.atMs += 300 + random.uniform();
    if (lost && steps.length < 16) continue;
    done.push(request(next.fromMs, next.atMs, { steps, failed: lost }));
    running.shift();
  }
  return done;
};

const hotRow = (second: number): number => (second >= 120 && second < 180 ? 1 : 200);

const loops = (seed: number, itemsAt: (second: number, random: Random) => number, more = {}) => {
  const random = new Random(seed);
  return arrivals(random, 260, () => 4).map((atMs) => {
    const steps = Array.from({ length: itemsAt(atMs / 1_000, random) }, (_, item) => [
      step('SELECT items', atMs + 50 * item),
      step('UPDATE items', atMs + 50 * item + 1),
      ...('commits' in more ? [step('COMMIT', atMs + 50 * item + 2)] : []),
    ]).flat();
    return request(atMs, atMs + 500, { steps });
  });
};

describe('a retry storm', () => {
  it.each(SEEDS)('is proven by conflicts, and ends with them: seed %i', (seed) => {
    const { fromSecond, firing, end } = watch(contention(seed, hotRow, true), 260);
    expect(fromSecond).toBeGreaterThan(120);
    expect(fromSecond).toBeLessThanOrEqual(160);
    expect(firing[0]?.finding.concurrency).toMatchObject([
      { kind: 'RetryStorm', subject: 'POST /bid', certainty: 'Proven' },
    ]);
    expect(firing[0]?.finding.measures?.['attemptsPerRequest']).toBeGreaterThan(2);
    expect(firing.at(-1)!.second - fromSecond!).toBe(5 * (firing.length - 1));
    expect(end).toBe('fine');
  });

  it.each(SEEDS)('is suspected where no span shows a conflict: seed %i', (seed) => {
    const { fromSecond, last } = watch(contention(seed, hotRow, false), 260);
    expect(fromSecond).toBeGreaterThan(120);
    expect(last?.concurrency).toMatchObject([
      { certainty: 'Suspected', caveat: expect.any(String) },
    ]);
  });

  it('is only suspected in sampled traces', () => {
    expect(watch(contention(1, hotRow, true), 260, true).last?.concurrency?.[0]?.certainty).toBe(
      'Suspected',
    );
  });

  it('is reported to the guards before it fires', () => {
    const { all, fromSecond } = watch(contention(1, hotRow, true), 260);
    expect(all.find(({ second }) => second === fromSecond! - 5)?.finding).toMatchObject({
      state: 'suspect',
      concurrency: [{ kind: 'RetryStorm' }],
    });
  });

  it('needs no usual value if conflicts prove it, and never becomes usual', () => {
    const { fromSecond, firing } = watch(
      contention(1, () => 1, true),
      250,
    );
    expect(fromSecond).toBeLessThanOrEqual(30);
    expect(firing.at(-1)?.second).toBe(250);
  });

  it('does not end with the traces', () => {
    const cut = contention(1, () => 1, true).slice(0, 300);
    expect(watch(cut, 900).all.map(({ finding }) => finding.state)).not.toContain('fine');
  });

  const some = (most: number, random: Random): number => Math.ceil(most * random.uniform());
  const later = (second: number, random: Random): number => (second < 120 ? 1 : some(9, random));
  /** Requests that suddenly have more items, with other steps. */
  const longer = (stepsOf: (steps: readonly DatabaseStep[]) => DatabaseStep[]) => (seed: number) =>
    loops(seed, later).map((each) => ({ ...each, steps: stepsOf(each.steps as DatabaseStep[]) }));
  const writes = ({ form }: DatabaseStep): boolean => form.effect === 'write';
  it.each<[string, (seed: number) => readonly ObservedRequest[]]>([
    [
      'N+1 reads before one write',
      longer((all) => [...all.filter((one) => !writes(one)), all.at(-1)!]),
    ],
    ['a write for each item', longer((all) => [all[0]!, ...all.filter(writes)])],
    ['filling a cold cache', longer((all) => all.map((one) => ({ ...one, system: 'redis' })))],
    [
      'an import that skips duplicates',
      longer((all) =>
        all
          .filter(writes)
          .map((one, at) => (at > 0 ? { ...one, failed: true, conflict: 'duplicate' } : one)),
      ),
    ],
    ['single conflicts', (seed) => contention(seed, (second) => (second < 120 ? 200 : 4), true)],
    ['a loop that always repeats', (seed) => loops(seed, (_, random) => some(12, random))],
    [
      'a loop that grows',
      (seed) => loops(seed, (second, random) => some(second < 120 ? 4 : 20, random)),
    ],
    [
      'a release that repeats a statement',
      (seed) => loops(seed, (second) => (second < 120 ? 1 : 5)),
    ],
    [
      'rare large batches',
      (seed) => loops(seed, (_, random) => (random.uniform() < 0.02 ? 200 : 1)),
    ],
    ['batches that commit each item', (seed) => loops(seed, later, { commits: true })],
    [
      'retries while the database is down',
      (seed) =>
        loops(seed, later).map((each) => ({
          ...each,
          steps: each.steps.map((one) => ({ ...one, failed: each.steps.length > 2 })),
        })),
    ],
    [
      'batches whose keys differ',
      (seed) =>
        loops(seed, later).map((each) => ({
          ...each,
          steps: each.steps.map((one, id) => ({ ...one, keys: new Map([['id', id]]) })),
        })),
    ],
  ])('is not seen in %s', (_, scene) => {
    for (const seed of SEEDS) expect(watch(scene(seed), 260).firing).toEqual([]);
  });
});

const delivery = (offset: number, second: number, podUid = 'a', group = 'billing') =>
  request(1_000 * second, 1_000 * second + 5, {
    podUid,
    message: { system: 'kafka', group, topic: 'orders', partition: '1', offset },
  });

/** Each turn delivers `batch` messages from one offset on. */
const turns = (
  offset: number,
  batch: number,
  seconds: readonly number[],
  pod = (_: number) => 'a',
) =>
  seconds.flatMap((second, turn) =>
    Array.from({ length: batch }, (_, at) => delivery(offset + at, second + at / 100, pod(turn))),
  );
const every = (pause: number, from: number, times: number): number[] =>
  Array.from({ length: times }, (_, turn) => from + turn * pause);
const progress = (offset: number, from: number, times: number) =>
  every(1, from, times).map((second, at) => delivery(offset + at, second));
const twice = (requests: readonly ObservedRequest[]) => requests.flatMap((each) => [each, each]);

describe('a repeated message', () => {
  const poison = (batch: number) => [
    ...progress(0, 0, 100),
    ...turns(100, batch, every(2, 100, 50), (turn) => (turn < 20 ? 'a' : 'b')),
    ...progress(100 + batch, 200, 60),
  ];

  it.each([
    ['alone', poison(1)],
    ['at the head of a batch', poison(30)],
    ['with two spans for each delivery', twice(poison(30))],
  ])('is named %s, through a restart, and is proven after a minute', (_, requests) => {
    const { firing, fromSecond, last, end } = watch(requests, 260);
    expect(fromSecond).toBeGreaterThan(130);
    expect(fromSecond).toBeLessThanOrEqual(140);
    expect(firing[0]?.finding.concurrency?.[0]?.certainty).toBe('Suspected');
    expect(last).toMatchObject({
      measures: { offset: 100 },
      concurrency: [
        { kind: 'RepeatedMessage', subject: 'orders/1 (billing)', certainty: 'Proven' },
      ],
    });
    expect(last?.measures?.['deliveries']).toBeLessThanOrEqual(50);
    expect(end).toBe('fine');
  });

  it('is found in a rebalance loop with the default poll interval, and holds between its turns', () => {
    const pod = (turn: number) => 'ab'[turn % 2]!;
    const { firing, fromSecond, last } = watch(turns(7, 500, every(310, 1, 6), pod), 1_600);
    expect(fromSecond).toBe(935);
    expect(firing).toHaveLength(1 + (1_600 - 935) / 5);
    expect(last?.measures).toEqual({ offset: 7, deliveries: 6 });
  });

  it('is reported to the guards from its third delivery', () => {
    expect(watch(turns(0, 50, [61, 70, 80]), 85).end).toBe('suspect');
    expect(watch(turns(0, 50, [61, 70]), 85).end).toBe('fine');
  });

  it.each<[string, readonly ObservedRequest[]]>([
    ['one redelivery', turns(0, 50, [1, 70])],
    ['one redelivery with two spans each', twice(turns(0, 50, [1, 70]))],
    ['two redeliveries', turns(0, 50, [1, 70, 140])],
    [
      'a handler that gives up after ten tries',
      [...turns(5, 1, every(1.1, 80, 10)), ...progress(6, 92, 99)],
    ],
    [
      'new pods that each read the topic from its start',
      turns(0, 50, every(20, 1, 8), (turn) => `${turn}`),
    ],
    [
      'pods without a group that each get every message',
      every(20, 1, 8).map((second, turn) => delivery(3, second, 'abc'[turn % 3], '')),
    ],
    [
      'messages that are processed out of order',
      every(0.1, 0, 2_000).map((second, at) => delivery(at ^ 7, second)),
    ],
  ])('is not seen in %s', (_, requests) => {
    expect(watch(requests, 260).firing).toEqual([]);
  });
});
