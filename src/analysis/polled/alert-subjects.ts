// SPDX-License-Identifier: Apache-2.0
/** Resolves an alert's labels to a workload and pod. Labels are untrusted: they match only in the alert's namespace. */

import type { Alert } from '../../base/domain/polled.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { WORKLOAD_KINDS } from '../signals/services.ts';
import type { PlacedAlert } from './polled-store.ts';

/** Labels that name a workload in kube-state-metrics and the common recording rules. */
const KINDS_OF_LABEL: readonly (readonly [label: string, kinds: readonly string[]])[] = [
  ...WORKLOAD_KINDS.map((kind) => [kind.toLowerCase(), [kind]] as const),
  ['workload', WORKLOAD_KINDS],
];

/** A workload label takes precedence: next to one, `pod` and `service` often name the exporter. */
export const placeAlert = (alert: Alert, namespace: string, use: Use): PlacedAlert => {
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
