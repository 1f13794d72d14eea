// SPDX-License-Identifier: Apache-2.0
/**
 * Works out what the stuck requests of a pod may be waiting for. A pod is its own blocker only if every step that they
 * would take next is seen to work, so each rule here errs towards "it may be waiting".
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { STUCK_MS } from '../waits/levels.ts';
import type { PodWaits } from '../waits/pod-waits.ts';
import type { Stall } from '../waits/stall.ts';
import type { StoppedRequest } from '../waits/stopped-request.ts';
import type { UsualRoute, UsualStep } from '../waits/usual-steps.ts';
import type { Waits } from '../waits/wait-store.ts';
import type { WorkloadWaits } from '../waits/workload-waits.ts';

/** A step that ends this soon after the stall began may have started before it. */
const ONSET_MS = 10_000;
/** A gauge shows the first stuck requests only in its next sample. */
const BEFORE_ONSET_MS = 60_000;
/**
 * If all replicas wait for the same thing, stuck requests spread over them. The chance that one has 10 or more and
 * another less than an eighth of that is then about 1 %.
 */
const UNEVEN = { least: 10, ratio: 8 };
const FEW = 3;
/** Assumed upper bound for the clock skew between two pods. */
export const SKEW_MS = 1_000;

export interface Replica {
  readonly pod: PodWaits;
  readonly workload: WorkloadWaits;
}

export interface Stuck extends Replica {
  readonly stall: Stall;
}

/** The pod's requests that stopped during the stall, or just before. */
export const stoppedIn = ({ pod, stall }: Stuck): readonly StoppedRequest[] =>
  pod.stopped.filter(({ stoppedMs }) => stoppedMs >= stall.sinceMs - BEFORE_ONSET_MS);

/** The other replicas in which no requests pile up, although they have served for long enough. */
export const unaffectedSiblings = ({ pod, workload, stall }: Stuck): readonly PodWaits[] =>
  workload.servingPods().filter((other) => {
    const servingMs = Math.max(other.progress.firstMs ?? Number.POSITIVE_INFINITY, stall.sinceMs);
    return (
      other !== pod &&
      other.stall === null &&
      other.hasFreshMetrics &&
      (other.levels.newest?.seenMs ?? 0) - servingMs >= 2 * ONSET_MS &&
      other.pile() < Math.max(FEW, stall.count / UNEVEN.ratio)
    );
  });

/** The unaffected replicas that still finish requests. */
export const healthySiblings = (stuck: Stuck, nowMs: UnixMs): readonly PodWaits[] =>
  unaffectedSiblings(stuck).filter(
    ({ progress }) => nowMs - (progress.lastMs ?? 0) <= STUCK_MS / 2,
  );

const stuckRoutes = (stuck: Stuck, nowMs: UnixMs): readonly UsualRoute[] => {
  const { starved, flowing } = stuck.stall;
  const all = [...stuck.workload.steps.routes.values()];
  if (starved.length === 0) return all;
  const healthy = healthySiblings(stuck, nowMs);
  if (healthy.length === 0) return all.filter((route) => !flowing.includes(route));
  // A route that neither finishes nor piles up in a healthy replica is no longer requested.
  const requested = starved.filter((route) =>
    healthy.some(({ progress }) => progress.byRoute.get(route)?.sum(nowMs - STUCK_MS / 2, nowMs)),
  );
  return requested.length > 0 ? requested : starved;
};

/** The steps that the pod's stuck requests would take next. */
export const awaitedBy = (stuck: Stuck, nowMs: UnixMs): ReadonlySet<UsualStep> => {
  const routes = stuckRoutes(stuck, nowMs);
  const steps = new Set(routes.flatMap(({ first }) => [...first]));
  // With sampled traces, a request may have stopped after any step.
  if (stuck.workload.isSampled(nowMs))
    for (const { next } of steps) for (const step of next) steps.add(step);
  for (const { next } of stoppedIn(stuck)) for (const step of next) steps.add(step);
  return steps;
};

/** Whether a callee of the step has a pod that is stuck, or has stopped finishing requests. */
export const hasStuckCallee = ({ callees }: UsualStep, { workloads, nowMs }: Waits): boolean =>
  [...callees].some((uid) =>
    [...(workloads.get(uid)?.pods.values() ?? [])].some(
      ({ stall, progress: { lastMs, ordinary } }) =>
        stall !== null ||
        (lastMs !== null && nowMs - lastMs > STUCK_MS && ordinary.sum(0, nowMs) >= UNEVEN.least),
    ),
  );

/** Whether a step is seen to work while the pod is stuck, which rules it out as the cause. */
export const isCleared = (step: UsualStep, stuck: Stuck, waits: Waits): boolean => {
  const { pod, stall } = stuck;
  const { nowMs } = waits;
  const sinceMs = Math.max(stall.sinceMs + ONSET_MS, nowMs - STUCK_MS);
  if ((pod.progress.timedOutMs.get(step) ?? 0) >= sinceMs) return false;
  if (step.effect === 'call' && hasStuckCallee(step, waits)) return false;
  // Threads that wait for a monitor are not in a call, and a read does not wait for row locks.
  if (stall.sign === 'blocked' || step.effect === 'read')
    return step.answeredMs >= Math.min(sinceMs, stall.formedMs + SKEW_MS);
  // A lock or a callee can hold up some requests and let others pass, but then in every replica.
  const isUneven = stall.count >= UNEVEN.least || stall.starved.length > 0;
  return (
    isUneven &&
    healthySiblings(stuck, nowMs).some(
      (other) =>
        (other.progress.answeredMs.get(step) ?? 0) >= sinceMs &&
        other.pile() <= stall.count / UNEVEN.ratio,
    )
  );
};
