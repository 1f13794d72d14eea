// SPDX-License-Identifier: Apache-2.0
/**
 * An ingress controller counts the requests of a Service, not of its pods. The counts are split evenly among the Ready
 * pods, but only where that cannot hide a difference between pods or releases.
 */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type {
  Distribution,
  MetricPoint,
  MetricSeries,
} from '../../base/domain/telemetry/metrics.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { RequestLedger, TRACED_MS } from '../requests/ledger.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';

const divided = ({ count, sum, buckets }: Distribution, by: number): Distribution => ({
  count: count / by,
  sum: sum === null ? null : sum / by,
  min: null,
  max: null,
  buckets:
    buckets?.kind === 'explicit'
      ? { ...buckets, counts: buckets.counts.map((each) => each / by) }
      : null,
});

/** Empty if the Service selects several workloads, or its pods have a better source. */
const podsBehind = (
  { claim: { namespace = '', serviceName = '' }, via }: MetricSeries,
  use: Use,
  nowMs: UnixMs,
): readonly ContainerFacts[] => {
  const pods = use(PodDirectory);
  const workload = use(GraphStore).workloadOfService(namespace, serviceName);
  const all = (workload === null ? [] : pods.podsOf(workload)).flatMap((uid) =>
    pods.containersOf(uid).slice(0, 1),
  );
  const isCounted = all.some(({ ref }) => {
    const sources = use(RequestLedger).find(ref.pod.uid)?.sources.get('requests');
    if (sources === undefined) return false;
    const others = [...sources.metrics()].filter((counts) => counts.via !== via);
    return (
      nowMs - sources.spans.lastMs < TRACED_MS || others.some((counts) => counts.isFresh(nowMs))
    );
  });
  return isCounted ? [] : all.filter(({ podReady, podLeaving }) => podReady && podLeaving !== true);
};

const isMixed = (point: MetricPoint, pods: readonly ContainerFacts[], use: Use): boolean => {
  const history = use(WorkloadStore).historyOf(pods[0]?.ref.workload?.uid ?? '');
  const fromMs = (point.kind === 'distribution' ? point.fromMs : null) ?? point.timeMs;
  // A pod that a restart has detached has lost its hash.
  const releases = new Set(pods.map(({ templateHash }) => templateHash).filter(Boolean));
  // A Recreate removes the previous pods before any shows that they are the previous ones.
  const predatesCurrentPods =
    point.series.isOfProxy &&
    pods.length > 0 &&
    pods.every(({ podCreatedAtMs }) => fromMs < podCreatedAtMs);
  return predatesCurrentPods || releases.size > 1 || fromMs < (history?.previousServedMs ?? 0);
};

/** Returns whether two releases served the requests of a point, so that they are counted for no pod. */
export const spansTwoReleases = (point: MetricPoint, use: Use, nowMs: UnixMs): boolean =>
  isMixed(point, podsBehind(point.series, use, nowMs), use);

/** Turns the points of Services into points of their pods. */
export const sharesOfPods = (
  points: readonly MetricPoint[],
  use: Use,
  nowMs: UnixMs,
): readonly MetricPoint[] =>
  [...Map.groupBy(points, ({ series }) => series.sender).values()].flatMap((ofService) => {
    const [first] = ofService;
    if (first === undefined) return [];
    const pods = podsBehind(first.series, use, nowMs);
    const { polled = '' } = first.series.claim;
    return ofService.flatMap((point) => {
      if (point.kind !== 'distribution' || isMixed(point, pods, use)) return [];
      const distribution = divided(point.distribution, pods.length);
      const { polledBackend: _, ...series } = point.series;
      return pods.map(({ ref }) => ({
        ...point,
        distribution,
        series: { ...series, isShare: true as const, claim: { podUid: ref.pod.uid, polled } },
      }));
    });
  });
