// SPDX-License-Identifier: Apache-2.0
/**
 * The wait-for graph of a namespace: stuck pods, the workers of workloads, full pools, and the requests that hold
 * connections or row locks. Whatever cannot be seen is one vertex, `outside`, so a pod that may wait for it is never a
 * knot of its own.
 */

import { blockersIn, type Knot, type Vertex } from '../../../theory/wait-for/graph.ts';
import { STUCK_MS } from '../waits/levels.ts';
import type { UsualStep } from '../waits/usual-steps.ts';
import type { Waits } from '../waits/wait-store.ts';
import type { WorkloadWaits } from '../waits/workload-waits.ts';
import { awaitedBy, calmSiblings, isCleared, SKEW_MS, type Stuck, stoppedIn } from './awaited.ts';
import { type Holder, LockHolders } from './lock-holders.ts';
import { hasStuckThreads, nestedHolders } from './own-fault.ts';

/** A vertex. */
export type Place =
  | ({ readonly type: 'pod' } & Stuck)
  | ({ readonly type: 'pool' } & Stuck)
  | ({ readonly type: 'request' } & Holder)
  | { readonly type: 'workers'; readonly workload: WorkloadWaits }
  | { readonly type: 'outside' };

/** What one stuck pod waits for. */
export interface Wait {
  readonly stuck: Stuck;
  /** The places at which its waiting ends. */
  readonly knots: readonly Knot<Place>[];
  /** The statements that it may be waiting in, if it waits for rows of a database that answers. */
  readonly locks: readonly UsualStep[];
  /** It waits for a callee. */
  readonly isCaller: boolean;
}

/** Of the holders ahead of a request, the oldest are enough to find where the queue begins. */
const MAX_AHEAD = 8;
const OUTSIDE: Place = { type: 'outside' };
const HANGS: Vertex<Place> = { waitsFor: [], needs: 1 };

const allOf = (places: readonly Place[]): Vertex<Place> => {
  const waitsFor = [...new Set(places)];
  return { waitsFor, needs: waitsFor.length };
};

class GraphBuilder {
  readonly vertices = new Map<Place, Vertex<Place>>([[OUTSIDE, HANGS]]);
  readonly pods: ReadonlyMap<Stuck['pod'], Place & { type: 'pod' }>;
  readonly locks = new Map<Place, readonly UsualStep[]>();
  readonly #waits: Waits;
  readonly #holders: LockHolders;
  readonly #workers = new Map<string, Place>();
  readonly #requests = new Map<Holder['request'], Place>();

