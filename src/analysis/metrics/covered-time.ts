// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';

/** Gaps that are remembered; an older one cannot be filled any more. */
const MAX_SPANS = 4;

/**
 * The time that the increments of one series cover, each part of it once: several processes may count
 * into one series, and reports may come in any order.
 */
export class CoveredTime {
  /** Spans that do not touch, oldest first. */
  #spans: (readonly [from: UnixMs, to: UnixMs])[] = [];

  /** Adds a span. @returns how much of it was not covered before */
  add(from: UnixMs, to: UnixMs): number {
    let added = Math.max(0, to - from);
    let [start, end] = [from, to];
    const apart = this.#spans.filter(([left, right]) => {
      if (right < from || left > to) return true;
      added -= Math.max(0, Math.min(right, to) - Math.max(left, from));
      start = Math.min(start, left);
      end = Math.max(end, right);
      return false;
    });
    const at = apart.findLastIndex(([left]) => left < start) + 1;
    apart.splice(at, 0, [start, end]);
    this.#spans = apart.slice(-MAX_SPANS);
    return added;
  }
}
