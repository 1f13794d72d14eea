// SPDX-License-Identifier: Apache-2.0
/** Polls one source. A namespace with too many series loses its buckets, or else becomes unknown, and costs the others nothing. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { SourceReading } from '../../base/domain/telemetry/polled.ts';
import { ApiFailure, halvesOf, type JsonApi } from './http-api.ts';
import { IdleNamespaces } from './idle-namespaces.ts';
import { joined } from './join.ts';
import { limitRequests, otlpRequests } from './otlp-form.ts';
import { FOREIGN, hasNameless, isScrapedTogether, PART, queryOf } from './promql.ts';
import { ProxySlices } from './proxy-slices.ts';
import { queryAt } from './query-api.ts';
import { QueryPlan } from './query-plan.ts';
import { RECALLED_MS, Scrapes } from './scrapes.ts';
import {
  isProxySource,
  namedBy,
  namespacesFor,
  type SeriesFilter,
  type Source,
  withoutBuckets,
} from './source.ts';

/** Rows of one source in all namespaces together. The smallest namespaces are read first. */
const MAX_SOURCE_ROWS = 150_000;
/** A namespace with too many series is left out, or read without buckets, for this long. */
const OVERSIZED_MS = 300_000;
const MAX_NAMED = 10;
const MAX_UNTRUSTED = 256;
/** After this many queries that failed without saying why, the rest waits for the next poll. Each may take a timeout. */
const MAX_UNCLEAR = 8;
/** No namespace has this name, so its query reaches every store and returns nothing. */
const EMPTY = '-';

type Deliver = (requests: Iterable<string>) => Promise<void>;

/** The state of one poll. */
interface Round {
  readonly atMs: UnixMs;
  readonly deliver: Deliver;
  series: number;
  unclear: number;
  problem: string | null;
  /** The pods that count for others. */
  readonly proxies: Set<string>;
}

export class SourceReader {
  readonly source: Source;
  readonly #api: JsonApi;
  readonly #filter: SeriesFilter;
  readonly #scrapes: Scrapes;
  readonly #plan: QueryPlan;
  readonly #slices: ProxySlices;
  readonly #idle: IdleNamespaces;
  /** The namespaces whose own query failed last time, without saying why. */
  readonly #failing = new Set<string>();
  /** The namespaces that have been read. */
  readonly #known = new Set<string>();
  /** Until when a namespace is left out. */
  readonly #oversized = new Map<string, UnixMs>();
  /** Until when a namespace is read without buckets. */
  readonly #bucketless = new Map<string, UnixMs>();
  /** In the last whole reading. */
  #proxies = 0;

  constructor(source: Source, api: JsonApi, filter: SeriesFilter) {
    this.source = source;
    this.#api = api;
    this.#filter = filter;
    this.#plan = new QueryPlan(source, filter);
    this.#slices = new ProxySlices(api, filter);
    this.#idle = new IdleNamespaces(source, api, filter);
    this.#scrapes = new Scrapes(source, filter.trustedNamespaces);
  }

