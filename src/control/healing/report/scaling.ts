// SPDX-License-Identifier: Apache-2.0
/**
 * Rewords the report on an overload while replicas are being added, by Homeostat or by anyone else. For a few minutes the
 * Incident then has the reason `Overloaded`, and does not say that there is no fix.
 */

import type { Incident } from '../../../api/incident.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import type { IncidentReport } from '../../incidents/status.ts';

/** The time from the onset for the autoscaler to react, the pods to start, the queue to drain, and a scrape to show it. */
const ALLOWED_MS = 300_000;
/** The load rises before requests fail. */
const EARLIER_MS = 60_000;

type State = Pick<ClusterState, 'changes' | 'holds' | 'podsOf' | 'workloads'>;

/** Describes how a workload was scaled up since a time. Returns `undefined` if it was not. */
const scalingSince = (
  state: State,
  { metadata, spec }: Incident,
  fromMs: UnixMs,
): string | undefined => {
  const { uid, name } = spec.subject.workload;
  const pods = state.podsOf(uid).filter(({ facts }) => !facts.deleting);
  const ready = `${pods.filter(({ facts }) => facts.ready).length} Ready`;
  const change = state
    .holds(metadata.namespace)
    .find((each) => each.spec.workload.uid === uid)
    ?.status?.changes?.at(-1);
  const isByHomeostat = change?.how === 'Floor' || change?.how === 'Replicas';
  if (isByHomeostat && change.to > change.replicas && Date.parse(change.time) >= fromMs)
    return `Homeostat has scaled ${name} up to ${change.to} replicas (${ready})`;

  // Somebody else has scaled up if the replica count was changed, and there are now more pods than before.
  const { desiredReplicas = 0 } =
    state.workloads(metadata.namespace).find(({ ref }) => ref.uid === uid) ?? {};
  const olderPods = pods.filter(({ facts }) => facts.createdAtMs < fromMs).length;
  const isScaled = state.changes
    .of({ ...spec.subject.workload, namespace: metadata.namespace }, fromMs)
    .some(({ kind }) => kind === 'Replicas');
  return isScaled && pods.length > olderPods && desiredReplicas > olderPods
    ? `the workload was scaled up to ${desiredReplicas} replicas (${ready})`
    : undefined;
};

/**
 * Rewords a report that has no fix for an overload of the Incident's own workload, if replicas were added. The reason
 * is `Overloaded` while they may still help. After that, the message says that they did not.
 * @param isFading the harm has stopped, and only its alarms last. The replicas then get twice the time.
 */
export const withScaling = (
  report: IncidentReport,
  incident: Incident,
  { state, nowMs, isFading }: { state: State; nowMs: UnixMs; isFading: boolean },
): IncidentReport => {
  const { cause, since = '' } = report.diagnosis ?? incident.status?.diagnosis ?? {};
  const isOverloaded =
    cause?.kind === 'Surge' && cause.workloadUid === incident.spec.subject.workload.uid;
  if (!isOverloaded || !['NoRemedy', 'NotConfident'].includes(report.reason ?? '')) return report;
  const onsetMs = Date.parse(since);
  const scaling = scalingSince(state, incident, onsetMs - EARLIER_MS);
  if (scaling === undefined) return report;
  const allowedMs = isFading ? 2 * ALLOWED_MS : ALLOWED_MS;
  if (nowMs - onsetMs < allowedMs) return { ...report, reason: 'Overloaded', message: scaling };
  return {
    ...report,
    message: `no further fix is known, and the overload goes on although ${scaling}`,
  };
};
