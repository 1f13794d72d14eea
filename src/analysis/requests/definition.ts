// SPDX-License-Identifier: Apache-2.0
/** What a request is. The ledger applies these rules for every reader; docs/reference/requests.md explains them. */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type {
  Distribution,
  MetricPoint,
  MetricSeries,
} from '../../base/domain/telemetry/metrics.ts';
import { SPAN_KIND, SPAN_TRAIT } from '../../base/domain/telemetry/telemetry.ts';
import { GAVE_UP_MS, isRequest, type RequestKind, type Span } from '../core/span.ts';
import { servesPath } from './probe.ts';
import type { Route } from './routes.ts';
import {
  CLIENT_CLOSED,
  grpcStatusOf,
  isGatewayError,
  isServerError,
  responseCode,
} from './status-codes.ts';

/** `abandoned`: the caller left first. `unknown`: nothing in the series could report a failure. */
export type RequestOutcome = 'success' | 'failure' | 'abandoned' | 'unknown';

/** Classification of the requests in one histogram point. */
export interface MeasuredRequests {
  readonly kind: RequestKind;
  readonly outcome: RequestOutcome;
  readonly isFailed: boolean;
  /** Route, method or queue; empty: not reported. */
  readonly route: string;
}

/** What a histogram counted since its last export. */
export type Measured = MetricPoint & { readonly kind: 'distribution' };

/** One export of a request histogram, or the sum of several. */
export interface Histogram {
  readonly series: Pick<MetricSeries, 'quantity' | 'attributes' | 'isShare' | 'isOfProxy'>;
  readonly distribution: Pick<Distribution, 'count' | 'sum'>;
}

/** What classification needs to know about the serving pod. */
export interface ServingPod {
  readonly facts: Pick<ContainerFacts, 'probePaths'>;
  /** The pod has never been Ready. No Service routes to it, so every request is a probe. */
  readonly isStarting: boolean;
  /** Its spans show more requests to a probe's path than the probes make. */
  readonly isProbePathShared: boolean;
  /** The pod sends spans for processing messages. */
  readonly isProcessing: boolean;
}

/** For senders that are not known pods. Their probes are recognized only by name and user agent. */
export const NO_POD: ServingPod = {
  facts: {},
  isStarting: false,
  isProbePathShared: false,
  isProcessing: false,
};

/** The histogram that counts consumed messages. */
export const MESSAGE_METRIC = 'messaging.process.duration';

/** The histograms that count requests, each with the attribute that names the route. */
export const REQUEST_METRICS: ReadonlyMap<string, string> = new Map([
  ['http.server.request.duration', 'http.route'],
  ['rpc.server.call.duration', 'rpc.method'],
  [MESSAGE_METRIC, 'messaging.destination.name'],
]);

/** Upper limit of the mean duration of probes. */
const PROBE_SECONDS = 0.05;

/** What client libraries report for a request that no route has matched. */
const NO_ROUTE = /^<?(|unknown|unmatched|none|other)>?$/i;

/** True when a span's path suggests a kubelet probe. The kubelet sends no trace context. */
export const isOnProbePath = (span: Span, { facts }: ServingPod): boolean =>
  facts.probePaths !== undefined &&
  !span.has(SPAN_TRAIT.otherAgent | SPAN_TRAIT.prober) &&
  !span.hasParent &&
  facts.probePaths.some((path) => span.hasPath(path));

const isProbeSpan = (span: Span, server: ServingPod, route: Route): boolean =>
  span.has(SPAN_TRAIT.prober) ||
  route.isProbe ||
  server.isStarting ||
  (!server.isProbePathShared && isOnProbePath(span, server));

/** @param route needed for server spans only */
export const kindOfSpan = (span: Span, server: ServingPod, route: Route | null): RequestKind => {
  const { kind } = span;
  if (span.has(SPAN_TRAIT.receives)) {
    // A span that continues the producer's trace received a message, but may have waited for it first.
    return kind === SPAN_KIND.consumer && span.isParentRemote && !server.isProcessing
      ? 'stream'
      : 'waiting';
  }
  if (kind === SPAN_KIND.consumer) return 'work';
  // A server span with a local parent is a framework's span below that of the HTTP server.
  if (route === null || (span.isParentLocal && span.hasParent)) return 'none';
  if (isProbeSpan(span, server, route)) return 'probe';
  return span.has(SPAN_TRAIT.stream) || route.isHeld ? 'stream' : 'work';
};

/** Records a new span's duration in its route. @returns the span's kind after that */
export const learnRoute = (span: Span, kind: RequestKind, route: Route | null): RequestKind => {
  // An abandoned request counts too: a long poll often ends that way.
  if (route === null || !isRequest(kind) || span.hasErrorStatus) return kind;
  if (span.has(SPAN_TRAIT.stream)) return kind;
  route.observe(span.durationNs / 1e6, span.weight);
  return route.isHeld ? 'stream' : 'work';
};

const codeOf = (attributes: ReadonlyMap<string, string>): number => {
  const grpc = attributes.get('rpc.status_code');
  const http = Number(attributes.get('http.response.status_code')) || 0;
  return responseCode(http, grpc === undefined ? -1 : grpcStatusOf(grpc));
};

