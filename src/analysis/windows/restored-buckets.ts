// SPDX-License-Identifier: Apache-2.0
/**
 * A container's memory history from the checkpoint. A slow leak takes days to show, and a daily peak takes a day to be
 * recognized. Detectors read these buckets in front of the live ones, until those fill the window.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BucketSeries, GaugeView } from '../core/gauge-view.ts';

/** History alone is no evidence of what the container does now. */
export const MIN_LIVE_SAMPLES = 3;
const COLUMNS = ['count', 'min', 'p30', 'median', 'max'] as const;
const UNIT_BYTES = 16_384;
/** The quantity under which the counts of requests are saved. */
export const REQUESTS = 'requests';

export interface RequestBuckets {
  readonly startMs: UnixMs;
  readonly stepMs: number;
  readonly count: Float64Array;
}

/** One window as plain data. Each value is the integer difference from the previous one; `null` is a gap. */
export interface SavedBuckets {
  readonly quantity: string;
  readonly startMs: UnixMs;
  readonly stepMs: number;
  readonly columns: readonly (readonly (number | null)[])[];
}

const unitOf = (column: number): number => (column === 0 ? 1 : UNIT_BYTES);

const differencesOf = (columns: readonly ArrayLike<number>[]): SavedBuckets['columns'] =>
  columns.map((values, column) => {
    let before = 0;
    return Array.from(values, (value) => {
      if (!Number.isFinite(value)) return null;
      const difference = Math.round(value / unitOf(column)) - before;
      before += difference;
      return difference;
    });
  });

/** Leaves out the newest bucket, which is not complete. */
export const saveBuckets = (
  quantity: string,
  series: BucketSeries | RequestBuckets,
): SavedBuckets => {
  const columns = 'min' in series ? COLUMNS.map((name) => series[name]) : [series.count];
  const differences = differencesOf(columns.map((values) => values.subarray(0, -1)));
  return { quantity, startMs: series.startMs, stepMs: series.stepMs, columns: differences };
};

interface RestoredWindow extends Omit<SavedBuckets, 'columns'> {
  readonly columns: readonly Float32Array[];
}

const windowOf = ({ columns, ...rest }: SavedBuckets): RestoredWindow => ({
  ...rest,
  columns: columns.map((differences, column) => {
    let value = 0;
    return Float32Array.from(differences, (difference) => {
      value += difference ?? 0;
      return difference === null ? Number.NaN : value * unitOf(column);
    });
  }),
});

/** The restored windows of one container run. */
export class RestoredBuckets {
  /** By quantity and resolution. */
  readonly #windows: Map<string, RestoredWindow>;
  /** After this time, all restored buckets are outside their windows. */
  readonly untilMs: UnixMs;

  constructor(saved: readonly SavedBuckets[], windows: ReadonlyMap<number, number>) {
    const wanted = saved.filter(({ stepMs }) => windows.has(stepMs));
    this.#windows = new Map(
      wanted.map((each) => [`${each.quantity} ${each.stepMs}`, windowOf(each)]),
    );
    const endOf = ({ startMs, stepMs, columns }: SavedBuckets): UnixMs =>
      startMs + stepMs * ((columns[0]?.length ?? 0) + (windows.get(stepMs) ?? 0));
    this.untilMs = Math.max(0, ...wanted.map(endOf));
  }

  /** Returns the windows of some quantities as they were restored. */
  saved(isWanted: (quantity: string) => boolean): readonly SavedBuckets[] {
    return [...this.#windows.values()]
      .filter(({ quantity }) => isWanted(quantity))
      .map((each) => ({ ...each, columns: differencesOf(each.columns) }));
  }

  /** Returns the median of the finest bucket that has samples of a time; `null`: none has. */
  at(quantity: string, timeMs: UnixMs): number | null {
    const medians = [...this.#windows.values()]
      .filter((each) => each.quantity === quantity)
      .sort((a, b) => a.stepMs - b.stepMs)
      .map(
        ({ startMs, stepMs, columns }) =>
          columns[COLUMNS.indexOf('median')]?.[Math.floor((timeMs - startMs) / stepMs)],
      );
    return medians.find(Number.isFinite) ?? null;
  }

  gauge(quantity: string, live: GaugeView, spec: WindowSpec): GaugeView {
    const { buckets } = live;
    const columns = COLUMNS.map((name) => buckets[name]);
    const joined = this.#join(quantity, buckets.startMs, columns, spec);
    if (joined === null || live.samples < MIN_LIVE_SAMPLES) return live;
    const [counts, min, p30, median, max] = joined.columns;
    if (!counts || !min || !p30 || !median || !max) return live;
    const count = counts.map((each) => each || 0);
    return {
      ...live,
      buckets: {
        ...buckets,
        startMs: joined.startMs,
        length: count.length,
        count,
        min,
        p30,
        median,
        max,
      },
      samples: count.reduce((sum, each) => sum + each, 0),
    };
  }

  requests(live: RequestBuckets | null, spec: WindowSpec): RequestBuckets | null {
    const stepMs = spec.resolutionMs;
    const restored = this.#windows.get(`${REQUESTS} ${stepMs}`);
    if (restored === undefined) return live;
    // Without its requests, memory that follows the load would look like a leak.
    if (live === null)
      return {
        stepMs,
        startMs: restored.startMs,
        count: Float64Array.from(restored.columns[0] ?? []),
      };
    // This process has counted only a part of its first bucket.
    const joined = this.#join(REQUESTS, live.startMs, [live.count.with(0, Number.NaN)], spec);
    return joined?.columns[0]
      ? { stepMs, startMs: joined.startMs, count: joined.columns[0] }
      : live;
  }

  /** `null`: no restored bucket is inside the window. */
  #join(
    quantity: string,
    liveMs: UnixMs,
    live: readonly ArrayLike<number>[],
    { resolutionMs, windowBuckets }: WindowSpec,
  ): { readonly startMs: UnixMs; readonly columns: readonly Float64Array[] } | null {
    const restored = this.#windows.get(`${quantity} ${resolutionMs}`);
    if (restored === undefined) return null;
    const reach = Math.floor((liveMs - restored.startMs) / resolutionMs);
    const added = Math.min(reach, windowBuckets - (live[0]?.length ?? 0));
    if (added <= 0 || reach - added >= (restored.columns[0]?.length ?? 0)) return null;
    const columns = live.map((values, column) => {
      const all = new Float64Array(added + values.length).fill(Number.NaN);
      all.set(restored.columns[column]?.subarray(reach - added, reach) ?? []);
      all.set(values, added);
      return all;
    });
    return { startMs: liveMs - added * resolutionMs, columns };
  }
}
