// SPDX-License-Identifier: Apache-2.0
/** What points of metrics tell the signals. */
import type { MetricPoint } from '../../domain/metrics.ts';
import { SERVED } from '../metrics/service-red.ts';
import { outcomeOf } from '../requests/definition.ts';
import type { Measure, Operation, Witness } from './signals.ts';

/** The metrics that are watched, by their canonical names. */
export const WATCHED: ReadonlyMap<string, Measure> = new Map([
  ['container.cpu.usage', 'cpu'],
  ['container.cpu.time', 'cpu'],
  ['k8s.pod.cpu.usage', 'cpu'],
  ['process.cpu.time', 'cpu'],
  ['container.memory.working_set', 'memory'],
  ['k8s.pod.memory.working_set', 'memory'],
  ['process.memory.usage', 'memory'],
  ['db.client.connection.pending_requests', 'pool'],
  ...SERVED.map((quantity) => [quantity, 'meanLatency'] as const),
]);

/** Attributes whose values are not alike, and need baselines of their own. */
const APART = ['cpu.mode', 'http.route', 'rpc.method'];

/** Observes one point of a metric that is watched. */
export const observeMetric = (
  point: MetricPoint,
  measure: Measure,
  operation: Operation,
  witness: Witness,
): void => {
  const { attributes, claim } = point.series;
  const apart = attributes.find(([key]) => APART.includes(key))?.[1];
  const topic = { measure, step: `${claim.container} ${apart}` };
  if (point.kind === 'level') operation.observe(topic, point.value, witness);
  if (point.kind === 'increment' && point.fromMs !== null && point.timeMs > point.fromMs) {
    operation.observe(topic, (1_000 * point.value) / (point.timeMs - point.fromMs), witness);
  }
  if (point.kind !== 'distribution' || point.distribution.count === 0) return;
  const { count, sum } = point.distribution;
  const isFailed = outcomeOf(new Map(attributes)) === 'failure';
  operation.serve(count);
  operation.observe({ measure: 'countedErrors' }, isFailed, witness, count);
  if (sum !== null && !isFailed) operation.observe(topic, (1_000 * sum) / count, witness);
};
