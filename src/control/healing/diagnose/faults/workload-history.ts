// SPDX-License-Identifier: Apache-2.0
/** Reads from the watches what has happened to the workloads around an Incident: their actions, changes and pods. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident } from '../../../../api/incident.ts';
import type { ReplicaHold } from '../../../../api/replica-hold.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import type { ChangeKind, WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { alsoRestores } from '../../../../kubernetes/objects/healing-action.ts';
import type { PodContainer } from '../../../incidents/occurrences.ts';
import { ongoingOf, openedFor, problemKey } from './problems.ts';

/** What has happened to one workload. ending.ts looks in it for what has ended a fault. */
export interface RecoveryHistory {
  readonly uid: string;
  /** The pods that are not being deleted. */
  readonly pods: readonly Pick<PodFacts, 'uid' | 'createdAtMs' | 'templateHash'>[];
  /** The actions for any Incident, oldest first. */
  readonly actions: readonly HealingAction[];
  /** Oldest first. */
  readonly changes: readonly WorkloadChange[];
  /** When a scaling rule last added replicas, which leaves no HealingAction. */
  readonly scaledUpMs?: UnixMs;
  /** Returns the kinds of change that may have been missed since a time. */
  readonly unknownSince: (fromMs: UnixMs) => readonly ChangeKind[];
}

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

/** An edit of a ConfigMap that is newer than this cannot have ended a symptom yet, so missing it does not matter. */
const UNREAD_MS = 30_000;

/**
 * Returns when a scaling rule last added replicas, or 0. A ReplicaHold has `status.firing` only if it belongs to such a
 * rule, so the filter leaves out other autoscaling.
 */
const scaledUpMs = (holds: readonly ReplicaHold[], workloadUid: string): UnixMs =>
  holds
    .filter(({ spec, status }) => spec.workload.uid === workloadUid && status?.firing)
    .flatMap(({ status }) => status?.changes ?? [])
    .filter(({ how, from, to }) => to > from && (how === 'Floor' || how === 'Replicas'))
    .reduce((last, { time }) => Math.max(last, Date.parse(time)), 0);

/** Returns the history of each healable workload in an Incident's namespace. For a Job or a leak, only its own counts. */
export const historiesIn = (
  state: ClusterState,
  { metadata: { namespace }, spec: { subject, since } }: Incident,
  nowMs: UnixMs,
): readonly RecoveryHistory[] => {
  const isLeak = since === undefined;
  const refs =
    isBatch(subject.workload) || isLeak
      ? [{ ...subject.workload, namespace }]
      : state.workloads(namespace).map(({ ref }) => ref);
  return refs.map((ref) => ({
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
};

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
 * Returns the containers of an Incident's workload. That includes the pods that the Incident names, which a restart may
 * have taken out of their ReplicaSet. A copy of the Incident in another namespace has no containers.
 */
export const containersOf = (
  state: ClusterState,
  { metadata, spec, status }: Incident,
): readonly PodContainer[] => {
  const countedUids = (status?.occurrences?.containers ?? []).map(({ podUid }) => podUid);
  const firstUid = spec.subject.pod?.uid;
  const namedUids = firstUid === undefined ? countedUids : [firstUid, ...countedUids];
  const pods = [
    ...state.podsOf(spec.subject.workload.uid),
    ...namedUids.flatMap((uid) => state.pod(uid) ?? []),
  ];
  const distinctPods = new Map(pods.map(({ facts }) => [facts.uid, facts]));
  return [...distinctPods.values()]
    .filter(({ namespace }) => namespace === metadata.namespace)
    .flatMap((pod) => pod.containers.map((container) => ({ pod, container })));
};

/** Returns the unresolved Incident that was opened for the problem of some evidence. */
export const ongoingFor = (state: ClusterState, evidence: Evidence): Incident | undefined => {
  const { namespace } = evidence.subject.pod;
  const incidents = openedFor(state.incidents(namespace), namespace, problemKey(evidence));
  return ongoingOf(incidents, (each) => actionsFor(state, each));
};
