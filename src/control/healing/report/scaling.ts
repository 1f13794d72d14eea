// SPDX-License-Identifier: Apache-2.0
/** An overload needs nobody while replicas are being added for it, whoever adds them. Pure. */
import type { Incident } from '../../../api/incident.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import type { IncidentReport } from '../../incidents/status.ts';

/** From the onset: for the autoscaler, the start of the pods, the queue, and the scrape that shows the result. */
const ALLOWED_MS = 300_000;
/** The load rises before requests fail. */
const EARLIER_MS = 60_000;

type State = Pick<ClusterState, 'changes' | 'holds' | 'podsOf' | 'workloads'>;

/** Describes how a workload was scaled up since a time; `undefined`: it was not. */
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
  const isWritten = change?.how === 'Floor' || change?.how === 'Replicas';
  if (isWritten && change.to > change.replicas && Date.parse(change.time) >= fromMs)
    return `Homeostat has scaled ${name} up to ${change.to} replicas (${ready})`;
  const { desiredReplicas = 0 } =
    state.workloads(metadata.namespace).find(({ ref }) => ref.uid === uid) ?? {};
  const older = pods.filter(({ facts }) => facts.createdAtMs < fromMs).length;
  const isScaled = state.changes
    .of({ ...spec.subject.workload, namespace: metadata.namespace }, fromMs)
    .some(({ kind }) => kind === 'Replicas');
  return isScaled && pods.length > older && desiredReplicas > older
    ? `the workload was scaled up to ${desiredReplicas} replicas (${ready})`
    : undefined;
};

/** @param isFading the harm has stopped, and only its alarms last */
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
  return nowMs - onsetMs < (isFading ? 2 : 1) * ALLOWED_MS
    ? { ...report, reason: 'Overloaded', message: scaling }
    : {
        ...report,
        message: `no further fix is known, and the overload goes on although ${scaling}`,
      };
};