/** Returns whether a series counts redirects or client errors. 304 is the success of a conditional request. */
export const isDeclined = (attributes: ReadonlyMap<string, string>): boolean => {
  const code = codeOf(attributes);
  return code >= 300 && code < CLIENT_CLOSED && code !== 304;
};

/** Who ended the calls of a series without a response from the callee; `null`: they got one. */
export const noResponseOf = (
  attributes: ReadonlyMap<string, string>,
): 'proxy' | 'caller' | null => {
  const code = codeOf(attributes);
  if (isGatewayError(code)) return 'proxy';
  const outcome = outcomeOf(attributes);
  return outcome === 'abandoned' || (code === 0 && outcome === 'failure') ? 'caller' : null;
};

/** The outcome of a series' requests, as their server sees it. */
export const outcomeOf = (attributes: ReadonlyMap<string, string>): RequestOutcome => {
  const http = attributes.get('http.response.status_code');
  const code = codeOf(attributes);
  if (isServerError(code)) return 'failure';
  // Envoy reports 0 and Micrometer UNKNOWN when the connection ended before the response.
  if (code === CLIENT_CLOSED || http === '0' || http === 'UNKNOWN') return 'abandoned';
  if (code > 0) return 'success';
  const status = attributes.get('otel.status_code');
  if (attributes.has('error.type') || status === 'ERROR') return 'failure';
  return status === undefined ? 'unknown' : 'success';
};

/** A point of a request histogram, parsed as far as possible without its route's history. */
export interface ReadPoint<Point extends Histogram = Measured>
  extends Omit<MeasuredRequests, 'kind' | 'isFailed'> {
  readonly point: Point;
  /** A metric has neither path nor user agent, so these count as probes unless there are too many. */
  readonly mayBeProbes: boolean;
  /** Failures that nothing in the series tells apart from those of a health check. */
  readonly mayBeFailedProbes: boolean;
  readonly isUpgraded: boolean;
  /** The HTTP status, or the one that stands for the gRPC status; 0: not reported. */
  readonly status: number;
  /** The HTTP method; `GET` if not reported. */
  readonly method: string;
}

/** `null`: the point does not count requests. */
export const readPoint = (point: MetricPoint, server: ServingPod): ReadPoint | null =>
  point.kind === 'distribution' && REQUEST_METRICS.has(point.series.quantity)
    ? readHistogram(point, server)
    : null;

/** Reads a histogram of one of the {@link REQUEST_METRICS}. */
export const readHistogram = <Point extends Histogram>(
  point: Point,
  { facts }: ServingPod,
): ReadPoint<Point> => {
  const routeKey = REQUEST_METRICS.get(point.series.quantity) ?? '';
  const attributes = new Map(point.series.attributes);
  const route = attributes.get(routeKey) ?? '';
  const outcome = outcomeOf(attributes);
  const code = attributes.get('http.response.status_code');
  const { count, sum } = point.distribution;
  const isPlain = code === undefined ? outcome === 'success' : code === '200';
  const isQuickAndNameless = route === '' && isPlain && (sum ?? 0) <= PROBE_SECONDS * count;
  const method = attributes.get('http.request.method') ?? 'GET';
  const isGet = routeKey === 'http.route' && method === 'GET';
  // Probes do not pass through an ingress controller.
  const isDirect = !point.series.isShare && !point.series.isOfProxy;
  const paths = (isGet && isDirect && facts.probePaths) || [];
  return {
    point,
    route,
    // Messages have no status code; only failures are labeled.
    outcome:
      outcome === 'unknown' && point.series.quantity === MESSAGE_METRIC ? 'success' : outcome,
    mayBeProbes: paths.some((path) => isQuickAndNameless || servesPath(route, path)),
    mayBeFailedProbes:
      (outcome === 'failure' || outcome === 'abandoned') &&
      isDirect &&
      /^(GET|HEAD)$/i.test(method) &&
      (NO_ROUTE.test(route) || paths.some((path) => servesPath(route, path))),
    isUpgraded: code === '101',
    status: codeOf(attributes),
    method,
  };
};

/** The rule of `Span.isFailed` for the requests of a point, by their mean duration; `null`: the series has no status. */
export const hasFailed = (
  { outcome, point }: Pick<ReadPoint<Histogram>, 'outcome' | 'point'>,
  kind: RequestKind,
): boolean | null => {
  if (outcome !== 'abandoned') return outcome === 'unknown' ? null : outcome === 'failure';
  const { count, sum } = point.distribution;
  return kind === 'work' && 1_000 * (sum ?? 0) >= GAVE_UP_MS * count;
};

/** What the last export of a pod has shown about its probes. */
interface Probes {
  /** Routes that have no more requests than the probes make. */
  readonly onlyProbed: ReadonlySet<string>;
  /** It began before the pod was first Ready, and has no more failures than the probes explain. */
  readonly hasFailedProbes?: boolean;
}

export const kindOfPoint = (
  read: ReadPoint<Histogram>,
  route: Route,
  probes?: Probes,
): RequestKind => {
  if (read.point.series.quantity === MESSAGE_METRIC) return 'work';
  if (route.isProbe || (read.mayBeProbes && probes?.onlyProbed.has(read.route))) return 'probe';
  if (read.mayBeFailedProbes && probes?.hasFailedProbes) return 'probe';
  return read.isUpgraded || route.isHeld ? 'stream' : 'work';
};
