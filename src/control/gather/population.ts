// SPDX-License-Identifier: Apache-2.0
import type { HealingAction } from '../../api/healing-action.ts';
import type { PodFacts, WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { PodTrouble } from '../../base/domain/cluster/entity.ts';
import { RELEASED } from '../../base/domain/cluster/marks.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { isStopgapRecord, phaseOf } from '../../kubernetes/objects/healing-action.ts';
import type { FailedReplica, Population } from '../safety/storm-state.ts';
import { failedReplicas } from './failed-replicas.ts';

/** A pod with the uid of the workload that owns it in the end; `null`: none. */
export interface OwnedFacts {
  readonly facts: PodFacts;
  readonly trouble?: PodTrouble;
  readonly workloadUid: string | null;
}

/** Phases in which a replica may be missing because we took it. */
const DISRUPTING: ReadonlySet<string> = new Set(['Admitted', 'Executing', 'Settling', 'Undoing']);

/** Returns whether one replica is missing now because we took it. */
const isDisrupting = (record: HealingAction): boolean => {
  if (isStopgapRecord(record)) return false;
  const { mode, predicted } = record.spec;
  const takesOne = predicted.readyReplicas.some((ready) => ready < predicted.desiredReplicas);
  return mode !== 'DryRun' && takesOne && DISRUPTING.has(phaseOf(record));
};

/** A pod that serves until its replacement does: one of the two is enough. */
const isReleased = ({ facts }: OwnedFacts): boolean => Object.hasOwn(facts.annotations, RELEASED);

/** Pods that have ended or are on their way out do not count: a replica that is missing does. */
export const isLiving = ({ phase, deleting }: PodFacts): boolean =>
  !deleting && phase !== 'Succeeded' && phase !== 'Failed';

/**
 * Counts the replicas of the selected workloads. A replica that is wanted and not there is unhealthy;
 * one that our own action has just taken away is not held against the cluster, else every restart of
 * a small workload would look like a storm. `minHealthy` evaluates the real numbers, without this.
 * O(workloads + pods + records).
 */
export const population = (
  workloads: readonly WorkloadFacts[],
  pods: readonly OwnedFacts[],
  records: readonly HealingAction[],
  nowMs: UnixMs,
): Population => {
  const byWorkload = Map.groupBy(pods, ({ workloadUid }) => workloadUid);
  const disrupting = Map.groupBy(records.filter(isDisrupting), ({ spec }) => spec.workload.uid);
  let total = 0;
  let healthy = 0;
  const failed: (readonly FailedReplica[])[] = [];
  for (const workload of workloads) {
    const { ref, desiredReplicas } = workload;
    const all = byWorkload.get(ref.uid) ?? [];
    const own = all.filter(({ facts }) => isLiving(facts));
    const kept = own.filter((pod) => !isReleased(pod)).length;
    const wanted = Math.max(desiredReplicas, kept);
    const ready = own.filter(({ facts }) => facts.ready).length;
    // Records are read before pods: of several that act at once, some pods are gone already.
    const isThere = ({ spec, status }: HealingAction): boolean =>
      status?.phase === 'Admitted' && own.some(({ facts }) => facts.uid === spec.target.uid);
    const taken = disrupting.get(ref.uid)?.filter((record) => !isThere(record)).length ?? 0;
    const unhealthy = Math.max(0, wanted - ready - taken);
    total += wanted;
    healthy += wanted - unhealthy;
    failed.push(failedReplicas(workload, all, { unhealthy, nowMs }));
  }
  return { total, healthy, failed: failed.flat() };
};
