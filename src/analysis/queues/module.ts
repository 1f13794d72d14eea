// SPDX-License-Identifier: Apache-2.0

import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { backlog } from './detector.ts';
import { PolledQueues } from './polled-queues.ts';
import { QueueStore } from './queue-store.ts';

/** Tracks queues, topics and their consumers: from spans for the detector `Latency`, and from Prometheus for `Backlog`. */
export const queues: Module = {
  detectors: [backlog],
  start: (use) => {
    const store = new QueueStore(use(PodDirectory));
    const polled = new PolledQueues();
    return {
      stores: [store, polled],
      batch: (batch, nowMs) => store.ingest(batch, nowMs),
      senders: (senders, nowMs) => store.takeSenders(senders, nowMs),
      wantsSpans: ({ hasMessages }) => hasMessages,
      span: (span) => store.takeSpan(span),
      expire: (nowMs) => store.expire(nowMs),
      queries: {
        'watch-queues': ({ kind, queues: watched }) => {
          polled.watch(watched);
          return { kind };
        },
        'wanted-queues': ({ kind }) => ({ kind, queues: polled.wanted }),
        'queue-readings': ({ kind, readings }) => {
          polled.take(readings);
          return { kind };
        },
      },
    };
  },
};
