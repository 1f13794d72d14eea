// SPDX-License-Identifier: Apache-2.0
/**
 * The independent witness: what metrics.k8s.io said of each container, kept as a series so that a
 * forged history that ends at the true value is still found out.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import { containerKey } from '../../base/domain/entity.ts';
import type { ResourceReading } from '../../base/domain/telemetry.ts';
import { SampleColumn } from './sample-column.ts';

/** One reading of one container's memory. */
export type ResourceSample = Pick<ResourceReading, 'timeMs' | 'bytes'>;

/** Reads the series of one container. */
export interface ResourceMetrics {
  /** Samples with fromMs <= time <= toMs, oldest first. */
  series(
    podUid: string,
    container: string,
    range: { fromMs: UnixMs; toMs: UnixMs },
  ): readonly ResourceSample[];
}

/** Samples kept per container. */
const CAPACITY = 96;
/** The newest are all kept. They are more than half, so the median distance stays that of the source. */
const UNTHINNED = 50;

/** Finds the older sample that leaves the smallest hole for its age; never the first. */
const leastMissed = (series: SampleColumn, nowMs: UnixMs): number => {
  let found = 1;
  let least = Number.POSITIVE_INFINITY;
  for (let index = 1; index < CAPACITY - UNTHINNED; index += 1) {
    const hole = (nowMs - series.time(index - 1)) / (nowMs - series.time(index + 1));
    if (hole >= least) continue;
    least = hole;
    found = index;
  }
  return found;
};

/**
 * Keeps the readings of every known container. The older they are, the further apart: a window of minutes and
 * one of weeks both find samples over most of their length, in bounded memory.
 */
export class ResourceMetricsStore implements ResourceMetrics {
  readonly #series = new Map<string, SampleColumn>();

  /** Takes one poll in. */
  add(readings: readonly ResourceReading[]): void {
    for (const { podUid, container, timeMs, bytes } of readings) {
      const key = containerKey(podUid, container);
      const series = this.#series.get(key) ?? new SampleColumn(CAPACITY, false);
      // What is not newer than the last is a repetition.
      if (series.length > 0 && timeMs <= series.time(series.length - 1)) continue;
      if (series.isFull) series.drop(leastMissed(series, timeMs));
      series.insert(series.length, timeMs, bytes);
      this.#series.set(key, series);
    }
  }

  /** Forgets the pods that are not known any more. */
  retain(isKnown: (podUid: string) => boolean): void {
    for (const key of this.#series.keys()) {
      if (!isKnown(key.slice(0, key.indexOf('/')))) this.#series.delete(key);
    }
  }

  series(
    podUid: string,
    container: string,
    range: { fromMs: UnixMs; toMs: UnixMs },
  ): readonly ResourceSample[] {
    const series = this.#series.get(containerKey(podUid, container));
    if (series === undefined) return [];
    return Array.from({ length: series.length }, (_, index) => ({
      timeMs: series.time(index),
      bytes: series.value(index),
    })).filter(({ timeMs }) => timeMs >= range.fromMs && timeMs <= range.toMs);
  }
}
