// SPDX-License-Identifier: Apache-2.0
/** Keeps the recent scrapes of the queues that workloads name. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  type QueuePart,
  type QueueReading,
  type QueueScrape,
  queueKey,
  type WatchedQueue,
} from '../../base/domain/telemetry/queue.ts';
import { Backlog, type BacklogSample } from './backlog.ts';
import { Progress } from './progress.ts';

/** What happened in a longer gap between two scrapes is unknown. */
const MAX_GAP_MS = 150_000;

export type QueueSample = BacklogSample & Omit<QueueScrape, 'parts'>;

const keyOf = ({ topic, partition }: QueuePart): string => `${topic} ${partition}`;

export class PolledQueue {
  readonly watched: WatchedQueue;
  readonly #backlog = new Backlog<QueueSample>();
  /** Outlives a gap, after which a topic that does not resume must not pass for one that was left. */
  #known = new Map<string, Progress>();
  /** `undefined` while Prometheus lacks the queue. */
  newest: QueueSample | undefined;
  /** The parts in the newest scrape. A queue without topics is its only topic. */
  topics: readonly Progress[] = [];
  partitions: readonly Progress[] = [];
  /** Why the last poll brought no scrape. */
  problem: string | undefined;
  /** When a message was last seen with the consumer, and when a consumer was last seen to be connected. */
  heldMs: UnixMs = 0;
  connectedMs: UnixMs = 0;

  constructor(watched: WatchedQueue) {
    this.watched = watched;
  }

  /** Oldest first, without a gap and without the topics that were left. `waitMs` is the time since the queue was last empty. */
  get samples(): readonly QueueSample[] {
    return this.#backlog.samples;
  }

  take(reading: QueueReading): void {
    this.problem = 'problem' in reading ? reading.problem : undefined;
    if ('scrape' in reading) this.#add(reading.scrape);
    // The broker may be down, and its consumers need time to reconnect once it is back.
    else if (reading.isAbsent) this.#forget();
  }

  #forget(): void {
    [this.newest, this.heldMs, this.connectedMs] = [undefined, 0, 0];
    this.#backlog.samples.length = 0;
  }

  #add({ parts, ...scrape }: QueueScrape): void {
    const { atMs, active = 0, consumers = 0, paused, isGone } = scrape;
    const gapMs = atMs - (this.newest?.atMs ?? atMs);
    if (Math.abs(gapMs) > MAX_GAP_MS || isGone !== this.newest?.isGone) this.#forget();
    const before = this.newest;
    if (before !== undefined && gapMs <= 0) return;
    const all = (parts ?? [scrape]).map((part) => {
      const isFree = Boolean(paused) || (part.waiting === 0 && !isGone);
      const now = { ...part, atMs, isFree, messages: part.waiting + (parts ? 0 : active) };
      const progress = this.#known.get(keyOf(part))?.add(now, before?.atMs) ?? new Progress(now);
      this.#known.set(keyOf(part), progress);
      return progress;
    });
    if (parts) this.#known = new Map(all.map((each) => [keyOf(each.newest), each]));
    this.topics = all.filter(({ newest }) => newest.partition === undefined);
    this.partitions = all.filter(({ newest }) => newest.partition !== undefined);
    const waiting = this.topics.reduce(
      (sum, each) => sum + (each.isLeft ? 0 : each.newest.waiting),
      0,
    );
    const waitMs = waiting > 0 && before?.waiting ? before.waitMs + gapMs : 0;
    const sample = { ...scrape, waiting, messages: waiting + active, waitMs };
    if (active > 0) this.heldMs = atMs;
    if (consumers > 0) this.connectedMs = atMs;
    this.newest = sample;
    this.#backlog.add(sample);
  }
}

const sourceOf = ({ series, brokerNamespace, problem }: WatchedQueue): string =>
  JSON.stringify([series, brokerNamespace, problem]);

export class PolledQueues {
  #byKey: ReadonlyMap<string, PolledQueue> = new Map();
  #byConsumer: ReadonlyMap<string, readonly PolledQueue[]> = new Map();

  /** The queues to read from Prometheus. */
  get wanted(): readonly WatchedQueue[] {
    return [...this.#byKey.values()].flatMap(({ watched }) => (watched.problem ? [] : watched));
  }

  watch(queues: readonly WatchedQueue[]): void {
    this.#byKey = new Map(
      queues.map((watched) => {
        const known = this.#byKey.get(queueKey(watched));
        const isSame = known !== undefined && sourceOf(known.watched) === sourceOf(watched);
        return [queueKey(watched), isSame ? known : new PolledQueue(watched)];
      }),
    );
    this.#byConsumer = Map.groupBy(this.#byKey.values(), ({ watched }) => watched.consumer.uid);
  }

  take(readings: readonly QueueReading[]): void {
    for (const reading of readings) this.#byKey.get(reading.key)?.take(reading);
  }

  of(workloadUid: string): readonly PolledQueue[] {
    return this.#byConsumer.get(workloadUid) ?? [];
  }
}
