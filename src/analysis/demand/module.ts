// SPDX-License-Identifier: Apache-2.0
import type { Module } from '../core/module.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { QueueStore } from './queue-store.ts';
import { readDemand } from './read-demand.ts';

/** Reports the demand on a workload, and its queue, to the autoscaler. */
export const demand: Module = {
  start: (use) => {
    const queues = new QueueStore(use);
    use(RequestLedger).callers.onPoint = (origin, point, nowMs) =>
      queues.takeCalls(origin, point, nowMs);
    return {
      stores: [queues],
      senders: (_, nowMs) => queues.beginSpans(nowMs),
      wantsSpans: () => queues.isActive,
      span: (span) => queues.takeSpan(span),
      batch: ({ signal, metrics = [] }, nowMs) => {
        if (signal === 'metrics') queues.takePoints(metrics, nowMs);
      },
      expire: (nowMs) => queues.expire(nowMs),
      queries: {
        demand: (query) => ({ kind: query.kind, figure: readDemand(use, query) }),
        'wanted-backends': ({ kind }) => ({ kind, backends: queues.proxies.wanted }),
        'backend-counts': ({ kind, counts, nowMs }) => {
          queues.proxies.take(counts, nowMs);
          return { kind };
        },
      },
    };
  },
};
