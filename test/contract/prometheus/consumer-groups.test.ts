// SPDX-License-Identifier: Apache-2.0
// Drawn consumer groups of Kafka, from the series of kafka_exporter to the evidence of the detector `Backlog`.
import { describe, expect, it } from 'vitest';
import { Random } from '../../../src/theory/series/random.ts';
import { type Sample, WatchedGroup } from '../../rig/kafka/watched-group.ts';

/** Consumers commit this often. */
const STEP_S = 5;

interface Partition {
  readonly topic: string;
  readonly partition: string;
  /** Messages a second. */
  rate: number;
  end: number;
  offset: number;
}

interface Phase {
  readonly reads?: (each: Partition) => boolean;
  /** Messages a second, taken from one partition until that has no lag. */
  readonly inTurn?: number;
  readonly members?: number;
  readonly exports?: (samples: readonly Sample[]) => readonly Sample[];
}

class Group extends WatchedGroup {
  readonly all: readonly Partition[];
  readonly #scrapeS: number;
  #turn = 0;

  constructor(seed: number, topics = ['orders']) {
    super('billing');
    const random = new Random(seed);
    this.#scrapeS = [15, 30, 60][seed % 3]!;
    this.all = topics.flatMap((topic) =>
      Array.from({ length: 2 + Math.floor(random.between(0, 5)) }, (_, at) => {
        const rate = 10 ** random.between(-0.7, 2);
        return { topic, partition: `${at}`, rate, end: 9_000, offset: 9_000 };
      }),
    );
  }

  #step({ reads = () => true, inTurn }: Phase): void {
    for (const each of this.all) {
      if (!inTurn && reads(each)) each.offset = each.end;
      each.end += each.rate * STEP_S;
    }
    if (!inTurn) return;
    const each = this.all[this.#turn % this.all.length]!;
    each.offset = Math.min(each.end, each.offset + inTurn * STEP_S);
    if (each.offset === each.end) this.#turn += 1;
  }

