// SPDX-License-Identifier: Apache-2.0

import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { QueueStore } from './queue-store.ts';

/** Tracks queues, topics and their consumers for the `Latency` detector. */
export const queues: Module = {
  start: (use) => {
    const store = new QueueStore(use(PodDirectory));
    return {
      stores: [store],
      batch: (batch, nowMs) => store.ingest(batch, nowMs),
      senders: (senders, nowMs) => store.takeSenders(senders, nowMs),
      span: (span) => store.takeSpan(span),
      expire: (nowMs) => store.expire(nowMs),
    };
  },
};
