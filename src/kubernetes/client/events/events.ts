// SPDX-License-Identifier: Apache-2.0
//
// Event recorder: tells people what was decided, as Events of events.k8s.io/v1 on the object concerned.
// It never blocks and never throws: what does not fit its queue, or what the server refuses, is counted.
// Each namespace has a queue and a writer of its own, so one whose Events fail and are retried delays no other.
//
// The first Event of a kind is created; its first repeat turns it into a series by a patch with count 2; later
// repeats are only counted, and written every 30 minutes and when the series has been quiet for 6. The key of a
// series leaves the note out, so that Events that differ in their text only collapse as well.
//
// Source: client-go tools/events/event_broadcaster.go.

import type { EventSink } from '../../../base/domain/cluster/cluster.ts';
import { dropOldest, setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { Clock, MonoMs } from '../../../base/domain/runtime/clock.ts';
import { ApiError, isAlreadyExists, isNotFound } from '../api-error.ts';
import { microTime } from '../lease/lease-record.ts';
import { apiVersionOf, BUILT_IN, collectionPath, objectPath } from '../resource.ts';
import type { ApiRequest, Transport } from '../transport/transport.ts';
import type { Guard } from '../write-guard.ts';
import { cutToBytes, escapeText, eventNote, MAX_WORD_BYTES } from './event-text.ts';

/** One thing to tell. */
export type EventInput = Omit<Parameters<EventSink['emit']>[0], 'reason'> & {
  readonly reason: string;
};

/** What a recorder is made of. */
export interface EventRecorderOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** Qualified name, for example `homeostat.dev/operator`. */
  readonly controller: string;
  /** This process, for example its lease identity. */
  readonly instance: string;
  /** Guard of the present term; null: no term, nothing is written. Absent: writes are not fenced. */
  readonly guard?: (() => Guard | null) | undefined;
}

/** Of all namespaces together. When it is full, the longest queue loses its newest Event. */
const MAX_QUEUE = 1_000;
const MAX_SERIES = 4_096;
const MAX_ATTEMPTS = 12;
const RETRY_MS = 10_000;
const RETRY_JITTER = 0.25;
const REFRESH_MS = 30 * 60_000;
const FINISH_MS = 6 * 60_000;
const DEFAULT_STOP_MS = 5_000;

interface Series {
  readonly namespace: string;
  readonly name: string;
  /** The object as created, without `series`. */
  readonly event: Readonly<Record<string, unknown>>;
  /** 1: no series yet. */
  count: number;
  /** Last count that the server knows. */
  writtenCount: number;
  lastAt: MonoMs;
  lastObservedTime: string;
}

type Job =
  | { readonly kind: 'emit'; readonly input: EventInput; readonly at: string }
  | { readonly kind: 'refresh' }
  | { readonly kind: 'finish' };

/** Events about one object that may be written at once, and the time in which one more becomes allowed. */
const BURST = 25;
const REFILL_MS = 300_000;
const MAX_OBJECTS = 4_096;

/** Limits how many Events are written about one object (client-go tools/record/events_cache.go). */
export class SpamFilter {
  readonly #clock: Clock;
  /** Least recently used first. */
  readonly #buckets = new Map<string, { tokens: number; at: MonoMs }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Says whether one more may be written about `key`, and counts it. */
  allows(key: string): boolean {
    const now = this.#clock.monoMs();
    const bucket = this.#buckets.get(key) ?? { tokens: BURST, at: now };
    bucket.tokens = Math.min(BURST, bucket.tokens + (now - bucket.at) / REFILL_MS);
    bucket.at = now;
    setNewest(this.#buckets, key, bucket, MAX_OBJECTS);
    if (bucket.tokens < 1) return false;
    bucket.tokens -= 1;
    return true;
  }
}

export class EventRecorder implements EventSink {
  /** What became of Events, since the start. */
  readonly counters = {
    /** Requests that created or patched an Event. */
    written: 0,
    /** Dropped because the queue was full. */
    droppedFull: 0,
    /** Dropped by the limit per object. */
    droppedSpam: 0,
    /** Given up: refused by the server, or not written after the last attempt. */
    failed: 0,
  };
  readonly #options: EventRecorderOptions;
  readonly #clock: Clock;
  readonly #spam: SpamFilter;
  readonly #series = new Map<string, Series>();
  readonly #stop = new AbortController();
  readonly #noMoreRetries = new AbortController();
  /** By namespace; each has a writer as long as it is here. */
  readonly #queues = new Map<string, Job[]>();
  readonly #writers = new Set<Promise<void>>();
  readonly #started = Promise.withResolvers<void>();
  #queued = 0;
  #running: Promise<unknown> | null = null;
  #serial = 0;

