// SPDX-License-Identifier: Apache-2.0
/**
 * The destinations of one namespace, and the workloads that consume them. A consumer is matched to a destination by
 * name or by a few tracked messages: a RabbitMQ exchange or an SNS topic is consumed under another name.
 */
import { dropOldest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { GroupLag } from './group-lag.ts';
import { isSameSlice, type Message, Subscription } from './subscription.ts';

/** Limits for one namespace. The last four apply to each destination, or to each source of a consumer. */
export const QUEUE_LIMITS = {
  queues: 128,
  sources: 256,
  /** Consumer spans that wait for their producer span. */
  early: 256,
  trackedMessages: 128,
  consumers: 16,
  groups: 16,
  aliases: 8,
} as const;
/** Messages to track in one slice, for each destination and each source. */
const TRACKED_PER_SLICE = 4;
/** The newest tracked messages are never evicted: their consumer spans are still on the way. */
const RECENT_TRACKED = 32;
/** When the table is full, a destination without a regular consumer is evicted after this long without a message. */
const IDLE_MS = 60_000;
/** Longer than the pause of a daily job. */
const FORGET_MS = 3 * 86_400_000;

interface TrackedMessage {
  readonly id: number;
  readonly queue: Queue;
  readonly atMs: UnixMs;
  /** Messages published to the queue up to and including this one. */
  readonly position: number;
  readonly consumers: string[];
}

class SliceQuota {
  #atMs: UnixMs = 0;
  #taken = 0;

  take(nowMs: UnixMs): boolean {
    if (!isSameSlice(this.#atMs, nowMs)) this.#taken = 0;
    this.#atMs = nowMs;
    this.#taken += 1;
    return this.#taken <= TRACKED_PER_SLICE;
  }
}

export class Queue {
  readonly name: string;
  /** By the uid of the workload. */
  readonly subscriptions = new Map<string, Subscription>();
  /** By the name of the consumer group. */
  readonly lags = new Map<string, GroupLag>();
  readonly quota = new SliceQuota();
  /** Oldest first. */
  readonly trackedMessages: TrackedMessage[] = [];
  published = 0;
  usedMs: UnixMs = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** Index of the tracked message to evict. They stay spread over time, so a consumer far behind still meets some. */
  indexToEvict(): number {
    const timesMs = this.trackedMessages.map(({ atMs }) => atMs);
    const [oldestMs = 0] = timesMs;
    if ([...this.subscriptions.values()].every(({ reachedMs }) => reachedMs > oldestMs)) return 0;
    const gapsMs = timesMs.slice(2, -RECENT_TRACKED).map((atMs, at) => atMs - (timesMs[at] ?? 0));
    return 1 + gapsMs.indexOf(Math.min(...gapsMs));
  }
}

/** A name under which one workload consumes. */
export interface Source {
  readonly workloadUid: string;
  /** The destinations that its messages were published to. */
  readonly names: Set<string>;
  readonly quota: SliceQuota;
  usedMs: UnixMs;
}

export class NamespaceQueues {
  readonly queues = new Map<string, Queue>();
  readonly #sources = new Map<string, Source>();
  readonly #trackedById = new Map<number, TrackedMessage>();
  readonly #early = new Map<number, { readonly source: Source; readonly isParent: boolean }[]>();
  readonly #drop: () => void;
  #evictedMs: UnixMs = 0;

  /** @param drop counts an entry that is dropped because of a limit */
  constructor(drop: () => void) {
    this.#drop = drop;
  }

  publish(name: string, message: Message, nowMs: UnixMs): void {
    const { id, weight } = message;
    const queue = this.#queue(name, nowMs);
    if (queue === undefined) return;
    queue.published += weight;
    const early = this.#early.get(id) ?? [];
    this.#early.delete(id);
    if (early.length > 0 || queue.quota.take(nowMs)) {
      const tracked = this.#track({
        id,
        queue,
        atMs: nowMs,
        position: queue.published,
        consumers: [],
      });
      for (const { source, isParent } of early) this.#match(tracked, source, isParent, nowMs);
    }
    for (const [uid, each] of queue.subscriptions) {
      each.publish(
        message,
        early.some(({ source }) => source.workloadUid === uid),
        nowMs,
      );
    }
  }

  /** Finds or creates a source; `undefined` if the limit is reached. */
  source(workloadUid: string, name: string, nowMs: UnixMs): Source | undefined {
    const key = `${workloadUid}/${name}`;
    const source = this.#sources.get(key) ?? {
      workloadUid,
      names: new Set([name]),
      quota: new SliceQuota(),
      usedMs: nowMs,
    };
    source.usedMs = nowMs;
    if (this.#sources.has(key)) return source;
    if (!this.#hasCapacity(this.#sources, QUEUE_LIMITS.sources, nowMs)) return undefined;
    this.#sources.set(key, source);
    return source;
  }

  /** Records the producer span that a consumer span has as its parent, or links to. */
  trace(source: Source, id: number, isParent: boolean, nowMs: UnixMs): void {
    const tracked = this.#trackedById.get(id);
    if (tracked !== undefined) this.#match(tracked, source, isParent, nowMs);
    else if (source.quota.take(nowMs)) {
      const others = (this.#early.get(id) ?? []).slice(1 - QUEUE_LIMITS.consumers);
      this.#early.set(id, [...others, { source, isParent }]);
      dropOldest(this.#early, QUEUE_LIMITS.early);
    }
  }

  /** The subscriptions that a source's messages count towards. */
  subscriptionsOf({ workloadUid, names }: Source, nowMs: UnixMs): readonly Subscription[] {
    return [...names].flatMap((name) => {
      const queue = this.#queue(name, nowMs);
      return (queue && this.#subscription(queue, workloadUid, nowMs)) ?? [];
    });
  }

  /** Finds or creates the lag of a consumer group; `undefined` if a limit is reached. */
  lag(name: string, group: string, nowMs: UnixMs): GroupLag | undefined {
    const queue = this.#queue(name, nowMs);
    return queue && this.#entry(queue.lags, group, QUEUE_LIMITS.groups, () => new GroupLag());
  }

  /** Drops consumers and consumer groups that are gone, and entries that were not used for days. */
  expire(isPresent: (workloadUid: string) => boolean, nowMs: UnixMs): void {
    for (const queue of this.queues.values()) {
      for (const [uid, { consumedMs }] of queue.subscriptions) {
        if (isPresent(uid) && nowMs - consumedMs <= FORGET_MS) continue;
        queue.subscriptions.delete(uid);
        for (const { shared } of queue.subscriptions.values()) shared.delete(uid);
      }
      for (const [group, lag] of queue.lags) {
        if (nowMs - lag.reportedMs > 10 * IDLE_MS) queue.lags.delete(group);
      }
    }
    this.#evict(FORGET_MS, nowMs);
  }

  #match(tracked: TrackedMessage, source: Source, isParent: boolean, nowMs: UnixMs): void {
    const { queue, consumers } = tracked;
    const { workloadUid, names } = source;
    if (names.size < QUEUE_LIMITS.aliases) names.add(queue.name);
    const own = names.has(queue.name) && this.#subscription(queue, workloadUid, nowMs);
    // The age of a redelivered message is not time spent waiting.
    if (!own || consumers.includes(workloadUid)) return;
    own.recognise(nowMs - tracked.atMs, queue.published - tracked.position, isParent, nowMs);
    for (const uid of consumers) {
      const other = queue.subscriptions.get(uid);
      if (other === undefined) continue;
      const shared = (own.shared.get(uid) ?? 0) + 1;
      own.shared.set(uid, shared);
      other.shared.set(workloadUid, shared);
    }
    consumers.push(workloadUid);
  }

  #track(tracked: TrackedMessage): TrackedMessage {
    const { queue } = tracked;
    this.#trackedById.set(tracked.id, tracked);
    if (queue.trackedMessages.push(tracked) > QUEUE_LIMITS.trackedMessages) {
      for (const { id } of queue.trackedMessages.splice(queue.indexToEvict(), 1))
        this.#trackedById.delete(id);
    }
    return tracked;
  }

  #subscription(queue: Queue, workloadUid: string, nowMs: UnixMs): Subscription | undefined {
    const make = (): Subscription => new Subscription(nowMs);
    return this.#entry(queue.subscriptions, workloadUid, QUEUE_LIMITS.consumers, make);
  }

  #entry<T>(map: Map<string, T>, key: string, limit: number, make: () => T): T | undefined {
    if (!map.has(key) && map.size < limit) map.set(key, make());
    if (!map.has(key)) this.#drop();
    return map.get(key);
  }

  #queue(name: string, nowMs: UnixMs): Queue | undefined {
    const queue = this.queues.get(name) ?? new Queue(name);
    if (!this.queues.has(name)) {
      if (!this.#hasCapacity(this.queues, QUEUE_LIMITS.queues, nowMs)) return undefined;
      this.queues.set(name, queue);
    }
    queue.usedMs = nowMs;
    return queue;
  }

  #hasCapacity(map: ReadonlyMap<string, unknown>, limit: number, nowMs: UnixMs): boolean {
    if (map.size >= limit && !isSameSlice(this.#evictedMs, nowMs)) this.#evict(IDLE_MS, nowMs);
    if (map.size >= limit) this.#drop();
    return map.size < limit;
  }

  /** Temporary destinations, such as reply queues, never displace one with a regular consumer. */
  #evict(idleMs: number, nowMs: UnixMs): void {
    this.#evictedMs = nowMs;
    for (const [name, { usedMs, subscriptions, trackedMessages }] of this.queues) {
      const isConsumed = [...subscriptions.values()].some(({ isEstablished }) => isEstablished);
      if (isConsumed || nowMs - usedMs <= idleMs) continue;
      for (const { id } of trackedMessages) this.#trackedById.delete(id);
      this.queues.delete(name);
    }
    for (const [key, { usedMs, names }] of this.#sources) {
      for (const name of [...names].slice(1)) if (!this.queues.has(name)) names.delete(name);
      const isNeeded = [...names].some((name) => this.queues.has(name));
      if (!isNeeded && nowMs - usedMs > idleMs) this.#sources.delete(key);
    }
  }
}
