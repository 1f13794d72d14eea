// SPDX-License-Identifier: Apache-2.0
/** Follows the heap that survives garbage collection. The working set cannot show it: a runtime keeps the pages that it has used once. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import { EVEN, MIN_T_STATISTIC, type Pace } from './pace.ts';
import { SPARE_SHARE } from './urgency.ts';

/** Each scale keeps `points` points, and passes the lowest of every `merged` on to the next coarser scale. */
const SCALE = { count: 6, points: 16, merged: 4 };
const MIN_POINTS = 6;
const STALE_MS = 180_000;
/** At this fraction of the ceiling a runtime does little but collect. */
const FULL = 0.9;
/** Below this fraction, growth may be a warm-up. V8 lets garbage fill half of what is free, so its threshold is higher. */
const HIGH = { collected: 0.6, withGarbage: 0.75 };

interface HeapPoint {
  readonly timeMs: UnixMs;
  readonly bytes: number;
  /** The highest of all earlier samples. */
  readonly highBytes: number;
}

/** The heap of one container run, from minutes to days, in bounded memory. */
export class LiveHeap {
  readonly #scales: { readonly points: HeapPoint[]; added: number }[] = [];
  readonly #ceilingBytes: number;
  readonly #includesGarbage: boolean;
  #newest: HeapPoint = { timeMs: 0, bytes: 0, highBytes: 0 };

  constructor(ceilingBytes: number, includesGarbage: boolean) {
    this.#ceilingBytes = ceilingBytes;
    this.#includesGarbage = includesGarbage;
  }

  /** Adds a sample, unless it is the previous one again. */
  add(timeMs: UnixMs, bytes: number): void {
    const before = this.#newest;
    if (timeMs <= before.timeMs) return;
    this.#newest = { timeMs, bytes, highBytes: Math.max(before.highBytes, before.bytes) };
    if (!this.#includesGarbage || bytes < before.bytes) this.#keep(this.#newest, 0);
  }

  /** Returns the growth that fills the heap within `withinMs`; `null` if there is none, or it is uncertain. */
  fillsWithin(withinMs: number, nowMs: UnixMs): Pace | null {
    const { timeMs, bytes } = this.#newest;
    const high = this.#includesGarbage ? HIGH.withGarbage : HIGH.collected;
    if (bytes < high * this.#ceilingBytes || nowMs - timeMs > STALE_MS) return null;
    for (const { points } of this.#scales) {
      if (points.length < MIN_POINTS) break;
      const x = Float64Array.from(points, (each) => each.timeMs - timeMs);
      const y = Float64Array.from(points, (each) => each.bytes);
      const { slope, slopeError, intercept } = fitLine(x, y);
      const half = x.length >> 1;
      const slower = Math.min(fitLine(x, y, 0, half).slope, fitLine(x, y, half).slope);
      if (!(slope > MIN_T_STATISTIC * slopeError && slower > EVEN * slope)) continue;
      const floorBytes = Math.min(intercept, bytes);
      const leftBytes = Math.max(0, FULL * this.#ceilingBytes - floorBytes);
      const isNear = leftBytes < Math.max(slope * withinMs, SPARE_SHARE * this.#ceilingBytes);
      // A rise to a level that the heap has had before may be garbage in the old generation.
      const isNew = floorBytes > Math.max(high * this.#ceilingBytes, points[0]?.highBytes ?? 0);
      if (!(isNear && isNew)) continue;
      const fromMs = timeMs + at(x, 0);
      return { bytesPerMs: slope, fromMs, floorBytes, points: x.length, leftMs: leftBytes / slope };
    }
    return null;
  }

  #keep(point: HeapPoint, index: number): void {
    const scale = this.#scales[index] ?? { points: [], added: 0 };
    this.#scales[index] = scale;
    if (scale.points.push(point) > SCALE.points) scale.points.shift();
    scale.added += 1;
    if (scale.added % SCALE.merged > 0 || index + 1 === SCALE.count) return;
    const lowest = scale.points.slice(-SCALE.merged).reduce((a, b) => (a.bytes < b.bytes ? a : b));
    this.#keep(lowest, index + 1);
  }
}
