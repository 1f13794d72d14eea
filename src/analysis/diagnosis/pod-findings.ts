// SPDX-License-Identifier: Apache-2.0
/** Turns the API server's facts about a service's pods into findings. */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import { type Party, workloadBehind } from '../../base/domain/diagnosis/fault.ts';
import { typeOfTermination } from '../../base/domain/evidence/observation.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';
import { HEALTHY_MS } from '../symptoms/crashes.ts';
import type { Run } from '../workloads/pod-history.ts';
import { type Family, type Finding, LONG_STANDING_MS } from './finding.ts';

/** Traces of a container's termination keep arriving for this long. */
const CRASH_MS = 60_000;
/** The size of a finding about all pods of a workload: as if all its requests failed. */
const ALL_PODS = 50;

const podFinding = (at: Party, family: Family, onsetMs: UnixMs, text: string): Finding => ({
  at,
  family,
  onsetMs,
  text,
  evidence: ESTABLISHED,
  among: 1,
  traceIds: [],
  podUids: [],
  namespace: workloadBehind(at)?.namespace,
});

/**
 * The crashes began with the end of the pod's last healthy run. If none was seen, only the last termination is known,
 * and a container that averages one a minute is assumed to have always crashed.
 */
const firstCrashMs = (
  { ref, lastTermination, restartCount, podCreatedAtMs }: ContainerFacts,
  runs: readonly Run[],
): UnixMs => {
  const healthy = runs.findLast(
    ({ podUid, wasReady, lengthMs }) =>
      podUid === ref.pod.uid && wasReady && lengthMs >= HEALTHY_MS,
  );
  if (healthy) return healthy.endedMs;
  const lastMs = lastTermination?.finishedAtMs ?? podCreatedAtMs;
  return restartCount > 1 && lastMs - podCreatedAtMs < restartCount * CRASH_MS
    ? podCreatedAtMs
    : lastMs;
};

const hasCrashed = (
  { lastTermination: last, startedAtMs }: ContainerFacts,
  nowMs: UnixMs,
): boolean => last !== null && (startedAtMs === null || nowMs - last.finishedAtMs < CRASH_MS);

const crashFindings = (
  at: Party,
  crashed: readonly ContainerFacts[],
  runs: readonly Run[],
): readonly Finding[] =>
  crashed.slice(0, 1).map(({ ref, lastTermination, restartCount }) => ({
    ...podFinding(
      at,
      'crash',
      Math.min(...crashed.map((each) => firstCrashMs(each, runs))),
      `container ${ref.container} of ${ref.pod.name} terminated (${lastTermination?.reason}, restarts: ${restartCount})`,
    ),
    wording: { type: typeOfTermination(lastTermination?.reason) },
    podUids: crashed.map((each) => each.ref.pod.uid),
  }));

/**
 * While other pods are Ready, one that has never served costs callers nothing: it is surplus, or part of a stuck
 * rollout. The same holds for a pod that has long been down.
 */
const troubleFindings = (
  at: Party,
  pods: readonly ContainerFacts[],
  crashed: readonly ContainerFacts[],
  nowMs: UnixMs,
): readonly Finding[] => {
  const ready = pods.filter(({ podReady, podLeaving }) => podReady && !podLeaving).length;
  const troubled = pods.flatMap(({ podTrouble, ref: { pod } }) => {
    if (podTrouble === undefined || crashed.some(({ ref }) => ref.pod.uid === pod.uid)) return [];
    const hasServed = podTrouble.state === 'NotReady' || podTrouble.state === 'NodeLost';
    const isRecent = nowMs - podTrouble.sinceMs < LONG_STANDING_MS;
    return (hasServed && isRecent) || ready === 0 ? [{ ...podTrouble, pod }] : [];
  });
  const byFamily = Map.groupBy(troubled, ({ state }) =>
    state === 'NotReady' ? 'unready' : 'unavailable',
  );
  return [...byFamily].map(([family, all]) => ({
    ...podFinding(
      at,
      family,
      Math.min(...all.map(({ sinceMs }) => sinceMs)),
      `pod ${all[0]?.pod.name} is ${all[0]?.text}; ${ready} of ${pods.length} pods are Ready`,
    ),
    ...(ready > 0 && { size: (ALL_PODS * all.length) / (all.length + ready) }),
    wording: { topic: `${family} ${all[0]?.pod.name} ${all[0]?.state}` },
    podUids: all.map(({ pod }) => pod.uid),
  }));
};

interface Past {
  /** Since when calls to the workload fail. If `null`, having no pods is no fault. */
  readonly failingSinceMs: UnixMs | null;
  /** The runs that were seen to end, oldest first. */
  readonly runs?: readonly Run[] | undefined;
}

export const podFindings = (
  at: Party,
  containers: readonly ContainerFacts[],
  { failingSinceMs, runs = [] }: Past,
  nowMs: UnixMs,
): readonly Finding[] => {
  const present = containers.filter(({ podLeaving, podTrouble }) => !podLeaving || podTrouble);
  const pods = [...new Map(present.map((each) => [each.ref.pod.uid, each])).values()];
  // An Incident keeps its evidence after a new pod has started.
  const text = `${containers.length === 0 ? 'it had no pods' : 'its last pod was terminating'} when calls to it failed`;
  if (pods.length === 0)
    return failingSinceMs === null ? [] : [podFinding(at, 'unavailable', failingSinceMs, text)];
  const crashed = present.filter((each) => hasCrashed(each, nowMs));
  return [...crashFindings(at, crashed, runs), ...troubleFindings(at, pods, crashed, nowMs)];
};
