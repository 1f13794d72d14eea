// SPDX-License-Identifier: Apache-2.0
/** Reads a time that is over as the poller would have: the same queries, evaluated at each step. */

import { ApiFailure, type JsonApi } from './http-api.ts';
import { joined } from './join.ts';
import { otlpRequests } from './otlp-form.ts';
import { isScrapedTogether, queryOf } from './promql.ts';
import { queryRange, type Range, type RangeRow, type Row } from './query-api.ts';
import { QueryPlan } from './query-plan.ts';
import { RECALLED_MS, Scrapes } from './scrapes.ts';
import { namespacesFor, type SeriesFilter, type Source, withoutBuckets } from './source.ts';

/** Steps of one query, until a response is too large. */
const STEPS = 720;
/** A timeout or an unexplained error is taken for size only above this many steps. */
const FEW_STEPS = 45;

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

/** How long before its start a reading begins, in whole steps. */
const recalledMs = (source: Source, stepMs: number): number =>
  isScrapedTogether(source) ? stepMs * Math.ceil(RECALLED_MS[0] / stepMs) : 0;

const queryAll = async (api: JsonApi, queries: readonly string[], range: Range) => {
  const all: RangeRow[][] = [];
  for (const query of queries) all.push(await queryRange(api, query, range));
  return all.flat();
};

/** Yields the OTLP requests of one source in JSON, step by step, oldest first. @throws ApiFailure */
export async function* pastSteps(
  api: JsonApi,
  source: Source,
  { namespaces, omissions, ...filter }: Reading,
  { fromMs: startMs, toMs: endMs, stepMs }: Range,
): AsyncGenerator<{ readonly atMs: number; readonly requests: Iterable<string> }, void> {
  let read = source;
  const scrapes = new Scrapes(source, filter.trustedNamespaces);
  const groups = new QueryPlan(source, filter).groups(namespacesFor(source, namespaces, filter));
  let [fromMs, steps] = [startMs - recalledMs(source, stepMs), STEPS];
  while (fromMs <= endMs) {
    const toMs = Math.min(endMs, fromMs + (steps - 1) * stepMs);
    const reduced = withoutBuckets(read);
    const queries = groups.map((group) => queryOf(read, group, filter));
    const series = await queryAll(api, queries, { fromMs, toMs, stepMs }).catch((error) => {
      if (!(error instanceof ApiFailure && error.mayBeTooLarge)) throw error;
      if (error.isTooLarge ? steps > 1 || reduced : steps > FEW_STEPS) return null;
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
      if (atMs < startMs) scrapes.recall(own, atMs);
      else yield { atMs, requests: otlpRequests(source, scrapes.next(joined(source, own), atMs)) };
      scrapes.expire(atMs);
    }
    fromMs = toMs + stepMs;
  }
  if (read !== source) omissions.bucketless.add(source.id);
  for (const name of scrapes.untrusted) omissions.untrusted.add(name);
}

/** The same without the steps. */
export async function* pastRequests(...read: Parameters<typeof pastSteps>): AsyncGenerator<string> {
  for await (const { requests } of pastSteps(...read)) yield* requests;
}
