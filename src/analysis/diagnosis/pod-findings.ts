// SPDX-License-Identifier: Apache-2.0
/** What the API server says of a party's pods, as findings. Pure. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Party } from '../../base/domain/disturbance.ts';
import type { ContainerFacts } from '../../base/domain/entity.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';
import { type Family, type Finding, LIVED_WITH_MS } from './finding.ts';

/** For so long the traces of a container's end are still coming in. */
const CRASH_MS = 60_000;
/** The size of a finding about all pods of a workload: as if all its requests failed. */
const ALL_PODS = 50;

const stated = (at: Party, family: Family, onsetMs: UnixMs, text: string): Finding => ({
  at,
  family,
  onsetMs,
  text,
  evidence: ESTABLISHED,
  among: 1,
  traceIds: [],
  podUids: [],
  namespace: at.workload?.namespace,
});

/** Only the last termination is reported. A container that has ended every minute of its pod's life did so from the start. */
const firstCrashMs = ({
  lastTermination,
  restartCount,
  podCreatedAtMs,
}: ContainerFacts): UnixMs => {
  const lastMs = lastTermination?.finishedAtMs ?? podCreatedAtMs;
  return restartCount > 1 && lastMs - podCreatedAtMs < restartCount * CRASH_MS
    ? podCreatedAtMs
    : lastMs;
};

const hasCrashed = (
  { lastTermination: last, startedAtMs }: ContainerFacts,
  nowMs: UnixMs,
): boolean => last !== null && (startedAtMs === null || nowMs - last.finishedAtMs < CRASH_MS);

const crashFindings = (at: Party, crashed: readonly ContainerFacts[]): readonly Finding[] =>
  crashed.slice(0, 1).map(({ ref, lastTermination, restartCount }) => ({
    ...stated(
      at,
      'crash',
      Math.min(...crashed.map(firstCrashMs)),
      `container ${ref.container} of ${ref.pod.name} terminated (${lastTermination?.reason}, restarts: ${restartCount})`,
    ),
    podUids: crashed.map((each) => each.ref.pod.uid),
  }));

/**
 * A pod that has never served takes nothing away from its callers while other pods are Ready: it is an extra one, or
 * that of a rollout that is stuck. Neither does one that they have long done without.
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
    const isRecent = nowMs - podTrouble.sinceMs < LIVED_WITH_MS;
    return (hasServed && isRecent) || ready === 0 ? [{ ...podTrouble, pod }] : [];
  });
  const byFamily = Map.groupBy(troubled, ({ state }) =>
    state === 'NotReady' ? 'unready' : 'unavailable',
  );
  return [...byFamily].map(([family, all]) => ({
    ...stated(
      at,
      family,
      Math.min(...all.map(({ sinceMs }) => sinceMs)),
      `pod ${all[0]?.pod.name} is ${all[0]?.text}; ${ready} of ${pods.length} pods are Ready`,
    ),
    ...(ready > 0 && { size: (ALL_PODS * all.length) / (all.length + ready) }),
    podUids: all.map(({ pod }) => pod.uid),
  }));
};

/**
 * Gives the findings about the pods of a workload.
 * @param failingSinceMs since when calls to it fail; `null`: they do not, and to have no pods is then no fault
 */
export const podFindings = (
  at: Party,
  containers: readonly ContainerFacts[],
  failingSinceMs: UnixMs | null,
  nowMs: UnixMs,
): readonly Finding[] => {
  const present = containers.filter(({ podLeaving, podTrouble }) => !podLeaving || podTrouble);
  const pods = [...new Map(present.map((each) => [each.ref.pod.uid, each])).values()];
  if (pods.length === 0)
    return failingSinceMs === null
      ? []
      : [stated(at, 'unavailable', failingSinceMs, 'it has no pods')];
  const crashed = present.filter((each) => hasCrashed(each, nowMs));
  return [...crashFindings(at, crashed), ...troubleFindings(at, pods, crashed, nowMs)];
};
