// SPDX-License-Identifier: Apache-2.0

import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { WindowStore } from '../windows/window-store.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { RequestLedger } from './ledger.ts';
import { TrafficStore } from './traffic/traffic-store.ts';

/** Counts the requests that pods serve, for all other modules. `graph` passes spans to the ledger as it pairs them. */
export const requests: Module = {
  start: (use) => {
    const [pods, windows] = [use(PodDirectory), use(WindowStore)];
    const traffic = new TrafficStore(pods, use(WorkloadStore));
    const ledger = new RequestLedger(pods, {
      trafficOf: (podUid) => traffic.trafficOf(podUid),
      loadOf: (podUid, nowMs) => windows.loadOf(podUid, nowMs),
      forgetLoad: (podUid) => windows.forgetLoad(podUid),
    });
    return {
      stores: [ledger, traffic],
      objects: (changes) => {
        for (const change of changes) ledger.apply(change);
      },
      batch: ({ signal, metrics }, nowMs) => {
        if (metrics === undefined) return;
        if (signal === 'metrics') ledger.takePoints(metrics, nowMs);
        traffic.take(metrics, nowMs);
      },
      senders: (senders, nowMs) => traffic.takeSenders(senders, nowMs),
      wantsSpans: () => traffic.readsStatements,
      span: (span) => traffic.takeSpan(span),
      expire: (nowMs) => {
        ledger.expire(nowMs);
        traffic.expire(nowMs);
      },
    };
  },
};
