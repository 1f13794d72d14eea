// SPDX-License-Identifier: Apache-2.0
/** Decides whether a proxy is at fault for the requests that fail on its routes. */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** Failures that begin within this time, which is one slow scrape, began together. */
const TOGETHER_MS = 60_000;
/** A backend without requests, or without failures, for this long no longer counts. */
const RECENT_MS = 90_000;
/** The weight of a request falls to 1/e in this time. */
const DECAY_MS = 20_000;
/** A proxy with five pods fails this share when one of them is half broken. */
const FAILING = { share: 0.1, requests: 2 } as const;

interface Backend {
  readonly namespace: string;
  requests: number;
  failures: number;
  seenMs: UnixMs;
  /** When its present failures began, and when they last showed. */
  sinceMs: UnixMs;
  failedMs: UnixMs;
}

/** All pods of one ingress controller or gateway. */
export class ReverseProxy {
  /** It may report on other namespaces than its own. */
  readonly isTrusted: boolean;
  readonly namespace: string;
  /** Its spans have shown a call to the backend of a route. */
  hasCalled = false;
  /** It sends client spans, so a request without one was not passed on. */
  tracesCalls = false;
  /** Missing: its pods are not watched. */
  workload: WorkloadRef | undefined;
  /** When its spans last showed a failure that may be a backend's. */
  passedOnMs: UnixMs = Number.NEGATIVE_INFINITY;
  heardMs: UnixMs = 0;
  /** When its metrics last counted the calls to a backend. */
  countedCallsMs: UnixMs = Number.NEGATIVE_INFINITY;
  /** When its latest release began. */
  releasedMs: UnixMs = Number.NEGATIVE_INFINITY;
  isSuspect = false;
  /** Since it was last assessed, it has reported on a namespace for which it is not trusted. */
  isUnheard = false;
  /** A trigger reads its requests, so that it can have an Incident. */
  isWatched = false;
  readonly #backends = new Map<string, Backend>();

  constructor(namespace: string, isTrusted: boolean) {
    this.namespace = namespace;
    this.isTrusted = isTrusted;
  }

  get isOnlyWitness(): boolean {
    return this.#backends.size > 0 && !this.isSuspect;
  }

  mayReportOn(namespace: string): boolean {
    return this.isTrusted || namespace === this.namespace;
  }

  /** @param failures the requests that got no response, although nothing is known to be wrong with the backend */
  count({ uid, namespace }: WorkloadRef, requests: number, failures: number, nowMs: UnixMs): void {
    if (requests === 0) return;
    const empty = { namespace, requests: 0, failures: 0, seenMs: nowMs, sinceMs: 0, failedMs: 0 };
    const backend = this.#backends.getOrInsert(uid, empty);
    const kept = Math.exp(-Math.abs(nowMs - backend.seenMs) / DECAY_MS);
    backend.requests = kept * backend.requests + requests;
    backend.failures = kept * backend.failures + failures;
    backend.seenMs = nowMs;
    const least = Math.max(FAILING.requests, FAILING.share * backend.requests);
    if (failures === 0 || backend.failures < least) return;
    if (nowMs - backend.failedMs > RECENT_MS) backend.sinceMs = nowMs;
    backend.failedMs = nowMs;
  }

  /** Each namespace has one vote, so that no tenant can blame the proxy by adding routes. */
  assess(nowMs: UnixMs): void {
    for (const [uid, { seenMs }] of this.#backends)
      if (Math.abs(nowMs - seenMs) > RECENT_MS) this.#backends.delete(uid);
    const namespaces = Map.groupBy(this.#backends.values(), ({ namespace }) => namespace);
    const onsets = [...namespaces.values()].flatMap((all) => {
      const failing = all.filter(({ failedMs }) => nowMs - failedMs <= RECENT_MS);
      return 2 * failing.length > all.length
        ? Math.max(...failing.map((each) => each.sinceMs))
        : [];
    });
    const beganAfter = (fromMs: UnixMs): number =>
      onsets.filter((ms) => ms >= fromMs && ms <= fromMs + TOGETHER_MS).length;
    this.isSuspect =
      2 * beganAfter(this.releasedMs) > namespaces.size ||
      onsets.some((ms) => beganAfter(ms) > Math.max(1, namespaces.size / 2));
  }
}
