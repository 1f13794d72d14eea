// SPDX-License-Identifier: Apache-2.0
/** Finished requests by the second. Each sender is read up to its own last export, by its own clock. */

import type { EndedRequests, QueueSample } from '../../base/domain/actions/scaling.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { Ring } from '../core/ring.ts';
import type { Span } from '../core/span.ts';

const SECOND_MS = 1_000;
export const KEPT_MS = 120_000;
/** SDKs export spans every five seconds, so a pod that is silent for longer has finished nothing. */
const EXPORT_MS = 6_000;
const [SERVED, FAILED, SECONDS, CALL_SECONDS, REPORTED] = [0, 1, 2, 3, 4];

/** What one program of a pod has reported through one source. */
export class Reports {
  readonly ring = new Ring({ stepMs: SECOND_MS, buckets: 32, columns: 5 });
  heardMs: UnixMs = Number.NEGATIVE_INFINITY;
  /** The time that its last export covers. */
  #fromMs: UnixMs = 0;
  #toMs: UnixMs = 0;
  /** The end of the export before it, and when two exports last covered the same time. */
  #previousMs: UnixMs = 0;
  #overlappedMs: UnixMs = Number.NEGATIVE_INFINITY;

  addSpan(span: Span, as: 'request' | 'call', nowMs: UnixMs): void {
    const { ring } = this;
    const { endMs, weight } = span;
    this.#cover(endMs, endMs, nowMs);
    const at = ring.open(endMs);
    const seconds = (weight * span.durationNs) / 1e9;
    if (as === 'call') {
      ring.addAt(at, seconds, CALL_SECONDS);
      return;
    }
    ring.addAt(at, 1, REPORTED);
    ring.addAt(at, weight, span.isFailed ? FAILED : SERVED);
    if (!span.isFailed) ring.addAt(at, seconds, SECONDS);
  }

  addPoint(fromMs: UnixMs, toMs: UnixMs, row: readonly number[], nowMs: UnixMs): void {
    this.#cover(fromMs, toMs, nowMs);
    this.ring.spread(fromMs, toMs, row);
  }

  #cover(fromMs: UnixMs, toMs: UnixMs, nowMs: UnixMs): void {
    if (nowMs - this.heardMs > SECOND_MS || nowMs < this.heardMs) {
      // Its clock was set back, or an earlier timestamp was wrong.
      if (this.ring.isTooOld(toMs + KEPT_MS)) this.ring.clear();
      this.#previousMs = this.#toMs;
      [this.heardMs, this.#fromMs, this.#toMs] = [nowMs, fromMs, toMs];
    }
    if (fromMs < this.#previousMs - SECOND_MS) this.#overlappedMs = nowMs;
    this.#fromMs = Math.min(this.#fromMs, fromMs);
    this.#toMs = Math.max(this.#toMs, toMs);
  }

  get delayMs(): number {
    return Math.max(this.heardMs, this.#toMs) - this.#fromMs;
  }

  /** The end of the last second that is complete. */
  completeMs(nowMs: UnixMs): UnixMs {
    const silentMs = nowMs - this.heardMs - Math.max(EXPORT_MS, 1.5 * (this.#toMs - this.#fromMs));
    // Preforked workers export in turn. All of them have done so since the last one's export began.
    const isInTurn = Math.abs(this.heardMs - this.#overlappedMs) < 2 * EXPORT_MS;
    const endMs = isInTurn ? this.#fromMs : this.#toMs;
    return Math.floor((endMs + Math.max(0, silentMs)) / SECOND_MS) * SECOND_MS;
  }
}

export type Sample = Omit<QueueSample, 'active' | 'isProxied' | 'callers'>;

/** The rows of a histogram's point, for {@link Reports.addPoint}. */
export const requestsRow = (count: number, seconds: number, isFailed: boolean): number[] =>
  isFailed ? [0, count, 0, 0, count] : [count, 0, seconds, 0, count];
export const callsRow = (seconds: number): number[] => [0, 0, 0, seconds, 0];

export const sampleOf = (
  all: readonly Reports[],
  seconds: number,
  nowMs: UnixMs,
): Sample | undefined => {
  const heard = all.filter(({ heardMs }) => nowMs - heardMs < KEPT_MS);
  const delayMs = heard.map((each) => each.delayMs).sort((a, b) => a - b)[heard.length >> 1];
  if (delayMs === undefined) return undefined;
  const lengthMs = seconds * SECOND_MS;
  const read = (each: Reports, column: number, agoMs: number): number => {
    const toMs = each.completeMs(nowMs) - agoMs;
    return each.ring.sumOverlapping(toMs - lengthMs, toMs, column);
  };
  const sum = (column: number, agoMs: number): number =>
    heard.reduce((total, each) => total + read(each, column, agoMs), 0);
  const busiest = heard
    .map((each) => Math.min(read(each, SECONDS, 0), read(each, SECONDS, lengthMs)) / seconds)
    .reduce((most, each) => Math.max(most, each));
  const ended = (agoMs: number): EndedRequests => ({
    served: sum(SERVED, agoMs),
    failed: sum(FAILED, agoMs),
    seconds: sum(SECONDS, agoMs),
    callSeconds: sum(CALL_SECONDS, agoMs),
  });
  const newest = ended(0);
  const weight = Math.max(1, (newest.served + newest.failed) / Math.max(1, sum(REPORTED, 0)));
  return {
    newest,
    previous: ended(lengthMs),
    seconds,
    weight,
    busiest,
    delaySeconds: delayMs / SECOND_MS,
  };
};