  constructor(options: EventRecorderOptions) {
    this.#options = options;
    this.#clock = options.clock;
    this.#spam = new SpamFilter(options.clock);
  }

  /** Starts writing; Events told before wait in the queue. */
  start(): void {
    this.#started.resolve();
    this.#running ??= Promise.all([
      this.#every(REFRESH_MS, { kind: 'refresh' }),
      this.#every(FINISH_MS, { kind: 'finish' }),
    ]);
  }

  /** Tells one thing; returns at once. */
  emit(event: EventInput): void {
    const namespace = namespaceOf(event);
    if (this.#stop.signal.aborted || !this.#hasRoomFor(namespace)) {
      this.counters.droppedFull += 1;
      return;
    }
    this.#queued += 1;
    this.#push(namespace, { kind: 'emit', input: event, at: microTime(this.#clock.wallMs()) });
  }

  /** Writes what is queued and the final counts, for at most `graceMs`, then stops. The last to be stopped. */
  async stop(graceMs: number = DEFAULT_STOP_MS): Promise<void> {
    this.#pushToAll({ kind: 'refresh' });
    this.#stop.abort();
    const done = new AbortController();
    void this.#clock.sleep(graceMs, done.signal).then(() => this.#noMoreRetries.abort());
    if (this.#running !== null) await Promise.all([this.#running, ...this.#writers]);
    done.abort();
  }

  #hasRoomFor(namespace: string): boolean {
    if (this.#queued < MAX_QUEUE) return true;
    const own = this.#queues.get(namespace) ?? [];
    const longest = [...this.#queues.values()].reduce((a, b) => (b.length > a.length ? b : a), own);
    const newest = longest.findLastIndex(({ kind }) => kind === 'emit');
    if (longest === own || newest < 0) return false;
    longest.splice(newest, 1);
    this.#queued -= 1;
    this.counters.droppedFull += 1;
    return true;
  }

  #push(namespace: string, job: Job): void {
    const queue = this.#queues.get(namespace);
    if (queue !== undefined) {
      if (!queue.includes(job)) queue.push(job);
      return;
    }
    const jobs = [job];
    this.#queues.set(namespace, jobs);
    const writer = this.#work(namespace, jobs).finally(() => this.#writers.delete(writer));
    this.#writers.add(writer);
  }

  #pushToAll(job: Job): void {
    const known = [...this.#series.values()].map(({ namespace }) => namespace);
    for (const namespace of new Set([...known, ...this.#queues.keys()])) this.#push(namespace, job);
  }

  async #every(ms: number, job: Job): Promise<void> {
    const { signal } = this.#stop;
    for (;;) {
      await this.#clock.sleep(ms, signal);
      if (signal.aborted) return;
      this.#pushToAll(job);
    }
  }

  async #work(namespace: string, jobs: Job[]): Promise<void> {
    await this.#started.promise;
    for (let job = jobs.shift(); job !== undefined; job = jobs.shift())
      await this.#run(namespace, job);
    this.#queues.delete(namespace);
  }

  async #run(namespace: string, job: Job): Promise<void> {
    switch (job.kind) {
      case 'emit':
        this.#queued -= 1;
        return this.#record(job.input, job.at);
      case 'refresh':
        return this.#refresh(namespace);
      case 'finish':
        return this.#finish(namespace);
    }
  }

  async #record(input: EventInput, at: string): Promise<void> {
    const key = this.#keyOf(input);
    const known = this.#series.get(key);
    if (known !== undefined) {
      known.count += 1;
      known.lastAt = this.#clock.monoMs();
      known.lastObservedTime = at;
      if (known.count === 2) await this.#write(known);
      return;
    }
    if (!this.#spam.allows(JSON.stringify(input.regarding))) {
      this.counters.droppedSpam += 1;
      return;
    }
    const series = this.#startSeries(input, at);
    this.#series.set(key, series);
    dropOldest(this.#series, MAX_SERIES);
    await this.#write(series);
  }

  async #refresh(namespace: string): Promise<void> {
    for (const series of this.#series.values()) {
      if (series.namespace !== namespace) continue;
      if (series.count > Math.max(1, series.writtenCount)) await this.#write(series);
    }
  }

  /** Forgets what has been quiet, after writing its final count. */
  async #finish(namespace: string): Promise<void> {
    const before = this.#clock.monoMs() - FINISH_MS;
    for (const [key, series] of this.#series) {
      if (series.namespace !== namespace || series.lastAt > before) continue;
      if (series.count > Math.max(1, series.writtenCount)) await this.#write(series);
      this.#series.delete(key);
    }
  }

  #keyOf(input: EventInput): string {
    const { type, action, reason, regarding, related = null } = input;
    return JSON.stringify([type, action, reason, regarding, related]);
  }

  #startSeries(input: EventInput, at: string): Series {
    const { controller, instance } = this.#options;
    const { regarding, related } = input;
    const namespace = namespaceOf(input);
    this.#serial += 1;
    const suffix = `${this.#clock.wallMs().toString(16)}${this.#serial.toString(16).padStart(4, '0')}`;
    const name = `${nameStem(regarding.name)}.${suffix}`;
    const event = {
      apiVersion: apiVersionOf(BUILT_IN.events),
      kind: BUILT_IN.events.kind,
      metadata: { namespace, name },
      eventTime: at,
      type: input.type,
      reason: word(input.reason),
      action: word(input.action),
      note: eventNote(input.note, input.reason),
      regarding,
      ...(related === undefined ? {} : { related }),
      reportingController: controller,
      reportingInstance: word(instance),
    };
    const lastAt = this.#clock.monoMs();
    return { namespace, name, event, count: 1, writtenCount: 0, lastAt, lastObservedTime: at };
  }

  /** Writes the present state of a series, trying again while the server cannot be reached. */
  async #write(series: Series): Promise<void> {
    for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt += 1) {
      const count = series.count;
      try {
        await this.#send(series);
        series.writtenCount = count;
        this.counters.written += 1;
        return;
      } catch (error) {
        if (!this.#worthAnotherTry(error)) break;
      }
      if (this.#noMoreRetries.signal.aborted) break;
      const pause = RETRY_MS * (1 + this.#options.random() * RETRY_JITTER);
      await this.#clock.sleep(pause, this.#noMoreRetries.signal);
    }
    this.counters.failed += 1;
  }

  /** A refusal stays one; only what did not get an answer may do better. */
  #worthAnotherTry(error: unknown): boolean {
    if (!(error instanceof ApiError)) return false;
    return error.code === 0 || error.code === 429 || error.code >= 500;
  }

  async #send(series: Series): Promise<void> {
    if (series.writtenCount === 0) return this.#create(series);
    try {
      await this.#request({
        method: 'PATCH',
        path: objectPath(BUILT_IN.events, series),
        contentType: 'application/merge-patch+json',
        body: { series: this.#seriesField(series) },
      });
    } catch (error) {
      if (!isNotFound(error)) throw error;
      // Events expire; the series goes on in a new object.
      await this.#create(series);
    }
  }

  async #create(series: Series): Promise<void> {
    const field = series.count > 1 ? { series: this.#seriesField(series) } : {};
    try {
      await this.#request({
        method: 'POST',
        path: collectionPath(BUILT_IN.events, series.namespace),
        body: { ...series.event, ...field },
      });
    } catch (error) {
      // The name is ours alone: an earlier attempt arrived and its reply was lost.
      if (!isAlreadyExists(error)) throw error;
    }
  }

  #seriesField(series: Series): { count: number; lastObservedTime: string } {
    return { count: series.count, lastObservedTime: series.lastObservedTime };
  }

  async #request(request: ApiRequest): Promise<void> {
    const { transport, guard } = this.#options;
    const fence = guard?.();
    if (fence === null) {
      const message = 'not leading';
      throw new ApiError({ code: 0, reason: 'Fenced', message, sent: 'no' });
    }
    await transport.request({
      ...request,
      retries: 0,
      deadlineMs: fence?.writeDeadlineMs,
      signal: fence?.signal,
      beforeSend: fence === undefined ? undefined : () => fence.check(),
    });
  }
}

/** Where the Event is written. */
const namespaceOf = ({ regarding }: EventInput): string =>
  regarding.namespace === '' ? 'default' : regarding.namespace;

const word = (text: string): string => cutToBytes(escapeText(text), MAX_WORD_BYTES);

/** An object's name as the first part of an Event's name: some kinds allow what Events do not. */
const nameStem = (name: string): string =>
  name
    .toLowerCase()
    .replaceAll(/[^a-z0-9.-]/g, '-')
    .slice(0, 200)
    .replace(/^[^a-z0-9]+|[^a-z0-9]+$/g, '') || 'event';
