// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../domain/clock.ts';

const BUCKET_MS = 5_000;

/** Sums of the last minutes, in buckets of five seconds. */
export class Recent {
  readonly #sums: Float32Array;
  #newest = 0;

  constructor(keptMs: number) {
    this.#sums = new Float32Array(keptMs / BUCKET_MS + 1);
  }

  /** Adds a value; one that is older than all that is kept is ignored. */
  add(timeMs: UnixMs, value = 1): void {
    const sums = this.#sums;
    const bucket = Math.floor(timeMs / BUCKET_MS);
    for (let each = Math.max(this.#newest, bucket - sums.length) + 1; each <= bucket; each += 1)
      sums[each % sums.length] = 0;
    this.#newest = Math.max(this.#newest, bucket);
    const slot = bucket % sums.length;
    if (bucket > this.#newest - sums.length) sums[slot] = (sums[slot] ?? 0) + value;
  }

  /** Adds up the buckets after that of `fromMs`, up to and including that of `toMs`. */
  sum(fromMs: UnixMs, toMs: UnixMs): number {
    const sums = this.#sums;
    const first = Math.max(Math.floor(fromMs / BUCKET_MS), this.#newest - sums.length) + 1;
    const last = Math.min(Math.floor(toMs / BUCKET_MS), this.#newest);
    let sum = 0;
    for (let bucket = first; bucket <= last; bucket += 1) sum += sums[bucket % sums.length] ?? 0;
    return sum;
  }
}
