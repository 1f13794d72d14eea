// SPDX-License-Identifier: Apache-2.0
/** Reads what one scrape of a proxy says about one backend, and leaves out the failures that a start explains. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import { proxyExporter, refusalsOf } from '../../base/domain/telemetry/proxy-exporters.ts';
import type { Measured } from '../requests/definition.ts';
import type { Counted } from '../requests/responses/responses.ts';
import { isGatewayError, isServerError } from '../requests/status-codes.ts';
import {
  BAD_GATEWAY,
  type Backend,
  mayBeOfRemovedPod,
  mayNotListenYet,
  mayStartSlowly,
  wasStarting,
} from './backend.ts';
import { STATUS } from './report.ts';

/** A new series may have the start time of its process. */
const LONGEST_SCRAPE_MS = 120_000;

const attributeOf = ({ series }: MetricPoint, name: string): string | undefined =>
  series.attributes.find(([key]) => key === name)?.[1];

export const backendNameOf = (point: MetricPoint): string =>
  attributeOf(point, 'proxy.backend') ?? '';

/** `NaN`: it has none. */
export const statusOf = (point: MetricPoint): number =>
  Number(attributeOf(point, STATUS)?.replace('xx', '00'));

export const responsesOf = (point: Measured, nowMs: UnixMs): Counted => {
  const toMs = Math.min(point.timeMs, nowMs);
  const fromMs = Math.max(point.fromMs ?? 0, toMs - LONGEST_SCRAPE_MS);
  return { status: statusOf(point), count: point.distribution.count, fromMs, toMs };
};

export const byScrape = (points: readonly MetricPoint[]): readonly (readonly Measured[])[] => [
  ...Map.groupBy(
    points.filter((point) => point.kind === 'distribution'),
    (point) =>
      [
        point.series.sender,
        point.series.via,
        backendNameOf(point),
        Math.round(point.timeMs / 1_000),
      ].join(),
  ).values(),
];

/** `null`: not known. */
export const startOf = (points: readonly Measured[]): UnixMs | null =>
  Math.max(...points.map((each) => each.fromMs ?? 0)) || null;

/** @returns `isBackendStarting`: they count for the Service, but for none of its pods */
export const withoutExpected = (
  points: readonly Measured[],
  backend: Backend,
): { readonly kept: readonly Measured[]; readonly isBackendStarting: boolean } => {
  const { series, timeMs } = points[0] as Measured;
  const atMs = startOf(points) ?? timeMs;
  const refusals = refusalsOf(proxyExporter(series.via ?? '').program);
  const starting = backend.pods.filter((pod) => mayStartSlowly(pod, atMs));
  // HAProxy counts only classes, so any of its errors may be a gateway error.
  const codeOf = (point: Measured): number =>
    attributeOf(point, STATUS) === '5xx' ? BAD_GATEWAY : statusOf(point);
  const isExpected = (status: number): boolean =>
    mayBeOfRemovedPod(backend, status, refusals, atMs) ||
    (isGatewayError(status) && wasStarting(backend, atMs)) ||
    (refusals.includes(status) && starting.some((pod) => mayNotListenYet(pod, atMs)));
  const failed = points
    .filter(({ distribution }) => distribution.count > 0)
    .map(codeOf)
    .filter(isServerError);
  // The successes alone would look like a good start.
  if (failed.length > 0 && failed.every(isExpected)) return { kept: [], isBackendStarting: false };
  return {
    kept: points.filter((each) => each.distribution.count === 0 || !isExpected(codeOf(each))),
    isBackendStarting:
      starting.length > 0 && failed.some((each) => refusals.includes(each) && !isExpected(each)),
  };
};
