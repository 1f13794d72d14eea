// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the requests that a proxy has passed on. Its server span names the route by host and path, and its client span
 * the pod. Both must agree, because the endpoints of a tenant's Service can have any address.
 */

import { type ContainerFacts, serviceKey } from '../../base/domain/cluster/entity.ts';
import { dropOldest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import { refusalsOf } from '../../base/domain/telemetry/proxy-exporters.ts';
import {
  type Batch,
  CONCURRENCY_ATTRIBUTE,
  type Relayed,
  SPAN_KIND,
  SPAN_TRAIT,
  type SpanSender,
} from '../../base/domain/telemetry/telemetry.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { Span } from '../core/span.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { CLIENT_CLOSED, isServerError } from '../requests/status-codes.ts';
import { SeriesSources } from '../triggers/series-sources.ts';
import { type Backend, backendOf, isUnanswered } from './backend.ts';
import type { Route } from './backend-names.ts';
import { toRoutes, toService } from './failures/destination.ts';
import { RouteFailures } from './failures/route-failures.ts';
import type { Proxies } from './proxies.ts';
import type { ReverseProxy } from './proxy.ts';
import { SPANS } from './report.ts';
import { bestOf, onlyService, type RouteTable } from './route-table.ts';
import type { RouteStops } from './stops/route-stops.ts';

/** Any other program counts as a proxy once it has called the backend of a route. */
const PROGRAMS = /traefik|envoy|haproxy/;
/** Calls whose server span is in a later batch. */
const MAX_WAITING = 256;

export interface RelayedRequest extends Relayed {
  readonly proxy: ReverseProxy;
  readonly backend: Backend;
  /** The pod that got it; `unknown`: any of them; `none`: the proxy responded itself, or called no pod of the Service. */
  readonly servedBy: ContainerFacts | 'unknown' | 'none';
  readonly status: number;
  /** The proxy's statuses for a failed connection. */
  readonly refusals: readonly number[];
}

/** A request that found no pod, on a route that its proxy may not report on. It counts for nobody. */
const WITHOUT_ENDPOINTS: Relayed = { ownNs: 0, isAtFault: false };
const UNAVAILABLE = 503;
/** For this long after its own release, a proxy may be why it has no endpoints. */
const RELEASE_MS = 600_000;

const ofForeignRoute = (proxy: ReverseProxy, status: number, call: Call | undefined) =>
  status === UNAVAILABLE &&
  call === undefined &&
  proxy.tracesCalls &&
  proxy.heardMs - proxy.releasedMs > RELEASE_MS
    ? WITHOUT_ENDPOINTS
    : undefined;

export const isAttributed = (request: Relayed | undefined): request is RelayedRequest =>
  request !== undefined && request !== WITHOUT_ENDPOINTS;

interface Call {
  readonly host: string;
  readonly durationNs: number;
}

interface ProxySender {
  readonly claim: IdentityClaim;
  readonly proxy: ReverseProxy;
  readonly workloadUid: string | undefined;
  readonly isProxy: boolean;
  readonly refusals: readonly number[];
  readonly calls: Map<number, Call>;
}

/** Spans of middleware can lie between the two, so a call is also kept under its trace. No span id is negative. */
const traceKey = (span: Span): number =>
  -1 - span.traceWord(3) - 2 ** 32 * (span.traceWord(2) & 0xfffff);

const targetOf = (span: Span): readonly [host: string, path: string] => {
  const target = span.attribute(CONCURRENCY_ATTRIBUTE.path);
  const url = target.startsWith('/') ? null : URL.parse(target);
  const host = url?.hostname ?? span.attribute(['server.address']);
  return [host.replace(/\.?(?::\d+)?$/, '').toLowerCase(), url?.pathname ?? target];
};

const statusOf = (span: Span): number =>
  span.has(SPAN_TRAIT.abandoned)
    ? CLIENT_CLOSED
    : Number(span.attribute(CONCURRENCY_ATTRIBUTE.status));

export class RelayedSpans {
  readonly #use: Use;
  readonly #routes: RouteTable;
  readonly #proxies: Proxies;
  readonly #stops: RouteStops;
  readonly #span = new Span(0);
  readonly #calls = new WeakMap<ReverseProxy, Map<number, Call>>();
  /** For the current batch. */
  readonly #backends = new Map<string, Backend>();

  constructor(use: Use, routes: RouteTable, proxies: Proxies, stops: RouteStops) {
    this.#stops = stops;
    this.#use = use;
    this.#routes = routes;
    this.#proxies = proxies;
  }

  /** @returns the requests by the row of their server span */
  find({ spans: rows }: Batch, nowMs: UnixMs): ReadonlyMap<number, Relayed> | undefined {
    if (
      rows === undefined ||
      (this.#routes.isEmpty &&
        this.#stops.isEmpty &&
        !rows.senders.some(({ service }) => PROGRAMS.test(service.name)))
    )
      return undefined;
    const senders = rows.senders.map((each) => this.#senderOf(each, nowMs));
    if (!senders.some(Boolean)) return undefined;
    const [span, found] = [this.#span, new Map<number, Relayed>()];
    span.preview(rows, SPAN_KIND.client, senders, ({ calls, proxy }) => {
      proxy.tracesCalls = true;
      const call = { host: span.peerAddress || span.peerHost, durationNs: span.durationNs };
      calls.set(span.parentId, call).set(traceKey(span), call);
    });
    span.preview(rows, SPAN_KIND.server, senders, (sender, row) => {
      const read = this.#read(span, sender);
      if (read !== undefined) found.set(row, read);
      if (!(sender.isProxy || sender.proxy.hasCalled)) return;
      const request = isAttributed(read) ? read : undefined;
      this.#follow(span, sender.proxy, request, nowMs);
      if (sender.claim.isUnattributed) this.#noteSources(sender, request, nowMs);
    });
    for (const sender of senders) if (sender) dropOldest(sender.calls, MAX_WAITING);
    this.#backends.clear();
    return found;
  }

  #noteSources(
    { claim, proxy }: ProxySender,
    request: RelayedRequest | undefined,
    nowMs: UnixMs,
  ): void {
    const sources = this.#use(SeriesSources);
    sources.noteRoutes(claim, proxy, nowMs);
    sources.noteReport(claim, request?.backend.workload, nowMs);
    // A Service that selects several workloads has none.
    if (typeof request?.servedBy === 'object')
      sources.noteReport(claim, request.servedBy.ref.workload, nowMs);
  }

  #follow(
    span: Span,
    proxy: ReverseProxy,
    request: RelayedRequest | undefined,
    nowMs: UnixMs,
  ): void {
    const [target, atMs] = [targetOf(span), Math.min(span.endMs, nowMs)];
    const status = request?.status ?? Number(span.attribute(CONCURRENCY_ATTRIBUTE.status));
    const [backend, isByProxy] = [request?.backend, request?.servedBy === 'none'];
    this.#stops.addSpan({ proxy, target, status, atMs, backend, isByProxy });
    // A rule for any host also matches the requests of routes that are not watched.
    const to = backend
      ? toService(backend)
      : toRoutes(
          bestOf(this.#routes.matching(...target)).filter(({ rule }) => rule.host !== ''),
          target[0],
        );
    // Anyone can ask for a host that does not exist.
    if (!(status >= 100) || (to.kind === 'unknown' && status >= 300 && !isServerError(status)))
      return;
    const isOwn = isByProxy && !isUnanswered(status);
    this.#use(RouteFailures).add(
      { proxy, via: SPANS, to, isByProxy: isOwn },
      { status, count: 1, fromMs: atMs, toMs: atMs },
    );
  }

  #senderOf({ claim, service }: SpanSender, nowMs: UnixMs): ProxySender | undefined {
    const pods = this.#use(PodDirectory);
    const workload = pods.containersOf(pods.podUid(claim) ?? '')[0]?.ref.workload;
    const [program = ''] = PROGRAMS.exec(workload?.name ?? service.name) ?? [];
    const isProxy = program !== '';
    const proxy = this.#proxies.of(claim, isProxy, nowMs);
    if (proxy === undefined) return undefined;
    const calls = this.#calls.get(proxy) ?? new Map();
    this.#calls.set(proxy, calls);
    return {
      claim,
      proxy,
      isProxy,
      calls,
      refusals: refusalsOf(program),
      workloadUid: workload?.uid,
    };
  }

  #read(
    span: Span,
    { proxy, isProxy, calls, refusals, workloadUid }: ProxySender,
  ): Relayed | RelayedRequest | undefined {
    const call = calls.get(span.id) ?? calls.get(traceKey(span));
    calls.delete(span.id);
    calls.delete(traceKey(span));
    const status = statusOf(span);
    if (isProxy && (isUnanswered(status) || (call && status >= 500)))
      proxy.passedOnMs = proxy.heardMs;
    const routes = this.#routes.matching(...targetOf(span));
    const [first] = routes;
    if (!(status >= 100 && status < 600 && first)) return undefined;
    if (!proxy.mayReportOn(first.namespace)) {
      proxy.isUnheard ||= isProxy;
      return ofForeignRoute(proxy, status, call);
    }
    // An application sees the same host as its proxy.
    if (workloadUid && routes.some((each) => this.#backendOf(each).workload?.uid === workloadUid))
      return undefined;
    const found = this.#resolve(routes, proxy, call);
    if (found === undefined || !(isProxy || proxy.hasCalled)) return undefined;
    const ownNs = call ? Math.max(0, span.durationNs - call.durationNs) : 0;
    return { ...found, proxy, status, refusals, ownNs, isAtFault: proxy.isSuspect };
  }

  #resolve(
    routes: readonly Route[],
    proxy: ReverseProxy,
    call: Call | undefined,
  ): Pick<RelayedRequest, 'backend' | 'servedBy'> | undefined {
    const graph = this.#use(GraphStore);
    const called = call && graph.workloadOfHost(call.host, proxy.namespace);
    const own = routes.filter(({ namespace }) => namespace === called?.namespace);
    // A Service that selects several workloads has none.
    const reached =
      call &&
      [called?.uid, undefined]
        .map((uid) => own.find((each) => this.#backendOf(each).workload?.uid === uid))
        .find(Boolean);
    if (reached) {
      proxy.hasCalled = true;
      const [pod] = this.#use(PodDirectory).containersOf(graph.podAt(call.host) ?? '');
      return { backend: this.#backendOf(reached), servedBy: pod ?? 'unknown' };
    }
    const route = onlyService(bestOf(routes));
    if (route === undefined) return undefined;
    const backend = this.#backendOf(route);
    // Such a rule also matches the requests of routes that are not watched, such as those in a proxy's own files.
    const isVague = route.rule.host === '' || route.rule.host.startsWith('*');
    if (isVague && backend.pods.some(({ podReady }) => podReady)) return undefined;
    return { backend, servedBy: proxy.hasCalled || call?.host ? 'none' : 'unknown' };
  }

  #backendOf(route: Route): Backend {
    const backend = this.#backends.get(serviceKey(route)) ?? backendOf(route, this.#use);
    this.#backends.set(serviceKey(route), backend);
    return backend;
  }
}
