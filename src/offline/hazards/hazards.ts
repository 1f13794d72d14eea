// SPDX-License-Identifier: Apache-2.0
/**
 * Searches the nets of routes for deadlocks, each with the fewest requests that reach it. Routes are tried alone, then
 * in pairs, then all that are left together. Routes that take resources in no cyclic order need no search.
 */
import type { Net } from '../nets/net.ts';
import { searchDeadlock } from '../nets/reachability.ts';
import { EVIDENCE, type Evidence, type Resource, type Route } from './resource.ts';
import { routeNetOf, type Waiting } from './route-net.ts';

/** A deadlock that the net can reach. It is a hint: the net knows only what the traces show. */
export interface Hazard {
  readonly routes: readonly string[];
  /** The fewest that deadlock. */
  readonly requests: number;
  /** The weakest among the waits. */
  readonly evidence: Evidence;
  /** What they wait for. */
  readonly resources: readonly {
    readonly name: Resource;
    readonly size: number;
    readonly isSizeAssumed: boolean;
  }[];
  readonly firings: readonly { readonly transition: string; readonly times: number }[];
  readonly waiting: readonly Waiting[];
}

/** What a search found. */
export interface HazardSearch {
  /** Those with the best evidence first. */
  readonly hazards: readonly Hazard[];
  /** False when the budget ended: there may be more. */
  readonly isComplete: boolean;
  readonly markings: number;
  /** Of all routes, with the requests and sizes of the first hazard. */
  readonly net: Net;
}

/** Such a deadlock needs as many requests as the pool has units, whatever its size. */
const MIN_ASSUMED_SIZE = 2;

const waitsOf = (routes: readonly Route[]) =>
  routes.flatMap(({ steps }) => steps.map(([wait]) => wait));

/** The resources that are on a cycle of "is held while waiting for" with one that matters. */
const cyclicIn = (
  routes: readonly Route[],
  matters: (resource: Resource) => boolean,
): ReadonlySet<Resource> => {
  const wanted = new Map<Resource, Set<Resource>>();
  for (const { holds, wants } of waitsOf(routes))
    for (const held of holds) wanted.getOrInsert(held, new Set()).add(wants);
  for (const reached of wanted.values())
    for (const next of reached) for (const further of wanted.get(next) ?? []) reached.add(further);
  return new Set(
    [...wanted].flatMap(([one, reached]) =>
      matters(one) ? [...reached].filter((other) => wanted.get(other)?.has(one)) : [],
    ),
  );
};

const countRuns = (names: readonly string[]): Hazard['firings'] => {
  const runs: { transition: string; times: number }[] = [];
  for (const transition of names) {
    const last = runs.at(-1);
    if (last?.transition === transition) last.times += 1;
    else runs.push({ transition, times: 1 });
  }
  return runs;
};

class Search {
  markings = 0;
  isComplete = true;
  readonly #workload: string;
  readonly #sizes: ReadonlyMap<Resource, number>;
  readonly #maxMarkings: number;

  constructor(workload: string, sizes: ReadonlyMap<Resource, number>, maxMarkings: number) {
    this.#workload = workload;
    this.#sizes = sizes;
    this.#maxMarkings = maxMarkings;
  }

  cyclicIn(routes: readonly Route[]): ReadonlySet<Resource> {
    return cyclicIn(
      routes,
      (name) => !name.startsWith('workers ') || name === `workers ${this.#workload}`,
    );
  }

  /** A lock stands for one row. */
  knownSize(resource: Resource): number | undefined {
    return resource.startsWith('lock ') ? 1 : this.#sizes.get(resource);
  }

