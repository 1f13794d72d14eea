// SPDX-License-Identifier: Apache-2.0
/**
 * The requests of one workload that got no response, as its callers report them. A request that hangs or never arrives
 * leaves no trace in the pods, or a late one that looks like a success.
 *
 * Spans identify each request, so they correct the pods' counts exactly. A metric does not say which requests it
 * counts, so it adds only the failures beyond those that are known already.
 */
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { Ring } from '../core/ring.ts';
import { type Counts, KEPT_MS } from './request-counts.ts';
import { SLICE_MS } from './traffic/slices.ts';
import { MAX_AGE_MS } from './traffic/traffic.ts';

/** A call is exported and then waits for the callee's span. One that takes longer is dated as if it had not. */
const REPORT_MS = 15_000;
/** Calls whose server span may still arrive. */
const MAX_AWAITED = 2_048;
const MAX_SOURCES = 8;
/** The default export interval of the SDKs. */
export const EXPORT_MS = 60_000;
const [REQUESTS, ERRORS, HUNG, UNANSWERED, SAMPLES] = [0, 1, 2, 3, 4];
/** The fourth column of a source that only counts. */
const DECLINED = 3;

export interface Totals {
  readonly requests: number;
  readonly errors: number;
}

/** The totals of the pods and their callers together. */
export interface CallerTotals extends Totals {
  /** What the pods alone counted. */
  readonly served: Counts;
  /** The errors that the pods had not reported when their callers did. */
  readonly unanswered: number;
  /** The requests whose callers waited in vain, whoever reported the error. */
  readonly hung: number;
  /** How many requests each reported failure stands for, given sampling. */
  readonly weight: number;
}

/** A call that got no response, from its span. */
export interface UnansweredCall {
  readonly endMs: UnixMs;
  readonly weight: number;
  readonly hasHung: boolean;
  /** How a pod has counted the request; a number: not yet, and its server span would have this parent. */
  readonly served: 'success' | 'failure' | number;
}

/** Calls in an interval, from a source that does not identify them. */
export interface CountedCalls extends Totals {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  readonly hung: number;
  /** Redirects and client errors, which are neither failures nor successes. */
  readonly declined?: number;
  /** They did get a response, which no pod has counted. */
  readonly isErrorResponse?: boolean;
  readonly isOfProxy?: boolean | undefined;
}

const ringOf = (columns: number): Ring =>
  new Ring({ stepMs: SLICE_MS, buckets: KEPT_MS / SLICE_MS, columns });

export class CallerCounts {
  /** Until when the failures include error responses. */
  errorResponsesMs: UnixMs = 0;
  /** Until when a proxy that is in no call graph got no response. */
  silentToProxyMs: UnixMs = 0;
  /** Until when the clients of such a proxy gave up waiting. Unlike a 504, a backend cannot have sent that. */
  abandonedMs: UnixMs = 0;
  /** Until when a proxy got error responses that the pods' own telemetry does not show. */
  contradictedMs: UnixMs = 0;
  /** The requests and error responses that each proxy has counted since its first error response. */
  readonly #responses = new Map<string, Ring>();
  readonly #traced = ringOf(5);
  readonly #awaited = new Map<number, { readonly timeMs: UnixMs; readonly weight: number }>();
  readonly #counted = new Map<string, { readonly ring: Ring; lastMs: UnixMs; lengthMs: number }>();

