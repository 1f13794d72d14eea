// SPDX-License-Identifier: Apache-2.0
/** Reads from the watches what has happened to the workload of an Incident. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident } from '../../../../api/incident.ts';
import type { ReplicaHold } from '../../../../api/replica-hold.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { alsoRestores } from '../../../../kubernetes/objects/healing-action.ts';
import type { PodContainer } from '../../../incidents/occurrences.ts';
import type { RecoveryHistory } from './ending.ts';
import { ongoingOf, openedFor, problemKey } from './problems.ts';

const byWorkload = oncePer(
  (actions: readonly HealingAction[]): ReadonlyMap<string, readonly HealingAction[]> =>
    Map.groupBy(
      [...actions].sort(
        (a, b) =>
          Date.parse(a.metadata.creationTimestamp) - Date.parse(b.metadata.creationTimestamp) ||
          a.spec.step.attempt - b.spec.step.attempt,
      ),
      ({ spec }) => spec.workload.uid,
    ),
);

/** Returns the HealingActions on a workload, oldest first. */
export const actionsOn = (
  state: ClusterState,
  namespace: string,
  workloadUid: string,
): readonly HealingAction[] => byWorkload(state.actions(namespace)).get(workloadUid) ?? [];

/** A ConfigMap that was edited more recently has ended no symptom yet. */
const UNREAD_MS = 30_000;

/** Only the ReplicaHold of a rule has `firing`. */
const scaledUpMs = (holds: readonly ReplicaHold[], workloadUid: string): UnixMs =>
  holds
    .filter(({ spec, status }) => spec.workload.uid === workloadUid && status?.firing)
    .flatMap(({ status }) => status?.changes ?? [])
    .filter(({ how, from, to }) => to > from && (how === 'Floor' || how === 'Replicas'))
    .reduce((last, { time }) => Math.max(last, Date.parse(time)), 0);

/** Returns what has happened to each workload that can be healed in the namespace of an Incident, or only to its own for a Job or a leak. */
export const historiesIn = (
  state: ClusterState,
  { metadata: { namespace }, spec: { subject, since } }: Incident,
  nowMs: UnixMs,
): readonly RecoveryHistory[] =>
  (isBatch(subject.workload) || since === undefined
    ? [{ ref: { ...subject.workload, namespace } }]
    : state.workloads(namespace)
  ).map(({ ref }) => ({
    uid: ref.uid,
    pods: state.podsOf(ref.uid).flatMap(({ facts }) => (facts.deleting ? [] : facts)),
    actions: [
      ...actionsOn(state, namespace, ref.uid),
      ...state.actions(namespace).filter((each) => alsoRestores(each, ref.uid)),
    ],
    changes: state.changes.of(ref, 0),
    scaledUpMs: scaledUpMs(state.holds(namespace), ref.uid),
    unknownSince: (fromMs) => state.changes.unknown(ref, fromMs, nowMs - UNREAD_MS),
  }));

/** Groups the HealingActions of one namespace by the name of their Incident, once for each version of the list. */
export const actionsByIncident = oncePer(
  (actions: readonly HealingAction[]): ReadonlyMap<string, readonly HealingAction[]> =>
    Map.groupBy(actions, ({ spec }) => spec.incidentRef.name),
);

/** Returns the HealingActions of an Incident, oldest first. */
export const actionsFor = (state: ClusterState, { metadata }: Incident): readonly HealingAction[] =>
  (actionsByIncident(state.actions(metadata.namespace)).get(metadata.name) ?? []).toSorted((a, b) =>
    a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp),
  );

/**
 * Returns the containers of an Incident's workload, with those of a counted pod that a restart has taken out of its
 * ReplicaSet. A copy of the Incident in another namespace has none.
 */
export const containersOf = (
  state: ClusterState,
  { metadata, spec, status }: Incident,
): readonly PodContainer[] => {
  const counted = (status?.occurrences?.containers ?? []).map(({ podUid }) => podUid);
  const pods = [
    ...state.podsOf(spec.subject.workload.uid),
    ...[spec.subject.pod?.uid ?? [], counted].flat().flatMap((uid) => state.pod(uid) ?? []),
  ];
  return [...new Map(pods.map(({ facts }) => [facts.uid, facts])).values()]
    .filter(({ namespace }) => namespace === metadata.namespace)
    .flatMap((pod) => pod.containers.map((container) => ({ pod, container })));
};

/** Returns the unresolved Incident that was opened for the problem of some evidence. */
export const ongoingFor = (state: ClusterState, evidence: Evidence): Incident | undefined => {
  const { namespace } = evidence.subject.pod;
  const all = openedFor(state.incidents(namespace), namespace, problemKey(evidence));
  return ongoingOf(all, (each) => actionsFor(state, each));
};
