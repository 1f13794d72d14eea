// SPDX-License-Identifier: Apache-2.0
import { FairMap } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import { outcomeOf } from '../requests/definition.ts';

const MAX = { services: 1_024, points: 32 } as const;

/** The latest server errors that an ingress controller has counted for each Service. The ledger needs a pod to keep them. */
export class IngressFailures {
  readonly #points = new FairMap<readonly (readonly [UnixMs, count: number])[]>(MAX.services);

  take(point: MetricPoint): void {
    if (point.kind !== 'distribution' || point.distribution.count === 0) return;
    if (outcomeOf(new Map(point.series.attributes)) !== 'failure') return;
    const { namespace = '', serviceName } = point.series.claim;
    const key = `${namespace}/${serviceName}`;
    const kept = this.#points.get(key)?.slice(1 - MAX.points) ?? [];
    this.#points.set(namespace, key, [...kept, [point.timeMs, point.distribution.count]]);
  }

  count(namespace: string, service: string, sinceMs: UnixMs): number {
    const points = this.#points.get(`${namespace}/${service}`) ?? [];
    return points.reduce((sum, [atMs, count]) => sum + (atMs > sinceMs ? count : 0), 0);
  }
}
