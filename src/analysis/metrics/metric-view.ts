// SPDX-License-Identifier: Apache-2.0
/**
 * Queries on the metric store. Every result is either known, or says why it is not. Gaps are never filled, and silence
 * is not zero: only a counter that a sender omits from an export is.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Distribution } from '../../base/domain/telemetry/metrics.ts';
import type { EntityKey } from './entity.ts';
import type { MetricStore } from './metric-store.ts';
import type { TimedValue } from './number-ring.ts';
import type { Increment, StoredSeries } from './stored-series.ts';

/**
 * - `absent`: never reported by this entity, or long ago.
 * - `stale`: silent for more than three times its interval.
 * - `closed`: the sender has marked the series as having no value.
 * - `gap`: no point around that time, only earlier or later.
 * - `contested`: two senders contradict each other, so neither is trusted.
 */
export type UnknownReason = 'absent' | 'stale' | 'closed' | 'gap' | 'contested';

export type MetricResult<Answer> =
  ({ readonly known: true } & Answer) | { readonly known: false; readonly reason: UnknownReason };

/** Selects the series of an entity that have at least these attributes. */
export interface Selector {
  readonly entity: EntityKey;
  readonly quantity: string;
  readonly attributes?: Readonly<Record<string, string>>;
}

/** The period (fromMs, toMs], rounded to whole buckets of the store. */
export interface MetricWindow {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
}

export interface Rate {
  readonly count: number;
  /** Over the covered time, including idle time, and not over the length of the window. */
  readonly perSecond: number;
  readonly coveredMs: number;
  /** The number of matching series, and how many of them are silent at the end of the window. */
  readonly series: number;
  readonly silent: number;
}

/** What an entity reports of one quantity. */
export interface Presence {
  readonly quantity: string;
  readonly series: number;
  readonly newestMs: UnixMs;
  /** The observed interval of the series that reported last. */
  readonly intervalMs: number;
  readonly isFresh: boolean;
}

const unknown = (reason: UnknownReason): { known: false; reason: UnknownReason } => ({
  known: false,
  reason,
});

const matches = (series: StoredSeries, wanted: Readonly<Record<string, string>>): boolean => {
  const own = new Map(series.attributes);
  return Object.entries(wanted).every(([key, value]) => own.get(key) === value);
};

/** Why all of the series are unknown at a time: the reason of the one that reported last. `null`: one is known. */
const reasonOf = (series: readonly StoredSeries[], atMs: UnixMs): UnknownReason | null => {
  let newest: StoredSeries | undefined;
  for (const each of series) {
    if (each.missing(atMs) === null) return null;
    if (newest === undefined || each.freshness.newestMs > newest.freshness.newestMs) newest = each;
  }
  return newest?.missing(atMs) ?? 'absent';
};

/** Valid as long as the store. No result is cached. */
export class MetricView {
  readonly #store: MetricStore;

  constructor(store: MetricStore) {
    this.#store = store;
  }

  entities(): IterableIterator<EntityKey> {
    return this.#store.entities();
  }

  /** Returns the attributes of the matching series. */
  series(selector: Selector): readonly StoredSeries['attributes'][] {
    return this.#matching(selector).map(({ attributes }) => attributes);
  }

  /** Returns what an entity reports, and whether it still does. */
  presence(entity: EntityKey, nowMs: UnixMs): readonly Presence[] {
    const record = this.#store.record(entity);
    if (record === undefined) return [];
    return [...record.quantities].map(([quantity, byAttributes]) => {
      const all = [...byAttributes.values()];
      const newest = all.reduce((best, each) =>
        each.freshness.newestMs > best.freshness.newestMs ? each : best,
      );
      return {
        quantity,
        series: all.length,
        newestMs: newest.freshness.newestMs,
        intervalMs: newest.freshness.intervalMs,
        isFresh: reasonOf(all, nowMs) === null,
      };
    });
  }

  /** Returns the gauge value of each matching series. */
  levels(
    selector: Selector,
    atMs: UnixMs,
  ): readonly (MetricResult<TimedValue> & { readonly attributes: StoredSeries['attributes'] })[] {
    return this.#matching(selector)
      .filter(({ levels }) => levels !== undefined)
      .map((series) => ({ ...levelOf(series, atMs), attributes: series.attributes }));
  }

