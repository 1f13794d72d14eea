// SPDX-License-Identifier: Apache-2.0

import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { TraceKnowledge } from '../graph/graph-store.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { speakersOf } from '../metrics/speakers.ts';
import { peerSamples } from './peer-samples.ts';

/** Reports what the metrics and spans of a quorum group's members say about their connections to each other. */
export const quorum: Module = {
  start: (use) => ({
    queries: {
      peers: ({ kind, podUids, nowMs }) => ({
        kind,
        samples: peerSamples(use(MetricView), speakersOf(use(PodDirectory), podUids, nowMs), nowMs),
      }),
      'peer-calls': ({ kind, members, nowMs }) => ({
        kind,
        calls: use(TraceKnowledge).peerCalls.among(members, nowMs),
      }),
    },
  }),
};
