// SPDX-License-Identifier: Apache-2.0

import type { WorkloadRef } from '../../base/domain/entity.ts';
import type { Alert } from '../../base/domain/polled.ts';
import { ClusterFilter } from '../clusters/cluster-filter.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { WORKLOAD_KINDS } from '../signals/services.ts';
import { alert } from './alert/detector.ts';
import { PolledIntake } from './intake.ts';
import { type PlacedAlert, PolledStore } from './polled-store.ts';

/** Labels that name a workload in kube-state-metrics and the common recording rules. */
const KINDS_OF_LABEL: readonly (readonly [label: string, kinds: readonly string[]])[] = [
  ...WORKLOAD_KINDS.map((kind) => [kind.toLowerCase(), [kind]] as const),
  ['workload', WORKLOAD_KINDS],
];

/**
 * Resolves an alert's labels to a workload and pod. Labels are untrusted: they match only in the alert's namespace.
 * A workload label takes precedence: next to one, `pod` and `service` often name the exporter.
 */
const placeAlert = (alert: Alert, namespace: string, use: Use): PlacedAlert => {
  const pods = use(PodDirectory);
  const { pod: podName, service } = alert.labels;
  const workloadOf = (podUid = ''): string | null =>
    pods.containersOf(podUid)[0]?.ref.workload?.uid ?? null;
  const podUid = podName === undefined ? null : pods.podUid({ namespace, podName });
  const placed = (workloadUid: string | null): PlacedAlert => ({
    ...alert,
    namesObject: true,
    workloadUid,
    podUid: workloadOf(podUid ?? '') === workloadUid ? podUid : null,
  });
  for (const [label, kinds] of KINDS_OF_LABEL) {
    const name = alert.labels[label];
    if (name !== undefined)
      return placed(workloadOf(kinds.flatMap((kind) => pods.podsOf({ namespace, kind, name }))[0]));
  }
  // A deleted pod's alert keeps firing for minutes, and does not apply to its replacement.
  if (podName !== undefined) return placed(workloadOf(podUid ?? ''));
  if (service === undefined) return { ...placed(null), namesObject: false };
  return placed(use(GraphStore).workloadOfService(namespace, service)?.uid ?? null);
};

/** Takes what the operator reads from Prometheus and Alertmanager: series that fill gaps, history and alerts. */
export const polled: Module = {
  detectors: [alert],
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
        history: ({ kind, workloadUid, history, nowMs }) => {
          store.histories.take(workloadUid, history, nowMs);
          return { kind };
        },
        alerts: ({ kind, reading, nowMs }) => {
          const own = [...reading.byNamespace].map(
            ([name, all]) =>
              [
                name,
                all.filter(({ labels }) => clusters.admitsAlert(name, labels, nowMs)),
              ] as const,
          );
          store.noteAlerts(
            { ...reading, byNamespace: new Map(own) },
            (each, name) => placeAlert(each, name, use),
            nowMs,
          );
          return { kind };
        },
      },
    };
  },
};
