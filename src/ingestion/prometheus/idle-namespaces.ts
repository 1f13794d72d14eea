// SPDX-License-Identifier: Apache-2.0
/**
 * Some stores charge for each row. CPU time and throttling are most rows of a cluster, and say nothing new while a
 * namespace is idle. So one row for each namespace decides whether they are read at every poll.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { ApiFailure, type JsonApi } from './http-api.ts';
import { equalTo, select } from './promql.ts';
import { queryAt } from './query-api.ts';
import type { SeriesFilter, Source } from './source.ts';

/** With fewer rows, the further query saves nothing. */
const LEAST_ROWS = 200;
/** Three of the slowest scrapes. */
const WINDOW_S = 180;
/** An idle namespace is still read after this many skipped polls, or this time. */
const SKIPPED = { polls: 3, ms: 90_000 } as const;

export class IdleNamespaces {
  readonly #source: Source;
  readonly #api: JsonApi;
  readonly #filter: SeriesFilter;
  readonly #last = new Map<
    string,
    { readonly rows: number; readonly atMs: UnixMs; skipped: number }
  >();

  constructor(source: Source, api: JsonApi, filter: SeriesFilter) {
    this.#source = source;
    this.#api = api;
    this.#filter = filter;
  }

  noteRead(namespace: string, rows: number, atMs: UnixMs): void {
    if (this.#source.idle) this.#last.set(namespace, { rows, atMs, skipped: 0 });
  }

  /** Returns the namespaces that this poll can leave out, with their last number of rows. */
  async skip(atMs: UnixMs): Promise<ReadonlyMap<string, number>> {
    for (const [name, last] of this.#last)
      if (last.skipped >= SKIPPED.polls || Math.abs(atMs - last.atMs) >= SKIPPED.ms)
        this.#last.delete(name);
    const rows = [...this.#last.values()].reduce((sum, each) => sum + each.rows, 0);
    const skipped = new Map<string, number>();
    for (const name of rows < LEAST_ROWS ? [] : await this.#idle(atMs)) {
      const last = this.#last.get(name);
      if (last === undefined) continue;
      last.skipped += 1;
      skipped.set(name, last.rows);
    }
    return skipped;
  }

  /** A namespace of which nothing is known is not idle. */
  async #idle(atMs: UnixMs): Promise<readonly string[]> {
    const { idle, where } = this.#source;
    if (idle === undefined) return [];
    const series = select(idle.series, [where, ...equalTo(this.#filter.matchLabels)]);
    try {
      const rows = await queryAt(
        this.#api,
        `max by(namespace)(increase(${series}[${WINDOW_S}s]))`,
        atMs,
      );
      return rows.flatMap(({ labels, value }) =>
        value <= idle.perSecond * WINDOW_S ? (labels['namespace'] ?? []) : [],
      );
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      return [];
    }
  }
}
