// SPDX-License-Identifier: Apache-2.0
/** Follows whether messages get finished in one part of a queue: a topic, a partition, or a queue that has neither. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { QueuePart } from '../../base/domain/telemetry/queue.ts';

export interface PartSample extends QueuePart {
  readonly atMs: UnixMs;
  /** Includes those that the consumer holds, or a new pod that only prefetches some would seem to work. */
  readonly messages: number;
  /** Nothing waits for the consumer: the part is empty or paused. */
  readonly isFree: boolean;
  readonly isGone?: true;
}

/** The scrapes since the last sign that a message was finished. */
interface Standstill {
  readonly sinceMs: UnixMs;
  /** The last scrape before the length began to rise. What lay there before may be a marker that nobody reads. */
  readonly base: PartSample;
  /** The scrapes since `base`, and those in which the length rose. */
  readonly scrapes: number;
  readonly rises: number;
}

const standstillAt = (base: PartSample, sinceMs = base.atMs): Standstill => ({
  sinceMs,
  base,
  scrapes: 1,
  rises: 0,
});

export class Progress {
  newest: PartSample;
  standstill: Standstill;
  /** It has had waiting messages ever since it was first seen, and has finished none. */
  hasAlwaysStood: boolean;
  /** It last finished messages between two scrapes, and those had arrived after `arrivedMs`. */
  finished = { afterMs: 0, atMs: 0, arrivedMs: 0 };
  /** It is a topic that the consumer no longer subscribes to. A finished message refutes that. */
  isLeft = false;
  /** All messages that arrived until `#clearedMs` are finished. Next it is checked for those of `#mark`. */
  #clearedMs: UnixMs;
  #mark: PartSample;

  constructor(first: PartSample) {
    [this.newest, this.#mark, this.#clearedMs] = [first, first, first.atMs];
    this.standstill = standstillAt(first);
    this.hasAlwaysStood = !first.isFree;
  }

  /** @param previousMs the scrape of the queue before this one; if the part missed it, the time between is unknown */
  add(now: PartSample, previousMs: UnixMs | undefined): this {
    const { newest: before, standstill } = this;
    const follows = before.atMs === previousMs;
    const hasFinished =
      follows && (now.messages < before.messages || (now.done ?? 0) > (before.done ?? Infinity));
    if (hasFinished) {
      this.finished = { afterMs: before.atMs, atMs: now.atMs, arrivedMs: this.#clearedMs };
      [this.hasAlwaysStood, this.isLeft] = [false, false];
    }
    const rises = standstill.rises + Number(now.messages > before.messages);
    if (!follows || hasFinished || before.isFree || now.isFree) this.standstill = standstillAt(now);
    else if (rises === 0) this.standstill = standstillAt(now, standstill.sinceMs);
    else this.standstill = { ...standstill, scrapes: standstill.scrapes + 1, rises };
    const { atMs, done = 0, messages } = this.#mark;
    if (!follows || now.isFree) [this.#clearedMs, this.#mark] = [now.atMs, now];
    else if ((now.done ?? Infinity) >= done + messages) [this.#clearedMs, this.#mark] = [atMs, now];
    this.newest = now;
    return this;
  }
}
