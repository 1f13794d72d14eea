// SPDX-License-Identifier: Apache-2.0
/**
 * Builds `status.harm`. Triggers wait before they fire, and a verification takes minutes. The pods show at once that a
 * workload is down, or back. Only texts, notifications and statistics read the result: no action depends on it.
 */
import type { IncidentHarm } from '../../../api/incident-harm.ts';
import type { IncidentProblem } from '../../../api/incident-problems.ts';
import { getsTraffic } from '../../../base/domain/actions/healing.ts';
import { UNAVAILABLE } from '../../../base/domain/evidence/outage.ts';
import { timeText, type UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import type { Update } from '../diagnose/grouping/update.ts';
import { downSinceMs, STEADY_MS } from './down-since.ts';

const ECHO_MS = 90_000;
/** These detectors have nothing to say for a while once the pods that they found are gone. */
const POD_DETECTORS = ['CrashLoop', 'RolloutRegression'];
/** Beside any other problem, such as a race, a gap between pods is an ordinary restart. */
const FAILURE_DETECTORS = [...POD_DETECTORS, UNAVAILABLE, 'ErrorRate'];

type State = Pick<ClusterState, 'workloads' | 'podsOf' | 'releasedPods' | 'isCurrent'>;
type Input = Pick<
  Update,
  'incident' | 'before' | 'problems' | 'recovery' | 'supersededBy' | 'availability'
>;

interface Replicas {
  readonly workload: string;
  readonly desired: number;
  readonly pods: readonly ObservedPod[];
  readonly serving: readonly ObservedPod[];
  /** All desired replicas have been Ready for a while, and were not restarted during the fault. */
  readonly isSteady: boolean;
}

/** An Incident has no diagnosis in its first pass. */
const onsetOf = ({ incident, before }: Input): UnixMs =>
  Date.parse(before.diagnosis?.since ?? incident.spec.since ?? '') || occurredAtMs(incident);

const hasRestarted = ({ facts }: ObservedPod, sinceMs: UnixMs): boolean =>
  facts.containers.some((each) => each.restartCount > 0 && (each.startedAtMs ?? 0) >= sinceMs);

const replicasOf = (
  state: State,
  input: Input,
  uid: string,
  nowMs: UnixMs,
): Replicas | undefined => {
  const { namespace } = input.incident.metadata;
  const subject = state.workloads(namespace).find(({ ref }) => ref.uid === uid);
  if (!subject?.desiredReplicas || !state.isCurrent(['pods'], namespace)) return undefined;
  const [workload, desired] = [subject.ref.name, subject.desiredReplicas];
  // A pod that is being replaced has left its ReplicaSet, and still serves.
  const released = state
    .releasedPods()
    .filter(({ facts }) => facts.namespace === namespace && facts.controller === null)
    .filter(({ facts }) => facts.name.replace(/-[^-]+-[^-]+$/, '') === workload);
  const pods = [...new Set([...state.podsOf(uid), ...released])].filter(
    ({ facts }) => !facts.deleting,
  );
  const serving = pods.filter(
    (pod) =>
      pod.facts.ready && getsTraffic(subject, pod.facts) && !hasRestarted(pod, nowMs - STEADY_MS),
  );
  const steady = serving.filter(
    (pod) => nowMs - (pod.readySinceMs ?? 0) >= STEADY_MS && !hasRestarted(pod, onsetOf(input)),
  );
  return { workload, desired, pods, serving, isSteady: steady.length >= desired };
};

const podsOf = (
  input: Input,
  { workload, desired, pods, serving }: Replicas,
  nowMs: UnixMs,
): IncidentHarm['pods'] => {
  const stored = input.before.harm?.pods;
  const before = stored?.workload === workload ? stored : undefined;
  const counts = { workload, desired, ready: Math.min(desired, serving.length) };
  const sinceMs = Date.parse(before?.downSince ?? '');
  if (before?.ready === 0 && serving.length > 0) {
    const backMs = Math.min(...serving.map((pod) => pod.readySinceMs ?? pod.facts.createdAtMs));
    return { ...before, ...counts, downUntil: timeText(Math.max(sinceMs || 0, backMs)) };
  }
  if (before?.ready === 0 || serving.length > 0) return { ...before, ...counts };
  const { replicas = [] } =
    input.availability?.find(({ subject }) => subject.workload?.name === workload) ?? {};
  // A CRD that was not upgraded drops the field, so its first value must be the same in each pass.
  const lostMs = downSinceMs(
    {
      pods: pods.map(({ facts }) => facts),
      counts: replicas,
      onsetMs: onsetOf(input),
      wasServing: before !== undefined,
    },
    nowMs,
  );
  const { downUntil, ...kept } = before ?? {};
  if (downUntil === undefined) return { ...counts, downSince: timeText(lostMs) };
  const backMs = Date.parse(downUntil);
  if (lostMs - backMs < STEADY_MS) return { ...kept, ...counts };
  const earlierDownSeconds =
    (before?.earlierDownSeconds ?? 0) + (Math.round((backMs - sinceMs) / 1_000) || 0);
  return { ...counts, downSince: timeText(lostMs), earlierDownSeconds };
};

/** The comparison of a release is about its pods or about its requests. Ready pods say nothing of the latter. */
const isAboutPods = ({ incident }: Input, { detector, workload }: IncidentProblem): boolean =>
  detector === 'CrashLoop' ||
  (detector === 'RolloutRegression' &&
    (incident.status?.evidence ?? []).some(
      (row) => row.workload === workload && ['crashes', 'never-ready'].includes(row.classification),
    ));

type Lookup = (workloadUid: string) => Replicas | undefined;

/** A lack of data is no recovery, and does not take one back. */
const recoveryTime = (input: Input, replicas: Lookup, pods: IncidentHarm['pods']) => {
  const { before, problems, recovery, supersededBy } = input;
  if (problems.length === 0 || problems.some(({ state }) => state === 'Firing')) return undefined;
  const known = before.harm?.recoveredAt;
  if (known !== undefined || supersededBy !== undefined) return known;
  if (recovery.state === 'Firing' || recovery.state === 'Gone' || pods?.ready === 0)
    return undefined;
  const isOver = (problem: IncidentProblem): boolean => {
    const { state, detector, workloadUid: uid } = problem;
    if (state === 'Clear') return true;
    const own = replicas(uid);
    return (
      POD_DETECTORS.includes(detector) &&
      own?.isSteady === true &&
      own.serving.length === own.pods.length &&
      (isAboutPods(input, problem) ||
        problems.some((each) => each.workloadUid === uid && each.state === 'Clear'))
    );
  };
  const times = [...problems.map((each) => each.lastTransitionTime), pods?.downUntil ?? []].flat();
  return problems.every(isOver) ? timeText(Math.max(...times.map(Date.parse))) : undefined;
};

/** The requests that failed in a short outage are reported only after the pods are back. That is no relapse. */
const isEcho = ({ before, problems }: Input, nowMs: UnixMs): boolean => {
  const { recoveredAt, pods } = before.harm ?? {};
  return (
    recoveredAt !== undefined &&
    nowMs - Date.parse(pods?.downUntil ?? '') < ECHO_MS &&
    problems.every(
      ({ state, detector }) => state !== 'Firing' || ['ErrorRate', 'Latency'].includes(detector),
    )
  );
};

export const harmStatus = (state: State, input: Input, nowMs: UnixMs): IncidentHarm | undefined => {
  const { incident, problems } = input;
  // A CRD that drops the problems drops this too, and their times would be new in each pass.
  if (incident.status !== undefined && incident.status.problems === undefined) return undefined;
  const replicas: Lookup = (uid) => replicasOf(state, input, uid, nowMs);
  const { outage, harm: before } = input.before;
  const lasting = problems.filter((each) => each.state !== 'Clear');
  const isFollowed =
    (before?.pods !== undefined && !before.recoveredAt) ||
    lasting.some(
      (each) =>
        FAILURE_DETECTORS.includes(each.detector) &&
        (each.state === 'Firing' || !before?.recoveredAt),
    );
  const own = replicas(
    problems.find(({ workload }) => workload === outage?.workload)?.workloadUid ??
      incident.spec.subject.workload.uid,
  );
  const pods = isFollowed ? own && podsOf(input, own, nowMs) : before?.pods;
  const isSpared = (problem: IncidentProblem): boolean => {
    const its = isAboutPods(input, problem) ? replicas(problem.workloadUid) : undefined;
    return its?.isSteady === true && (its.pods.length > its.desired || before?.contained === true);
  };
  const contained = lasting.length > 0 && lasting.every(isSpared);
  const recoveredAt = isEcho(input, nowMs)
    ? before?.recoveredAt
    : recoveryTime(input, replicas, pods);
  return pods || contained || recoveredAt
    ? {
        ...(pods && { pods }),
        ...(contained && { contained }),
        ...(recoveredAt && { recoveredAt }),
      }
    : undefined;
};
