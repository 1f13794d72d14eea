// SPDX-License-Identifier: Apache-2.0
/**
 * Memory readings from metrics.k8s.io, a source that is independent of telemetry. They are kept as series, to expose a
 * forged history even if it ends at the true value.
 */

import { containerKey } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  BUSY_CORES,
  type CpuReading,
  type ResourceReading,
} from '../../base/domain/telemetry/telemetry.ts';
import { SampleColumn } from './sample-column.ts';

export type ResourceSample = Pick<ResourceReading, 'timeMs' | 'bytes'>;

export interface ResourceMetrics {
  /** Samples with fromMs <= time <= toMs, oldest first. */
  series(
    podUid: string,
    container: string,
    range: { fromMs: UnixMs; toMs: UnixMs },
  ): readonly ResourceSample[];
  /** The last reading. */
  cpu?(podUid: string, container: string): CpuReading | undefined;
}

/** Samples kept per container. */
const CAPACITY = 96;
/** The newest samples are not thinned. They are more than half, so the median interval stays that of the source. */
const UNTHINNED = 50;

/** Finds the older sample whose removal leaves the smallest gap for its age; never the first. */
const indexToThin = (series: SampleColumn, nowMs: UnixMs, unthinned: number): number => {
  let found = 1;
  let least = Number.POSITIVE_INFINITY;
  for (let index = 1; index < series.length - unthinned; index += 1) {
    const gap = (nowMs - series.time(index - 1)) / (nowMs - series.time(index + 1));
    if (gap >= least) continue;
    least = gap;
    found = index;
  }
  return found;
};

const samplesOf = (series: SampleColumn): ResourceSample[] =>
  Array.from({ length: series.length }, (_, index) => ({
    timeMs: series.time(index),
    bytes: series.value(index),
  }));

/** So many leave a sample in the older half of every window, from minutes to weeks. */
export const SAVED_READINGS = 32;
const SAVED_EVERY_MS = 120_000;

/** The few readings of one container that go into the checkpoint, with which the next process confirms its leak. */
export class ReadingHistory extends SampleColumn {
  constructor(samples: readonly ResourceSample[] = []) {
    super(SAVED_READINGS, false);
    for (const each of samples) this.add(each);
  }

  add({ timeMs, bytes }: ResourceSample): void {
    if (this.length > 0 && timeMs < this.time(this.length - 1) + SAVED_EVERY_MS) return;
    if (this.isFull) this.drop(indexToThin(this, timeMs, 1));
    this.insert(this.length, timeMs, bytes);
  }

  samples(): readonly ResourceSample[] {
    return samplesOf(this);
  }
}

/**
 * Keeps the readings of every known container in bounded memory. Older readings are further apart, so that windows of
 * minutes and of weeks both have samples over most of their length.
 */
export class ResourceMetricsStore implements ResourceMetrics {
  readonly #series = new Map<string, SampleColumn>();
  readonly #cpu = new Map<string, CpuReading>();

  add(readings: readonly ResourceReading[]): void {
    for (const { podUid, container, timeMs, bytes, cores } of readings) {
      const key = containerKey(podUid, container);
      const series = this.#series.get(key) ?? new SampleColumn(CAPACITY, false);
      if (cores !== undefined) this.#addCpu(key, { podUid, container, timeMs, cores });
      // A reading that is not newer than the last is a repeat.
      if (series.length > 0 && timeMs <= series.time(series.length - 1)) continue;
      if (series.isFull) series.drop(indexToThin(series, timeMs, UNTHINNED));
      series.insert(series.length, timeMs, bytes);
      this.#series.set(key, series);
    }
  }

  #addCpu(key: string, reading: CpuReading): void {
    const [{ timeMs, cores = 0 }, last] = [reading, this.#cpu.get(key)];
    if (timeMs > (last?.timeMs ?? -Infinity))
      this.#cpu.set(key, {
        ...reading,
        busyMs: cores >= BUSY_CORES ? timeMs : (last?.busyMs ?? 0),
      });
  }

  cpu(podUid: string, container: string): CpuReading | undefined {
    return this.#cpu.get(containerKey(podUid, container));
  }

  /** Drops the pods that are no longer known. */
  retain(isKnown: (podUid: string) => boolean): void {
    for (const key of this.#series.keys()) {
      if (isKnown(key.slice(0, key.indexOf('/')))) continue;
      this.#series.delete(key);
      this.#cpu.delete(key);
    }
  }

  series(
    podUid: string,
    container: string,
    range: { fromMs: UnixMs; toMs: UnixMs },
  ): readonly ResourceSample[] {
    const series = this.#series.get(containerKey(podUid, container));
    if (series === undefined) return [];
    return samplesOf(series).filter(({ timeMs }) => timeMs >= range.fromMs && timeMs <= range.toMs);
  }
}