  /** Returns the results without repetitions. */
  async play(seconds: number, phase: Phase = {}): Promise<readonly string[]> {
    const { members = 2, exports = (samples) => samples } = phase;
    const consumergroup = 'billing';
    const results: string[] = [];
    for (let atS = 0; atS < seconds; atS += this.#scrapeS) {
      for (let left = this.#scrapeS; left > 0; left -= STEP_S) this.#step(phase);
      const samples = this.all.flatMap(({ topic, partition, end, offset }): Sample[] => [
        [
          'kafka_consumergroup_lag',
          { consumergroup, topic, partition },
          Math.floor(end) - Math.floor(offset),
        ],
        [
          'kafka_consumergroup_current_offset',
          { consumergroup, topic, partition },
          Math.floor(offset),
        ],
      ]);
      samples.push(
        ['kafka_consumergroup_members', { consumergroup }, members],
        ['kafka_brokers', {}, 1],
      );
      const result = await this.scrape(exports(samples), this.#scrapeS);
      if (result !== results.at(-1)) results.push(result);
    }
    return results;
  }

  async faults(seconds: number, phase: Phase = {}): Promise<readonly string[]> {
    return (await this.play(seconds, phase)).filter((each) => each.includes('-'));
  }

  release(template: string): void {
    const { worker } = this;
    const old = [...worker.pods.keys()];
    worker.put(template, { templateHash: template }).remove(...old);
  }
}

const started = async (seed: number, topics?: string[]): Promise<Group> => {
  const group = new Group(seed, topics);
  expect(await group.faults(180)).toEqual([]);
  return group;
};

const only =
  (...metrics: readonly string[]): Phase['exports'] & {} =>
  (samples) =>
    samples.filter(([metric]) => metrics.includes(metric));

const TOPICS = ['old', 'new'];
const withoutOld: Phase = { reads: ({ topic }) => topic !== 'old' };

describe.each([1, 2, 3, 4, 5, 6])('seed %i', (seed) => {
  it('names a partition that stands still among moving ones, until it is read', async () => {
    const group = await started(seed);
    const stuck: Phase = { reads: ({ partition }) => partition !== '1' };
    expect(await group.faults(300, stuck)).toEqual(['stuck-partition']);
    expect(group.worker.evidence?.measures).toMatchObject({ partition: 1 });
    group.release('restarted');
    expect(await group.play(420, stuck)).not.toContain('fine');
    expect((await group.play(180)).at(-1)).toBe('fine');
  });

  it('finds a stuck partition that gets no more messages, but not the marker of a transaction', async () => {
    const withLag = async (messages: number) => {
      const group = await started(seed);
      Object.assign(group.all[0]!, { rate: 0, end: group.all[0]!.offset + messages });
      return group.faults(480, { reads: ({ partition }) => partition !== '0' });
    };
    expect([await withLag(40), await withLag(1)]).toEqual([['stuck-partition'], []]);
  });

  it('does not fire while a burst is drained one partition after another', async () => {
    const group = await started(seed);
    for (const each of group.all) Object.assign(each, { rate: 0.3, end: each.end + 1_000 * seed });
    expect(await group.faults(900, { inTurn: 25 })).toEqual([]);
  });

  it('takes a topic that a release has left for no fault, and still finds a stall', async () => {
    const group = await started(seed, TOPICS);
    group.release('v2');
    expect(await group.faults(420, withoutOld)).toEqual([]);
    group.release('v3');
    await group.play(60, { ...withoutOld, exports: () => [] });
    expect(await group.faults(300, withoutOld)).toEqual([]);
    expect(group.worker.state).toBe('fine');
    expect(await group.faults(240, { reads: () => false })).toEqual(['stalled-consumer']);
  });

  it('cannot tell about a topic that has always stood, and still sees a stall begin and end', async () => {
    const group = new Group(seed, TOPICS);
    expect(await group.faults(600, withoutOld)).toEqual([]);
    expect(group.worker.state).toBe('unknown');
    expect(await group.faults(240, { reads: () => false })).toEqual(['stalled-consumer']);
    expect((await group.play(300, withoutOld)).at(-1)).toBe('fine');
  });

  it('finds a release that reads nothing', async () => {
    const group = await started(seed, TOPICS);
    group.release('v2');
    expect(await group.faults(300, { reads: () => false })).toEqual(['stalled-consumer']);
  });

  it('finds a topic that stops later, and takes no restart for its recovery', async () => {
    const group = await started(seed, TOPICS);
    group.release('v2');
    await group.play(180);
    expect(await group.faults(300, withoutOld)).toEqual(['stuck-partition']);
    const { classification, summary, measures } = group.worker.evidence!;
    group.release('restarted');
    expect(await group.play(300, withoutOld)).not.toContain('fine');
    const fault = {
      id: 'i',
      namespace: 'shop',
      workloadUid: 'web',
      quantity: 'queue.length',
      sinceMs: group.worker.nowMs,
    };
    group.worker.restart([{ ...fault, classification, summary, measures }]);
    expect(await group.play(300, withoutOld)).not.toContain('fine');
    expect((await group.play(180)).at(-1)).toBe('fine');
  });
});

it.each<readonly [string, Phase, readonly string[]]>([
  [
    'has no members',
    { members: 0, exports: only('kafka_consumergroup_members') },
    ['unknown', 'idle-consumer'],
  ],
  ['is gone', { exports: only('kafka_brokers') }, ['unknown', 'stalled-consumer']],
  ['has members', { exports: only('kafka_consumergroup_members') }, ['unknown']],
  ['has lost its exporter', { exports: only() }, ['unknown']],
  ['has lost its broker', { exports: () => [['kafka_brokers', {}, 0]] }, ['unknown']],
])('judges a group without a lag that %s', async (_, phase, results) => {
  const group = await started(1);
  expect(await group.play(420, { ...phase, reads: () => false })).toEqual(results);
  expect((await group.play(180)).at(-1)).toBe('fine');
});

it('expects a group without Ready pods to vanish', async () => {
  const group = await started(1);
  for (const pod of ['a', 'b']) group.worker.put(pod, { podReady: false });
  const vanished = { members: 0, exports: only('kafka_consumergroup_members') };
  expect(await group.play(600, vanished)).toEqual(['unknown']);
});
