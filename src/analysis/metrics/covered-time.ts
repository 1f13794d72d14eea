// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** How many intervals are remembered. An older gap can no longer be filled. */
const MAX_SPANS = 4;

/**
 * The time that the increments of one series cover, without double counting: several processes may write to one series,
 * and reports may arrive in any order.
 */
export class CoveredTime {
  /** Disjoint intervals, oldest first. */
  #spans: (readonly [from: UnixMs, to: UnixMs])[] = [];

  /** Returns how much of the interval was not covered before. */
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
