// SPDX-License-Identifier: Apache-2.0
/**
 * The destinations of one namespace, and the workloads that consume them. A consumer is tied to a destination by its
 * name, or by a few remembered messages: a RabbitMQ exchange or an SNS topic is consumed under another name.
 */
import { dropOldest } from '../../base/domain/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/clock.ts';
import { GroupLag } from './group-lag.ts';
import { isSameSlice, type Message, Subscription } from './subscription.ts';

/** What one namespace may hold. The last four are for each destination, or each source of a consumer. */
export const QUEUE_LIMITS = {
  queues: 128,
  sources: 256,
  /** Consumer spans that wait for their producer span. */
  early: 256,
  marks: 128,
  consumers: 16,
  groups: 16,
  aliases: 8,
} as const;
/** Messages that are remembered of each destination and each source in a slice. */
const MARKS_A_SLICE = 4;
/** The newest marks are never thinned out: their consumer spans are still on the way. */
const RECENT_MARKS = 32;
/** A destination without a usual consumer gives its room to another after this long without a message. */
const IDLE_MS = 60_000;
/** Longer than the pause of a daily job. */
const FORGET_MS = 3 * 86_400_000;

/** A remembered message. */
interface Mark {
  readonly id: number;
  readonly queue: Queue;
  readonly atMs: UnixMs;
  /** Messages that had been published with it. */
  readonly position: number;
  readonly consumers: string[];
}

/** Lets a few through in each slice. */
class Ration {
  #atMs: UnixMs = 0;
  #taken = 0;

