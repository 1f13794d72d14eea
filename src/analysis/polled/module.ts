// SPDX-License-Identifier: Apache-2.0

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { ClusterFilter } from '../clusters/cluster-filter.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { PolledIntake } from './intake.ts';
import { PolledStore } from './polled-store.ts';

/** Takes what the operator reads from Prometheus: series that fill gaps, and history. */
export const polled: Module = {
  start: (use) => {
    const [pods, ledger, clusters] = [use(PodDirectory), use(RequestLedger), use(ClusterFilter)];
    const store = new PolledStore();
    const intake = new PolledIntake(use);
    const accountsOf = (workload: WorkloadRef) =>
      pods.podsOf(workload).flatMap((uid) => ledger.find(uid) ?? []);
    return {
      stores: [store],
      admit: (batch, nowMs) => intake.admit(batch, nowMs),
      queries: {
        'wanted-history': ({ kind, nowMs }) => {
          const request = store.histories.next(accountsOf, nowMs);
          if (request === null) return { kind, request };
          const { workload, exporter } = request;
          const cluster = pods
            .podsOf(workload)
            .map((uid) => clusters.labelsOf(workload.namespace, exporter, uid))
            .find(Boolean);
          return { kind, request: { ...request, ...(cluster && { cluster }) } };
        },
        'ingress-failures': ({ kind, namespace, name, sinceMs }) => ({
          kind,
          count: store.ingressFailures.count(namespace, name, sinceMs),
        }),
        history: ({ kind, workloadUid, history, nowMs }) => {
          store.histories.take(workloadUid, history, nowMs);
          return { kind };
        },
      },
    };
  },
};
