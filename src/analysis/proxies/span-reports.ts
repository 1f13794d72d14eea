// SPDX-License-Identifier: Apache-2.0
/** Adds up the requests in a proxy's spans, so that they are attributed in the same way as its metrics. */

import { type ServiceName, serviceKey } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Span } from '../core/span.ts';
import { isGatewayError, isServerError } from '../requests/status-codes.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import { MAX_AGE_MS } from '../requests/traffic/traffic.ts';
import {
  BAD_GATEWAY,
  isSteady,
  isUnanswered,
  mayBeOfRemovedPod,
  mayNotListenYet,
  mayStartSlowly,
  wasStarting,
} from './backend.ts';
import type { ReverseProxy } from './proxy.ts';
import type { RelayedRequest } from './relayed-spans.ts';
import { type Counted, type Report, SPANS } from './report.ts';

/** The export interval of the SDKs. A span that takes longer counts in a later slice. */
const WAIT_MS = 5_000;
/** For this long, a Service or pod without requests is reported as idle. */
const IDLE_MS = 300_000;
/** A proxy that is silent for longer does not show that its backends are idle. */
const HEARD_MS = 30_000;
/** In seconds, from 1 ms to a minute. */
const BOUNDS = Float64Array.from({ length: 33 }, (_, at) => 2 ** (at / 2) / 1_000);

interface Sum {
  count: number;
  sum: number;
  /** Sparse. */
  readonly counts: number[];
}

/** A Service or pod that has got requests lately. */
interface Target {
  proxy: ReverseProxy;
  readonly service: ServiceName;
  readonly podUid: string | undefined;
  /** The first and last slice with requests. */
  first: number;
  last: number;
  /** The proxy does not name its pods. */
  isSplit: boolean;
  /** The last slice in which a pod that may be starting refused a connection. */
  startingUntil?: number;
}

const countedOf = ([status, { count, sum, counts }]: readonly [number, Sum]): Counted => {
  const all = Float64Array.from({ length: BOUNDS.length + 1 }, (_, at) => counts[at] ?? 0);
  const buckets = { kind: 'explicit', bounds: BOUNDS, counts: all } as const;
  return { status, distribution: { count, sum, min: null, max: null, buckets } };
};

export class SpanReports {
  /** By the key of a Service, or the uid of a pod. */
  readonly #targets = new Map<string, Target>();
  /** The requests of the open slices by status. */
  readonly #slices = new Map<number, Map<Target, Map<number, Sum>>>();
  #oldest = 0;