  take(nowMs: UnixMs): boolean {
    if (!isSameSlice(this.#atMs, nowMs)) this.#taken = 0;
    this.#atMs = nowMs;
    this.#taken += 1;
    return this.#taken <= MARKS_A_SLICE;
  }
}

/** One destination. */
export class Queue {
  readonly name: string;
  /** By the uid of the workload. */
  readonly subscriptions = new Map<string, Subscription>();
  /** By the name of the consumer group. */
  readonly lags = new Map<string, GroupLag>();
  readonly ration = new Ration();
  /** Oldest first. */
  readonly marks: Mark[] = [];
  published = 0;
  usedMs: UnixMs = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** Returns the index of the mark that is needed least. A consumer that is far behind must still meet some. */
  spareMark(): number {
    const timesMs = this.marks.map(({ atMs }) => atMs);
    const [oldestMs = 0] = timesMs;
    if ([...this.subscriptions.values()].every(({ reachedMs }) => reachedMs > oldestMs)) return 0;
    const gapsMs = timesMs.slice(2, -RECENT_MARKS).map((atMs, at) => atMs - (timesMs[at] ?? 0));
    return 1 + gapsMs.indexOf(Math.min(...gapsMs));
  }
}

/** A name under which one workload consumes. */
export interface Source {
  readonly workloadUid: string;
  /** The destinations that its messages were published to. */
  readonly names: Set<string>;
  readonly ration: Ration;
  usedMs: UnixMs;
}

export class NamespaceQueues {
  readonly queues = new Map<string, Queue>();
  readonly #sources = new Map<string, Source>();
  readonly #marks = new Map<number, Mark>();
  readonly #early = new Map<number, { readonly source: Source; readonly isParent: boolean }[]>();
  readonly #drop: () => void;
  #evictedMs: UnixMs = 0;

  /** @param drop counts what finds no room */
  constructor(drop: () => void) {
    this.#drop = drop;
  }

  /** Notes a message that was published. */
  publish(name: string, message: Message, nowMs: UnixMs): void {
    const { id, weight } = message;
    const queue = this.#queue(name, nowMs);
    if (queue === undefined) return;
    queue.published += weight;
    const early = this.#early.get(id) ?? [];
    this.#early.delete(id);
    if (early.length > 0 || queue.ration.take(nowMs)) {
      const mark = this.#mark({ id, queue, atMs: nowMs, position: queue.published, consumers: [] });
      for (const { source, isParent } of early) this.#match(mark, source, isParent, nowMs);
    }
    for (const [uid, each] of queue.subscriptions) {
      each.publish(
        message,
        early.some(({ source }) => source.workloadUid === uid),
        nowMs,
      );
    }
  }

  /** Finds or makes the source that a workload consumes under a name; `undefined`: there is no room. */
  source(workloadUid: string, name: string, nowMs: UnixMs): Source | undefined {
    const key = `${workloadUid}/${name}`;
    const source = this.#sources.get(key) ?? {
      workloadUid,
      names: new Set([name]),
      ration: new Ration(),
      usedMs: nowMs,
    };
    source.usedMs = nowMs;
    if (this.#sources.has(key)) return source;
    if (!this.#hasRoom(this.#sources, QUEUE_LIMITS.sources, nowMs)) return undefined;
    this.#sources.set(key, source);
    return source;
  }

  /** Notes the producer span that a consumer span has as its parent, or links to. */
  trace(source: Source, id: number, isParent: boolean, nowMs: UnixMs): void {
    const mark = this.#marks.get(id);
    if (mark !== undefined) this.#match(mark, source, isParent, nowMs);
    else if (source.ration.take(nowMs)) {
      const others = (this.#early.get(id) ?? []).slice(1 - QUEUE_LIMITS.consumers);
      this.#early.set(id, [...others, { source, isParent }]);
      dropOldest(this.#early, QUEUE_LIMITS.early);
    }
  }

  /** Returns the subscriptions that the messages of a source count for. */
  subscriptionsOf({ workloadUid, names }: Source, nowMs: UnixMs): readonly Subscription[] {
    return [...names].flatMap((name) => {
      const queue = this.#queue(name, nowMs);
      return (queue && this.#subscription(queue, workloadUid, nowMs)) ?? [];
    });
  }

  /** Finds or makes the lag of a consumer group; `undefined`: there is no room. */
  lag(name: string, group: string, nowMs: UnixMs): GroupLag | undefined {
    const queue = this.#queue(name, nowMs);
    return queue && this.#entry(queue.lags, group, QUEUE_LIMITS.groups, () => new GroupLag());
  }

  /** Forgets consumers and consumer groups that are gone, and what was not used for days. */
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

  #match(mark: Mark, source: Source, isParent: boolean, nowMs: UnixMs): void {
    const { queue, consumers } = mark;
    const { workloadUid, names } = source;
    if (names.size < QUEUE_LIMITS.aliases) names.add(queue.name);
    const own = names.has(queue.name) && this.#subscription(queue, workloadUid, nowMs);
    // A message that is delivered again did not wait all that time.
    if (!own || consumers.includes(workloadUid)) return;
    own.recognise(nowMs - mark.atMs, queue.published - mark.position, isParent, nowMs);
    for (const uid of consumers) {
      const other = queue.subscriptions.get(uid);
      if (other === undefined) continue;
      const shared = (own.shared.get(uid) ?? 0) + 1;
      own.shared.set(uid, shared);
      other.shared.set(workloadUid, shared);
    }
    consumers.push(workloadUid);
  }

  #mark(mark: Mark): Mark {
    const { queue } = mark;
    this.#marks.set(mark.id, mark);
    if (queue.marks.push(mark) > QUEUE_LIMITS.marks) {
      for (const { id } of queue.marks.splice(queue.spareMark(), 1)) this.#marks.delete(id);
    }
    return mark;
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
      if (!this.#hasRoom(this.queues, QUEUE_LIMITS.queues, nowMs)) return undefined;
      this.queues.set(name, queue);
    }
    queue.usedMs = nowMs;
    return queue;
  }

  #hasRoom(map: ReadonlyMap<string, unknown>, limit: number, nowMs: UnixMs): boolean {
    if (map.size >= limit && !isSameSlice(this.#evictedMs, nowMs)) this.#evict(IDLE_MS, nowMs);
    if (map.size >= limit) this.#drop();
    return map.size < limit;
  }

  /** Temporary destinations, such as reply queues, never displace one with a usual consumer. */
  #evict(idleMs: number, nowMs: UnixMs): void {
    this.#evictedMs = nowMs;
    for (const [name, { usedMs, subscriptions, marks }] of this.queues) {
      const isConsumed = [...subscriptions.values()].some(({ isEstablished }) => isEstablished);
      if (isConsumed || nowMs - usedMs <= idleMs) continue;
      for (const { id } of marks) this.#marks.delete(id);
      this.queues.delete(name);
    }
    for (const [key, { usedMs, names }] of this.#sources) {
      for (const name of [...names].slice(1)) if (!this.queues.has(name)) names.delete(name);
      const isNeeded = [...names].some((name) => this.queues.has(name));
      if (!isNeeded && nowMs - usedMs > idleMs) this.#sources.delete(key);
    }
  }
}
