// SPDX-License-Identifier: Apache-2.0
/**
 * Holds back the Incident for a crash loop right after an installation. Many programs exit until their database is up,
 * and an installation starts all of them at once.
 */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../base/domain/cluster/workload-kinds.ts';
import { subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Fault } from '../model.ts';
import { namespaceOf } from './cases.ts';

/** Objects that are created within this time are installed together. */
const TOGETHER_MS = 30_000;
/** A server without a probe is Ready before it listens. */
const LISTEN_MS = 45_000;

export interface Workloads {
  readonly workloadsIn: (namespace: string) => readonly WorkloadFacts[];
  readonly podsOf: (workloadUid: string) => readonly ObservedPod[];
  readonly nowMs: UnixMs;
}

const terminationsOf = ({ facts }: ObservedPod) =>
  facts.containers.flatMap(({ lastTermination }) => lastTermination ?? []);

/**
 * Returns when the last pod that was installed together with the workload `uid` began to listen. That is Infinity while
 * one is still starting, and -Infinity if there is no such pod. A pod that has crashed itself is left out, because it
 * may be waiting too.
 */
const othersListenAtMs = (
  uid: string,
  createdAtMs: UnixMs,
  workloads: readonly WorkloadFacts[],
  seen: Workloads,
): UnixMs => {
  const isInstalledTogether = (ms = Infinity): boolean => Math.abs(ms - createdAtMs) <= TOGETHER_MS;
  const listenTimesMs = workloads
    .filter((each) => each.ref.uid !== uid && isInstalledTogether(each.createdAtMs))
    .flatMap(({ ref }) => seen.podsOf(ref.uid))
    .filter((pod) => isInstalledTogether(pod.facts.createdAtMs) && terminationsOf(pod).length === 0)
    .filter(({ facts, isStarting }) => facts.ready || isStarting || facts.phase === 'Pending')
    .map((pod) => (pod.readySinceMs ?? Infinity) + LISTEN_MS);
  return listenTimesMs.reduce((last, ms) => Math.max(last, ms), -Infinity);
};

/** Returns whether a new workload has exited only while the workloads that were installed with it were not up yet. */
const mayBeWaiting = (uid: string, namespace: string, seen: Workloads): boolean => {
  const workloads = seen.workloadsIn(namespace);
  const { createdAtMs = -Infinity, generation } =
    workloads.find(({ ref }) => ref.uid === uid) ?? {};
  // Only a workload that was just created, and not edited since, is still being installed.
  if (generation !== 1 || seen.nowMs - createdAtMs >= PROGRESS_DEADLINE_MS) return false;

  const othersUpMs = othersListenAtMs(uid, createdAtMs, workloads, seen);
  // The kubelet doubles its backoff after each crash. If the others took 60 s to come up, the next start of this
  // workload is due within another 60 s. Only a crash at that start shows a real fault.
  const nextAttemptMs = othersUpMs + (othersUpMs - createdAtMs) + LISTEN_MS;
  const exitedOnlyBefore = seen
    .podsOf(uid)
    .flatMap(terminationsOf)
    .every(({ reason, finishedAtMs }) => reason !== 'OOMKilled' && finishedAtMs < othersUpMs);
  return seen.nowMs < nextAttemptMs && exitedOnlyBefore;
};

/** Returns whether all symptoms of a fault are crashes of new workloads that may be waiting for the others. */
export const awaitsInstallation = (fault: Fault, seen: Workloads): boolean =>
  fault.symptoms.every(
    (each) =>
      (each.detector === 'CrashLoop' || each.outage?.reason === 'Crashing') &&
      mayBeWaiting(subjectKey(each), namespaceOf(fault), seen),
  );
