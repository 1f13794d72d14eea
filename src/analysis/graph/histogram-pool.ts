// SPDX-License-Identifier: Apache-2.0

import { hex } from '../../base/domain/runtime/hash-value.ts';
import type { SpanRows } from '../../base/domain/telemetry/telemetry.ts';
import { BUCKETS, bucketOf } from '../histograms/log-linear.ts';

const FIRST_PAGES = 64;
/** 32-bit words of one exemplar: trace id and span id. */
const ID_WORDS = 6;

export interface PageExemplars {
  /** Duration of {@link slowest} in nanoseconds. */
  readonly slowestNs: number;
  /** Trace id and span id in hex. */
  readonly slowest: readonly [traceId: string, spanId: string];
  readonly error: readonly [traceId: string, spanId: string] | null;
}

/**
 * A pool of histograms in one block of memory. Each page covers one time bucket and has a slow and a failed span as
 * exemplars. When the pool is full the oldest page is reused: its quantiles are lost, but counts and sums are stored
 * elsewhere and remain.
 */
export class HistogramPool {
  readonly #maxPages: number;
  #weights = new Float32Array(FIRST_PAGES * BUCKETS);
  /** Owner of each page, plus one; 0: none. */
  #owners = new Uint32Array(FIRST_PAGES);
  #slowestNs = new Float64Array(FIRST_PAGES);
  #exemplars = new Uint32Array(FIRST_PAGES * 2 * ID_WORDS);
  #pages = FIRST_PAGES;
  #next = 0;
  #taken = 0;

  /** @param maxPages a power of two, at least 64 */
  constructor(maxPages: number) {
    this.#maxPages = maxPages;
  }

  static maxBytes(maxPages: number): number {
    return maxPages * (BUCKETS * 4 + 4 + 8 + 2 * ID_WORDS * 4);
  }

  /** Pages that were reused while they may still have been needed. */
  get recycled(): number {
    return Math.max(0, this.#taken - this.#maxPages);
  }

  /** Allocates an empty histogram. @returns its page */
  take(owner: number): number {
    if (this.#next === this.#pages) {
      if (this.#pages < this.#maxPages) this.#grow();
      else this.#next = 0;
    }
    const page = this.#next;
    this.#next += 1;
    this.#taken += 1;
    this.#owners[page] = owner + 1;
    this.#slowestNs[page] = -1;
    this.#weights.fill(0, page * BUCKETS, (page + 1) * BUCKETS);
    this.#exemplars.fill(0, page * 2 * ID_WORDS, (page + 1) * 2 * ID_WORDS);
    return page;
  }

  /** False once the page has been reused. */
  isHeld(page: number, owner: number): boolean {
    return this.#owners[page] === owner + 1;
  }

  add(page: number, durationNs: number, weight: number): void {
    const at = page * BUCKETS + bucketOf(durationNs);
    this.#weights[at] = this.#weights[at]! + weight;
  }

  /** Keeps a span as an exemplar if it is the slowest so far, or the latest that failed. */
  offerExemplar(page: number, spans: SpanRows, row: number, isError: boolean): void {
    const durationNs = spans.durationNs[row]!;
    if (durationNs > this.#slowestNs[page]!) {
      this.#slowestNs[page] = durationNs;
      this.#keepIds(page * 2 * ID_WORDS, spans, row);
    }
    if (isError) this.#keepIds((page * 2 + 1) * ID_WORDS, spans, row);
  }

  /** @param into {@link BUCKETS} weights, to which those of the page are added */
  addTo(page: number, into: Float64Array): void {
    const first = page * BUCKETS;
    for (let bucket = 0; bucket < BUCKETS; bucket += 1) {
      into[bucket] = into[bucket]! + this.#weights[first + bucket]!;
    }
  }

  /** `null`: the page has none. */
  exemplars(page: number): PageExemplars | null {
    const slowestNs = this.#slowestNs[page]!;
    if (slowestNs < 0) return null;
    const first = page * 2 * ID_WORDS;
    const ids = (at: number): readonly [string, string] => [
      hex(this.#exemplars, at, 4),
      hex(this.#exemplars, at + 4, 2),
    ];
    const error = ids(first + ID_WORDS);
    const hasError = !/^0*$/.test(error[1]);
    return { slowestNs, slowest: ids(first), error: hasError ? error : null };
  }

  #keepIds(at: number, spans: SpanRows, row: number): void {
    for (let word = 0; word < 4; word += 1) {
      this.#exemplars[at + word] = spans.traceId[row * 4 + word]!;
    }
    this.#exemplars[at + 4] = spans.spanId[row * 2]!;
    this.#exemplars[at + 5] = spans.spanId[row * 2 + 1]!;
  }

  #grow(): void {
    const pages = Math.min(this.#maxPages, this.#pages * 2);
    const weights = new Float32Array(pages * BUCKETS);
    weights.set(this.#weights);
    this.#weights = weights;
    const owners = new Uint32Array(pages);
    owners.set(this.#owners);
    this.#owners = owners;
    const slowestNs = new Float64Array(pages);
    slowestNs.set(this.#slowestNs);
    this.#slowestNs = slowestNs;
    const exemplars = new Uint32Array(pages * 2 * ID_WORDS);
    exemplars.set(this.#exemplars);
    this.#exemplars = exemplars;
    this.#pages = pages;
  }
}
