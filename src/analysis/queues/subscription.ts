// SPDX-License-Identifier: Apache-2.0
/**
 * One workload as a consumer of one destination. All times are arrival times of telemetry, so neither a wrong clock nor
 * a Collector that catches up makes a message look old.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import { Backlog } from './backlog.ts';
import { SHORT_WAIT_MS, UsualWait } from './usual-wait.ts';

/** A workload is a regular consumer once it has consumed in this many exports, over this long. */
const ESTABLISHED = { exports: 6, ms: 90_000 } as const;
/** The counts behind the consumed share are halved when this many messages were published. */
const SHARE_MEMORY = 1_000;

/** What was published since a consumer last consumed. */
export interface Waiting {
  /** Messages, with the weights of sampled spans. */
  messages: number;
  spans: number;
  /** Exports that reported these messages, counting at most one per slice. */
  exports: number;
  readonly oldestMs: UnixMs;
  newestMs: UnixMs;
  readonly traceId: string;
}

/** A message, as its producer span reports it. */
export interface Message {
  /** Hash of the producer span's id and trace id. */
  readonly id: number;
  readonly weight: number;
  traceId(): string;
}

export class Subscription {
  /** `null` if nothing was published since the workload last consumed. */
  waiting: Waiting | null = null;
  consumedMs: UnixMs;
  /** When the workload's own counter last reported on this destination, even a count of zero. */
  countedMs: UnixMs = 0;
  /** Its consumer group, if its metrics name it. */
  group: string | null = null;
  /** From the messages whose producer span was recognised. */
  readonly backlog = new Backlog();
  /** Messages matched to their producer span, and how many of those through the parent span instead of a link. */
  recognised = 0;
  byParent = 0;
  /** When the last matched message was published. */
  reachedMs: UnixMs = 0;
  /** By workload uid: how many of the matched messages that workload consumed too. */
  readonly shared = new Map<string, number>();
  readonly #firstMs: UnixMs;
  #exports = 1;
  #published = 0;
  #consumed = 0;
  readonly #usual = new UsualWait();

  constructor(nowMs: UnixMs) {
    this.#firstMs = nowMs;
    this.consumedMs = nowMs;
  }

  get isEstablished(): boolean {
    return (
      this.#exports >= ESTABLISHED.exports && this.consumedMs - this.#firstMs >= ESTABLISHED.ms
    );
  }

  /** Consumer spans for each producer span, up to 1. */
  get consumedShare(): number {
    return Math.min(1, this.#consumed / Math.max(1, this.#published));
  }

  usualWaitMs(nowMs: UnixMs): number {
    return this.#usual.ms(nowMs);
  }

  /** @param isConsumed the consumer span arrived before this producer span */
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

  /** @param podSinceMs start of the container that consumed the messages */
  consume(count: number, podSinceMs: UnixMs, nowMs: UnixMs): void {
    const { waiting } = this;
    if (waiting !== null) {
      const waitMs = waiting.newestMs - waiting.oldestMs;
      // A wait that ended with a new container is not evidence of a schedule.
      if (podSinceMs <= this.consumedMs) this.#usual.add(waitMs, nowMs, !this.isEstablished);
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

  /** Records how long a matched message waited, and how many messages were published after it. */
  recognise(waitMs: number, messages: number, isParent: boolean, nowMs: UnixMs): void {
    this.recognised += 1;
    this.reachedMs = nowMs - waitMs;
    this.byParent += Number(isParent);
    this.backlog.add({ atMs: nowMs, messages, waitMs });
    // A consumer on a schedule may be in its first run, with no pause seen yet.
    if (!this.isEstablished) this.#usual.add(waitMs, nowMs, true);
  }
}

export const isSameSlice = (aMs: UnixMs, bMs: UnixMs): boolean =>
  Math.floor(aMs / SLICE_MS) === Math.floor(bMs / SLICE_MS);
