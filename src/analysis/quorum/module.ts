// SPDX-License-Identifier: Apache-2.0

import { COMPARED_MS } from '../../base/domain/evidence/sources.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { entitiesOfPods } from '../metrics/pod-entities.ts';
import { SeriesSources } from '../triggers/series-sources.ts';
import { PeerCalls } from './peer-calls.ts';
import { peerSamples } from './peer-samples.ts';

/**
 * Reports what the metrics and spans of a quorum group's members say about their connections to each other. That can
 * move a leader, so unattributed telemetry is left out.
 */
export const quorum: Module = {
  start: (use) => {
    const calls = new PeerCalls();
    const isUnattributed = (podUid: string, nowMs: UnixMs): boolean =>
      use(PodDirectory)
        .containersOf(podUid)
        .some(
          ({ ref: { pod, workload } }) =>
            use(SeriesSources).of({
              namespace: pod.namespace,
              workloads: [workload?.uid ?? pod.uid],
              groups: ['other'],
              sinceMs: nowMs - COMPARED_MS,
            }).isUnattributed,
        );
    return {
      wantsSpans: () => calls.isActive,
      span: (span) => calls.takeSpan(span),
      expire: (nowMs) => calls.expire(nowMs),
      queries: {
        peers: ({ kind, podUids, nowMs }) => {
          const members = entitiesOfPods(use(PodDirectory), podUids, nowMs);
          const known = members.filter(({ podUid }) => !isUnattributed(podUid, nowMs));
          return { kind, samples: peerSamples(use(MetricView), known, nowMs) };
        },
        'peer-calls': ({ kind, members, nowMs }) => ({ kind, calls: calls.among(members, nowMs) }),
      },
    };
  },
};
