// SPDX-License-Identifier: Apache-2.0
import type { Distribution } from '../../base/domain/telemetry/metrics.ts';
import { OPEN_BUCKETS, type WindowSpec } from '../core/bucket-frame.ts';
import { isMergeable, merge } from '../histograms/distribution.ts';

/** How many distributions that cannot be merged one time bucket keeps side by side. */
const MAX_PARTS = 3;
/** Approximate size of a distribution without its buckets. */
const BASE_BYTES = 160;

interface Cell {
  parts: Distribution[];
  /** The time over which the values were measured. */
  coveredMs: number;
}

const bytesOf = ({ buckets }: Distribution): number => {
  if (buckets === null) return BASE_BYTES;
  if (buckets.kind === 'explicit') return BASE_BYTES + 8 * buckets.counts.length;
  return BASE_BYTES + 8 * (buckets.positive.counts.length + buckets.negative.counts.length);
};

const bytesOfCell = (cell: Cell | undefined): number =>
  cell === undefined ? 0 : cell.parts.reduce((sum, part) => sum + bytesOf(part), BASE_BYTES);

/** The distributions of one series by time. Empty time buckets take no memory. */
export class DistributionRing {
  readonly #stepMs: number;
  readonly #buckets: number;
  readonly #cells = new Map<number, Cell>();
  #newest = Number.NEGATIVE_INFINITY;
  #bytes = 0;

  constructor(spec: WindowSpec) {
    this.#stepMs = spec.resolutionMs;
    this.#buckets = spec.windowBuckets;
  }

  /** Approximate. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a point at this time would be accepted. */
  admits(timeMs: number): boolean {
    return Math.floor(timeMs / this.#stepMs) > this.#newest - OPEN_BUCKETS;
  }

  /** Adds what was measured in the time up to `timeMs`. */
  add(timeMs: number, distribution: Distribution, coveredMs: number): void {
    const bucket = Math.floor(timeMs / this.#stepMs);
    if (bucket > this.#newest) {
      this.#newest = bucket;
      this.dropBefore(bucket - this.#buckets + 1);
    }
    const cell = this.#cells.get(bucket) ?? { parts: [], coveredMs: 0 };
    const before = this.#cells.has(bucket) ? bytesOfCell(cell) : 0;
    cell.coveredMs += coveredMs;
    const index = cell.parts.findIndex((part) => isMergeable(part, distribution));
    if (index >= 0) cell.parts[index] = merge(cell.parts[index]!, distribution);
    else if (cell.parts.length < MAX_PARTS) cell.parts.push(distribution);
    else cell.parts[0] = merge(cell.parts[0]!, distribution);
    this.#cells.set(bucket, cell);
    this.#bytes += bytesOfCell(cell) - before;
  }

  /** The distributions whose times end in (fromMs, toMs], by whole buckets, and the time they cover. */
  between(
    fromMs: number,
    toMs: number,
  ): { readonly parts: Distribution[]; readonly coveredMs: number } {
    const parts: Distribution[] = [];
    let coveredMs = 0;
    const first = Math.floor(fromMs / this.#stepMs);
    const last = Math.floor(toMs / this.#stepMs);
    for (const [bucket, cell] of this.#cells) {
      if (bucket < first || bucket > last) continue;
      parts.push(...cell.parts);
      coveredMs += cell.coveredMs;
    }
    return { parts, coveredMs };
  }

  dropBefore(first: number): void {
    for (const [bucket, cell] of this.#cells) {
      if (bucket >= first) continue;
      this.#bytes -= bytesOfCell(cell);
      this.#cells.delete(bucket);
    }
  }

  /** Drops everything before a new container run, by whole buckets. */
  beginRun(startMs: number): void {
    this.dropBefore(Math.floor(startMs / this.#stepMs) + 1);
  }
}
