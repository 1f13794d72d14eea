// SPDX-License-Identifier: Apache-2.0
/** Pairs the updates of one row that overlapped, and counts the pairs by route. */
import { dropOldest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { isEarlier, type SkewBound } from '../../../theory/causality/causal-order.ts';
import type { ObservedRequest } from '../observation/observed.ts';
import { momentOf, orderOf } from '../request-order.ts';
import { type Update, updatesOf } from './updates.ts';

/** Two updates of one row, each of which began before the other was visible. */
export interface Overlap {
  readonly first: Update;
  /** The one that wrote last. */
  readonly second: Update;
  /** Both reads ended before either write began, so neither request can have seen the other's write. */
  readonly isClear: boolean;
}

/** The overlaps in which one route wrote last. */
export interface RouteRace {
  readonly route: string;
  readonly sinceMs: UnixMs;
  readonly lastMs: UnixMs;
  readonly pairs: number;
  /** The most convincing overlap. */
  readonly example: Overlap;
}

/** A race shows only now and then, so it is reported for this long after its last overlap. */
export const REPORTED_MS = 900_000;
/** Pods export at different times. */
const PAIRING_MS = 30_000;
const MAX = { updates: 1_024, ofRow: 8, routes: 64, exempt: 256 } as const;

const strengthOf = ({ isClear, second }: Overlap): number =>
  2 * Number(isClear) + Number(second.isExact);
const routeAndTableOf = ({ request, write }: Update): string =>
  `${request.route} ${write.form.tables[0]}`;

const overlapOf = (a: Update, b: Update, skewMs: SkewBound): Overlap | null => {
  if (!isEarlier(a.opened, b.closed, skewMs) || !isEarlier(b.opened, a.closed, skewMs)) return null;
  const laneOf = ({ request, opened, closed }: Update) => ({ request, moments: [opened, closed] });
  const order = orderOf(laneOf(a), laneOf(b), skewMs);
  // One request caused or awaited the other's write: that order is the program's, whatever the clocks say.
  if (order.causes(a.closed, b.closed) || order.causes(b.closed, a.closed)) return null;
  const hasRead = (x: Update, y: Update): boolean =>
    order.isBefore(momentOf(x.request, x.read.endMs), momentOf(y.request, y.write.startMs));
  const [first, second] = a.closed.timeMs <= b.closed.timeMs ? [a, b] : [b, a];
  return { first, second, isClear: hasRead(a, b) && hasRead(b, a) };
};

export class Overlaps {
  /** By row, the least recently updated first. */
  readonly #recent = new Map<string, readonly Update[]>();
  readonly #races = new Map<string, RouteRace>();
  /** Routes that the database protects, and pairs of route and table where duplicate keys are normal. */
  readonly #exempt = new Set<string>();
  #updates = 0;

  /** Returns the overlaps that this finished request completes. */
  take(request: ObservedRequest, skewMs: SkewBound, nowMs: UnixMs): readonly Overlap[] {
    const isRefused = request.steps.some(
      (step) =>
        step.kind === 'database' &&
        (step.conflict === 'serialization' || step.conflict === 'duplicate'),
    );
    if (isRefused) this.#markExempt(request.route);
    const overlaps = updatesOf(request).flatMap((update) => this.#pair(update, skewMs));
    for (const overlap of overlaps) this.#count(overlap, nowMs);
    return overlaps;
  }

  /** The routes with a race, the most convincing first. Also drops expired state. */
  races(nowMs: UnixMs): readonly RouteRace[] {
    for (const [row, updates] of this.#recent) {
      if (nowMs - (updates.at(-1)?.request.arrivedMs ?? 0) < PAIRING_MS) break;
      this.#forget(row);
    }
    for (const [route, { lastMs, example }] of this.#races) {
      if (nowMs - lastMs > REPORTED_MS || !this.counts(example)) this.#races.delete(route);
    }
    return [...this.#races.values()]
      .filter(({ pairs, example }) => example.isClear || pairs > 1)
      .sort((a, b) => strengthOf(b.example) - strengthOf(a.example) || b.pairs - a.pairs);
  }

  /** False if the overlap has since turned out to be harmless. */
  counts({ first, second }: Overlap): boolean {
    return ![first, second].some(
      (each) => this.#exempt.has(each.request.route) || this.#exempt.has(routeAndTableOf(each)),
    );
  }

  #pair(update: Update, skewMs: SkewBound): Overlap[] {
    const earlier = this.#forget(update.row);
    const others = earlier.filter(({ request }) => request !== update.request);
    const kept = [...earlier, update].slice(-MAX.ofRow);
    this.#recent.set(update.row, kept);
    this.#updates += kept.length;
    for (const row of this.#recent.keys()) {
      if (this.#updates <= MAX.updates) break;
      this.#forget(row);
    }
    // The request inserted although it could see another's row, so its read is not a check for duplicates.
    const isAppend =
      update.write.form.operation === 'INSERT' &&
      others.some(
        (other) =>
          other.write.form.operation === 'INSERT' && isEarlier(other.closed, update.opened, skewMs),
      );
    if (isAppend) this.#markExempt(routeAndTableOf(update));
    return others.flatMap((other) => overlapOf(other, update, skewMs) ?? []);
  }

  #count(overlap: Overlap, nowMs: UnixMs): void {
    const { route } = overlap.second.request;
    const known = this.#races.get(route);
    if (!this.counts(overlap) || (known === undefined && this.#races.size >= MAX.routes)) return;
    const isBetter = known === undefined || strengthOf(overlap) > strengthOf(known.example);
    this.#races.set(route, {
      route,
      sinceMs: known?.sinceMs ?? Math.min(nowMs, Math.round(overlap.first.opened.timeMs)),
      lastMs: nowMs,
      pairs: (known?.pairs ?? 0) + 1,
      example: isBetter ? overlap : known.example,
    });
  }

  #forget(row: string): readonly Update[] {
    const updates = this.#recent.get(row) ?? [];
    this.#recent.delete(row);
    this.#updates -= updates.length;
    return updates;
  }

  #markExempt(name: string): void {
    this.#exempt.delete(name);
    this.#exempt.add(name);
    dropOldest(this.#exempt, MAX.exempt);
  }
}
