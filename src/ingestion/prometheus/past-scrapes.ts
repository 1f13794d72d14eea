// SPDX-License-Identifier: Apache-2.0
/** Reads a time that is over as the poller would have: the same queries, evaluated at each step. */

import { ApiFailure, type JsonApi } from './http-api.ts';
import { joined } from './join.ts';
import { otlpRequests, resourcesOf } from './otlp-form.ts';
import { queryOf } from './promql.ts';
import { queryRange, type Range, type Row } from './query-api.ts';
import { Scrapes } from './scrapes.ts';
import { type SeriesFilter, type Source, withoutBuckets } from './source.ts';

/** Steps of one query, until a response is too large. */
const STEPS = 720;

/** What was not read. */
export interface Omissions {
  /** Namespaces whose series spoke for another one. */
  readonly untrusted: Set<string>;
  /** Sources that were read without buckets from some time on. */
  readonly bucketless: Set<string>;
}

interface Reading extends SeriesFilter {
  readonly namespaces: readonly string[];
  /** Is added to at the end. */
  readonly omissions: Omissions;
}

/** Yields the OTLP requests of one source in JSON, oldest first. @throws ApiFailure */
export async function* pastRequests(
  api: JsonApi,
  source: Source,
  { namespaces, omissions, ...filter }: Reading,
  { fromMs: startMs, toMs: endMs, stepMs }: Range,
): AsyncGenerator<string> {
  let read = source;
  const scrapes = new Scrapes(source, filter.trustedNamespaces);
  let [fromMs, steps] = [startMs, STEPS];
  while (fromMs <= endMs) {
    const toMs = Math.min(endMs, fromMs + (steps - 1) * stepMs);
    const [query, reduced] = [queryOf(read, namespaces, filter), withoutBuckets(read)];
    const series = await queryRange(api, query, { fromMs, toMs, stepMs }).catch((error) => {
      if (error instanceof ApiFailure && error.isTooLarge && (steps > 1 || reduced)) return null;
      throw error;
    });
    if (series === null) {
      [read, steps] = steps === 1 && reduced ? [reduced, STEPS] : [read, Math.ceil(steps / 4)];
      continue;
    }
    const rows = series.flatMap(({ labels, values }) =>
      values.map(([atMs, value]): Row & { atMs: number } => ({ labels, value, atMs })),
    );
    for (const [atMs, own] of [...Map.groupBy(rows, (row) => row.atMs)].sort(([a], [b]) => a - b)) {
      const news = scrapes.next(joined(source, own), atMs);
      yield* otlpRequests(news.flatMap((each) => resourcesOf(source, each)));
      scrapes.expire(atMs);
    }
    fromMs = toMs + stepMs;
  }
  if (read !== source) omissions.bucketless.add(source.id);
  for (const name of scrapes.untrusted) omissions.untrusted.add(name);
}
