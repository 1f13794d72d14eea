// SPDX-License-Identifier: Apache-2.0
/** Turns points of metrics into observations of signals. */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import type { MeasuredRequests } from '../requests/definition.ts';
import type { Gauge, Levels } from './levels.ts';
import type { KnownService } from './services.ts';
import type { Measure, ObservationSource, Operation } from './signals.ts';

/** The share of the kernel's periods in which a container was throttled. */
const THROTTLED = 'container.cpu.throttled';
/** Short bursts throttle many healthy containers in a few periods. */
const OFTEN_THROTTLED = 0.5;

/** The watched resource metrics, by canonical name. */
export const WATCHED: ReadonlyMap<string, Measure> = new Map([
  ['container.cpu.usage', 'cpu'],
  ['container.cpu.time', 'cpu'],
  ['k8s.pod.cpu.usage', 'cpu'],
  ['k8s.pod.cpu.time', 'cpu'],
  ['process.cpu.time', 'cpu'],
  ['k8s.container.cpu.limit.utilization', 'throttled'],
  ['k8s.pod.cpu.limit.utilization', 'throttled'],
  [THROTTLED, 'throttled'],
  ['container.memory.working_set', 'memory'],
  ['k8s.pod.memory.working_set', 'memory'],
  ['process.memory.usage', 'memory'],
  ['db.client.connection.pending_requests', 'pool'],
]);

/** The resource metrics whose levels are kept. */
export const GAUGES: ReadonlyMap<string, Gauge> = new Map([
  ...[...WATCHED].flatMap(([name, measure]) =>
    measure === 'cpu' || measure === 'throttled' || measure === 'memory'
      ? [[name, measure] as const]
      : [],
  ),
  ['container.disk.io', 'disk'],
  ['k8s.pod.network.errors', 'networkErrors'],
  ['k8s.pod.network.tcp.retransmits', 'retransmits'],
]);

/** The kernel enforces limits in periods of 100 ms, so a container whose mean is this close is often throttled. */
const AT_LIMIT = 0.8;

/** A prior: few containers are at their limit, and points are too rare to learn that for each one. */
const BELOW_LIMIT = { count: 500, odd: 0 };

const levelOf = (point: MetricPoint): number | null => {
  if (point.kind === 'level') return point.value;
  if (point.kind !== 'increment' || point.fromMs === null || point.timeMs <= point.fromMs)
    return null;
  return (1_000 * point.value) / (point.timeMs - point.fromMs);
};

/** The CPU limit of the point's container, or of the whole pod; `null`: there is none. */
const cpuLimitOf = (
  { series }: MetricPoint,
  containers: readonly ContainerFacts[],
): number | null => {
  const named = containers.filter(({ ref }) => ref.container === series.claim.container);
  const limits = (named.length > 0 ? named : containers).map(
    ({ cpuLimitCores }) => cpuLimitCores ?? Number.NaN,
  );
  return limits.reduce((sum, each) => sum + each, 0) || null;
};

/** Observes a point of a metric in {@link WATCHED}. @param containers those of the point's pod */
export const observeResource = (
  point: MetricPoint,
  containers: readonly ContainerFacts[],
  operation: Operation,
  witness: ObservationSource,
): void => {
  const { attributes, claim, quantity } = point.series;
  const [measure, value] = [WATCHED.get(quantity), levelOf(point)];
  if (measure === undefined || value === null) return;
  const mode = attributes.find(([key]) => key === 'cpu.mode')?.[1];
  const step = `${claim.container} ${mode}`;
  if (quantity === THROTTLED) {
    operation.observe({ measure, step }, value >= OFTEN_THROTTLED, witness);
    return;
  }
  if (measure !== 'throttled') operation.observe({ measure, step }, value, witness);
  const limit =
    measure === 'cpu' ? cpuLimitOf(point, containers) : measure === 'throttled' ? 1 : null;
  if (limit !== null)
    operation.observe(
      { measure: 'throttled', step, before: BELOW_LIMIT },
      value / limit >= AT_LIMIT,
      witness,
    );
};

/** Errors are often quick, but abandoned requests are the slow ones. */
const hasDuration = ({ kind, outcome }: MeasuredRequests): boolean =>
  kind === 'work' && outcome !== 'failure';

export const observeRequests = (
  point: MetricPoint,
  requests: MeasuredRequests,
  operation: Operation,
  witness: ObservationSource,
): void => {
  if (point.kind !== 'distribution' || point.distribution.count === 0) return;
  const { count, sum } = point.distribution;
  const { outcome, isFailed, route } = requests;
  const isAbandoned = outcome === 'abandoned';
  operation.observe({ measure: 'countedErrors' }, isFailed, { ...witness, isAbandoned }, count);
  if (sum === null || !hasDuration(requests)) return;
  operation.observe({ measure: 'meanLatency', step: route }, (1_000 * sum) / count, {
    ...witness,
    requests: count,
  });
};

/** Adds a point to the levels of its service. @param requests what it counts, if it is of requests */
export const observeLevels = (
  point: MetricPoint,
  requests: MeasuredRequests | null,
  { levels, service, timeMs }: { levels: Levels; service: KnownService; timeMs: UnixMs },
): void => {
  const { quantity } = point.series;
  if (requests === null || point.kind !== 'distribution') {
    const [gauge, value] = [GAUGES.get(quantity), levelOf(point)];
    if (gauge !== undefined && value !== null)
      levels.of(service, gauge, quantity).add(timeMs, value);
    return;
  }
  const { count, sum } = point.distribution;
  levels.of(service, 'errors', quantity).add(timeMs, Number(requests.isFailed), count);
  if (sum !== null && hasDuration(requests))
    levels.of(service, 'latency', quantity).add(timeMs, (1_000 * sum) / count, count);
};

/** Calls to one callee with the same outcome, as a proxy counts them. */
export interface CountedCalls {
  readonly count: number;
  readonly isFailed: boolean;
  /** `null`: not known. */
  readonly meanMs: number | null;
  readonly timeMs: number;
}

export const observeCountedCalls = (
  { count, isFailed, meanMs, timeMs }: CountedCalls,
  callee: KnownService,
  operation: Operation,
): void => {
  const witness = { timeMs, podUid: null, traceId: null };
  operation.observe({ measure: 'countedCalls', callee }, isFailed, witness, count);
  if (meanMs === null || isFailed) return;
  operation.observe({ measure: 'meanWait', callee }, meanMs, { ...witness, requests: count });
};
