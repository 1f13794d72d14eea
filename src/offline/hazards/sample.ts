// SPDX-License-Identifier: Apache-2.0
/** Collects the overlapping answers of the query for recent requests, from a cluster or a recording, in bounded memory. */
import {
  type RecentRequests,
  shapeOf,
  type TracedRequest,
} from '../../base/domain/messages/traced-requests.ts';

/** More traces of one path through a route show nothing new. */
const LIMITS = { tracesOfPath: 200, rows: 500_000 } as const;

export class RequestSample {
  /** `Kind/name` */
  readonly workload: string;
  /** SDK languages, by workload. */
  readonly languages = new Map<string, readonly string[]>();
  /** The smallest size that a pod reported, by the name of the pool. */
  readonly pools = new Map<string, number>();
  isHikari = false;
  isSampled = false;
  /** Traces were dropped that might have shown something new. */
  isFull = false;
  readonly #traces = new Map<string, Map<string, TracedRequest>>();
  readonly #paths = new Map<string, number>();
  #rows = 0;

  constructor(workload: string) {
    this.workload = workload;
  }

  /** The requests of each trace. */
  get traces(): readonly (readonly TracedRequest[])[] {
    return [...this.#traces.values()].map((trace) => [...trace.values()]);
  }

  /** Adds an answer. */
  add({ requests, languages, pools, isHikari, isSampled }: RecentRequests): void {
    this.isHikari ||= isHikari;
    this.isSampled ||= isSampled;
    for (const [workload, its] of Object.entries(languages)) this.languages.set(workload, its);
    for (const { name, size } of pools)
      this.pools.set(name, Math.min(size, this.pools.get(name) ?? size));
    for (const [id, trace] of Map.groupBy(requests, ({ traceId }) => traceId)) {
      if (this.#traces.has(id) || this.#hasRoomFor(trace)) this.#merge(id, trace);
    }
  }

  #hasRoomFor(trace: readonly TracedRequest[]): boolean {
    const paths = trace.filter(({ workload }) => workload === this.workload).map(shapeOf);
    if (paths.every((path) => (this.#paths.get(path) ?? 0) >= LIMITS.tracesOfPath)) return false;
    this.isFull ||= this.#rows >= LIMITS.rows;
    if (this.isFull) return false;
    for (const path of paths) this.#paths.set(path, (this.#paths.get(path) ?? 0) + 1);
    return true;
  }

  #merge(id: string, requests: readonly TracedRequest[]): void {
    const trace = this.#traces.getOrInsert(id, new Map());
    for (const request of requests) {
      const key = [request.workload, request.parentId, request.startMs].join();
      // A trace may go on for ever, such as that of a consumer's loop.
      this.isFull ||= this.#rows >= 2 * LIMITS.rows;
      if (trace.has(key) || this.#rows >= 2 * LIMITS.rows) continue;
      trace.set(key, request);
      this.#rows += 1 + request.steps.length;
    }
  }
}
