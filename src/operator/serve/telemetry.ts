// SPDX-License-Identifier: Apache-2.0
/**
 * What telemetry says, for people and scripts: `/telemetry/services`, `/telemetry/graph`, `/telemetry/coverage`,
 * `/telemetry/concurrency` and `/telemetry/proxies` as JSON, and `/telemetry/metrics` as Prometheus text. Every answer is bounded,
 * and says what it leaves out.
 */
import type { Analysis, TraceRange } from '../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { RedRow } from '../../base/domain/telemetry/service-graph.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { json, limitOf, type Page, text } from './page.ts';

const DEFAULT_WINDOW_MS = 300_000;
const MAX_WINDOW_MS = 600_000;
const KINDS = ['unspecified', 'internal', 'server', 'client', 'producer', 'consumer'] as const;

/** Reads a duration; NaN: it is none. */
const windowOf = (said: string | null): number => {
  if (said === null) return DEFAULT_WINDOW_MS;
  try {
    return durationMs(said);
  } catch {
    return Number.NaN;
  }
};

/** Reads `window` and `limit`; a text: what is wrong with them. */
const rangeOf = (params: URLSearchParams, nowMs: UnixMs): TraceRange | string => {
  const windowMs = windowOf(params.get('window'));
  if (!(windowMs > 0 && windowMs <= MAX_WINDOW_MS)) {
    return '`window` must be a duration of at most 10m, for example 90s\n';
  }
  const limit = limitOf(params);
  if (typeof limit === 'string') return limit;
  return { sinceMs: nowMs - windowMs, untilMs: nowMs, limit };
};

const windowIn = ({ sinceMs, untilMs }: TraceRange) => ({ sinceMs, untilMs });

interface Asked {
  readonly analysis: Pick<Analysis, 'query'>;
  readonly range: TraceRange;
  readonly url: URL;
}

const rowOf = ({ spanKind, ...row }: RedRow) => ({
  ...row,
  spanKind: KINDS[spanKind] ?? 'unspecified',
});

/** What is served, by path. */
const ROUTES = {
  '/telemetry/services': async ({ analysis, range, url }) => {
    const service = url.searchParams.get('service');
    const red = await analysis.query({ ...range, kind: 'red', service });
    const { services, rows, omitted, byMetrics, workloads } = red;
    const operations = rows.map(rowOf);
    return json(200, { ...windowIn(range), workloads, services, operations, omitted, byMetrics });
  },
  '/telemetry/graph': async ({ analysis, range }) => {
    const { graph, omitted } = await analysis.query({ ...range, kind: 'graph' });
    const named = await analysis.query({ kind: 'service-workloads', nowMs: range.untilMs });
    const workloads = named.workloads.slice(0, range.limit);
    return json(200, { ...windowIn(range), ...graph, omittedEdges: omitted, workloads });
  },
  '/telemetry/coverage': async ({ analysis, range: { limit, untilMs } }) => {
    const { workloads } = await analysis.query({ kind: 'watched-coverage', nowMs: untilMs });
    const omitted = Math.max(0, workloads.length - limit);
    return json(200, { workloads: workloads.slice(0, limit), omitted });
  },
  '/telemetry/concurrency': async ({ analysis, range: { limit, untilMs } }) => {
    const { workloads } = await analysis.query({ kind: 'concurrency-coverage', nowMs: untilMs });
    const omitted = Math.max(0, workloads.length - limit);
    return json(200, { workloads: workloads.slice(0, limit), omitted });
  },
  '/telemetry/proxies': async ({ analysis, range: { limit, untilMs } }) => {
    const { unmatched } = await analysis.query({ kind: 'unmatched-traffic', nowMs: untilMs });
    const omitted = Math.max(0, unmatched.length - limit);
    return json(200, { unmatched: unmatched.slice(0, limit), omitted });
  },
  '/telemetry/metrics': async ({ analysis, range: { limit } }) => {
    const metrics = await analysis.query({ kind: 'trace-metrics', limit });
    const contentType = 'text/plain; version=0.0.4; charset=utf-8';
    return { ...text(200, metrics.text), contentType };
  },
} satisfies Readonly<Record<string, (asked: Asked) => Promise<Page>>>;

/**
 * Answers a request below `/telemetry/`.
 * @returns `null`: nothing is served under this path
 */
export const serveTelemetry = async (
  analysis: Pick<Analysis, 'query'>,
  url: URL,
  nowMs: UnixMs,
): Promise<Page | null> => {
  if (!Object.hasOwn(ROUTES, url.pathname)) return null;
  const range = rangeOf(url.searchParams, nowMs);
  if (typeof range === 'string') return text(400, range);
  try {
    return await ROUTES[url.pathname as keyof typeof ROUTES]({ analysis, range, url });
  } catch (error) {
    // A worker that restarts has no data: that is not the same as no requests.
    return text(503, `${error instanceof Error ? error.message : String(error)}\n`);
  }
};