  addCall({ endMs, weight, hasHung, served }: UnansweredCall, nowMs: UnixMs): void {
    if (nowMs - endMs > MAX_AGE_MS) return;
    const timeMs = Math.max(endMs, nowMs - REPORT_MS);
    const requests = typeof served === 'number' ? weight : 0;
    const errors = served === 'failure' ? 0 : weight;
    const row = [requests, errors, hasHung ? weight : 0, errors, errors / weight];
    this.#traced.spread(timeMs, timeMs, row);
    if (typeof served === 'number')
      setNewest(this.#awaited, served, { timeMs, weight }, MAX_AWAITED);
  }

  /**
   * Handles a request that a pod has just counted. If its call was counted before, the two are one request. It is
   * subtracted where the pod added it, so that no earlier count of requests shrinks.
   */
  noteServed(parent: number, as: 'success' | 'failure' | 'stream', timeMs: UnixMs): void {
    const call = this.#awaited.get(parent);
    if (call === undefined) return;
    this.#awaited.delete(parent);
    this.#traced.add(timeMs, -call.weight, REQUESTS);
    if (as !== 'success')
      this.#traced.add(as === 'stream' ? call.timeMs : timeMs, -call.weight, ERRORS);
  }

  /** The calls of all callers are summed within one source, but never across sources. */
  addCounted(name: string, calls: CountedCalls): void {
    const { fromMs, toMs, requests, errors, hung, declined = 0 } = calls;
    const source = this.#counted.get(name) ?? {
      ring: ringOf(4),
      lastMs: 0,
      lengthMs: 0,
    };
    if (!this.#counted.has(name)) setNewest(this.#counted, name, source, MAX_SOURCES);
    if (calls.isErrorResponse) this.errorResponsesMs = Math.max(this.errorResponsesMs, toMs);
    else if (calls.isOfProxy && errors > 0) this.silentToProxyMs = toMs;
    source.ring.spread(fromMs, toMs, [requests, errors, hung, declined]);
    source.lengthMs = Math.max(
      toMs - fromMs,
      toMs - source.lastMs > SLICE_MS ? 0 : source.lengthMs,
    );
    source.lastMs = Math.max(source.lastMs, toMs);
  }

  /** The redirects and client errors in a time range, from the source that has counted the most. */
  declined(fromMs: UnixMs, toMs: UnixMs): number {
    const counts = [...this.#counted.values()].map(({ ring }) =>
      ring.sumOverlapping(fromMs, toMs, DECLINED),
    );
    return Math.max(0, ...counts);
  }

  /** The calls in a time range, and their failures that no pod has counted, from the source with the most of those. */
  uncounted(fromMs: UnixMs, toMs: UnixMs): Totals | undefined {
    return [...this.#counted.values()]
      .map(({ ring }) => ({
        requests: ring.sumOverlapping(fromMs, toMs, REQUESTS),
        errors: ring.sumOverlapping(fromMs, toMs, ERRORS),
      }))
      .sort((a, b) => b.errors - a.errors)[0];
  }

  /** Keeps a proxy's count, and returns its totals of a time range; `null`: it has had no error response. */
  addResponses(name: string, { fromMs, toMs, requests, errors }: Omit<CountedCalls, 'hung'>) {
    if (errors > 0 && !this.#responses.has(name))
      setNewest(this.#responses, name, ringOf(2), MAX_SOURCES);
    const ring = this.#responses.get(name);
    if (ring === undefined) return null;
    ring.spread(fromMs, toMs, [requests, errors]);
    return (startMs: UnixMs, endMs: UnixMs): Totals => ({
      requests: ring.sum(startMs, endMs, REQUESTS),
      errors: ring.sum(startMs, endMs, ERRORS),
    });
  }

  /**
   * Until when the callers have reported, and in intervals of what length. Spans arrive sooner, so a metric is waited
   * for only while it shows failures that they miss.
   */
  pace(nowMs: UnixMs): { readonly untilMs: UnixMs; readonly lengthMs: number } {
    const recent = (ring: Ring, column: number): number =>
      ring.sumOverlapping(nowMs - 2 * MAX_AGE_MS, nowMs, column);
    const traced = Math.max(recent(this.#traced, UNANSWERED), recent(this.#traced, HUNG));
    const lengthMs = [...this.#counted.values()]
      .filter(({ ring }) => recent(ring, ERRORS) > 2 * traced)
      .reduce((most, each) => Math.max(most, each.lengthMs), 0);
    return { untilMs: nowMs - REPORT_MS - lengthMs, lengthMs: Math.max(SLICE_MS, lengthMs) };
  }

  /** @param served what the pods counted in a time range */
  totals(
    fromMs: UnixMs,
    toMs: UnixMs,
    served: (fromMs: UnixMs, toMs: UnixMs) => Counts,
  ): CallerTotals {
    const sum = (ring: Ring, column: number, marginMs = 0): number =>
      ring.sumOverlapping(fromMs - marginMs, toMs + marginMs, column);
    const errorsWithin = (marginMs: number): number =>
      served(fromMs - marginMs, toMs + marginMs).errors + sum(this.#traced, ERRORS, marginMs);
    const own = served(fromMs, toMs);
    const known = own.requests + sum(this.#traced, REQUESTS);
    let [requests, more, hung] = [known, 0, sum(this.#traced, HUNG)];
    for (const { ring } of this.#counted.values()) {
      hung = Math.max(hung, sum(ring, HUNG));
      if (sum(ring, ERRORS) <= 0) continue;
      // An export spreads its failures evenly, so the pods may have reported the same ones a little earlier or later.
      const beyond = Math.min(
        ...[0, EXPORT_MS].map((marginMs) => sum(ring, ERRORS, marginMs) - errorsWithin(marginMs)),
      );
      more = Math.max(more, beyond);
      // The pods' counts can have gaps, so the failures are a share of at least all calls that this source counted.
      if (beyond > 0) requests = Math.max(requests, sum(ring, REQUESTS));
    }
    const errors = Math.max(0, errorsWithin(0)) + more;
    const unanswered = sum(this.#traced, UNANSWERED);
    const isTraced = more === 0 && unanswered > 0;
    return {
      served: own,
      requests: Math.max(requests, errors),
      errors,
      unanswered: unanswered + more,
      hung,
      weight: isTraced ? Math.max(1, unanswered / sum(this.#traced, SAMPLES)) : 1,
    };
  }
}