  add(request: RelayedRequest, { endMs, durationNs }: Span, nowMs: UnixMs): void {
    const { proxy, backend, servedBy } = request;
    const isByProxy = servedBy === 'none' && !isUnanswered(request.status);
    // A redirect or a denial by the proxy does not show that the backend works.
    if (isByProxy && !isServerError(request.status)) return;
    // Nor is the error of a middleware the backend's. It is reported for the route.
    if (isByProxy && backend.pods.some(({ podReady }) => podReady)) return;
    const status = isByProxy ? BAD_GATEWAY : request.status;
    if (nowMs - endMs > MAX_AGE_MS || this.#isExpected(request, endMs)) return;
    const isUnexplained = isUnanswered(status) && isSteady(backend, nowMs);
    if (backend.workload) proxy.count(backend.workload, 1, Number(isUnexplained), nowMs);
    const slice = Math.max(this.#oldest, Math.floor(Math.min(endMs, nowMs) / SLICE_MS));
    const seconds = (durationNs - request.ownNs) / 1e9;
    const service = this.#open(request, undefined, slice);
    const isBackendStarting = this.#refusingPods(request).some((pod) => mayStartSlowly(pod, endMs));
    if (isBackendStarting) service.startingUntil = slice;
    service.isSplit = servedBy === 'unknown';
    this.#count(service, slice, status, seconds);
    if (typeof servedBy !== 'string' && !isBackendStarting)
      this.#count(this.#open(request, servedBy.ref.pod.uid, slice), slice, status, seconds);
  }

  /** Returns the slices whose spans have had time to arrive. */
  flush(nowMs: UnixMs): readonly Report[] {
    const oldest = Math.floor((nowMs - WAIT_MS) / SLICE_MS);
    if (oldest === this.#oldest) return [];
    this.#oldest = oldest;
    const due = [...new Set([...this.#slices.keys(), oldest - 1])].filter((each) => each < oldest);
    for (const [key, { last }] of this.#targets)
      if (Math.abs(nowMs - last * SLICE_MS) > IDLE_MS) this.#targets.delete(key);
    return due.sort((a, b) => a - b).flatMap((slice) => this.#close(slice, nowMs));
  }

  #close(slice: number, nowMs: UnixMs): readonly Report[] {
    const sums = this.#slices.get(slice);
    this.#slices.delete(slice);
    const [fromMs, toMs] = [slice * SLICE_MS, (slice + 1) * SLICE_MS];
    return [...this.#targets].flatMap(([sender, target]) => {
      const { proxy, service, podUid, first, startingUntil = -1 } = target;
      const isSplit = target.isSplit && slice > startingUntil;
      if (slice < first || nowMs - proxy.heardMs > HEARD_MS) return [];
      const counted = [...(sums?.get(target) ?? [])].map(countedOf);
      return { proxy, service, podUid, isSplit, via: SPANS, sender, fromMs, toMs, counted };
    });
  }

  /** Pods that start or terminate refuse connections without being at fault. */
  #isExpected(request: RelayedRequest, endMs: UnixMs): boolean {
    const { backend, servedBy, status, refusals } = request;
    if (!isGatewayError(status)) return false;
    const young = this.#refusingPods(request).filter((pod) => mayNotListenYet(pod, endMs));
    // A pod that has passed its readiness probe listens, so a 503 is its own.
    if (young.some((pod) => mayStartSlowly(pod, endMs))) return true;
    if (typeof servedBy === 'string')
      return wasStarting(backend, endMs) || mayBeOfRemovedPod(backend, status, refusals, endMs);
    return (status === BAD_GATEWAY && young.length > 0) || servedBy.podLeaving === true;
  }

  /** The pods that may have refused a request, and that no span has shown to respond. */
  #refusingPods({ backend, servedBy, status, refusals }: RelayedRequest) {
    if (!refusals.includes(status) || servedBy === 'none') return [];
    return (servedBy === 'unknown' ? backend.pods : [servedBy]).filter(
      ({ ref }) => !this.#targets.has(ref.pod.uid),
    );
  }

  #open(
    { proxy, backend: { namespace, name } }: RelayedRequest,
    podUid: string | undefined,
    slice: number,
  ): Target {
    const service = { namespace, name };
    const key = podUid ?? serviceKey(service);
    const target = this.#targets.get(key) ?? {
      proxy,
      service,
      podUid,
      first: slice,
      last: slice,
      isSplit: false,
    };
    this.#targets.set(key, target);
    target.proxy = proxy;
    target.first = Math.min(target.first, slice);
    target.last = slice;
    return target;
  }

  /** Sampling weights are ignored: a histogram cannot say that one failure stands for a hundred. */
  #count(target: Target, slice: number, status: number, seconds: number): void {
    const targets = this.#slices.get(slice) ?? new Map<Target, Map<number, Sum>>();
    const sums = targets.get(target) ?? new Map<number, Sum>();
    const sum = sums.get(status) ?? { count: 0, sum: 0, counts: [] };
    this.#slices.set(slice, targets.set(target, sums.set(status, sum)));
    const at = Math.min(BOUNDS.length, Math.max(0, Math.ceil(2 * Math.log2(1_000 * seconds))));
    sum.count += 1;
    sum.sum += seconds;
    sum.counts[at] = (sum.counts[at] ?? 0) + 1;
  }
}
