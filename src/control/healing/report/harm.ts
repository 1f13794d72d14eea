// SPDX-License-Identifier: Apache-2.0
/**
 * Builds `status.harm`: how many pods serve, since when the workload is down, and when it recovered. The reporter calls
 * `harmStatus` in each pass. Triggers wait before they fire, and a verification takes minutes, but the pods show at once
 * that a workload is down, or back. Only texts, notifications and statistics read the result. No action depends on it.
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

/** The requests that failed in a short outage are reported for this long after the pods are back. */
const LATE_ALARM_MS = 90_000;
/** These detectors have no data for a while after the failing pods are gone. */
const POD_DETECTORS = ['CrashLoop', 'RolloutRegression'];
/**
 * Downtime is counted only for these detectors. With any other problem, such as a race, a gap between pods is an
 * ordinary restart.
 */
const FAILURE_DETECTORS = [...POD_DETECTORS, UNAVAILABLE, 'ErrorRate'];

/** Matches the template hash and the random suffix in the name of a Deployment's pod. */
const POD_NAME_SUFFIX = /-[^-]+-[^-]+$/;

type State = Pick<ClusterState, 'workloads' | 'podsOf' | 'releasedPods' | 'isCurrent'>;
type Input = Pick<
  Update,
  'incident' | 'before' | 'problems' | 'recovery' | 'remaining' | 'supersededBy' | 'availability'
>;

interface Replicas {
  readonly workload: string;
  readonly desired: number;
  readonly pods: readonly ObservedPod[];
  readonly serving: readonly ObservedPod[];
  /** All desired replicas have been Ready for a while, and were not restarted during the fault. */
  readonly isSteady: boolean;
}

/** Returns when the fault began. An Incident has no diagnosis in its first pass, so its spec is the fallback. */
const onsetOf = ({ incident, before }: Input): UnixMs =>
  Date.parse(before.diagnosis?.since ?? incident.spec.since ?? '') || occurredAtMs(incident);

const hasRestarted = ({ facts }: ObservedPod, sinceMs: UnixMs): boolean =>
  facts.containers.some((each) => each.restartCount > 0 && (each.startedAtMs ?? 0) >= sinceMs);

/**
 * Counts the pods of a workload. Returns `undefined` if it should have none, or if the watch of pods is not current.
 */