  constructor(waits: Waits, stuck: readonly Stuck[]) {
    this.#waits = waits;
    this.#holders = new LockHolders(waits, Math.min(...stuck.map(({ stall }) => stall.sinceMs)));
    this.pods = new Map(stuck.map((each) => [each.pod, { type: 'pod', ...each }]));
    for (const workload of new Set(stuck.map((each) => each.workload))) this.#addWorkers(workload);
    const pools = new Map([...this.pods.values()].map((pod) => [pod, this.#addPool(pod)]));
    for (const [pod, pool] of pools)
      this.vertices.set(pod, pool === null ? this.#waitOfPod(pod) : allOf([pool]));
  }

  /** A call waits for the workers of a workload only if no replica has one to spare. */
  #addWorkers(workload: WorkloadWaits): void {
    const serving = workload.servingPods();
    const waitsFor = serving.flatMap((pod) => this.pods.get(pod) ?? []);
    const isFull = waitsFor.length === serving.length && serving.length > 0;
    if (!isFull || waitsFor.some(({ stall }) => stall.flowing.length > 0)) return;
    const place = { type: 'workers', workload } as const;
    this.#workers.set(workload.uid, place);
    this.vertices.set(place, { waitsFor, needs: 1 });
  }

  #addPool(stuck: Stuck): Place | null {
    const holders = nestedHolders(stuck, this.#waits);
    if (holders.length === 0) return null;
    const place = { ...stuck, type: 'pool' } as const;
    const waitsFor = holders.map((request) => {
      const holder = {
        type: 'request',
        pod: stuck.pod,
        workload: stuck.workload,
        request,
      } as const;
      this.#requests.set(request, holder);
      this.vertices.set(holder, allOf([place]));
      return holder;
    });
    this.vertices.set(place, { waitsFor, needs: 1 });
    return place;
  }

  #waitOfPod(stuck: Place & { type: 'pod' }): Vertex<Place> {
    const { nowMs } = this.#waits;
    const { stall, pod } = stuck;
    if (stall.sign === 'deadlocked') return HANGS;
    const awaited = [...awaitedBy(stuck, nowMs)];
    const holders = awaited.flatMap((step) => this.#holders.of(step, stall.sinceMs + STUCK_MS));
    const open = awaited.filter((step) => !isCleared(step, stuck, this.#waits));
    if (open.length === 0 && holders.every((holder) => holder.pod === pod))
      return hasStuckThreads(stuck, nowMs) ? HANGS : allOf([OUTSIDE]);
    // What blocks one replica and spares another is no lock and no callee.
    if (stall.sign === 'blocked' || calmSiblings(stuck, nowMs).length > 0) return allOf([OUTSIDE]);
    this.locks.set(stuck, this.#lockWaits(stuck, open));
    const known = [...holders.map((each) => this.#request(each)), ...this.#callees(stuck, open)];
    return allOf(known.length > 0 ? known : [OUTSIDE]);
  }

  #callees(stuck: Stuck, open: readonly UsualStep[]): readonly Place[] {
    const workers = open.flatMap((step) => this.#workersOf(step));
    const isElsewhere = (step: UsualStep): boolean => this.#workersOf(step).length === 0;
    const sinceMs = this.#waits.nowMs - STUCK_MS;
    const timesOutElsewhere = stuck.workload.steps
      .all()
      .some(
        (step) => isElsewhere(step) && (stuck.pod.progress.timedOutMs.get(step) ?? 0) > sinceMs,
      );
    const stoppedElsewhere = stoppedIn(stuck).filter(
      ({ last, next }) => !last.mayBeLast && next.every(isElsewhere),
    );
    const alsoOutside = workers.length > 0 && (timesOutElsewhere || stoppedElsewhere.length > 1);
    return alsoOutside ? [...workers, OUTSIDE] : workers;
  }

  #workersOf({ callees }: UsualStep): readonly Place[] {
    return [...callees].flatMap((uid) => this.#workers.get(uid) ?? []);
  }

  /** The database must have answered while requests were already waiting, or it may be down. */
  #lockWaits(stuck: Stuck, open: readonly UsualStep[]): readonly UsualStep[] {
    if (open.some(({ effect }) => effect === 'call')) return [];
    const [first] = stoppedIn(stuck).filter(({ next }) =>
      next.some(({ effect }) => effect === 'lock'),
    );
    const waitingMs = Math.min(first?.stoppedMs ?? Infinity, stuck.stall.sinceMs) + 2 * SKEW_MS;
    return open.filter(
      (step) => step.effect === 'lock' && this.#holders.answersAfter(step, waitingMs),
    );
  }

  #request(holder: Holder): Place {
    const { request } = holder;
    const known = this.#requests.get(request);
    if (known !== undefined) return known;
    const place = { type: 'request', ...holder } as const;
    this.#requests.set(request, place);
    const waitsFor = request.next.flatMap((step) => [
      ...this.#workersOf(step),
      ...this.#holders
        .of(step, request.stoppedMs + SKEW_MS)
        .filter((other) => other.request !== request)
        .slice(0, MAX_AHEAD)
        .map((other) => this.#request(other)),
    ]);
    const hangs = waitsFor.length === 0 && this.#holders.hangs(holder);
    this.vertices.set(place, hangs ? HANGS : allOf(waitsFor.length > 0 ? waitsFor : [OUTSIDE]));
    return place;
  }
}

const build = (waits: Waits): readonly Wait[] => {
  const stuck = [...waits.workloads.values()].flatMap((workload) =>
    [...workload.pods.values()].flatMap((pod) =>
      pod.stall === null ? [] : { workload, pod, stall: pod.stall },
    ),
  );
  if (stuck.length === 0) return [];
  const { vertices, pods, locks } = new GraphBuilder(waits, stuck);
  const blockers = blockersIn(vertices);
  return [...pods.values()].map((place) => ({
    stuck: place,
    knots: blockers.get(place) ?? [],
    locks: locks.get(place) ?? [],
    isCaller: vertices.get(place)?.waitsFor.some(({ type }) => type === 'workers') === true,
  }));
};

/** The detectors of all workloads of a namespace read the same graph. */
const built = new WeakMap<Waits, readonly Wait[]>();

/** Returns what each stuck pod of a namespace waits for. */
export const waitsIn = (waits: Waits): readonly Wait[] => {
  const found = built.get(waits) ?? build(waits);
  built.set(waits, found);
  return found;
};
