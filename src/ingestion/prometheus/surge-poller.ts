// SPDX-License-Identifier: Apache-2.0
/**
 * Polls what proxies count for the workloads with `surge`, as often as they are scraped. The counts only show a queue.
 * Triggers and the forecast keep the usual poll, so no request counts twice, and no Incident depends on this one.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type {
  BackendCounts,
  ProxyBackend,
  SurgePollingStatus,
} from '../../base/domain/telemetry/proxy-counters.ts';
import { type Backends, inShortQueries } from './backend-query.ts';
import { BackendReader } from './backend-reader.ts';
import type { JsonApi } from './http-api.ts';
import { RowMeter } from './row-meter.ts';
import { isProxySource, type SeriesFilter } from './source.ts';
import { sourcesWith } from './sources.ts';

/** Queries of one poll, and backends of all of them together. */
const MOST = { queries: 25, backends: 200 } as const;

export class SurgePoller {
  readonly #api: RowMeter;
  readonly #filter: SeriesFilter;
  readonly #intervalMs: number;
  readonly #sources: readonly Backends['source'][];
  #readers: ReadonlyMap<string, BackendReader> = new Map();
  #leftOut = 0;

  constructor(api: JsonApi, filter: SeriesFilter, intervalMs: number) {
    this.#api = new RowMeter(api);
    this.#filter = filter;
    this.#intervalMs = intervalMs;
    this.#sources = sourcesWith(filter.declaredMetrics)
      .filter((source) => source.kind === 'requests')
      .filter((source) => isProxySource(source) || source.subject[0]?.kind === 'service');
  }

  /** Replaces the backends that are polled. If they are too many, the last are left out. */
  want(backends: readonly ProxyBackend[]): void {
    const groups = Map.groupBy(
      backends.slice(0, MOST.backends),
      ({ exporter, namespace }) => `${namespace} ${exporter}`,
    );
    const queries = [...groups.values()].flatMap((own) => {
      const [{ exporter, namespace }] = own as [ProxyBackend];
      const names = own.map(({ name }) => name);
      return this.#sources
        .filter((source) => source.exporter === exporter)
        .flatMap((source) =>
          inShortQueries({ source, namespace, names }, this.#filter).map((query, rank) => ({
            query,
            rank,
          })),
        );
    });
    // Each namespace gets its first query before any gets a second.
    const ranked = queries.toSorted((a, b) => a.rank - b.rank).map(({ query }) => query);
    this.#leftOut = ranked
      .slice(MOST.queries)
      .reduce((sum, { names }) => sum + names.length, Math.max(0, backends.length - MOST.backends));
    const kept = Map.groupBy(
      ranked.slice(0, MOST.queries),
      ({ source, namespace }) => `${namespace} ${source.id}`,
    );
    this.#readers = new Map(
      [...kept].map(([key, all]) => {
        const own = all as [Backends];
        const reader = this.#readers.get(key) ?? new BackendReader(this.#api, this.#filter, own);
        reader.queries = own;
        return [key, reader];
      }),
    );
  }

  /** Passes on what each proxy has counted as soon as it is read, so that a slow query delays no other. */
  async poll(nowMs: UnixMs, deliver: (counts: readonly BackendCounts[]) => void): Promise<void> {
    this.#api.notePoll(nowMs);
    await Promise.all(
      [...this.#readers.values()].map(async (reader) => {
        const counts = await reader.read(nowMs);
        if (counts.length > 0) deliver(counts);
      }),
    );
  }

  status(): SurgePollingStatus {
    const { rowsPerHour } = this.#api;
    return {
      intervalSeconds: this.#intervalMs / 1_000,
      proxies: [...this.#readers.values()].map(({ status }) => status),
      leftOut: this.#leftOut,
      ...(rowsPerHour !== undefined && { rowsPerHour }),
    };
  }
}
