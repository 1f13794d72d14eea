// SPDX-License-Identifier: Apache-2.0
/**
 * One workload as a consumer of one destination. Times are those at which telemetry arrived, so neither a wrong
 * clock nor a Collector that catches up makes a message look old.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import { Backlog } from './backlog.ts';

/** A workload usually consumes a destination once it has done so in this many exports, over this long. */
const ESTABLISHED = { exports: 6, ms: 90_000 } as const;
/** Shorter waits are not remembered: exports alone cause them. */
const SHORT_WAIT_MS = 15_000;
const KEPT_WAITS = 8;
/** A wait is remembered for ten times its length, and for at least a day. */
const WAIT_MEMORY = { times: 10, leastMs: 86_400_000 } as const;
/** The counts behind the consumed share are halved when this many messages were published. */
const SHARE_MEMORY = 1_000;

/** What was published since a consumer last consumed. */
export interface Waiting {
  /** Messages, with the weights of sampled spans. */
  messages: number;
  spans: number;
  /** Exports in which they were reported, at most one a slice. */
  exports: number;
  readonly oldestMs: UnixMs;
  newestMs: UnixMs;
  readonly traceId: string;
}

/** A message, as its producer span reports it. */
export interface Message {
  /** Identity of that span. */
  readonly id: number;
  readonly weight: number;
  traceId(): string;
}

export class Subscription {
  /** `null`: nothing was published since it last consumed. */
  waiting: Waiting | null = null;
  consumedMs: UnixMs;
  /** When its own counter last reported on this destination, even that it consumed nothing. */
  countedMs: UnixMs = 0;
  /** Its consumer group, if its metrics name it. */
  group: string | null = null;
  /** From the messages whose producer span was recognised. */
  readonly backlog = new Backlog();
  /** How many of its messages were recognised; and of those, how many by the parent of its span. */
  recognised = 0;
  byParent = 0;
  /** When the last of them was published. */
  reachedMs: UnixMs = 0;
  /** How many of those each other workload consumed too. */
  readonly shared = new Map<string, number>();
  readonly #firstMs: UnixMs;
  #exports = 1;
  #published = 0;
  #consumed = 0;
  #waits: readonly { readonly ms: number; readonly untilMs: UnixMs }[] = [];

  constructor(nowMs: UnixMs) {
    this.#firstMs = nowMs;
    this.consumedMs = nowMs;
  }

  /** True once enough is known of how it consumes. */
  get isEstablished(): boolean {
    return (
      this.#exports >= ESTABLISHED.exports && this.consumedMs - this.#firstMs >= ESTABLISHED.ms
    );
  }

  /** Consumer spans for each producer span, up to 1. */
  get consumedShare(): number {
    return Math.min(1, this.#consumed / Math.max(1, this.#published));
  }

  /** The longest that messages usually wait. One outage is not usual, so this is the second longest wait. */
  usualWaitMs(nowMs: UnixMs): number {
    return this.#waits.filter(({ untilMs }) => untilMs > nowMs)[1]?.ms ?? 0;
  }

  /** Notes a published message. @param isConsumed its consumer span has arrived before it */
  publish({ weight, traceId }: Message, isConsumed: boolean, nowMs: UnixMs): void {
    this.#published += Number(isConsumed);
    if (isConsumed) return;
    this.waiting ??= {
      messages: 0,
      spans: 0,
      exports: 0,
      oldestMs: nowMs,
      newestMs: 0,
      traceId: traceId(),
    };
    const { waiting } = this;
    waiting.messages += weight;
    waiting.spans += 1;
    if (!isSameSlice(waiting.newestMs, nowMs)) waiting.exports += 1;
    waiting.newestMs = nowMs;
  }

  /** Notes consumed messages. @param podSinceMs start of the container that consumed them */
  consume(count: number, podSinceMs: UnixMs, nowMs: UnixMs): void {
    const { waiting } = this;
    if (waiting !== null) {
      const waitMs = waiting.newestMs - waiting.oldestMs;
      // A wait that a new container ended says nothing about a schedule.
      if (podSinceMs <= this.consumedMs) this.#remember(waitMs, nowMs);
      if (waitMs > SHORT_WAIT_MS && waiting.exports >= ESTABLISHED.exports) {
        this.backlog.samples.length = 0;
      }
      this.#published += waiting.spans;
      this.waiting = null;
    }
    this.#consumed += count;
    if (this.#published > SHARE_MEMORY) {
      this.#consumed = (this.#consumed * SHARE_MEMORY) / (2 * this.#published);
      this.#published = SHARE_MEMORY / 2;
    }
    if (!isSameSlice(this.consumedMs, nowMs)) this.#exports += 1;
    this.consumedMs = nowMs;
  }

  /** Notes how long a recognised message waited, and how many were published after it. */
  recognise(waitMs: number, messages: number, isParent: boolean, nowMs: UnixMs): void {
    this.recognised += 1;
    this.reachedMs = nowMs - waitMs;
    this.byParent += Number(isParent);
    this.backlog.add({ atMs: nowMs, messages, waitMs });
    // A consumer on a schedule may be in its first run, with no pause seen yet.
    if (!this.isEstablished) this.#remember(waitMs, nowMs);
  }

  #remember(ms: number, nowMs: UnixMs): void {
    if (ms <= SHORT_WAIT_MS) return;
    const wait = { ms, untilMs: nowMs + Math.max(WAIT_MEMORY.leastMs, WAIT_MEMORY.times * ms) };
    // What it does from the start is usual at once.
    this.#waits = [...this.#waits, wait, ...(this.isEstablished ? [] : [wait])]
      .filter(({ untilMs }) => untilMs > nowMs)
      .sort((a, b) => b.ms - a.ms)
      .slice(0, KEPT_WAITS);
  }
}

/** Returns whether two times lie in the same slice. */
export const isSameSlice = (aMs: UnixMs, bMs: UnixMs): boolean =>
  Math.floor(aMs / SLICE_MS) === Math.floor(bMs / SLICE_MS);
