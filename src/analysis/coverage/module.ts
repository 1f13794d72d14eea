// SPDX-License-Identifier: Apache-2.0

import type { UnixMs } from '../../base/domain/clock.ts';
import { ClusterFilter } from '../clusters/cluster-filter.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { SignalStore } from '../signals/signal-store.ts';
import { Triggers } from '../triggers/triggers.ts';
import { CoverageStore } from './coverage-store.ts';
import { SpanLimits } from './span-limits.ts';
import { withTriggers } from './watched-coverage.ts';

/** Tracks which telemetry each workload sends, so that silence is not taken for health. */
export const coverage: Module = {
  start: (use) => {
    const [pods, graph] = [use(PodDirectory), use(GraphStore)];
    const store = new CoverageStore();
    const spanLimits = new SpanLimits();
    const workloads = (nowMs: UnixMs) => store.workloads(nowMs, graph.backends());
    return {
      stores: [store],
      objects: (changes) => store.apply(changes),
      batch: ({ presence = [] }, nowMs) => {
        store.listen(nowMs);
        for (const { claim, signals } of presence) {
          const podUid = pods.podUid(claim);
          if (podUid === null) continue;
          for (const signal of signals) store.note(podUid, signal, nowMs, !!claim.polled);
        }
      },
      expire: (nowMs) =>
        spanLimits.note(graph.early, use(SignalStore).counters().followedShare, nowMs),
      queries: {
        coverage: ({ kind, nowMs }) => ({
          kind,
          workloads: workloads(nowMs),
          spanLimit: spanLimits.exceeded(nowMs),
          otherClusters: use(ClusterFilter).found(nowMs),
        }),
        'watched-coverage': ({ kind, nowMs }) => ({
          kind,
          workloads: withTriggers(workloads(nowMs), use(Triggers).all()),
        }),
        'service-workloads': ({ kind, nowMs }) => ({
          kind,
          workloads: store.workloads(nowMs).flatMap(({ workload }) => {
            const [service] = pods.podsOf(workload).flatMap((uid) => graph.serviceOfPod(uid) ?? []);
            return service === undefined ? [] : [{ service, workload }];
          }),
        }),
      },
    };
  },
};