  /** Searches with more and more requests, and with at most half of the remaining budget, so that other routes get some. */
  smallestIn(routes: readonly Route[]): Hazard | undefined {
    const cyclic = [...this.cyclicIn(routes)];
    const assumed = Math.max(MIN_ASSUMED_SIZE, ...cyclic.map((each) => this.knownSize(each) ?? 0));
    // Each request of a smallest deadlock holds a unit of a resource on the cycle.
    const most = cyclic.reduce((sum, each) => sum + (this.knownSize(each) ?? assumed), 0);
    const sizeOf = (each: Resource) =>
      this.knownSize(each) ?? (cyclic.includes(each) ? assumed : most + 1);
    // And together they hold all units of one.
    const toExhaust = (resource: Resource): number => {
      const units = waitsOf(routes).map(
        ({ holds }) => holds.filter((each) => each === resource).length,
      );
      return Math.ceil(sizeOf(resource) / units.reduce((a, b) => Math.max(a, b), 1));
    };
    const untilMarkings = Math.ceil((this.markings + this.#maxMarkings) / 2);
    for (let requests = Math.min(...cyclic.map(toExhaust)); requests <= most; requests += 1) {
      const found = this.#deadlockOf(routes, requests, sizeOf, untilMarkings - this.markings);
      if (found === 'Inconclusive') this.isComplete = false;
      if (found !== 'NoDeadlock') return found === 'Inconclusive' ? undefined : found;
    }
    return undefined;
  }

  #deadlockOf(
    routes: readonly Route[],
    requests: number,
    sizeOf: (resource: Resource) => number,
    maxMarkings: number,
  ): Hazard | 'NoDeadlock' | 'Inconclusive' {
    if (maxMarkings <= 0) return 'Inconclusive';
    const { net, waitingIn } = routeNetOf(routes, requests, sizeOf);
    const result = searchDeadlock(net, { maxMarkings });
    this.markings += result.markings;
    if (result.verdict !== 'Deadlock') return result.verdict;
    const waiting = waitingIn(result.dead);
    return {
      routes: [...new Set(waiting.map(({ route }) => route))],
      requests,
      evidence:
        EVIDENCE.findLast((level) => waiting.some(({ evidence }) => evidence === level)) ??
        'observed',
      resources: [...new Set(waiting.map(({ wants }) => wants))].map((name) => ({
        name,
        size: sizeOf(name),
        isSizeAssumed: this.knownSize(name) === undefined,
      })),
      firings: countRuns(result.firings.map((index) => net.transitions[index]?.name ?? '')),
      waiting,
    };
  }
}

/** @param sizes of the pools for which it is known */
export const searchHazards = (
  routes: readonly Route[],
  workload: string,
  sizes: ReadonlyMap<Resource, number>,
  maxMarkings: number,
): HazardSearch => {
  const search = new Search(workload, sizes, maxMarkings);
  const cyclic = search.cyclicIn(routes);
  const hazards: Hazard[] = [];
  /** Searches some routes. @returns whether they deadlock */
  const examine = (some: readonly Route[]): boolean => {
    const hazard = search.smallestIn(some);
    if (hazard !== undefined) hazards.push(hazard);
    return hazard !== undefined;
  };
  const safeAlone = routes
    .filter((route) => waitsOf([route]).some(({ holds }) => holds.some((each) => cyclic.has(each))))
    .filter((route) => !examine([route]));
  for (const [index, one] of safeAlone.entries())
    for (const other of safeAlone.slice(index + 1)) examine([one, other]);
  const left = safeAlone.filter(
    ({ name }) => !hazards.some((hazard) => hazard.routes.includes(name)),
  );
  if (left.length > 2) examine(left);
  hazards.sort((a, b) => EVIDENCE.indexOf(a.evidence) - EVIDENCE.indexOf(b.evidence));
  const requests = hazards[0]?.requests ?? MIN_ASSUMED_SIZE;
  const sizeOf = (resource: Resource) =>
    search.knownSize(resource) ??
    hazards[0]?.resources.find(({ name }) => name === resource)?.size ??
    requests;
  const { isComplete, markings } = search;
  return { hazards, isComplete, markings, net: routeNetOf(routes, requests, sizeOf).net };
};
