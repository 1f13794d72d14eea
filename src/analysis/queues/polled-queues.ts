// SPDX-License-Identifier: Apache-2.0
/** Keeps the recent scrapes of the queues that workloads name. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  type QueueReading,
  type QueueScrape,
  queueKey,
  type WatchedQueue,
} from '../../base/domain/telemetry/queue.ts';
import { Backlog, type BacklogSample } from './backlog.ts';

/** What happened in a longer gap between two scrapes is unknown. */
const MAX_GAP_MS = 150_000;

/** `messages` includes those that the consumer holds, or a new pod that only prefetches some would seem to work. */
export type QueueSample = BacklogSample & QueueScrape;

/** The scrapes since the last sign that a message was finished. */
export interface Standstill {
  readonly first: QueueSample;
  readonly scrapes: number;
}

const hasMoved = (before: QueueSample, now: QueueSample): boolean =>
  before.waiting === 0 ||
  now.waiting === 0 ||
  now.messages < before.messages ||
  (now.done ?? 0) > (before.done ?? 0) ||
  Boolean(before.paused || now.paused);

export class PolledQueue {
  readonly watched: WatchedQueue;
  readonly #backlog = new Backlog<QueueSample>();
  /** `undefined` while Prometheus lacks the queue. */
  newest: QueueSample | undefined;
  standstill: Standstill | undefined;
  /** Why the last poll brought no scrape. */
  problem: string | undefined;
  /** When a message was last seen with the consumer, and when a consumer was last seen to be connected. */
  heldMs: UnixMs = 0;
  connectedMs: UnixMs = 0;

  constructor(watched: WatchedQueue) {
    this.watched = watched;
  }

  /** Oldest first, without a gap. `waitMs` is the time since the queue was last empty. */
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
    [this.newest, this.standstill, this.heldMs, this.connectedMs] = [undefined, undefined, 0, 0];
    this.#backlog.samples.length = 0;
  }

  #add(scrape: QueueScrape): void {
    const { atMs, waiting, active = 0, consumers = 0 } = scrape;
    const gapMs = atMs - (this.newest?.atMs ?? atMs);
    if (Math.abs(gapMs) > MAX_GAP_MS) this.#forget();
    const before = this.newest;
    if (before !== undefined && gapMs <= 0) return;
    const waitMs = waiting > 0 && before?.waiting ? before.waitMs + gapMs : 0;
    const sample = { ...scrape, messages: waiting + active, waitMs };
    this.standstill =
      before && this.standstill && !hasMoved(before, sample)
        ? { ...this.standstill, scrapes: this.standstill.scrapes + 1 }
        : { first: sample, scrapes: 1 };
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
