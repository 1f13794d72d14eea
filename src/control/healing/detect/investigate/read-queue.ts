// SPDX-License-Identifier: Apache-2.0
/**
 * A cache whose reads run in the background. `ask` returns the last result at once, and queues a read if that result
 * is too old. The queue limits how many reads run and how often, in total and for each namespace.
 */

import type { Clock, MonoMs } from '../../../../base/domain/runtime/clock.ts';
import { isRead, type Read } from './reader.ts';

interface Limit {
  readonly atOnce: number;
  readonly burst: number;
  readonly perSecond: number;
}

export interface ReadLimits {
  readonly all: Limit;
  readonly namespace: Limit;
}

/** Once the cache has `all` entries, only a namespace with fewer than `assured` gets more. */
const MAX_ENTRIES = { all: 4_096, assured: 48 } as const;
/** An entry that nobody has asked for in this time is forgotten. */
const UNUSED_MS = 60_000;
/** The kubelet has no log for a moment while it replaces a container. */
const FIRST_RETRY_MS = 5_000;

const MAX_DOUBLINGS = 6;

const backOffMs = (failures: number): number =>
  FIRST_RETRY_MS * 2 ** Math.min(MAX_DOUBLINGS, failures - 1);

/** A token bucket with a limit on concurrent reads. */
class Allowance {
  running = 0;
  readonly #limit: Limit;
  #tokens = 0;
  #atMs = -Infinity;

  constructor(limit: Limit) {
    this.#limit = limit;
  }

  /** Refills the bucket for the time that has passed, and returns whether a read may start. */
  allowsRead(nowMs: MonoMs): boolean {
    const { atOnce, burst, perSecond } = this.#limit;
    this.#tokens = Math.min(burst, this.#tokens + (perSecond * (nowMs - this.#atMs)) / 1_000);
    this.#atMs = nowMs;
    return this.running < atOnce && this.#tokens >= 1;
  }

  get isLow(): boolean {
    return this.#tokens < this.#limit.burst / 2;
  }

  take(): void {
    this.#tokens -= 1;
    this.running += 1;
  }
}

interface Entry {
  read: () => Promise<Read<object>>;
  value: Read<object>;
  askedMs: MonoMs;
  /** When it was last read; `Infinity` while it is being read, so that it is never due then. */
  readMs: MonoMs;
  failures: number;
}

/** The cache entries and queued reads of one namespace. */
interface Tenant {
  readonly allowance: Allowance;
  readonly entries: Map<string, Entry>;
  readonly due: Set<Entry>;
  /** The sequence number of its last read. The namespace with the lowest goes next. */
  turn: number;
}

/**
 * Returns whether a namespace waits for a first read, and so for a diagnosis. Such a namespace is served first. One
 * with many entries does not count, or it could keep that priority by flooding the queue.
 */
const hasNewFault = ({ entries, due }: Tenant): boolean =>
  entries.size <= MAX_ENTRIES.assured && [...due].some(({ value }) => value === 'Pending');

export class ReadQueue {
  readonly #clock: Pick<Clock, 'monoMs'>;
  readonly #limits: ReadLimits;
  readonly #onDone: (namespace: string) => void;
  readonly #allowance: Allowance;
  readonly #tenants = new Map<string, Tenant>();
  #size = 0;
  #turn = 0;

  /** @param onDone called when a namespace has no read left; must not throw */
  constructor(
    clock: Pick<Clock, 'monoMs'>,
    limits: ReadLimits,
    onDone: (namespace: string) => void,
  ) {
    this.#clock = clock;
    this.#limits = limits;
    this.#onDone = onDone;
    this.#allowance = new Allowance(limits.all);
  }

  /** Returns the last result, and queues the read if that is too old. */
  ask<T extends object>(
    namespace: string,
    key: string,
    maxAgeMs: number,
    read: () => Promise<Read<T>>,
  ): Read<T> {
    const nowMs = this.#clock.monoMs();
    const tenant = this.#tenants.getOrInsertComputed(namespace, () => ({
      allowance: new Allowance(this.#limits.namespace),
      entries: new Map(),
      due: new Set(),
      turn: 0,
    }));
    let entry = tenant.entries.get(key);
    if (entry === undefined) {
      // The cache is full. Nothing is queued, and the caller will ask again.
      if (this.#size >= MAX_ENTRIES.all && tenant.entries.size >= MAX_ENTRIES.assured)
        return 'Pending';
      entry = { read, value: 'Pending', askedMs: nowMs, readMs: -Infinity, failures: 0 };
      tenant.entries.set(key, entry);
      this.#size += 1;
    }
    entry.read = read;
    entry.askedMs = nowMs;
    const waitMs = entry.failures > 0 ? backOffMs(entry.failures) : maxAgeMs;
    if (nowMs - entry.readMs >= waitMs) tenant.due.add(entry);
    return entry.value as Read<T>;
  }

  /** Starts as many reads as the limits allow. Namespaces take turns, and half of the burst is kept for new faults. */
  start(): void {
    const nowMs = this.#clock.monoMs();
    while (this.#allowance.allowsRead(nowMs)) {
      const [next] = [...this.#tenants]
        .filter(([, { due, allowance }]) => due.size > 0 && allowance.allowsRead(nowMs))
        .filter(([, each]) => !this.#allowance.isLow || hasNewFault(each))
        .sort(([, a], [, b]) => Number(hasNewFault(b)) - Number(hasNewFault(a)) || a.turn - b.turn);
      if (next === undefined) return;
      void this.#read(...next);
    }
  }

  /** Forgets what is no longer asked for. */
  prune(): void {
    const oldestMs = this.#clock.monoMs() - UNUSED_MS;
    for (const [namespace, { entries, due, allowance }] of this.#tenants) {
      for (const [key, entry] of entries) {
        if (entry.askedMs >= oldestMs) continue;
        entries.delete(key);
        due.delete(entry);
        this.#size -= 1;
      }
      if (entries.size + allowance.running === 0) this.#tenants.delete(namespace);
    }
  }

  async #read(namespace: string, tenant: Tenant): Promise<void> {
    const { due, allowance } = tenant;
    // An entry that has never been read goes first, so that a new fault does not wait behind the rereads of old ones.
    const entry = ([...due].find(({ value }) => value === 'Pending') ??
      due.values().next().value) as Entry;
    due.delete(entry);
    entry.readMs = Infinity;
    this.#turn += 1;
    tenant.turn = this.#turn;
    for (const each of [allowance, this.#allowance]) each.take();
    const value = await entry.read().catch(() => 'Failed' as const);
    for (const each of [allowance, this.#allowance]) each.running -= 1;
    entry.failures = isRead(value) ? 0 : entry.failures + 1;
    // A single failure does not erase the last result.
    const keepsLastResult = entry.failures === 1 && isRead(entry.value);
    if (!keepsLastResult) entry.value = value;
    entry.readMs = this.#clock.monoMs();
    if (due.size + allowance.running === 0) this.#onDone(namespace);
    this.start();
  }
}
