// SPDX-License-Identifier: Apache-2.0
/** Many programs exit until their database is up, and an installation starts all of them at once. Pure. */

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

const endsOf = ({ facts }: ObservedPod) =>
  facts.containers.flatMap(({ lastTermination }) => lastTermination ?? []);

const mayBeWaiting = (uid: string, namespace: string, seen: Workloads): boolean => {
  const all = seen.workloadsIn(namespace);
  const { createdAtMs = -Infinity, generation } = all.find(({ ref }) => ref.uid === uid) ?? {};
  if (generation !== 1 || seen.nowMs - createdAtMs >= PROGRESS_DEADLINE_MS) return false;
  const isTogether = (ms = Infinity): boolean => Math.abs(ms - createdAtMs) <= TOGETHER_MS;
  const upMs = all
    .filter((each) => each.ref.uid !== uid && isTogether(each.createdAtMs))
    .flatMap(({ ref }) => seen.podsOf(ref.uid))
    .filter((pod) => isTogether(pod.facts.createdAtMs) && endsOf(pod).length === 0)
    .filter(({ facts, isStarting }) => facts.ready || isStarting || facts.phase === 'Pending')
    .reduce((last, pod) => Math.max(last, (pod.readySinceMs ?? Infinity) + LISTEN_MS), -Infinity);
  // The kubelet doubles its backoff, so the next attempt is due within as much time again.
  const triedMs = upMs + (upMs - createdAtMs) + LISTEN_MS;
  const ends = seen.podsOf(uid).flatMap(endsOf);
  return (
    seen.nowMs < triedMs &&
    ends.every(({ reason, finishedAtMs }) => reason !== 'OOMKilled' && finishedAtMs < upMs)
  );
};

/** Returns whether a fault is only that new workloads exit, and none has since those installed with it were up. */
export const awaitsInstallation = (fault: Fault, seen: Workloads): boolean =>
  fault.symptoms.every(
    (each) =>
      (each.detector === 'CrashLoop' || each.outage?.reason === 'Crashing') &&
      mayBeWaiting(subjectKey(each), namespaceOf(fault), seen),
  );
