// SPDX-License-Identifier: Apache-2.0
/** An upgrade that reads more request metrics must not start automatic actions, or change which source counts. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { REQUEST_METRICS } from '../requests/definition.ts';
import { RequestLedger } from '../requests/ledger.ts';

/** The exporters that were read before `actOnAllRequestSources` existed. Never add one. */
const ALWAYS_ACTED_ON: ReadonlySet<string> = new Set([
  'Beyla or an OpenTelemetry SDK',
  'Istio',
  'Linkerd',
  'Micrometer',
  'Micrometer (OTLP)',
  'an OpenTelemetry SDK (no unit suffix)',
  'an OpenTelemetry SDK (old HTTP names)',
  'ingress-nginx',
  'spanmetrics',
]);

export const isNewerExporter = (via: string | undefined): boolean =>
  via !== undefined && !ALWAYS_ACTED_ON.has(via);

const needsConsent = ({ series: { via, quantity } }: MetricPoint): boolean =>
  isNewerExporter(via) && REQUEST_METRICS.has(quantity);

/** Marks the points of all other exporters, or drops them if their workload has a source that is acted on. */
export const markAdvisory = (
  points: readonly MetricPoint[],
  use: Use,
  nowMs: UnixMs,
): readonly MetricPoint[] => {
  if (!points.some(needsConsent)) return points;
  const [pods, ledger] = [use(PodDirectory), use(RequestLedger)];
  const counted = new Map<string, boolean>();
  return points.flatMap((point) => {
    if (!needsConsent(point)) return point;
    const uid =
      pods.containersOf(pods.podUid(point.series.claim) ?? '')[0]?.ref.workload?.uid ?? '';
    if (!counted.has(uid))
      counted.set(
        uid,
        ledger.hasSource(uid, ({ isAdvisory }) => !isAdvisory, nowMs),
      );
    return counted.get(uid) ? [] : { ...point, series: { ...point.series, isAdvisory: true } };
  });
};
