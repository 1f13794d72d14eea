// SPDX-License-Identifier: Apache-2.0
/** Passes what sidecars and ingress controllers count to the ledger, for the workload that they call. */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  CALL_METRIC,
  type MetricPoint,
  type MetricSeries,
} from '../../base/domain/telemetry/metrics.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { WORKLOAD_KINDS } from '../signals/services.ts';
import { spansTwoReleases } from './service-requests.ts';

const calleeOf = (series: MetricSeries, use: Use): WorkloadRef | null => {
  const pods = use(PodDirectory);
  const attributes = new Map(series.attributes);
  const [namespace, name] = ['namespace', 'name'].map((key) => attributes.get(`callee.${key}`));
  if (namespace === undefined || name === undefined) return null;
  if (attributes.get('callee.kind') === 'service')
    return use(GraphStore).workloadOfService(namespace, name);
  const [pod = ''] = WORKLOAD_KINDS.flatMap((kind) => pods.podsOf({ namespace, kind, name }));
  return pods.containersOf(pod)[0]?.ref.workload ?? null;
};

/**
 * Takes the calls of pods, and the requests that an ingress controller reports for a Service.
 * @param isSplit false: the controller also reports them by pod
 */
export const countForCallees = (
  points: readonly MetricPoint[],
  use: Use,
  nowMs: UnixMs,
  isSplit = true,
): void => {
  const [ledger, pods, graph] = [use(RequestLedger), use(PodDirectory), use(GraphStore)];
  for (const point of points) {
    if (point.kind !== 'distribution') continue;
    const { claim, quantity } = point.series;
    const { namespace = '', serviceName = '', polled: source = '' } = claim;
    const isCall = quantity === CALL_METRIC;
    const caller = isCall ? ledger.open(pods.podUid(claim)) : 'ingress';
    if (caller === null) continue;
    const workload = isCall
      ? calleeOf(point.series, use)
      : (graph.workloadOfService(namespace, serviceName) ??
        graph.workloadOfDeleted(namespace, serviceName));
    const isUncounted = () => !isCall && isSplit && spansTwoReleases(point, use, nowMs);
    // An ingress controller in the workload's own namespace reports the same requests in both forms.
    if (workload !== null)
      ledger.callers.takePoint(
        { caller, workload, isUncounted, source: `${source} ${quantity}` },
        point,
        nowMs,
      );
  }
};
