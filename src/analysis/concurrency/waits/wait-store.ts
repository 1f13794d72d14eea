// SPDX-License-Identifier: Apache-2.0
/**
 * Tracks what the pods of a namespace wait for. A deadlock spans workloads, and the evidence may come from callers that
 * no policy selects, so the whole namespace is tracked once a detector reads it. Nothing crosses namespaces.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { OnDemand } from '../../core/on-demand.ts';
import { SLICE_MS } from '../../requests/traffic/slices.ts';
import { ABSENCE_MS } from '../../workloads/workload-store.ts';
import { CallGraph } from './call-graph.ts';
import { CALLS_MS } from './usual-steps.ts';
import { type Calls, type WaitSources, WorkloadWaits } from './workload-waits.ts';

const UNREAD_MS = 120_000;

/** A namespace at one moment. Each update gives a new object, and changes the workloads in place. */
export interface Waits {
  readonly nowMs: UnixMs;
  /** By uid. */
  readonly workloads: ReadonlyMap<string, WorkloadWaits>;
  /** Uids of workloads that call each other within one request, in the order of the calls. */
  readonly cycles: readonly (readonly string[])[];
}

interface TrackedNamespace {
  readonly workloads: Map<string, WorkloadWaits>;
  readonly calls: CallGraph;
  readonly waits: Waits;
}

const countCalls = (workloads: Waits['workloads'], nowMs: UnixMs): void => {
  const byCallee = new Map<string, Map<string, Calls>>();
  for (const { uid, steps } of workloads.values()) {
    for (const { calls, callees } of steps.all()) {
      if (calls === null) continue;
      for (const callee of callees) {
        const callers = byCallee.getOrInsert(callee, new Map());
        const { answered = 0, timedOut = 0, timesOutNow = false } = callers.get(uid) ?? {};
        callers.set(uid, {
          answered: answered + calls.answered.sum(nowMs - CALLS_MS, nowMs),
          timedOut: timedOut + calls.timedOut.sum(nowMs - CALLS_MS, nowMs),
          timesOutNow: timesOutNow || calls.timedOut.sum(nowMs - 2 * SLICE_MS, nowMs) > 0,
        });
      }
    }
  }
  for (const workload of workloads.values())
    workload.callers = byCallee.get(workload.uid) ?? new Map();
};

const markJammed = (workloads: Waits['workloads'], cycles: Waits['cycles']): void => {
  const jammed = cycles.filter((members) =>
    members.every((uid, at) => workloads.get(uid)?.timesOutFor(members.at(at - 1) ?? '')),
  );
  const uids = new Set(jammed.flat());
  for (const [uid, workload] of workloads) workload.isJammed = uids.has(uid);
};

export class WaitStore {
  readonly #sources: WaitSources;
  readonly #tracked = new OnDemand<string, TrackedNamespace>(UNREAD_MS);

  constructor(sources: WaitSources) {
    this.#sources = sources;
  }

  /** Returns a namespace, updated at most once in an analysis interval. */
  read(namespace: string, nowMs: UnixMs): Waits {
    const known = this.#tracked.peek(namespace);
    if (known && Math.abs(nowMs - known.waits.nowMs) < 0.8 * SLICE_MS) return known.waits;
    const { workloads = new Map(), calls = new CallGraph() } = known ?? {};
    const waits = this.#update(namespace, { workloads, calls }, nowMs);
    this.#tracked.set(namespace, nowMs, { workloads, calls, waits });
    return waits;
  }

  /** The namespace as it was last read; `null` if it is not tracked. */
  newest(namespace: string): Waits | null {
    return this.#tracked.peek(namespace)?.waits ?? null;
  }

  expire(nowMs: UnixMs): void {
    this.#tracked.expire(nowMs);
  }

  #update(
    namespace: string,
    { workloads, calls }: Omit<TrackedNamespace, 'waits'>,
    nowMs: UnixMs,
  ): Waits {
    for (const ref of this.#sources.workloads.inNamespace(namespace))
      if (!workloads.has(ref.uid)) workloads.set(ref.uid, new WorkloadWaits(ref, this.#sources));
    for (const [uid, workload] of workloads) {
      workload.read(calls, nowMs);
      if (nowMs - workload.presentMs > ABSENCE_MS) workloads.delete(uid);
    }
    calls.learn(nowMs);
    countCalls(workloads, nowMs);
    markJammed(workloads, calls.cycles());
    for (const workload of workloads.values()) workload.assess(nowMs);
    return { nowMs, workloads, cycles: calls.cycles() };
  }
}
