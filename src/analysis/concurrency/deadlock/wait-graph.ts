// SPDX-License-Identifier: Apache-2.0
/**
 * The wait-for graph of a namespace: stuck pods, the workers of workloads, full pools, and the requests that hold
 * connections or row locks. Everything unobserved is one vertex, `outside`, so a pod that may be waiting for it never
 * forms a knot by itself.
 */

import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import { blockersIn, type Knot, type Vertex } from '../../../theory/wait-for/graph.ts';
import { STUCK_MS } from '../waits/levels.ts';
import type { UsualStep } from '../waits/usual-steps.ts';
import type { Waits } from '../waits/wait-store.ts';
import type { WorkloadWaits } from '../waits/workload-waits.ts';
import {
  awaitedBy,
  healthySiblings,
  isCleared,
  SKEW_MS,
  type Stuck,
  stoppedIn,
} from './awaited-steps.ts';
import { type Holder, LockHolders } from './lock-holders.ts';
import { hasStuckThreads, nestedHolders } from './self-blocking.ts';

export type WaitVertex =
  | ({ readonly type: 'pod' } & Stuck)
  | ({ readonly type: 'pool' } & Stuck)
  | ({ readonly type: 'request' } & Holder)
  | { readonly type: 'workers'; readonly workload: WorkloadWaits }
  | { readonly type: 'outside' };

/** What one stuck pod waits for. */
export interface Wait {
  readonly stuck: Stuck;
  /** The knots at which its chains of waits end. */
  readonly knots: readonly Knot<WaitVertex>[];
  /** The statements it may be blocked in, if it waits for row locks in a responsive database. */
  readonly locks: readonly UsualStep[];
  /** It waits for a callee. */
  readonly isCaller: boolean;
}

/** The oldest holders ahead of a request are enough to find the head of the queue. */
const MAX_AHEAD = 8;
const OUTSIDE: WaitVertex = { type: 'outside' };
const HANGS: Vertex<WaitVertex> = { waitsFor: [], needs: 1 };

const allOf = (targets: readonly WaitVertex[]): Vertex<WaitVertex> => {
  const waitsFor = [...new Set(targets)];
  return { waitsFor, needs: waitsFor.length };
};

class GraphBuilder {
  readonly vertices = new Map<WaitVertex, Vertex<WaitVertex>>([[OUTSIDE, HANGS]]);
  readonly pods: ReadonlyMap<Stuck['pod'], WaitVertex & { type: 'pod' }>;
  readonly locks = new Map<WaitVertex, readonly UsualStep[]>();
  readonly #waits: Waits;
  readonly #holders: LockHolders;
  readonly #workers = new Map<string, WaitVertex>();
  readonly #requests = new Map<Holder['request'], WaitVertex>();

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
    // In a jam, a route finishes only the requests that waited in the queue until their callers left.
    const flows = !workload.isJammed && waitsFor.some(({ stall }) => stall.flowing.length > 0);
    if (!isFull || flows) return;
    const vertex = { type: 'workers', workload } as const;
    this.#workers.set(workload.uid, vertex);
    this.vertices.set(vertex, { waitsFor, needs: 1 });
  }

  #addPool(stuck: Stuck): WaitVertex | null {
    const holders = nestedHolders(stuck, this.#waits);
    if (holders.length === 0) return null;
    const vertex = { ...stuck, type: 'pool' } as const;
    const waitsFor = holders.map((request) => {
      const holder = {
        type: 'request',
        pod: stuck.pod,
        workload: stuck.workload,
        request,
      } as const;
      this.#requests.set(request, holder);
      this.vertices.set(holder, allOf([vertex]));
      return holder;
    });
    this.vertices.set(vertex, { waitsFor, needs: 1 });
    return vertex;
  }

  #waitOfPod(stuck: WaitVertex & { type: 'pod' }): Vertex<WaitVertex> {
    const { nowMs } = this.#waits;
    const { stall, pod } = stuck;
    if (stall.sign === 'deadlocked') return HANGS;
    const awaited = [...awaitedBy(stuck, nowMs)];
    const holders = awaited.flatMap((step) => this.#holders.of(step, stall.sinceMs + STUCK_MS));
    const open = awaited.filter((step) => !isCleared(step, stuck, this.#waits));
    if (open.length === 0 && holders.every((holder) => holder.pod === pod))
      return hasStuckThreads(stuck, nowMs) ? HANGS : allOf([OUTSIDE]);
    // A lock or a callee would not block one replica and spare another.
    if (stall.sign === 'blocked' || healthySiblings(stuck, nowMs).length > 0)
      return allOf([OUTSIDE]);
    this.locks.set(stuck, this.#lockWaits(stuck, open));
    const known = [...holders.map((each) => this.#request(each)), ...this.#callees(stuck, open)];
    return allOf(known.length > 0 ? known : [OUTSIDE]);
  }

  #callees(stuck: Stuck, open: readonly UsualStep[]): readonly WaitVertex[] {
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

  #workersOf({ callees }: UsualStep): readonly WaitVertex[] {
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

  #request(holder: Holder): WaitVertex {
    const { request } = holder;
    const known = this.#requests.get(request);
    if (known !== undefined) return known;
    const vertex = { type: 'request', ...holder } as const;
    this.#requests.set(request, vertex);
    const waitsFor = request.next.flatMap((step) => [
      ...this.#workersOf(step),
      ...this.#holders
        .of(step, request.stoppedMs + SKEW_MS)
        .filter((other) => other.request !== request)
        .slice(0, MAX_AHEAD)
        .map((other) => this.#request(other)),
    ]);
    const hangs = waitsFor.length === 0 && this.#holders.hangs(holder);
    this.vertices.set(vertex, hangs ? HANGS : allOf(waitsFor.length > 0 ? waitsFor : [OUTSIDE]));
    return vertex;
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
  return [...pods.values()].map((vertex) => ({
    stuck: vertex,
    knots: blockers.get(vertex) ?? [],
    locks: locks.get(vertex) ?? [],
    isCaller: vertices.get(vertex)?.waitsFor.some(({ type }) => type === 'workers') === true,
  }));
};

/** Returns what each stuck pod of a namespace waits for. The detectors of all its workloads share the result. */
export const waitsIn = oncePer(build);
