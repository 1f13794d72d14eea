// SPDX-License-Identifier: Apache-2.0
/** Finds a container that runs now, but keeps terminating at intervals that are too long for a CrashLoopBackOff. */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Finding } from '../availability/finding.ts';

const LEAST_RESTARTS = 3;
/** How long the runs of a slow crash loop last. A shorter run is part of an ordinary crash loop. */
const RUN_MS = { least: 300_000, most: 12 * 3_600_000 } as const;
/**
 * The factor by which the last run may differ from the average of the earlier runs. Beyond that, the earlier restarts
 * had another cause, such as a slow database at the start.
 */
const SPREAD = 4;

const isLooping = (
  { restartCount, startedAtMs, lastTermination: end }: PodFacts['containers'][number],
  { createdAtMs }: PodFacts,
  nowMs: UnixMs,
): boolean => {
  // It must have restarted several times, run now, and have a last run of known length.
  if (restartCount < LEAST_RESTARTS || startedAtMs === null || end?.ranMs === undefined)
    return false;
  const { ranMs, reason, finishedAtMs } = end;
  if (ranMs < RUN_MS.least || ranMs > RUN_MS.most) return false;
  const hasOutlivedLastRun = nowMs - startedAtMs > 2 * ranMs;
  if (hasOutlivedLastRun) return false;
  // The average of the runs before the last: the time from the pod's creation to the start of that run, by their
  // number.
  const averageRunMs = (finishedAtMs - ranMs - createdAtMs) / (restartCount - 1);
  if (ranMs > SPREAD * averageRunMs) return false;
  // An OOM kill is always a crash, and counts even if the last run was much shorter than the average.
  if (reason === 'OOMKilled') return true;
  // `Completed` does not count: some workers end themselves in order to be restarted. Nor does an end that a restart of
  // the node may have caused.
  return reason === 'Error' && !end.mayBeOfNode && averageRunMs <= SPREAD * ranMs;
};

export const slowCrashLoop = (pods: readonly ObservedPod[], nowMs: UnixMs): Finding | undefined => {
  const looping = pods
    .filter(
      ({ facts }) =>
        !facts.deleting && facts.containers.some((each) => isLooping(each, facts, nowMs)),
    )
    .map(({ facts }) => facts);
  const [pod] = looping;
  const crashing = pod?.containers.find((each) => isLooping(each, pod, nowMs));
  if (!pod || !crashing?.lastTermination) return undefined;
  const container = crashing.name;
  const { reason, ranMs = 0, finishedAtMs } = crashing.lastTermination;
  const isKilled = reason === 'OOMKilled';
  return {
    reason: isKilled ? 'OOMKilled' : 'Crashing',
    message: `container ${container} of pod ${pod.name} keeps terminating, last after running for ${humanDuration(ranMs)}: ${reason}`,
    fix: isKilled
      ? 'look for a memory leak, or raise its memory limit'
      : 'read the end of its previous log, and check its liveness probe',
    command: `logs --previous pod/${pod.name} -c ${container}`,
    sinceMs: finishedAtMs - ranMs,
    pods: looping,
    container,
  };
};
