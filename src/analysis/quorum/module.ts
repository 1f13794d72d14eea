// SPDX-License-Identifier: Apache-2.0

import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { entitiesOfPods } from '../metrics/pod-entities.ts';
import { PeerCalls } from './peer-calls.ts';
import { peerSamples } from './peer-samples.ts';

/** Reports what the metrics and spans of a quorum group's members say about their connections to each other. */
export const quorum: Module = {
  start: (use) => {
    const calls = new PeerCalls();
    return {
      wantsSpans: () => calls.isActive,
      span: (span) => calls.takeSpan(span),
      expire: (nowMs) => calls.expire(nowMs),
      queries: {
        peers: ({ kind, podUids, nowMs }) => ({
          kind,
          samples: peerSamples(
            use(MetricView),
            entitiesOfPods(use(PodDirectory), podUids, nowMs),
            nowMs,
          ),
        }),
        'peer-calls': ({ kind, members, nowMs }) => ({ kind, calls: calls.among(members, nowMs) }),
      },
    };
  },
};
