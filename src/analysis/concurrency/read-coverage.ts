// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../domain/clock.ts';
import type { ConcurrencyCoverage, Sent } from '../../domain/concurrency-coverage.ts';
import type { KnowledgeStore } from '../windows/window-store.ts';

const ACTIVE_REQUESTS = 'http.server.active_requests';
/** Metrics that come from the SDK, and not from the kubelet. */
const OF_THE_SDK = /^(?:http\.server|rpc\.server|jvm\.thread|db\.client)\./;

/** Describes each observed workload that has sent spans. @param detectorsOf by the uid of a workload */
export const readConcurrencyCoverage = (
  store: KnowledgeStore,
  detectorsOf: (workloadUid: string) => readonly string[],
  nowMs: UnixMs,
): ConcurrencyCoverage[] =>
  store.concurrency.observed().flatMap((observed) => {
    const { pods, isSampledHere } = observed;
    const refs = pods.flatMap(({ podUid }) => store.containersOf(podUid)[0]?.ref ?? []);
    const workload = refs[0]?.workload;
    if (!workload) return [];
    const metrics = store
      .speakers(
        refs.map(({ pod }) => pod.uid),
        nowMs,
      )
      .flatMap(({ entities }) =>
        entities.flatMap((entity) => store.metrics.presence(entity, nowMs)),
      )
      .filter(({ quantity, isFresh }) => isFresh && OF_THE_SDK.test(quantity));
    const sent = new Set<Sent>(pods.flatMap((pod) => [...pod.sent]));
    if (metrics.some(({ quantity }) => quantity === ACTIVE_REQUESTS)) sent.add('activeRequests');
    const intervals = metrics.map(({ intervalMs }) => intervalMs).filter(Number.isFinite);
    return {
      workload,
      detectors: detectorsOf(workload.uid),
      languages: observed.languages,
      sent: [...sent].sort(),
      isSampledBySender: observed.isSampledBySender,
      isSampledHere,
      metricIntervalMs: intervals.length === 0 ? null : intervals.reduce((a, b) => Math.min(a, b)),
      clocks: refs.flatMap(({ pod }) => {
        const offsetMs = store.concurrency.clocks.offsetMs(pod.uid, nowMs);
        return offsetMs === null ? [] : { pod: pod.name, offsetMs: Math.round(offsetMs) };
      }),
    };
  });
