// SPDX-License-Identifier: Apache-2.0
/** The backlog of a Kafka consumer group, from the lag and the offsets that the broker reports. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { Backlog, type BacklogSample } from './backlog.ts';

const MAX_PARTITIONS = 256;
/** A partition that is missing from the reports for this long is gone. */
const STALE_MS = 180_000;
/** The points of one report may be split over several requests. */
const SETTLE_MS = 2_000;

/** The partition field that each broker metric sets. */
export const LAG_METRICS: ReadonlyMap<string, 'lag' | 'offset'> = new Map([
  ['kafka.consumer_group.lag', 'lag'],
  ['kafka.consumer_group.offset', 'offset'],
] as const);

interface Partition {
  lag: number;
  offset: number | null;
  atMs: UnixMs;
}

/** One group on one topic. */
export class GroupLag {
  readonly #partitions = new Map<string, Partition>();
  readonly #backlog = new Backlog<BacklogSample & { readonly end: number }>();
  /** Arrival of the newest point. */
  reportedMs: UnixMs = 0;
  /** The newest point is not yet part of a sample. */
  #isPending = false;

  /** Returns false if the point was dropped because of the partition limit. */
  take(partition: string, field: 'lag' | 'offset', value: number, nowMs: UnixMs): boolean {
    this.#settle(nowMs);
    const known = this.#partitions.get(partition) ?? { lag: 0, offset: null, atMs: nowMs };
    if (!this.#partitions.has(partition) && this.#partitions.size >= MAX_PARTITIONS) return false;
    this.#partitions.set(partition, { ...known, [field]: Math.max(0, value), atMs: nowMs });
    this.reportedMs = nowMs;
    this.#isPending = true;
    return true;
  }

  /** Oldest first; empty if the reports have stopped. Without offsets the age is unknown, and `waitMs` is 0. */
  samples(nowMs: UnixMs): readonly BacklogSample[] {
    this.#settle(nowMs);
    const { samples } = this.#backlog;
    return nowMs - (samples.at(-1)?.atMs ?? 0) <= STALE_MS ? samples : [];
  }

  #settle(nowMs: UnixMs): void {
    const atMs = this.reportedMs;
    if (!this.#isPending || Math.abs(nowMs - atMs) < SETTLE_MS) return;
    this.#isPending = false;
    let [messages, consumed] = [0, 0];
    for (const [name, partition] of this.#partitions) {
      if (atMs - partition.atMs > STALE_MS) this.#partitions.delete(name);
      else {
        messages += partition.lag;
        consumed += partition.offset ?? Number.NaN;
      }
    }
    // The oldest waiting message existed when the end of the topic was first seen beyond the present offset.
    const publishedMs = this.#backlog.samples.find(({ end }) => end > consumed)?.atMs ?? atMs;
    this.#backlog.add({ atMs, messages, waitMs: atMs - publishedMs, end: consumed + messages });
  }
}
