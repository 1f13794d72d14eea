// SPDX-License-Identifier: Apache-2.0
/**
 * Learns from a sample of traces which workload answers each call, and where a request comes back to a workload that is
 * still waiting for it. A cycle in the service graph is not enough: its calls may belong to different requests.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { throttle } from '../../core/throttle.ts';
import type { ObservedRequest } from '../observation/observed.ts';
import { addCallee, type UsualSteps } from './usual-steps.ts';

/** Requests of one workload that are compared in a round. */
const SAMPLE = 64;
const ROUND_MS = 20_000;
const MAX_DEPTH = 8;
const MAX_CYCLES = 32;
const IDLE_MS = 86_400_000;
/** A client span may end a little after the server span around it. */
const LATE_MS = 100;

export interface Caller {
  readonly uid: string;
  readonly steps: UsualSteps;
}

interface Served {
  readonly by: Caller;
  readonly request: ObservedRequest;
}

/** The requests with the lowest trace ids, so that all workloads keep the same traces. */
class LowestTraces {
  requests: ObservedRequest[] = [];
  #highest = 'g';

  add(request: ObservedRequest): void {
    if (request.traceId > this.#highest) return;
    this.requests.push(request);
    if (this.requests.length < 2 * SAMPLE) return;
    this.requests = this.requests.sort((a, b) => (a.traceId < b.traceId ? -1 : 1)).slice(0, SAMPLE);
    this.#highest = this.requests.at(-1)?.traceId ?? this.#highest;
  }
}

/** The calls between the workloads of one namespace. */
export class CallGraph {
  readonly #samples = new Map<Caller, LowestTraces>();
  readonly #cycles = new Map<string, { readonly members: readonly string[]; seenMs: UnixMs }>();
  readonly #isRoundDue = throttle(ROUND_MS);

  /** Lists the uids of the workloads on each cycle, in the order of the calls. */
  cycles(): readonly (readonly string[])[] {
    return [...this.#cycles.values()].map(({ members }) => members);
  }

  add(by: Caller, request: ObservedRequest): void {
    if (request.isProbe || request.failed) return;
    const sample = this.#samples.get(by) ?? new LowestTraces();
    this.#samples.set(by, sample);
    sample.add(request);
  }

  /** Links the sampled requests if a round is over. */
  learn(nowMs: UnixMs): void {
    if (!this.#isRoundDue(nowMs)) return;
    const all = [...this.#samples].flatMap(([by, { requests }]) =>
      requests.map((request) => ({ by, request })),
    );
    this.#samples.clear();
    const waiting = this.#link(all, nowMs);
    for (const served of all) this.#findCycle(served, waiting, nowMs);
    for (const [key, { seenMs }] of this.#cycles)
      if (nowMs - seenMs > IDLE_MS) this.#cycles.delete(key);
  }

  /** Maps each request to the request that waited for it. */
  #link(all: readonly Served[], nowMs: UnixMs): ReadonlyMap<Served, Served> {
    const servers = all.filter(({ request }) => request.kind === 'server');
    const byParent = new Map(servers.map((served) => [served.request.parentId, served]));
    const waiting = new Map<Served, Served>();
    for (const caller of all) {
      const { by, request } = caller;
      for (const { step, usual } of by.steps.of(request, nowMs)) {
        const callee = step.kind === 'call' ? byParent.get(step.spanId) : undefined;
        if (callee?.request.traceId !== request.traceId) continue;
        addCallee(usual, callee.by.uid);
        if (request.kind === 'server' && step.endMs <= (request.endMs ?? 0) + LATE_MS)
          waiting.set(callee, caller);
      }
    }
    return waiting;
  }

  #findCycle(served: Served, waiting: ReadonlyMap<Served, Served>, nowMs: UnixMs): void {
    const members: string[] = [];
    for (let up = waiting.get(served); up && members.length < MAX_DEPTH; up = waiting.get(up)) {
      members.unshift(up.by.uid);
      if (up.by !== served.by) continue;
      const key = members.toSorted().join();
      if (this.#cycles.has(key) || this.#cycles.size < MAX_CYCLES)
        this.#cycles.set(key, { members, seenMs: nowMs });
      return;
    }
  }
}
