// SPDX-License-Identifier: Apache-2.0
/** What a request is. Every reader of spans and request metrics asks here. */
import type { ContainerFacts } from '../../domain/entity.ts';
import type { MetricPoint } from '../../domain/metrics.ts';
import { SPAN_KIND, SPAN_TRAIT, type SpanRows } from '../../domain/telemetry.ts';
import { isProbe, servesPath } from './probe.ts';
import { CLIENT_CLOSED, grpcStatusOf, isServerError, responseCode } from './status-codes.ts';

/**
 * - `work`: a request or a consumed message.
 * - `probe`: a health check.
 * - `stream`: a request that is held open on purpose. Its failure counts, its duration does not.
 * - `waiting`: a consumer waits for messages, or acknowledges them.
 * - `none`: no request to this pod, or one that a span around it reports.
 */
export type RequestKind = 'work' | 'probe' | 'stream' | 'waiting' | 'none';

/** `abandoned`: the caller left first. `unknown`: nothing in the series could report a failure. */
export type RequestOutcome = 'success' | 'failure' | 'abandoned' | 'unknown';

/** What the requests of one point of a histogram are. */
export interface MeasuredRequests {
  readonly kind: RequestKind;
  readonly outcome: RequestOutcome;
  /** Route, method or queue; empty: not reported. */
  readonly route: string;
}

/** What the definition needs to know of a pod. */
export type ProbedPod = Pick<ContainerFacts, 'probePaths' | 'probesPerSecond'>;

/** The histograms that count requests, each with the attribute that names the route. */
export const REQUEST_METRICS: ReadonlyMap<string, string> = new Map([
  ['http.server.request.duration', 'http.route'],
  ['rpc.server.call.duration', 'rpc.method'],
  ['messaging.process.duration', 'messaging.destination.name'],
]);

const NO_REQUESTS: MeasuredRequests = { kind: 'none', outcome: 'unknown', route: '' };
const NO_PATHS: readonly string[] = [];
/** Bits 8 and 9 of a span's flags: it is known whether the parent is remote, and it is. */
const REMOTENESS = 0x300;
const LOCAL = 0x100;

const hasParent = ({ parentId }: SpanRows, row: number): boolean =>
  ((parentId[2 * row] ?? 0) | (parentId[2 * row + 1] ?? 0)) !== 0;

/** The kubelet sends no trace context. Users may request a probe's path too, but then under their own user agent. */
const isOnProbePath = (spans: SpanRows, row: number, pod: ProbedPod): boolean => {
  if (((spans.traits[row] ?? 0) & SPAN_TRAIT.otherAgent) !== 0 || hasParent(spans, row))
    return false;
  return (pod.probePaths ?? NO_PATHS).some((path) => spans.hasPath?.(row, path));
};

/** Returns what a span is by its own attributes. */
export const kindOfSpan = (spans: SpanRows, row: number, pod: ProbedPod): RequestKind => {
  const kind = spans.kind[row];
  const traits = spans.traits[row] ?? 0;
  if ((traits & SPAN_TRAIT.receives) !== 0) {
    // A span that continues the producer's trace began after its message had arrived.
    const hasMessage =
      kind === SPAN_KIND.consumer && ((spans.flags[row] ?? 0) & REMOTENESS) === REMOTENESS;
    return hasMessage ? 'work' : 'waiting';
  }
  if (kind === SPAN_KIND.consumer) return 'work';
  if (kind !== SPAN_KIND.server) return 'none';
  // A framework's span below that of its HTTP server.
  if (((spans.flags[row] ?? 0) & REMOTENESS) === LOCAL && hasParent(spans, row)) return 'none';
  if ((traits & SPAN_TRAIT.prober) !== 0 || isOnProbePath(spans, row, pod)) return 'probe';
  if (isProbe(spans.operationText(row))) return 'probe';
  return (traits & SPAN_TRAIT.stream) === 0 ? 'work' : 'stream';
};

/** Returns how the requests of a series ended, as their server sees it. */
export const outcomeOf = (attributes: ReadonlyMap<string, string>): RequestOutcome => {
  const http = attributes.get('http.response.status_code');
  const grpc = attributes.get('rpc.status_code');
  const code = responseCode(Number(http) || 0, grpc === undefined ? -1 : grpcStatusOf(grpc));
  if (isServerError(code)) return 'failure';
  // Envoy reports 0 and Micrometer UNKNOWN when the connection ended before the response.
  if (code === CLIENT_CLOSED || http === '0' || http === 'UNKNOWN') return 'abandoned';
  if (code > 0) return 'success';
  return attributes.has('error.type') ? 'failure' : 'unknown';
};

/** A metric has no user agent: a route that serves a probe's path is work only if it gets more than the probes. */
const areProbes = (point: MetricPoint, count: number, route: string, pod: ProbedPod): boolean => {
  if (isProbe(route) || isProbe(`/${route}`)) return true;
  if (!pod.probePaths?.some((path) => servesPath(route, path))) return false;
  const fromMs = 'fromMs' in point ? point.fromMs : null;
  const seconds = fromMs === null ? 60 : (point.timeMs - fromMs) / 1_000;
  // The kubelet also probes out of turn while a pod is not Ready.
  return count <= 1.5 * (pod.probesPerSecond ?? 0) * seconds + 2;
};

/** Returns what the requests of a point are by its own attributes. */
export const kindOfPoint = (point: MetricPoint, pod: ProbedPod): MeasuredRequests => {
  const routeKey = REQUEST_METRICS.get(point.series.quantity);
  if (routeKey === undefined || point.kind !== 'distribution') return NO_REQUESTS;
  const attributes = new Map(point.series.attributes);
  const route = attributes.get(routeKey) ?? '';
  const outcome = outcomeOf(attributes);
  if (routeKey === 'messaging.destination.name') {
    // A message has no status code: only a failure is marked.
    return { kind: 'work', outcome: outcome === 'unknown' ? 'success' : outcome, route };
  }
  if (areProbes(point, point.distribution.count, route, pod))
    return { kind: 'probe', outcome, route };
  const isUpgraded = attributes.get('http.response.status_code') === '101';
  return { kind: isUpgraded ? 'stream' : 'work', outcome, route };
};
