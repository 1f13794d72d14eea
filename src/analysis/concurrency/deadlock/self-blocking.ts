// SPDX-License-Identifier: Apache-2.0
/** Decides whether a pod whose requests wait for nothing external is itself their blocker. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { SLICE_MS } from '../../requests/traffic/slices.ts';
import { STUCK_MS } from '../waits/levels.ts';
import type { PodWaits } from '../waits/pod-waits.ts';
import type { StoppedRequest } from '../waits/stopped-request.ts';
import type { UsualStep } from '../waits/usual-steps.ts';
import type { Waits } from '../waits/wait-store.ts';
import {
  healthySiblings,
  isCleared,
  type Stuck,
  stoppedIn,
  unaffectedSiblings,
} from './awaited-steps.ts';

/** Long polls are rarely held for more than a minute. */
const LONG_POLL_MS = 75_000;
/** A pod that has not finished a request yet may be filling a cache or loading classes. */
const START_UP_MS = 300_000;
const LONGEST_WAIT_MS = 300_000;
/** Allowance for the JVM's own parked threads. */
const IDLE_THREADS = 5;

const hasVisibleImpact = ({ pod, workload }: Stuck): boolean =>
  workload.timingOut().length > 0 || !pod.facts.podReady;

/** A thread that waits for a database or a callee reads from a socket, which the JVM counts as running. */
const areMostRunning = ({ pod, stall }: Stuck): boolean =>
  (pod.levels.excess('running', 0)?.count ?? 0) >= Math.max(IDLE_THREADS, stall.count / 2);

/** A route also finishes fewer requests when its load falls or is spread over more pods, but then in all replicas. */
const lagsBehind = ({ pod, stall }: Stuck, others: readonly PodWaits[], nowMs: UnixMs): boolean =>
  stall.starved.some((route) => {
    const finished = ({ progress }: PodWaits): number =>
      progress.byRoute.get(route)?.sum(nowMs - STUCK_MS, nowMs) ?? 0;
    const elsewhere = others.reduce((sum, other) => sum + finished(other), 0) / others.length;
    return finished(pod) < elsewhere / 2;
  });

/** How long requests must be stuck before no harmless explanation is left. */
const minStuckMs = (stuck: Stuck): number => {
  const { pod, workload, stall } = stuck;
  if (pod.progress.firstMs === null) return START_UP_MS;
  if (stall.sign === 'blocked') return 0;
  const routes = [...workload.steps.routes.values()];
  const longestMs = Math.max(0, ...routes.map((route) => route.longestMs));
  return Math.max(
    Math.min(1.5 * longestMs, LONGEST_WAIT_MS),
    hasVisibleImpact(stuck) ? 0 : LONG_POLL_MS,
  );
};

/** Whether the cause is in the pod's own threads. Assumes that all steps they need are cleared. */
export const hasStuckThreads = (stuck: Stuck, nowMs: UnixMs): boolean => {
  const { workload, stall } = stuck;
  const { sign } = stall;
  if (stall.isTimingOut || (sign !== 'blocked' && sign !== 'active' && sign !== 'waiting'))
    return false;
  if (nowMs - stall.harmedMs > SLICE_MS) return false;
  // Without traces, the pod's dependencies are unknown.
  if (workload.steps.routes.size === 0 || nowMs - stall.sinceMs < minStuckMs(stuck)) return false;
  if (sign === 'blocked') return true;
  if (areMostRunning(stuck)) return false;
  const healthy = healthySiblings(stuck, nowMs);
  if (healthy.length > 0) return hasVisibleImpact(stuck) || lagsBehind(stuck, healthy, nowMs);
  // Replicas that all stop at once have a common cause, even if no span shows a call.
  const isAlone = unaffectedSiblings(stuck).length === workload.servingPods().length - 1;
  return stall.starved.length > 0 && (stall.flowing.length > 0 || isAlone);
};

const areHoldersParked = ({ pod: { levels }, stall: { pool } }: Stuck): boolean => {
  const running = levels.excess('running', 0);
  const parked = levels.newest?.levels.parked ?? 0;
  if (pool === null || running === null) return false;
  const { limit, pending } = pool;
  return running.count < limit / 2 && pending >= limit && parked >= pending + IDLE_THREADS;
};

/** The requests that hold the connections of a full pool; empty unless each of them needs another connection next. */
export const nestedHolders = (stuck: Stuck, waits: Waits): readonly StoppedRequest[] => {
  const { workload, stall } = stuck;
  if (stall.pool === null || areMostRunning(stuck)) return [];
  // The late spans of an abandoned request that did end look like a request without a next step.
  const stopped = stoppedIn(stuck).filter(
    ({ last, next, isInTransaction }) =>
      last.database !== null &&
      (isInTransaction || !last.mayBeLast || next.some(({ effect }) => effect !== 'bound')),
  );
  const showsAcquisitions = workload.steps.all().some(({ effect }) => effect === 'acquire');
  const areParked = areHoldersParked(stuck);
  const isNotHeldUp = (step: UsualStep): boolean =>
    step.effect === 'acquire' ||
    step.effect === 'bound' ||
    (areParked && step.database !== null) ||
    isCleared(step, stuck, waits);
  // Where acquisitions have no span, a statement that the database is not holding up must lack a connection.
  const needsConnection = ({ effect, database }: UsualStep): boolean =>
    showsAcquisitions ? effect === 'acquire' : database !== null && effect !== 'bound';
  const isNested = ({ next }: StoppedRequest): boolean =>
    next.some(needsConnection) && next.every(isNotHeldUp);
  // Outside a transaction, the first connection may have passed to a request that now waits for the database.
  const isOneInDatabase = stopped.some((each) => each.last.effect === 'acquire' && !isNested(each));
  const nested = stopped.filter(
    (each) => isNested(each) && (each.isInTransaction || !isOneInDatabase),
  );
  if (nested.length >= stall.pool.limit) return nested;
  // An unseen holder may be waiting for the database, so other evidence must show that the database is healthy.
  const isDatabaseHealthy = areParked || healthySiblings(stuck, waits.nowMs).length > 0;
  const least = workload.isSampled(waits.nowMs) ? stopped.length : stall.pool.limit / 2;
  return isDatabaseHealthy && nested.length >= least ? nested : [];
};
