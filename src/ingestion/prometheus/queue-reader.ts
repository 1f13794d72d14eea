// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the queues that workloads name. Prometheus adds their series up, so a queue costs a few rows however many
 * partitions or channels it has. Each namespace has queries of its own: what one names cannot fail those of another.
 */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { CLUSTER_NAMES } from '../../base/domain/telemetry/cluster-labels.ts';
import {
  type QueueReading,
  type QueueRole,
  queueKey,
  type WatchedQueue,
} from '../../base/domain/telemetry/queue.ts';
import { ApiFailure, type JsonApi } from './http-api.ts';
import { anyOf, asPart, equalTo, MAX_QUERY_BYTES, PART, quoted, select } from './promql.ts';
import { queryAt, type Row } from './query-api.ts';
import { formsOf, type QueueForm } from './queue-exporters.ts';
import type { SeriesFilter } from './source.ts';

const NAMESPACES_AT_ONCE = 4;
const OR = ' or ';

/** A form, with matchers for where its series were scraped. */
interface Candidate extends QueueForm {
  readonly origin: readonly string[];
}

/** Only series that were scraped in the namespace count, and those that a trusted exporter reports for it. */
const originsOf = (namespace: string, { trustedNamespaces, matchLabels }: SeriesFilter) => {
  const own = quoted(namespace);
  // An exporter may set `namespace` itself where Prometheus uses the other label.
  const unforged = `kubernetes_namespace=~${anyOf(['', namespace, ...trustedNamespaces])}`;
  const relayed = [`exported_namespace=${own}`, `namespace=~${anyOf(trustedNamespaces)}`, unforged];
  return [
    [`namespace=${own}`, unforged],
    ['namespace=""', `kubernetes_namespace=${own}`],
    ...(trustedNamespaces.length > 0 ? [relayed] : []),
  ].map((matchers) => [...matchers, ...equalTo(matchLabels)]);
};

const candidatesOf = (queue: WatchedQueue, filter: SeriesFilter): readonly Candidate[] =>
  formsOf(queue).flatMap((form) =>
    originsOf(queue.brokerNamespace ?? queue.consumer.namespace, filter).map((origin) => ({
      ...form,
      origin,
    })),
  );

const selectorsOf = ({ series, origin }: Candidate): readonly string[] =>
  series.map(({ selector, matchers }) => select(selector, [...matchers, ...origin]));

const timeOf = (candidate: Candidate): string =>
  `max by(${CLUSTER_NAMES})(timestamp(${selectorsOf(candidate)[0]}))`;

const valuesOf = (candidate: Candidate): readonly string[] =>
  selectorsOf(candidate).map((each) => `sum(max by(${candidate.parts})(${each}))`);

const ABSENT =
  'Prometheus has no series of it from this namespace, or from a trusted exporter for this namespace';

export class QueueReader {
  readonly #api: JsonApi;
  readonly #filter: SeriesFilter;
  /** The index of the candidate that each queue was last found under. The others are not queried. */
  readonly #found = new Map<string, number>();

  constructor(api: JsonApi, filter: SeriesFilter) {
    this.#api = api;
    this.#filter = filter;
  }

  async read(queues: readonly WatchedQueue[], atMs: UnixMs): Promise<readonly QueueReading[]> {
    const keys = new Set(queues.map(queueKey));
    for (const key of this.#found.keys()) if (!keys.has(key)) this.#found.delete(key);
    const groups = Map.groupBy(queues, ({ consumer }) => consumer.namespace).values();
    const readings: QueueReading[] = [];
    const work = async (): Promise<void> => {
      for (const group of groups) readings.push(...(await this.#readNamespace(group, atMs)));
    };
    await Promise.all(Array.from({ length: NAMESPACES_AT_ONCE }, work));
    return readings;
  }

  async #readNamespace(queues: readonly WatchedQueue[], atMs: UnixMs) {
    const all = queues.map((queue) => ({
      key: queueKey(queue),
      candidates: candidatesOf(queue, this.#filter),
    }));
    try {
      const missing = all.filter(({ key }) => !this.#found.has(key));
      const probes = await this.#evaluate(
        missing.map(({ candidates }) => candidates.map(timeOf)),
        atMs,
      );
      for (const [at, { key }] of missing.entries()) {
        const index = probes[at]?.findIndex((rows) => rows.length > 0) ?? -1;
        if (index >= 0) this.#found.set(key, index);
      }
      const chosen = all.map(({ key, candidates }) => candidates[this.#found.get(key) ?? -1]);
      const results = await this.#evaluate(
        chosen.map((each) => (each ? [timeOf(each), ...valuesOf(each)] : [])),
        atMs,
      );
      return all.map(({ key }, at) => this.#readingOf(key, chosen[at], results[at] ?? []));
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      const problem = `Prometheus cannot be read: ${error.message}`;
      return all.map(({ key }) => ({ key, problem, isAbsent: false }));
    }
  }

  #readingOf(
    key: string,
    candidate: Candidate | undefined,
    [times = [], ...values]: readonly (readonly Row[])[],
  ): QueueReading {
    const sums: Partial<Record<QueueRole, number>> = {};
    for (const [at, { role }] of (candidate?.series ?? []).entries())
      for (const { value } of values[at] ?? []) sums[role] = (sums[role] ?? 0) + Math.max(0, value);
    const [time, ...others] = times;
    const { waiting } = sums;
    if (time === undefined || waiting === undefined) {
      this.#found.delete(key);
      return { key, problem: ABSENT, isAbsent: true };
    }
    const problem = 'several clusters report it: set the chart value prometheus.matchLabels';
    return others.length > 0
      ? { key, problem, isAbsent: true }
      : { key, scrape: { ...sums, waiting, atMs: Math.round(1_000 * time.value) } };
  }

  /** Returns the rows of each expression, from as few queries as their length allows. */
  async #evaluate(expressions: readonly (readonly string[])[], atMs: UnixMs) {
    const queries: string[] = [];
    for (const [queue, own] of expressions.entries())
      for (const [at, expression] of own.entries()) {
        const part = asPart(`${queue} ${at}`, expression);
        const joined = `${queries.at(-1)}${OR}${part}`;
        const fits = queries.length > 0 && Buffer.byteLength(joined) <= MAX_QUERY_BYTES;
        if (fits) queries[queries.length - 1] = joined;
        else queries.push(part);
      }
    const rows: Row[] = [];
    for (const query of queries) rows.push(...(await queryAt(this.#api, query, atMs)));
    const byPart = Map.groupBy(rows, ({ labels }) => labels[PART]);
    return expressions.map((own, queue) => own.map((_, at) => byPart.get(`${queue} ${at}`) ?? []));
  }
}
