// SPDX-License-Identifier: Apache-2.0
/** A Prometheus in memory. It evaluates the operator's queries in process, and has no clock of its own. */
import type { UnixMs } from '../../../src/base/domain/runtime/clock.ts';
import { ApiFailure, type JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { compile, type Query, type Storage } from './promql-engine.ts';
import { parsePromql } from './promql-syntax.ts';
import { type Labels, TimeSeries } from './time-series.ts';

interface Metric {
  readonly all: TimeSeries[];
  readonly byLabels: Map<Labels, TimeSeries>;
}

/** Stores samples, and answers `/api/v1/query` and `/api/v1/query_range`. */
export class ModelPrometheus implements JsonApi {
  /** While true, every query fails. Samples are still stored: to lose scrapes, do not append them. */
  isAway = false;
  readonly #labelSets = new Map<string, Labels>();
  readonly #metrics = new Map<string, Metric>();
  readonly #queries = new Map<string, Query>();
  readonly #storage: Storage = {
    named: (name) => this.#metric(name).all,
    intern: (labels) => {
      const entries = Object.entries(labels)
        .filter(([, value]) => value !== '')
        .sort(([a], [b]) => (a < b ? -1 : 1));
      const key = JSON.stringify(entries);
      const known = this.#labelSets.get(key) ?? Object.fromEntries(entries);
      this.#labelSets.set(key, known);
      return known;
    },
  };

  /** Finds or creates a series. Keep the result: this is slow, and appending to it is not. */
  series(name: string, labels: Labels): TimeSeries {
    const [{ all, byLabels }, own] = [this.#metric(name), this.#storage.intern(labels)];
    const series = byLabels.get(own) ?? new TimeSeries(own);
    if (!byLabels.has(own)) all.push(series);
    byLabels.set(own, series);
    return series;
  }

  async json(path: string, form: Readonly<Record<string, string>> = {}): Promise<unknown> {
    if (this.isAway) throw new ApiFailure('connect ECONNREFUSED');
    const text = form['query'] ?? '';
    const query = this.#queries.get(text) ?? compile(this.#storage, parsePromql(text));
    this.#queries.set(text, query);
    const ms = (field: string): UnixMs => Math.round(1_000 * Number(form[field]));
    const result =
      path === '/api/v1/query'
        ? instantOf(query, ms('time'))
        : rangeOf(query, ms('start'), ms('end'), ms('step'));
    return { status: 'success', data: { result } };
  }

  #metric(name: string): Metric {
    const metric = this.#metrics.get(name) ?? { all: [], byLabels: new Map() };
    this.#metrics.set(name, metric);
    return metric;
  }
}

const instantOf = (query: Query, atMs: UnixMs) =>
  [...query(atMs)].map(([metric, value]) => ({ metric, value: [atMs / 1_000, String(value)] }));

const rangeOf = (query: Query, fromMs: UnixMs, toMs: UnixMs, stepMs: number) => {
  const rows = new Map<Labels, { metric: Labels; values: (string | number)[][] }>();
  for (let atMs = fromMs; atMs <= toMs; atMs += stepMs) {
    for (const { metric, value } of instantOf(query, atMs)) {
      const row = rows.get(metric) ?? { metric, values: [] };
      row.values.push(value);
      rows.set(metric, row);
    }
  }
  return [...rows.values()];
};

/** A classic histogram of one process. A restarted process gets a new one, with the same labels. */
export class ScrapedHistogram {
  readonly #bounds: readonly number[];
  /** The buckets, the last of them `+Inf`; then the count and the sum. */
  readonly #series: readonly TimeSeries[];
  readonly #counts: number[];
  #sum = 0;

  /** @param bounds upper bounds, in the unit of the name */
  constructor(store: ModelPrometheus, name: string, labels: Labels, bounds: readonly number[]) {
    this.#bounds = [...bounds, Number.POSITIVE_INFINITY];
    this.#counts = this.#bounds.map(() => 0);
    this.#series = [
      ...[...bounds, '+Inf'].map((le) =>
        store.series(`${name}_bucket`, { ...labels, le: `${le}` }),
      ),
      ...['count', 'sum'].map((part) => store.series(`${name}_${part}`, labels)),
    ];
  }

  /** Counts a request, in the unit of the name. */
  observe(value: number): void {
    const at = this.#bounds.findIndex((bound) => value <= bound);
    this.#counts[at] = (this.#counts[at] ?? 0) + 1;
    this.#sum += value;
  }

  /** Stores the totals. All histograms of one target must get the same time. */
  scrape(timeMs: UnixMs): void {
    let total = 0;
    for (const [at, count] of this.#counts.entries()) {
      total += count;
      this.#series[at]?.append(timeMs, total);
    }
    this.#series.at(-2)?.append(timeMs, total);
    this.#series.at(-1)?.append(timeMs, this.#sum);
  }

  /** Marks its series stale: the scrape failed, or the target is gone. */
  end(timeMs: UnixMs): void {
    for (const series of this.#series) series.end(timeMs);
  }
}
