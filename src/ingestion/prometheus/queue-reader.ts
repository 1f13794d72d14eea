// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the queues that workloads name. Prometheus adds their series up and picks the longest partitions, so the rows of
 * a queue are bounded. Each namespace has queries of its own: what one names cannot fail those of another.
 */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { CLUSTER_NAMES } from '../../base/domain/telemetry/cluster-labels.ts';
import {
  type QueuePart,
  type QueueReading,
  type QueueScrape,
  queueKey,
  type WatchedQueue,
} from '../../base/domain/telemetry/queue.ts';
import { ApiFailure, type JsonApi } from './http-api.ts';
import { anyOf, asPart, equalTo, MAX_QUERY_BYTES, PART, quoted, select } from './promql.ts';
import { queryAt, type Row } from './query-api.ts';
import { formsOf, type QueueForm, type Role } from './queue-exporters.ts';
import type { SeriesFilter } from './source.ts';

const NAMESPACES_AT_ONCE = 4;
const OR = ' or ';
/** A partition that stands still grows, and so comes to be among these. Each topic has a share, as one may have been left. */
const MAX = { topics: 64, partitions: 256, partitionsOfTopic: 128 } as const;

/** The rows of each of some expressions. */
type Rows = readonly (readonly Row[])[];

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

const selectorsOf = ({ series, origin }: Candidate, only?: Role): readonly string[] =>
  series
    .filter(({ role }) => role === (only ?? role))
    .map(({ selector, matchers }) => select(selector, [...matchers, ...origin]));

const newestOf = (selectors: readonly string[]): string =>
  `max by(${CLUSTER_NAMES})(${selectors.map((each) => `timestamp(${each})`).join(OR)})`;

const hasPartitions = ({ parts }: Candidate): boolean => parts.includes('partition');

/** The time of the scrape. A consumer group without members may have no lag, and still exists. */
const timeOf = (candidate: Candidate): string =>
  newestOf([
    ...selectorsOf(candidate, 'waiting'),
    ...(hasPartitions(candidate) ? selectorsOf(candidate, 'consumers') : []),
  ]);

const valuesOf = (candidate: Candidate): readonly string[] =>
  selectorsOf(candidate).map((each) => `sum(max by(${candidate.parts})(${each}))`);

/** The time of the exporter's scrape, then the lags and the offsets of topics, and the same of partitions. */
const groupValuesOf = (candidate: Candidate): readonly string[] => {
  if (!hasPartitions(candidate)) return [];
  const [lag, offset] = (['waiting', 'done'] as const).map(
    (role) => `max by(${candidate.parts})(${selectorsOf(candidate, role)[0]})`,
  );
  const topics = `topk(${MAX.topics},sum by(topic)(${lag}))`;
  const partitions = `topk(${MAX.partitions},topk by(topic)(${MAX.partitionsOfTopic},${lag}))`;
  return [
    newestOf(selectorsOf(candidate, 'alive')),
    topics,
    `sum by(topic)(${offset}) and ${topics}`,
    partitions,
    `${offset} and ${partitions}`,
  ];
};

const keyOf = ({ labels: { topic, partition } }: Row): string => `${topic} ${partition}`;

/** Without the offset of each partition, a queue is not split. Lag and offset are -1 until the group has committed one. */
const partsOf = ([topics = [], ofTopics = [], partitions = [], offsets = []]: Rows) => {
  if (!offsets.some(({ labels }) => labels['partition'])) return undefined;
  const done = new Map(
    [...ofTopics, ...offsets].map((row) => [keyOf(row), Math.max(0, row.value)]),
  );
  const parts = [...topics, ...partitions].map((row): QueuePart => {
    const { topic, partition } = row.labels;
    return { topic, partition, waiting: Math.max(0, row.value), done: done.get(keyOf(row)) };
  });
  return { parts };
};

const PROBLEMS = {
  absent:
    'Prometheus has no series of it from this namespace, or from a trusted exporter for this namespace',
  clusters: 'several clusters report it: set the chart value prometheus.matchLabels',
  noOffsets: 'its consumer group has members, but no committed offsets',
  stream:
    'it is a stream, which keeps the messages that were read, and RabbitMQ exports no stream_consumer_max_offset_lag of it',
} as const;

/** @param rows those of {@link timeOf}, {@link valuesOf} and {@link groupValuesOf} */
const scrapeOf = (
  { series }: Candidate,
  [times = [], ...rows]: Rows,
): QueueScrape | keyof typeof PROBLEMS => {
  const sums: Partial<Record<Role, number>> = {};
  for (const [at, { role }] of series.entries())
    for (const { value } of rows[at] ?? []) sums[role] = (sums[role] ?? 0) + Math.max(0, value);
  const { waiting, stream, streamLag, alive, ...others } = sums;
  const [exporterTimes = [], ...ofParts] = rows.slice(series.length);
  const [time, second] = times.length === 0 && alive ? exporterTimes : times;
  if (time === undefined) return 'absent';
  if (second !== undefined) return 'clusters';
  const atMs = Math.round(1_000 * time.value);
  if (streamLag !== undefined) return { atMs, waiting: streamLag };
  if (stream !== undefined) return 'stream';
  if (waiting === undefined)
    return others.consumers ? 'noOffsets' : { ...others, atMs, waiting: 0, isGone: true };
  return { ...others, atMs, waiting, ...partsOf(ofParts) };
};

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
      advice: queue.advice,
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
        chosen.map((each) =>
          each ? [timeOf(each), ...valuesOf(each), ...groupValuesOf(each)] : [],
        ),
        atMs,
      );
      return all.map(({ key, advice }, at): QueueReading => {
        const scrape = chosen[at] ? scrapeOf(chosen[at], results[at] ?? []) : 'absent';
        if (typeof scrape !== 'string') return { key, scrape };
        if (scrape === 'absent') this.#found.delete(key);
        const problem = [PROBLEMS[scrape], scrape === 'absent' && advice]
          .filter(Boolean)
          .join('; ');
        return { key, problem, isAbsent: true };
      });
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      const problem = `Prometheus cannot be read: ${error.message}`;
      return all.map(({ key }) => ({ key, problem, isAbsent: false }));
    }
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
