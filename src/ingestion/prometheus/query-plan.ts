// SPDX-License-Identifier: Apache-2.0
/** Packs namespaces into queries that will probably succeed, by what earlier ones have shown. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { MAX_ROWS, roomForNames } from './promql.ts';
import type { SeriesFilter, Source } from './source.ts';

const NAMESPACES_PER_QUERY = 100;
/** The namespaces of a query that was too large share smaller ones for this long. */
const SPLIT_MS = 1_800_000;

export class QueryPlan {
  readonly #room: number;
  /** Rows of each namespace in the last response that had it. */
  readonly #rows = new Map<string, number>();
  /** How many namespaces the query of one may have, and until when. */
  readonly #splits = new Map<string, { readonly most: number; readonly untilMs: UnixMs }>();

  constructor(source: Source, filter: SeriesFilter) {
    this.#room = roomForNames(source, filter);
  }

  /** The namespaces of each query, the smallest first. */
  groups(namespaces: readonly string[]): string[][] {
    const rowsOf = (name: string): number => this.#rows.get(name) ?? 0;
    const groups: string[][] = [];
    let sum = { rows: 0, characters: 0, most: 0 };
    for (const name of namespaces.toSorted((a, b) => rowsOf(a) - rowsOf(b))) {
      const most = this.#splits.get(name)?.most ?? NAMESPACES_PER_QUERY;
      const own = { rows: rowsOf(name), characters: name.length + 1, most };
      const last = groups.at(-1) ?? [];
      sum = {
        rows: sum.rows + own.rows,
        characters: sum.characters + own.characters,
        most: Math.min(sum.most, most),
      };
      if (last.length < sum.most && sum.rows <= MAX_ROWS / 2 && sum.characters <= this.#room)
        last.push(name);
      else [groups[groups.length], sum] = [[name], own];
    }
    return groups;
  }

  noteRows(namespace: string, rows: number): void {
    this.#rows.set(namespace, rows);
  }

  /** Gives a namespace a query of its own, after all others, until its rows are noted again. */
  isolate(namespace: string): void {
    this.#rows.set(namespace, MAX_ROWS);
  }

  /** Notes that a query for these namespaces was too large. */
  split(group: readonly string[], atMs: UnixMs): void {
    const split = { most: Math.ceil(group.length / 2), untilMs: atMs + SPLIT_MS };
    for (const name of group) this.#splits.set(name, split);
  }

  expire(namespaces: ReadonlySet<string>, atMs: UnixMs): void {
    for (const name of this.#rows.keys()) if (!namespaces.has(name)) this.#rows.delete(name);
    for (const [name, { untilMs }] of this.#splits)
      if (atMs >= untilMs || !namespaces.has(name)) this.#splits.delete(name);
  }
}
