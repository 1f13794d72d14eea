// SPDX-License-Identifier: Apache-2.0
/** Polls one source. A namespace with too many series loses its buckets, or else becomes unknown, and costs the others nothing. */

import type { UnixMs } from '../../base/domain/clock.ts';
import type { SourceReading } from '../../base/domain/polled.ts';
import { ApiFailure, halvesOf, type JsonApi, nullIfTooLarge } from './http-api.ts';
import { joined } from './join.ts';
import { type Resource, resourcesOf } from './otlp-form.ts';
import { FOREIGN, hasNameless, MAX_ROWS, PART, queryOf } from './promql.ts';
import { queryAt } from './query-api.ts';
import { Scrapes } from './scrapes.ts';
import { namedBy, type SeriesFilter, type Source, withoutBuckets } from './source.ts';

const NAMESPACES_PER_QUERY = 100;
/** Rows of one source in all namespaces together. The smallest namespaces are read first. */
const MAX_SOURCE_ROWS = 150_000;
/** A namespace with too many series is left out, or read without buckets, for this long. */
const OVERSIZED_MS = 300_000;
const MAX_NAMED = 10;

type Deliver = (resources: readonly Resource[]) => Promise<void>;

export class SourceReader {
  readonly source: Source;
  readonly #api: JsonApi;
  readonly #filter: SeriesFilter;
  readonly #scrapes: Scrapes;
  /** Rows of each namespace in the last response that had it. */
  readonly #rows = new Map<string, number>();
  /** Until when a namespace is left out. */
  readonly #oversized = new Map<string, UnixMs>();
  /** Until when a namespace is read without buckets. */
  readonly #bucketless = new Map<string, UnixMs>();

  constructor(source: Source, api: JsonApi, filter: SeriesFilter) {
    this.source = source;
    this.#api = api;
    this.#filter = filter;
    this.#scrapes = new Scrapes(source, filter.trustedNamespaces);
  }

  /** Reads what is new in some namespaces at a time. After a failure the rest is left for the next call. */
  async read(watched: readonly string[], atMs: UnixMs, deliver: Deliver): Promise<SourceReading> {
    const isNameless = hasNameless(this.source) && watched.length > 0;
    const namespaces = new Set(isNameless ? ['', ...watched] : watched);
    this.#expire(namespaces, atMs);
    const queue = this.#groups([...namespaces].filter((name) => !this.#oversized.has(name)));
    let [series, problem]: [number, string | null] = [0, null];
    const rowsOf = (group: readonly string[]) =>
      series > MAX_SOURCE_ROWS ? null : this.#readGroup(group, atMs, deliver).catch(nullIfTooLarge);
    try {
      for (let group = queue.shift(); group !== undefined; group = queue.shift()) {
        const rows = await rowsOf(group);
        if (rows !== null) series += rows;
        else if (group.length > 1) queue.unshift(...halvesOf(group));
        else queue.unshift(...this.#reduce(group, atMs));
      }
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      problem = error.message;
    }
    return {
      series,
      problem,
      oversized: [...this.#oversized.keys()].slice(0, MAX_NAMED),
      withoutBuckets: [...this.#bucketless.keys()].slice(0, MAX_NAMED),
      untrusted: [...this.#scrapes.untrusted].slice(0, MAX_NAMED),
    };
  }

  #expire(namespaces: ReadonlySet<string>, atMs: UnixMs): void {
    for (const name of this.#rows.keys()) if (!namespaces.has(name)) this.#rows.delete(name);
    for (const limited of [this.#oversized, this.#bucketless])
      for (const [name, untilMs] of limited)
        if (atMs >= untilMs || !namespaces.has(name)) limited.delete(name);
    this.#scrapes.expire(atMs);
    this.#scrapes.untrusted.clear();
  }

  /** Gives up the buckets of a namespace that is too large, and then the rest. @returns the groups to try again */
  #reduce([name = '']: readonly string[], atMs: UnixMs): string[][] {
    const hadBuckets = !this.#bucketless.delete(name) && withoutBuckets(this.source) !== null;
    (hadBuckets ? this.#bucketless : this.#oversized).set(name, atMs + OVERSIZED_MS);
    this.#rows.set(name, MAX_ROWS);
    return hadBuckets ? [[name]] : [];
  }

  /** Packs namespaces into queries that will probably fit. */
  #groups(namespaces: readonly string[]): string[][] {
    const rowsOf = (name: string): number => this.#rows.get(name) ?? 0;
    const groups: string[][] = [];
    let rows = 0;
    for (const name of namespaces.toSorted((a, b) => rowsOf(a) - rowsOf(b))) {
      const last = groups.at(-1);
      rows += rowsOf(name);
      if (last !== undefined && last.length < NAMESPACES_PER_QUERY && rows <= MAX_ROWS / 2)
        last.push(name);
      else [groups[groups.length], rows] = [[name], rowsOf(name)];
    }
    return groups;
  }

  async #readGroup(namespaces: readonly string[], atMs: UnixMs, deliver: Deliver): Promise<number> {
    const isReduced = namespaces.some((name) => this.#bucketless.has(name));
    const source = (isReduced && withoutBuckets(this.source)) || this.source;
    const query = queryOf(source, namespaces, this.#filter);
    const all = joined(source, await queryAt(this.#api, query, atMs));
    const byNamespace = Map.groupBy(
      all,
      ({ labels }) => namedBy(source.subject, labels)?.namespace,
    );
    // A reduced namespace keeps its full size, and so a query of its own.
    if (!isReduced)
      for (const name of namespaces) this.#rows.set(name, byNamespace.get(name)?.length ?? 0);
    const rows = namespaces.flatMap((name) => byNamespace.get(name) ?? []);
    const foreign = all.filter(({ labels }) => labels[PART] === FOREIGN);
    const scrapes = this.#scrapes.next([...rows, ...foreign], atMs);
    await deliver(scrapes.flatMap((each) => resourcesOf(source, each)));
    return rows.length;
  }
}
