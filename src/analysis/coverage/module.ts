// SPDX-License-Identifier: Apache-2.0

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { SpanLimit, WorkloadCoverage } from '../../base/domain/telemetry/coverage.ts';
import { ClusterFilter } from '../clusters/cluster-filter.ts';
import { ExceededShares } from '../core/exceeded-shares.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { CounterFaults } from '../metrics/counter-faults.ts';
import { SignalStore } from '../signals/signal-store.ts';
import { Triggers } from '../triggers/triggers.ts';
import { WindowStore } from '../windows/window-store.ts';
import { CoverageStore } from './coverage-store.ts';
import { withTriggers } from './watched-coverage.ts';

/** Load comes in bursts, and each change of a condition is a write to every policy. */
const REPORTED_MS = 300_000;

/** Remembers when spans last arrived faster than they could be paired or followed. */
export class SpanLimits {
  #early = 0;
  #pairingMs: UnixMs = Number.NEGATIVE_INFINITY;
  #followingMs: UnixMs = Number.NEGATIVE_INFINITY;

  /**
   * @param early the running total of spans that could not wait for their counterpart
   * @param followedShare the lowest share of traces that the diagnosis follows in a namespace now
   */
  note(early: number, followedShare: number, nowMs: UnixMs): void {
    if (early > this.#early) this.#pairingMs = nowMs;
    if (followedShare < 1) this.#followingMs = nowMs;
    this.#early = early;
  }

  /** Returns the more serious limit that was exceeded in the last five minutes; `null`: neither. */
  exceeded(nowMs: UnixMs): SpanLimit | null {
    if (Math.abs(nowMs - this.#pairingMs) < REPORTED_MS) return 'pairing';
    return Math.abs(nowMs - this.#followingMs) < REPORTED_MS ? 'following' : null;
  }
}

/** Tracks which telemetry each workload sends, so that silence is not taken for health. */
export const coverage: Module = {
  start: (use) => {
    const [pods, graph] = [use(PodDirectory), use(GraphStore)];
    const store = new CoverageStore();
    const spanLimits = new SpanLimits();
    const workloads = (nowMs: UnixMs) => store.workloads(nowMs, graph.backends());
    const lacksRss = ({ workload }: WorkloadCoverage): boolean => {
      const gauges = pods
        .podsOf(workload)
        .flatMap((uid) => pods.containersOf(uid))
        .map(({ ref }) => use(WindowStore).gauges(ref.pod.uid, ref.container));
      return (
        gauges.some(({ size }) => size > 0) &&
        !gauges.some(
          (each) => each.has('container.memory.rss') || each.has('container.memory.unreclaimable'),
        )
      );
    };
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
      expire: (nowMs) => {
        spanLimits.note(graph.early, use(SignalStore).counters().followedShare, nowMs);
        use(ExceededShares).collect(nowMs);
      },
      queries: {
        coverage: ({ kind, nowMs }) => {
          const shares = use(ExceededShares).all(nowMs);
          return {
            kind,
            workloads: workloads(nowMs),
            spanLimit: spanLimits.exceeded(nowMs),
            otherClusters: use(ClusterFilter).found(nowMs),
            ignoredCounters: use(CounterFaults).all(nowMs),
            ...(shares.length > 0 && { exceededShares: shares }),
          };
        },
        'watched-coverage': ({ kind, nowMs }) => ({
          kind,
          workloads: withTriggers(workloads(nowMs), use(Triggers).all()).map((row) =>
            lacksRss(row) ? { ...row, lacksRss: true as const } : row,
          ),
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
