// SPDX-License-Identifier: Apache-2.0
/** Says since when the unhealthy replicas of a workload have been so, from what their pods show. */

import { MAX_PODS_TO_COME, type WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../kubernetes/objects/pod-facts.ts';
import { countsUntilMs, type FailedReplica } from '../safety/storm-state.ts';

/** The kubelet's delay before a restart doubles from the first to the longest. */
const BACKOFF = { firstMs: 10_000, longestMs: 300_000, doublings: 5 } as const;
/** A pod may be reported as not Ready this long after its container ended. */
const REPORTED_WITHIN_MS = 30_000;
/** A workload of this age may never have worked. It is the default of `progressDeadlineSeconds`. */
const FIRST_START_MS = 600_000;

type Pod = Pick<ObservedPod, 'facts' | 'trouble'>;

/** The time that the kubelet waits in all for so many restarts in a row. The first one is immediate. */
const waitedMs = (restarts: number): number => {
  const delays = Math.max(0, restarts - 1);
  const doubled = Math.min(delays, BACKOFF.doublings);
  return BACKOFF.firstMs * (2 ** doubled - 1) + (delays - doubled) * BACKOFF.longestMs;
};

interface Failure extends FailedReplica {
  readonly sinceMs: UnixMs;
  /** Nothing that other workloads share has caused it. */
  readonly hasOwnCause: boolean;
}

const failureOf = ({ facts, trouble }: Pod, isNewWorkload: boolean): readonly Failure[] => {
  if (trouble === undefined) return [];
  const { state, sinceMs, backoffMs = BACKOFF.longestMs } = trouble;
  const text = `pod ${facts.name}`;
  if (state === 'NodeLost') {
    const lost = `${text} on lost node ${facts.nodeName}`;
    return [{ text: lost, sinceMs, isNodeLost: true, isFirstStart: false, hasOwnCause: false }];
  }
  const crashes = facts.containers.flatMap(({ lastTermination: end, restartCount }) =>
    end !== null && end.finishedAtMs >= sinceMs - REPORTED_WITHIN_MS
      ? { ...end, restartCount }
      : [],
  );
  // A pod in a crash loop may be Ready for a moment at each start, so only its restarts show for how long it has failed.
  // They may be from long ago, but a delay that is still doubling is longer than all before it in this loop.
  const atMostMs = backoffMs < BACKOFF.longestMs ? backoffMs : Number.POSITIVE_INFINITY;
  const loopsMs = crashes.map(({ finishedAtMs, restartCount }) =>
    Math.max(facts.createdAtMs, finishedAtMs - Math.min(atMostMs, waitedMs(restartCount))),
  );
  const cannotStart = state === 'Unschedulable' || state === 'Waiting' || crashes.length > 0;
  const hasOwnCause =
    crashes.some(({ reason }) => reason === 'OOMKilled') || (isNewWorkload && cannotStart);
  const isFirstStart = isNewWorkload && state === 'Starting';
  return [
    { text, sinceMs: Math.min(sinceMs, ...loopsMs), isNodeLost: false, isFirstStart, hasOwnCause },
  ];
};

/**
 * Lists the unhealthy replicas that may share a cause with others.
 * @param pods all pods of the workload: one on a lost node stays, terminating, beside its replacement
 * @param unhealthy how many replicas do not serve
 */
export const failedReplicas = (
  { ref, createdAtMs = Number.NEGATIVE_INFINITY }: WorkloadFacts,
  pods: readonly Pod[],
  { unhealthy, nowMs }: { readonly unhealthy: number; readonly nowMs: UnixMs },
): readonly FailedReplica[] => {
  if (unhealthy === 0) return [];
  const isNew = nowMs - createdAtMs < FIRST_START_MS;
  // A pod whose node was lost long ago may have a healthy replacement.
  const rank = (each: Failure): number => {
    if (!each.isNodeLost) return 1;
    return countsUntilMs(each) > nowMs ? 0 : 2;
  };
  const failures = pods
    .flatMap((pod) => failureOf(pod, isNew))
    // The newest pods are replacements, and explain nothing that an older one does.
    .toSorted((a, b) => rank(a) - rank(b) || a.sinceMs - b.sinceMs)
    .slice(0, unhealthy);
  // A StatefulSet creates no pod while an earlier one is not Ready.
  const missing = {
    sinceMs: null,
    isNodeLost: false,
    isFirstStart: isNew,
    hasOwnCause: false,
    ...failures.at(-1),
    text: `missing pods of ${ref.kind} ${ref.name}`,
  };
  const length = Math.min(unhealthy - failures.length, MAX_PODS_TO_COME);
  return [...failures, ...Array.from({ length }, () => missing)].filter(
    ({ hasOwnCause }) => !hasOwnCause,
  );
};
