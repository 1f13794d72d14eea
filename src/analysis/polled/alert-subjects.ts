// SPDX-License-Identifier: Apache-2.0
/** Finds what an alert is about. Its labels are claims: they count only for objects of the alert's own namespace. */

import type { Alert } from '../../base/domain/polled.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { TraceKnowledge } from '../graph/graph-store.ts';
import { WORKLOAD_KINDS } from '../signals/parties.ts';
import type { PlacedAlert } from './polled-store.ts';

/** As kube-state-metrics and the usual recording rules name a workload. */
const KINDS_OF_LABEL: readonly (readonly [label: string, kinds: readonly string[]])[] = [
  ...WORKLOAD_KINDS.map((kind) => [kind.toLowerCase(), [kind]] as const),
  ['workload', WORKLOAD_KINDS],
];

/** A workload's label comes first: beside it, `pod` and `service` often name the exporter. */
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
  // The alert of a pod that is gone fires on for minutes, and says nothing of its successor.
  if (podName !== undefined) return placed(workloadOf(podUid ?? ''));
  if (service === undefined) return { ...placed(null), namesObject: false };
  return placed(use(TraceKnowledge).workloadOfService(namespace, service)?.uid ?? null);
};