  /** Returns each matching gauge's value at the end of a window, and its values within it, at most one per bucket. */
  levelsOver(
    selector: Selector,
    { fromMs, toMs }: MetricWindow,
  ): readonly {
    readonly last: MetricResult<TimedValue>;
    readonly values: readonly TimedValue[];
  }[] {
    return this.#matching(selector).flatMap((series) => {
      const values = series.levels?.between(fromMs, toMs);
      return values === undefined ? [] : [{ last: levelOf(series, toMs), values }];
    });
  }

  /** Returns the growth of counters, or the number of measurements, in a window. */
  rate(selector: Selector, window: MetricWindow): MetricResult<Rate> {
    const matching = this.#matching(selector);
    const reason = reasonOf(matching, window.toMs);
    if (reason !== null) return unknown(reason);
    let count = 0;
    let coveredMs = 0;
    let silent = 0;
    for (const series of matching) {
      const grown = grownIn(series, window);
      count += grown.count;
      coveredMs = Math.max(coveredMs, grown.coveredMs);
      if (series.missing(window.toMs) !== null) silent += 1;
    }
    if (coveredMs === 0) return unknown('gap');
    const perSecond = count / (coveredMs / 1_000);
    return { known: true, count, perSecond, coveredMs, series: matching.length, silent };
  }

  /** Returns the count of each matching series in a window, and on demand its distributions. */
  counts(
    selector: Selector,
    window: MetricWindow,
  ): readonly {
    readonly attributes: StoredSeries['attributes'];
    readonly count: number;
    parts(): readonly Distribution[];
  }[] {
    return this.#matching(selector).map((series) => ({
      attributes: series.attributes,
      count: grownIn(series, window).count,
      parts: () => partsIn(series, window),
    }));
  }

  /** Returns the newest period in which a matching counter grew; `null`: no growth was seen. */
  lastGrowth(selector: Selector): MetricWindow | null {
    const times = this.#matching(selector).flatMap(({ grew }) => grew ?? []);
    return times.sort((left, right) => right.toMs - left.toMs)[0] ?? null;
  }

  /** Returns a counter's last increments, newest first. They are recorded from the first call on. */
  trail(selector: Selector): readonly Increment[] {
    return this.#matching(selector)[0]?.trail() ?? [];
  }

  /** Returns the stored distributions of a window, unmerged. */
  distributions(selector: Selector, window: MetricWindow): readonly Distribution[] {
    return this.#matching(selector).flatMap((series) => partsIn(series, window));
  }

  /** Returns the key of the service that an entity reports for; `null`: it names none. */
  serviceOf(entity: EntityKey): EntityKey | null {
    return this.#store.record(entity)?.service ?? null;
  }

  #matching({ entity, quantity, attributes = {} }: Selector): readonly StoredSeries[] {
    const all = this.#store.record(entity)?.quantities.get(quantity)?.values() ?? [];
    return [...all].filter((series) => matches(series, attributes));
  }
}

const isContested = ({ contestedMs, freshness }: StoredSeries, atMs: UnixMs): boolean =>
  contestedMs !== null && atMs - contestedMs <= freshness.patienceMs;

const levelOf = (series: StoredSeries, atMs: UnixMs): MetricResult<TimedValue> => {
  if (isContested(series, atMs)) return unknown('contested');
  const missing = series.freshness.missing(atMs);
  if (missing !== null) return unknown(missing);
  const found = series.levels?.before(atMs) ?? null;
  if (found === null || atMs - found.timeMs > series.freshness.patienceMs) return unknown('gap');
  return { known: true, ...found };
};

const grownIn = (
  series: StoredSeries,
  { fromMs, toMs }: MetricWindow,
): { readonly count: number; readonly coveredMs: number } => {
  // Idle time counts as covered if the sender kept exporting.
  const knownMs = series.exports?.coveredMs(fromMs, toMs) ?? 0;
  if (series.counts !== undefined) {
    const { value, coveredMs } = series.counts.between(fromMs, toMs);
    return { count: value, coveredMs: Math.max(coveredMs, knownMs) };
  }
  const found = series.distributions?.between(fromMs, toMs);
  const count = found?.parts.reduce((sum, part) => sum + part.count, 0) ?? 0;
  return { count, coveredMs: Math.max(found?.coveredMs ?? 0, knownMs) };
};

const partsIn = (series: StoredSeries, { fromMs, toMs }: MetricWindow): readonly Distribution[] =>
  series.distributions?.between(fromMs, toMs).parts ?? [];
