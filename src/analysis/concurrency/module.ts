// SPDX-License-Identifier: Apache-2.0

import { subjectKey } from '../../base/domain/evidence/evidence.ts';
import { CONCURRENCY_ATTRIBUTES } from '../../base/domain/telemetry/telemetry.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { Triggers } from '../triggers/triggers.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { deadlock } from './deadlock/detector.ts';
import { ContestedFields } from './livelock/contested-fields.ts';
import { livelock } from './livelock/detector.ts';
import { type ConcurrencyOptions, ObservationStore } from './observation/observation-store.ts';
import { race } from './race/detector.ts';
import { readConcurrencyCoverage } from './read-coverage.ts';
import { RecentRequestsReader } from './recent-requests.ts';
import { staleRead } from './stale-read/detector.ts';
import { ReplicaLags } from './stale-read/replica-lags.ts';
import { WaitStore } from './waits/wait-store.ts';

/** Assembles the steps of each request, and finds deadlocks, livelocks, races and stale reads in them. */
export const concurrency: Module<ConcurrencyOptions> = {
  detectors: [deadlock, livelock, race, staleRead],
  start: (use, options) => {
    const [pods, requests, graph] = [use(PodDirectory), use(RequestLedger), use(GraphStore)];
    const observed = new ObservationStore({ ...options, requests }, (peer) =>
      graph.workloadOfPeer(peer),
    );
    const waits = new WaitStore({
      pods,
      requests,
      concurrency: observed,
      metrics: use(MetricView),
      workloads: use(WorkloadStore),
    });
    const contested = new ContestedFields();
    const replicas = new ReplicaLags(pods);
    const recent = new RecentRequestsReader(use);
    graph.callListener = observed;
    return {
      stores: [observed, waits, contested, replicas],
      objects: (changes) => {
        for (const change of changes) observed.apply(change);
      },
      batch: ({ metrics }, nowMs) => {
        if (metrics !== undefined) replicas.take(metrics, nowMs);
      },
      senders: (senders, nowMs) => observed.takeSenders(senders, nowMs),
      wantsSpans: () => observed.isActive,
      span: (span) => observed.takeSpan(span),
      expire: (nowMs) => {
        for (const store of [observed, waits, contested, replicas, recent]) store.expire(nowMs);
      },
      wantedAttributes: () => (recent.isQueried ? CONCURRENCY_ATTRIBUTES : []),
      queries: {
        requests: ({ kind, workload, nowMs }) => ({ kind, recent: recent.read(workload, nowMs) }),
        'concurrency-coverage': ({ kind, nowMs }) => ({
          kind,
          workloads: readConcurrencyCoverage(use, nowMs),
        }),
        reverted: ({ kind, reverts }) => {
          contested.add(reverts);
          return { kind };
        },
        livelocks: ({ kind, namespace }) => ({
          kind,
          livelocks: use(Triggers)
            .all()
            .filter((each) => each.detectorId === livelock.id && each.namespace === namespace)
            .flatMap((each) => each.evidence())
            .flatMap((evidence) =>
              (evidence.concurrency ?? []).map(({ kind, subject, summary }) => ({
                workloadUid: subjectKey(evidence),
                kind,
                subject,
                summary,
              })),
            ),
        }),
      },
    };
  },
};
