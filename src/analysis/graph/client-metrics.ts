// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import type { RequestLedger } from '../requests/ledger.ts';
import type { GraphStore } from './graph-store.ts';

const CLIENT_METRICS: ReadonlySet<string> = new Set([
  'http.client.request.duration',
  'rpc.client.call.duration',
]);

/** Passes the histograms of a pod's own calls to the ledger. Unlike spans, they are never sampled. */
export const takeClientMetrics = (
  points: readonly MetricPoint[],
  { graph, ledger, pods }: { graph: GraphStore; ledger: RequestLedger; pods: PodDirectory },
  nowMs: UnixMs,
): void => {
  for (const point of points) {
    const { quantity, claim, attributes } = point.series;
    if (point.kind !== 'distribution' || !CLIENT_METRICS.has(quantity)) continue;
    const [, host] = attributes.find(([name]) => name === 'server.address') ?? [];
    const caller = host === undefined ? null : ledger.open(pods.podUid(claim));
    const workload = caller && graph.workloadOfHost(host ?? '', caller.facts.ref.pod.namespace);
    if (caller && workload)
      ledger.callers.takePoint({ caller, workload, source: quantity }, point, nowMs);
  }
};
