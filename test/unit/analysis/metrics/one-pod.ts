// SPDX-License-Identifier: Apache-2.0
/** A store with one pod, and points of canonical series for it. */

import { containerEntity } from '../../../../src/analysis/metrics/entity.ts';
import {
  DEFAULT_METRIC_LIMITS,
  type MetricLimits,
} from '../../../../src/analysis/metrics/metric-store.ts';
import type { Selector } from '../../../../src/analysis/metrics/metric-view.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import type { IdentityClaim } from '../../../../src/base/domain/telemetry/identity-claim.ts';
import type { MetricPoint, MetricSeries } from '../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { TestEngine } from '../test-engine.ts';

/** The time of the tests. */
export const NOW = 1_800_000_000_000;
/** Length of a bucket of the store. */
export const STEP = 15_000;
const BORN = NOW - 600_000;
/** The container. */
export const WEB = containerEntity('uid-1', 'web');
/** The claim of the container. */
export const CLAIM: IdentityClaim = { podUid: 'uid-1', container: 'web', serviceName: 'shop' };

/** Facts of a container of the pod. */
export const facts = (container: string, change: Partial<ContainerFacts> = {}): ContainerFacts => ({
  ref: {
    pod: { namespace: 'shop', name: 'web-1', uid: 'uid-1' },
    workload: {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      namespace: 'shop',
      name: 'web',
      uid: 'w',
    },
    container,
  },
  templateHash: 'h',
  memoryLimitBytes: null,
  restartCount: 0,
  startedAtMs: BORN,
  podCreatedAtMs: BORN,
  podReady: true,
  lastTermination: null,
  ...change,
});

/** Tells a store of the pod. */
export const upsert = (store: TestEngine, containers: readonly ContainerFacts[] = [facts('web')]) =>
  store.apply([
    { kind: 'upsert', podUid: 'uid-1', containers, placement: { nodeName: 'node-1', ips: [] } },
  ]);

/** A store that knows the pod. */
export const storeOf = (limits: Partial<MetricLimits> = {}): TestEngine => {
  const store = new TestEngine({ metricLimits: { ...DEFAULT_METRIC_LIMITS, ...limits } });
  upsert(store);
  return store;
};

/** A series of the container. */
export const series = (change: Partial<MetricSeries> = {}): MetricSeries => ({
  claim: CLAIM,
  scope: 'container',
  quantity: 'jvm.thread.count',
  attributes: [],
  sender: 's',
  instance: '',
  ...change,
});

/** A point of a level. */
export const level = (of: MetricSeries, timeMs: number, value: number): MetricPoint => ({
  kind: 'level',
  series: of,
  timeMs,
  value,
});

/** Hands points to a store. */
export const take = (store: TestEngine, metrics: readonly MetricPoint[], nowMs = NOW) => {
  const batch: Batch = {
    signal: 'metrics',
    receivedAtMs: nowMs,
    gauges: [],
    metrics,
    items: metrics.length,
    rejected: 0,
    rejectionMessage: '',
  };
  return store.ingest(batch, nowMs);
};

/** What {@link series} is asked for by. */
export const THREADS = { entity: WEB, quantity: 'jvm.thread.count' };

/** The level of the first series that fits. */
export const levelOf = (store: TestEngine, selector: Selector, atMs: number) => {
  const [first] = store.metrics.levels(selector, atMs);
  return first ? { ...first, attributes: undefined } : { known: false, reason: 'absent' };
};
