// SPDX-License-Identifier: Apache-2.0
/**
 * Recognizes the states of pods that a restart may end: no longer Ready, crashing, or blocking the update of a
 * StatefulSet.
 */

import {
  isNotReadyYet,
  type PodFacts,
  type WorkloadFacts,
} from '../../../../base/domain/actions/healing.ts';
import { hasOrdinals } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';

/** A container that has run for this long is out of its crash loop. */
const STABLE_MS = 60_000;
const MIN_CRASH_LOOP_RESTARTS = 2;

/** Returns whether a pod was Ready in the present run of its containers, and no longer is. */
export const hasStoppedServing = (pod: PodFacts): boolean =>
  !pod.ready &&
  !isNotReadyYet(pod) &&
  pod.containers.every(({ startedAtMs }) => startedAtMs !== null);

/**
 * Returns whether a container is in a crash loop, other than for a lack of memory. Without a readiness probe, such a
 * pod is Ready for a moment after each start, so a Ready pod counts too until it has run for `STABLE_MS`.
 */
export const isCrashing = ({ ready, containers }: PodFacts, nowMs: UnixMs): boolean =>
  containers.some(
    ({ restartCount, startedAtMs, lastTermination: end }) =>
      restartCount >= MIN_CRASH_LOOP_RESTARTS &&
      end?.reason !== 'OOMKilled' &&
      (!ready || nowMs - (startedAtMs ?? nowMs) < STABLE_MS),
  );

const ordinalOf = ({ name }: PodFacts): number => Number(name.slice(name.lastIndexOf('-') + 1));

/**
 * The unready pods of other revisions, which a StatefulSet would wait for indefinitely (kubernetes#67250). They
 * are sorted by ordinal, the order in which it recreates them. Pods below the partition would come back unchanged.
 */
export const stuckPods = (
  { update }: WorkloadFacts,
  pods: readonly PodFacts[],
  revision: string,
): readonly PodFacts[] => {
  // The ordinals of a StatefulSet need not start at 0, and the partition counts from the first.
  const firstOrdinal = pods.reduce((least, pod) => Math.min(least, ordinalOf(pod)), Infinity);
  return pods
    .filter(({ ready, deleting, templateHash }) => !ready && !deleting && templateHash !== revision)
    .filter((pod) => update.partition === 0 || ordinalOf(pod) >= firstOrdinal + update.partition)
    .toSorted((a, b) => ordinalOf(a) - ordinalOf(b));
};

/** The pods of an earlier revision that a StatefulSet waits for. */
export const blockingPods = (
  workload: WorkloadFacts,
  pods: readonly PodFacts[],
): readonly PodFacts[] => {
  const { mode, revision } = workload.update;
  return hasOrdinals(workload.ref.kind) && mode === 'Rolling' && revision !== ''
    ? stuckPods(workload, pods, revision)
    : [];
};

/**
 * Sorts pods by ordinal, because a StatefulSet creates a pod only while those before it are Ready. Shorter names go
 * first, so that `db-9` precedes `db-10`.
 */
export const inOrder = (a: PodFacts, b: PodFacts): number =>
  a.name.length - b.name.length || a.name.localeCompare(b.name);

/**
 * Returns the broken pod that keeps a StatefulSet from rolling out a corrected template. If a pod of the newest
 * revision fails too, that revision is no correction.
 */
export const podBeforeCorrection = (
  workload: WorkloadFacts,
  pods: readonly PodFacts[],
): PodFacts | undefined =>
  pods.every(({ ready, templateHash }) => ready || templateHash !== workload.update.revision)
    ? blockingPods(workload, pods)[0]
    : undefined;
