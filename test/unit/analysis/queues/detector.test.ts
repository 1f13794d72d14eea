// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { QueueScrape } from '../../../../src/base/domain/telemetry/queue.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import { Watched } from '../watched.ts';

/** What is scraped so many seconds into a phase; `null`: the series are gone. */
type Course = (seconds: number) => Omit<QueueScrape, 'atMs'> | null;

class Consumer {
  readonly web: Watched;
  readonly #scrapeS: number;

  constructor(scrapeS = 30, params = {}) {
    this.web = new Watched('Backlog', { params });
    this.#scrapeS = scrapeS;
    const consumer = this.web.pods.get('a')!.ref.workload!;
    this.web.engine.query({ kind: 'watch-queues', queues: [{ consumer, name: 'mail' }] });
    this.play(120, () => ({ waiting: 0 }));
  }

  /** Returns the classifications that have fired. */
  play(seconds: number, course: Course): readonly string[] {
    const { web } = this;
    const fired = new Set<string>();
    for (let atS = this.#scrapeS; atS <= seconds; atS += this.#scrapeS) {
      const [key, values] = ['web mail', course(atS)];
      const reading = values
        ? { key, scrape: { ...values, atMs: web.nowMs } }
        : { key, problem: 'no series', isAbsent: true };
      web.engine.query({ kind: 'queue-readings', readings: [reading] });
      for (const each of web.run(this.#scrapeS, { isLost: true }).sent)
        if (each.firing) fired.add(each.classification);
    }
    return [...fired];
  }
}

const deaf: Course = (s) => ({ waiting: s / 2, active: 0, consumers: 0 });

describe.each([15, 30, 60])('scraped every %i s', (scrapeS) => {
  it.each<readonly [string, Course]>([
    ['idle-consumer', deaf],
    ['stalled-consumer', (s) => ({ waiting: s / 2, active: 0, paused: 0, done: 100 })],
    ['stalled-consumer', (s) => ({ waiting: s / 2, active: 0, consumers: 1 })],
    ['busy-consumer', (s) => ({ waiting: s / 2, active: 4, consumers: 1, done: 8 })],
    ['stalled-consumer', (s) => ({ waiting: s / 2, consumers: 2, done: 8 })],
    ['stalled-consumer', (s) => ({ waiting: s / 2 })],
  ])('finds an %s, until its queue drains, case %#', (classification, course) => {
    const consumer = new Consumer(scrapeS);
    expect(consumer.play(Math.max(90, 3 * scrapeS), course)).toEqual([classification]);
    consumer.play(scrapeS, () => ({ waiting: 0 }));
    expect(consumer.web.state).toBe('fine');
  });

  it('calls a consumer that finishes messages only slow', () => {
    const behind: Course = (s) => ({ waiting: s, active: 0, done: s });
    expect(new Consumer(scrapeS).play(300, behind)).toEqual(['slow-consumer']);
  });
});

it.each<readonly [string, Course]>([
  ['an empty queue', () => ({ waiting: 0, active: 0, consumers: 0 })],
  ['a paused queue', (s) => ({ waiting: s, active: 0, paused: s })],
  ['a dead broker', () => null],
  ['a broker that keeps crashing', (s) => (s % 90 === 0 ? null : deaf(s))],
  ['an exporter that repeats its last value', () => ({ waiting: 40 })],
  ["KEDA's fallback", (s) => ({ waiting: s < 120 ? 3 : 100 })],
  ['a burst that is being drained', (s) => ({ waiting: 9_000 - s })],
  ['a full queue that moves', (s) => ({ waiting: 300, active: 0, done: s })],
])('does not fire for %s', (_, course) => {
  expect(new Consumer().play(900, course)).toEqual([]);
});

it('never fires while a consumer has room to spare, whatever the arrivals', () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const random = new Random(seed);
    const mean = 10 ** random.between(0, 3);
    const busy: Course = (s) => {
      const waiting = Math.floor(-mean * Math.log(1 - random.uniform()) * Number(s % 120 > 0));
      return { waiting, active: Math.floor(3 * random.uniform()), done: s * mean };
    };
    expect(new Consumer().play(900, busy), `seed ${seed}`).toEqual([]);
  }
});

it('finds a few messages that an idle consumer leaves, after five minutes', () => {
  const consumer = new Consumer();
  const resting: Course = () => ({ waiting: 2, active: 0, consumers: 0 });
  expect([consumer.play(270, resting), consumer.play(90, resting)]).toEqual([
    [],
    ['idle-consumer'],
  ]);
});

it.each<readonly [string, Course]>([
  ['a dead broker', () => null],
  ['a pause', () => ({ waiting: 0, paused: 90 })],
  ['a new pod that only prefetches', (s) => ({ waiting: 56 + s / 2, active: 4, consumers: 1 })],
])('takes %s for no recovery', (_, course) => {
  const consumer = new Consumer();
  consumer.play(120, deaf);
  for (let step = 1; step <= 6; step += 1) {
    consumer.play(30, () => course(30 * step));
    expect(consumer.web.state).not.toBe('fine');
  }
});

it('learns the schedule of a consumer that works in batches, or is told it by allowedWait', () => {
  const batches: Course = (s) => ({ waiting: s % 300, active: 0, consumers: 0 });
  const consumer = new Consumer();
  expect([consumer.play(600, batches), consumer.play(900, batches)]).toEqual([
    ['idle-consumer'],
    [],
  ]);
  expect(new Consumer(30, { allowedWait: '6m' }).play(600, batches)).toEqual([]);
});

it('waits for a rate limit only if the consumer has just had more work than usual', () => {
  const stopsAfter = (jobs: number) => {
    const consumer = new Consumer();
    consumer.play(600, (s) => ({ waiting: 0, active: 0, done: s / 5 }));
    const stands =
      (fromS: number): Course =>
      (s) => ({ waiting: fromS + s, active: 0, done: 120 + jobs });
    return [consumer.play(840, stands(0)), consumer.play(120, stands(840))];
  };
  expect([stopsAfter(60), stopsAfter(6)]).toEqual([
    [[], ['stalled-consumer']],
    [['stalled-consumer'], ['stalled-consumer']],
  ]);
});

it('gives a new pod time to connect, and has no evidence without a queue', () => {
  const consumer = new Consumer();
  consumer.play(30, deaf);
  consumer.web.put('c');
  expect(consumer.play(30, (s) => deaf(30 + s))).toEqual([]);
  consumer.web.put('d');
  expect(consumer.play(30, (s) => deaf(60 + s))).toEqual([]);
  expect(consumer.play(90, (s) => deaf(90 + s))).toEqual(['idle-consumer']);
  expect(new Watched('Backlog').run(60).evidence).toBeNull();
});
