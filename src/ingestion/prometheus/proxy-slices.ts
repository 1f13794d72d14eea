// SPDX-License-Identifier: Apache-2.0
/** Each pod of a proxy has series for every route of the cluster. If they are too many for one query, it is split by pod. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { ApiFailure, type JsonApi } from './http-api.ts';
import { literally, MAX_QUERY_BYTES, PART, proxyPodsQuery, queryOf } from './promql.ts';
import { queryAt } from './query-api.ts';
import type { SeriesFilter, Source } from './source.ts';

/** The random end of a pod's name. Whole names would make a query too long. */
const SUFFIX = 5;
const MAX_QUERIES = 64;
/** One query is tried again after this time. */
const SPLIT_MS = 1_800_000;

const patternOf = (ends: readonly string[]): string =>
  `(${ends.map((end) => (end.length < SUFFIX ? '' : '.*') + literally(end)).join('|')})`;

export class ProxySlices {
  readonly #api: JsonApi;
  readonly #filter: SeriesFilter;
  /** By namespace: the number of queries, and the most that its pods allow. */
  readonly #splits = new Map<string, { count: number; most: number; readonly untilMs: UnixMs }>();

  constructor(api: JsonApi, filter: SeriesFilter) {
    this.#api = api;
    this.#filter = filter;
  }

  has(namespace: string): boolean {
    return this.#splits.has(namespace);
  }

  /** Doubles the queries of a namespace; false: they cannot get smaller. */
  split(namespace: string, atMs: UnixMs): boolean {
    const split = this.#splits.get(namespace) ?? {
      count: 1,
      most: MAX_QUERIES,
      untilMs: atMs + SPLIT_MS,
    };
    if (split.count >= split.most) return false;
    this.#splits.set(namespace, { ...split, count: 2 * split.count });
    return true;
  }

  expire(atMs: UnixMs): void {
    for (const [name, { untilMs }] of this.#splits) if (atMs >= untilMs) this.#splits.delete(name);
  }

  /** The queries that together read some namespaces. @throws ApiFailure */
  async queries(
    source: Source,
    namespaces: readonly string[],
    atMs: UnixMs,
  ): Promise<readonly string[]> {
    const [name = '', other] = namespaces;
    const split = other === undefined && this.#splits.get(name);
    if (!split) return [queryOf(source, namespaces, this.#filter)];
    const pods = await queryAt(this.#api, proxyPodsQuery(source, name, this.#filter), atMs);
    const ends = [...new Set(pods.map(({ labels }) => (labels[PART] ?? '').slice(-SUFFIX)))].sort();
    split.most = Math.min(MAX_QUERIES, ends.length);
    const queries = [...Map.groupBy(ends, (_, at) => at % split.count).values()].map((some) =>
      queryOf(source, namespaces, this.#filter, patternOf(some)),
    );
    if (
      split.count < split.most &&
      queries.some((each) => Buffer.byteLength(each) > MAX_QUERY_BYTES)
    )
      throw new ApiFailure('the query is too long', true);
    return queries;
  }
}