  /** Reads what is new in some namespaces at a time. After a failure the rest is left for the next call. */
  async read(watched: readonly string[], atMs: UnixMs, deliver: Deliver): Promise<SourceReading> {
    const isNameless = hasNameless(this.source) && watched.length > 0;
    const namespaces = new Set(
      isNameless ? ['', ...watched] : namespacesFor(this.source, watched, this.#filter),
    );
    this.#expire(namespaces, atMs);
    const idle = await this.#idle.skip(atMs);
    const series = [...idle.values()].reduce((sum, rows) => sum + rows, 0);
    const queue = this.#plan.groups(
      [...namespaces].filter((name) => !this.#oversized.has(name) && !idle.has(name)),
    );
    const round = await this.#readAll(queue, { atMs, deliver, series });
    this.#proxies = round.proxies.size;
    const limited = { prometheus: this.#oversized.keys(), buckets: this.#bucketless.keys() };
    await deliver(limitRequests(this.source, limited, atMs));
    return {
      series: round.series,
      problem: round.problem,
      oversized: [...this.#oversized.keys()].slice(0, MAX_NAMED),
      withoutBuckets: [...this.#bucketless.keys()].slice(0, MAX_NAMED),
      // A proxy in a namespace that is read may serve only that one. The analysis knows its routes.
      untrusted: [...this.#scrapes.untrusted]
        .filter((name) => !(isProxySource(this.source) && namespaces.has(name)))
        .slice(0, MAX_UNTRUSTED),
    };
  }

  /**
   * Reads a proxy between two whole readings. Its replicas are scraped at different moments, and would
   * then report one burst in several batches, so only a single one is read.
   */
  async readBetween(atMs: UnixMs, deliver: Deliver): Promise<void> {
    if (this.#proxies > 1) return;
    const names = [...this.#known].filter(
      (name) => !this.#oversized.has(name) && !this.#failing.has(name),
    );
    await this.#readAll(this.#plan.groups(names), { atMs, deliver, series: 0 });
  }

  async #readAll(queue: string[][], start: Pick<Round, 'atMs' | 'deliver' | 'series'>) {
    const round: Round = { ...start, unclear: 0, problem: null, proxies: new Set() };
    try {
      for (let group = queue.shift(); group !== undefined; group = queue.shift())
        queue.unshift(...(await this.#attempt(group, round)));
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      round.problem = error.message;
    }
    return round;
  }

  #expire(namespaces: ReadonlySet<string>, atMs: UnixMs): void {
    this.#plan.expire(namespaces, atMs);
    for (const names of [this.#failing, this.#known])
      for (const name of names) if (!namespaces.has(name)) names.delete(name);
    for (const limited of [this.#oversized, this.#bucketless])
      for (const [name, untilMs] of limited)
        if (atMs >= untilMs || !namespaces.has(name)) limited.delete(name);
    this.#slices.expire(atMs);
    this.#scrapes.expire(atMs);
    this.#scrapes.untrusted.clear();
  }

  /** @returns the groups to try in place of this one */
  async #attempt(group: readonly string[], round: Round): Promise<string[][]> {
    if (round.series > MAX_SOURCE_ROWS) return this.#shrink(group, round.atMs);
    try {
      const rows = await this.#readGroup(group, round);
      if (rows === null) return this.#shrink(group, round.atMs);
      round.series += rows;
      for (const name of group) this.#failing.delete(name);
      return [];
    } catch (error) {
      if (!(error instanceof ApiFailure && error.mayBeTooLarge)) throw error;
      if (error.isTooLarge) return this.#split(group, round.atMs);
      return this.#afterUnclear(group, error, round);
    }
  }

  /** A timeout or an unexplained error is taken for size only if the server can answer a query for nothing. */
  async #afterUnclear(group: readonly string[], error: ApiFailure, round: Round) {
    round.unclear += 1;
    if (round.unclear > MAX_UNCLEAR) throw error;
    if (round.unclear === 1)
      await queryAt(this.#api, queryOf(this.source, [EMPTY], this.#filter), round.atMs);
    const [name = '', other] = group;
    // Without buckets a namespace is still read. It is left out altogether only while the others can be read.
    const mayReduce = this.#failing.has(name) && (this.#hasBuckets(name) || round.series > 0);
    if (other !== undefined || mayReduce) return this.#split(group, round.atMs);
    this.#failing.add(name);
    this.#plan.isolate(name);
    round.problem = error.message;
    return [];
  }

  #hasBuckets(name: string): boolean {
    return !this.#bucketless.has(name) && withoutBuckets(this.source) !== null;
  }

  /** The namespace of a proxy is split by pod before it gives anything up. */
  #split(group: readonly string[], atMs: UnixMs): string[][] {
    const [name = '', other] = group;
    if (other !== undefined || !this.source.reporter || !this.#slices.split(name, atMs))
      return this.#shrink(group, atMs);
    this.#plan.isolate(name);
    return [[name]];
  }

  /** Splits a group. A single namespace gives up its buckets, and then the rest. @returns the groups to try again */
  #shrink(group: readonly string[], atMs: UnixMs): string[][] {
    const [name = '', other] = group;
    if (other !== undefined) {
      this.#plan.split(group, atMs);
      return halvesOf(group);
    }
    const hadBuckets = this.#hasBuckets(name);
    this.#bucketless.delete(name);
    (hadBuckets ? this.#bucketless : this.#oversized).set(name, atMs + OVERSIZED_MS);
    this.#plan.isolate(name);
    return hadBuckets ? [[name]] : [];
  }

  /** @returns the number of rows; `null`: all parts together would have too many */
  async #readGroup(namespaces: readonly string[], round: Round): Promise<number | null> {
    const isReduced = namespaces.some((name) => this.#bucketless.has(name));
    const source = (isReduced && withoutBuckets(this.source)) || this.source;
    let rows = 0;
    for (const query of await this.#slices.queries(source, namespaces, round.atMs)) {
      if (rows > MAX_SOURCE_ROWS) return null;
      rows += await this.#readPart(source, query, namespaces, round);
    }
    return rows;
  }

  async #readPart(
    source: Source,
    query: string,
    namespaces: readonly string[],
    { atMs, deliver, proxies }: Round,
  ): Promise<number> {
    const all = joined(source, await queryAt(this.#api, query, atMs));
    const byNamespace = Map.groupBy(
      all,
      ({ labels }) => namedBy(source.subject, labels)?.namespace,
    );
    for (const name of namespaces) {
      const count = byNamespace.get(name)?.length ?? 0;
      this.#idle.noteRead(name, count, atMs);
      // A namespace that is reduced or split keeps its full size, and so a query of its own.
      if (source === this.source && !this.#slices.has(name)) this.#plan.noteRows(name, count);
    }
    const rows = namespaces.flatMap((name) => byNamespace.get(name) ?? []);
    if (isProxySource(source))
      for (const { labels } of rows)
        proxies.add(`${namedBy(source.subject, labels)?.name} ${labels['instance']}`);
    const foreign = all.filter(({ labels }) => labels[PART] === FOREIGN);
    const unknown = namespaces.filter(
      (name) => !this.#known.has(name) && byNamespace.has(name) && !this.#slices.has(name),
    );
    for (const name of namespaces) this.#known.add(name);
    if (isScrapedTogether(source) && unknown.length > 0) await this.#recall(source, unknown, atMs);
    const scrapes = this.#scrapes.next([...rows, ...foreign], atMs);
    await deliver(otlpRequests(source, scrapes));
    return rows.length;
  }

  /** The past only saves time, so its failures do not matter. */
  async #recall(source: Source, namespaces: readonly string[], atMs: UnixMs): Promise<void> {
    const query = queryOf(source, namespaces, this.#filter);
    try {
      for (const agoMs of RECALLED_MS)
        this.#scrapes.recall(await queryAt(this.#api, query, atMs - agoMs), atMs - agoMs);
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
    }
  }
}