const replicasOf = (
  state: State,
  input: Input,
  uid: string,
  nowMs: UnixMs,
): Replicas | undefined => {
  const { namespace } = input.incident.metadata;
  const subject = state.workloads(namespace).find(({ ref }) => ref.uid === uid);
  if (!subject?.desiredReplicas || !state.isCurrent(['pods'], namespace)) return undefined;
  const workload = subject.ref.name;
  const desired = subject.desiredReplicas;
  // A pod that is being replaced has left its ReplicaSet, and still serves. It has no owner any more, so only its name
  // links it to the workload.
  const released = state
    .releasedPods()
    .filter(({ facts }) => facts.namespace === namespace && facts.controller === null)
    .filter(({ facts }) => facts.name.replace(POD_NAME_SUFFIX, '') === workload);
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

type PodsStatus = NonNullable<IncidentHarm['pods']>;

/** Builds `harm.pods` in the first pass in which no pod serves. */
const beginDowntime = (
  input: Input,
  { workload, desired, pods }: Replicas,
  lastPass: PodsStatus | undefined,
  nowMs: UnixMs,
): PodsStatus => {
  const noneReady = { workload, desired, ready: 0 };
  const { replicas = [] } =
    input.availability?.find(({ subject }) => subject.workload?.name === workload) ?? {};
  // The pods may have been down before this pass, so the start is estimated from them and from the counts.
  const lostMs = downSinceMs(
    {
      pods: pods.map(({ facts }) => facts),
      counts: replicas,
      onsetMs: onsetOf(input),
      wasServing: lastPass !== undefined,
    },
    nowMs,
  );
  const { downUntil, ...earlier } = lastPass ?? {};
  if (downUntil === undefined) return { ...noneReady, downSince: timeText(lostMs) };

  // The workload was down before. If it was back only for a moment, that downtime goes on.
  const backMs = Date.parse(downUntil);
  if (lostMs - backMs < STEADY_MS) return { ...earlier, ...noneReady };
  const lastDownSeconds = Math.round((backMs - Date.parse(lastPass?.downSince ?? '')) / 1_000) || 0;
  const earlierDownSeconds = (lastPass?.earlierDownSeconds ?? 0) + lastDownSeconds;
  return { ...noneReady, downSince: timeText(lostMs), earlierDownSeconds };
};

/** Builds `harm.pods`, from the present pods and the value of the last pass. */
const podsStatus = (input: Input, replicas: Replicas, nowMs: UnixMs): PodsStatus => {
  const { workload, desired, serving } = replicas;
  const stored = input.before.harm?.pods;
  const lastPass = stored?.workload === workload ? stored : undefined;
  const wasDown = lastPass?.ready === 0;
  const isDown = serving.length === 0;
  if (isDown && !wasDown) return beginDowntime(input, replicas, lastPass, nowMs);

  const status = { ...lastPass, workload, desired, ready: Math.min(desired, serving.length) };
  if (isDown || !wasDown) return status;
  // The workload was down and serves again. The downtime ends when the first of its serving pods became Ready.
  const downMs = Date.parse(lastPass.downSince ?? '') || 0;
  const backMs = Math.min(...serving.map((pod) => pod.readySinceMs ?? pod.facts.createdAtMs));
  return { ...status, downUntil: timeText(Math.max(downMs, backMs)) };
};

/** Returns whether a problem is that pods crash or never get Ready. Ready pods say nothing about a problem of requests. */
const isAboutPods = ({ incident }: Input, { detector, workload }: IncidentProblem): boolean => {
  if (detector === 'CrashLoop') return true;
  if (detector !== 'RolloutRegression') return false;
  return (incident.status?.evidence ?? []).some(
    (row) => row.workload === workload && ['crashes', 'never-ready'].includes(row.classification),
  );
};

type ReplicasLookup = (workloadUid: string) => Replicas | undefined;

/** Returns whether a problem is over. If its detector has no data, steady pods can show that instead. */
const isOver = (problem: IncidentProblem, input: Input, replicasIn: ReplicasLookup): boolean => {
  const { state, detector, workloadUid } = problem;
  if (state === 'Clear') return true;
  if (!POD_DETECTORS.includes(detector)) return false;
  const replicas = replicasIn(workloadUid);
  if (!replicas?.isSteady || replicas.serving.length !== replicas.pods.length) return false;
  if (isAboutPods(input, problem)) return true;
  // A release that failed requests can have Ready pods all along, so another detector must have seen the recovery.
  return input.problems.some((each) => each.workloadUid === workloadUid && each.state === 'Clear');
};

/** Builds `harm.recoveredAt`. A lack of data is no recovery, and does not take one back. */
const recoveryTime = (input: Input, replicasIn: ReplicasLookup, pods: IncidentHarm['pods']) => {
  const { before, problems, recovery, supersededBy } = input;
  if (problems.length === 0 || problems.some(({ state }) => state === 'Firing')) return undefined;
  const known = before.harm?.recoveredAt;
  // A stored time is final while nothing fires. After a later fault has taken over, no new recovery is dated.
  if (known !== undefined || supersededBy !== undefined) return known;
  if (recovery.state === 'Firing' || recovery.state === 'Gone' || pods?.ready === 0)
    return undefined;
  if (!problems.every((each) => isOver(each, input, replicasIn))) return undefined;

  const times = problems.map((each) => each.lastTransitionTime);
  if (pods?.downUntil !== undefined) times.push(pods.downUntil);
  return timeText(Math.max(...times.map(Date.parse)));
};

/** Returns whether all that fires is the late report of requests that failed in a short outage. That is no relapse. */
const isLateAlarm = ({ before, problems }: Input, nowMs: UnixMs): boolean => {
  const { recoveredAt, pods } = before.harm ?? {};
  const isJustBack =
    recoveredAt !== undefined && nowMs - Date.parse(pods?.downUntil ?? '') < LATE_ALARM_MS;
  const firing = problems.filter(({ state }) => state === 'Firing');
  return isJustBack && firing.every(({ detector }) => ['ErrorRate', 'Latency'].includes(detector));
};

/** Pods are counted from the first failure until the recovery, and again if failures return. */
const shouldCountPods = ({ before: { harm }, problems }: Input): boolean => {
  const failures = problems.filter(({ detector }) => FAILURE_DETECTORS.includes(detector));
  if (harm?.recoveredAt) return failures.some(({ state }) => state === 'Firing');
  return harm?.pods !== undefined || failures.some(({ state }) => state !== 'Clear');
};

/** Returns whether only surplus pods fail, as in a rollout that is stuck, while all desired replicas still serve. */
const isContained = (input: Input, replicasIn: ReplicasLookup): boolean => {
  const wasContained = input.before.harm?.contained === true;
  const affectsOnlySurplus = (problem: IncidentProblem): boolean => {
    if (!isAboutPods(input, problem)) return false;
    const replicas = replicasIn(problem.workloadUid);
    // Once the surplus pods are gone, the problem stays contained until it clears.
    return replicas?.isSteady === true && (replicas.pods.length > replicas.desired || wasContained);
  };
  const lasting = input.problems.filter(({ state }) => state !== 'Clear');
  return lasting.length > 0 && lasting.every(affectsOnlySurplus);
};

export const harmStatus = (state: State, input: Input, nowMs: UnixMs): IncidentHarm | undefined => {
  const { incident, problems, remaining } = input;
  const { outage, harm: before } = input.before;
  const replicasIn: ReplicasLookup = (uid) => replicasOf(state, input, uid, nowMs);

  // Count the pods of the workload that has the outage, which need not be the Incident's own.
  const problemAtOutage = problems.find(({ workload }) => workload === outage?.workload);
  const replicas = replicasIn(problemAtOutage?.workloadUid ?? incident.spec.subject.workload.uid);
  const pods = shouldCountPods(input)
    ? replicas && podsStatus(input, replicas, nowMs)
    : before?.pods;
  const contained = isContained(input, replicasIn);
  const recoveredAt = isLateAlarm(input, nowMs)
    ? before?.recoveredAt
    : recoveryTime(input, replicasIn, pods);

  if (!pods && !contained && !remaining && !recoveredAt) return undefined;
  return {
    ...(pods && { pods }),
    ...(contained && { contained }),
    ...(remaining && { remaining }),
    ...(recoveredAt && { recoveredAt }),
  };
};
