// SPDX-License-Identifier: Apache-2.0

import { ExceededShares } from '../core/exceeded-shares.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { LogPatterns } from './logs/log-patterns.ts';
import { type SignalOptions, SignalStore } from './signal-store.ts';

/** Learns each service's baselines from whole traces, logs and some metrics, and detects changes. */
export const signals: Module<SignalOptions> = {
  start: (use, { seed = 0, maxHeldSpans }) => {
    const [workloads, graph] = [use(WorkloadStore), use(GraphStore)];
    const logs = new LogPatterns();
    const store = new SignalStore({
      pods: use(PodDirectory),
      logs,
      seed,
      maxHeldSpans,
      requests: use(RequestLedger),
      rolloutOf: (uid) => workloads.rolloutOf(uid),
      workloadOfPeer: (peer) => graph.workloadOfPeer(peer),
      nodeOfPeer: (peer) => graph.nodeOfPeer(peer),
    });
    const shares = use(ExceededShares);
    shares.watch('services', store.parties.quota);
    shares.watch('operations', store.signals.quota);
    shares.watch('logs', logs.quota, store.logOrder.quota);
    shares.watch('traces', { exceeded: () => store.sampled() });
    return {
      stores: [store, logs],
      batch: (batch, nowMs) => store.ingest(batch, nowMs),
      senders: (senders, nowMs) => store.beginSpans(senders, nowMs),
      span: (span) => store.takeSpan(span),
      expire: (nowMs) => store.expire(nowMs),
    };
  },
};
