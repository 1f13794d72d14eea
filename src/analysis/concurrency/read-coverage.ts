// SPDX-License-Identifier: Apache-2.0

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type {
  ConcurrencyCoverage,
  Sent,
} from '../../base/domain/telemetry/concurrency-coverage.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { entitiesOfPods } from '../metrics/pod-entities.ts';
import { Triggers } from '../triggers/triggers.ts';
import { ObservationStore } from './observation/observation-store.ts';

const ACTIVE_REQUESTS = 'http.server.active_requests';
/** Metrics that come from the SDK, and not from the kubelet. */
const SDK_METRIC = /^(?:http\.server|rpc\.server|jvm\.thread|db\.client)\./;

/** Describes each observed workload that has sent spans. */
export const readConcurrencyCoverage = (use: Use, nowMs: UnixMs): ConcurrencyCoverage[] =>
  use(ObservationStore)
    .observed()
    .flatMap((observed) => {
      const { pods, isSampledHere } = observed;
      const refs = pods.flatMap(
        ({ podUid }) => use(PodDirectory).containersOf(podUid)[0]?.ref ?? [],
      );
      const workload = refs[0]?.workload;
      if (!workload) return [];
      const metrics = entitiesOfPods(
        use(PodDirectory),
        refs.map(({ pod }) => pod.uid),
        nowMs,
      )
        .flatMap(({ entities }) =>
          entities.flatMap((entity) => use(MetricView).presence(entity, nowMs)),
        )
        .filter(({ quantity, isFresh }) => isFresh && SDK_METRIC.test(quantity));
      const sent = new Set<Sent>(pods.flatMap((pod) => [...pod.sent]));
      if (metrics.some(({ quantity }) => quantity === ACTIVE_REQUESTS)) sent.add('activeRequests');
      const intervals = metrics.map(({ intervalMs }) => intervalMs).filter(Number.isFinite);
      return {
        workload,
        detectors: [
          ...new Set(
            use(Triggers)
              .all()
              .flatMap((each) => each.newest(workload.uid)?.detector ?? []),
          ),
        ],
        languages: observed.languages,
        sent: [...sent].sort(),
        isSampledBySender: observed.isSampledBySender,
        isSampledHere,
        metricIntervalMs:
          intervals.length === 0 ? null : intervals.reduce((a, b) => Math.min(a, b)),
        clocks: refs.flatMap(({ pod }) => {
          const offsetMs = use(ObservationStore).clocks.offsetMs(pod.uid, nowMs);
          return offsetMs === null ? [] : { pod: pod.name, offsetMs: Math.round(offsetMs) };
        }),
      };
    });
