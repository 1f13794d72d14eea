// SPDX-License-Identifier: Apache-2.0
/**
 * Tells a queue that more pods would shorten from one that they would not, and says how many it needs.
 *
 * Requests also pile up behind a slow dependency, a lock or a deadlock, and at the few pods that sticky connections
 * lead to. In all these cases the workers complete fewer requests than they can. So a surge needs more arrivals than before
 * the queue, workers that complete about as many as they can, and calls that take no longer than they did.
 *
 * Only finished requests prove a queue. A gauge of active requests also counts streams, and drifts in some
 * libraries, so it only tells how long a proven queue has become since. Where the server's durations leave out
 * the wait, `worker-pool.ts` finds the queue.
 */
import { type SurgeBudget, UNLIMITED } from './allowance.ts';
import type { PodCapacity } from './queue.ts';
import {
  isReported,
  learnUsual,
  type Measured,
  measure,
  type QueueSource,
  type Sampled,
  type Usual,
  withPool,
} from './queue-measure.ts';
import { isInTime, type QueueSample } from './queue-sample.ts';
import { UTILIZATION } from './reactive.ts';
import { type Bursts, expectsBurst, NO_BURSTS, observeBursts } from './short-bursts.ts';
import { BUSY, type BusyPeriod, busyPeriod, NO_GAP } from './worker-pool.ts';

/**
 * The most pods, as a multiple of those that the arrivals keep busy. The queue grows until new pods serve, and is then
 * worked off by those that happen to start first.
 */
const MAX_FACTOR = 8;
/** A surge grows by at least this factor, which spares the API server small writes. */
const GROWTH = 1.2;
/** A surge ends when more than one export has shown no queue. The forecast reads those requests a little later. */
const QUIET_SECONDS = 6;
const RECENT_SECONDS = 30;
/** A pod that reports this multiple of its workers in progress counts the wait in its durations. */
const SHOWS_WAIT = 3;
/** The requests that a dependency held up end all at once, and look like a rising demand for this long. */
const RECOVERY_SECONDS = 75;
const LEARNING_SECONDS = 20;

export type QueueVerdict =
  | 'unknown'
  | 'too late'
  | 'no queue'
  | 'all busy'
  | 'overload'
  | 'no rise'
  | 'slow calls'
  | 'slow workers';

export interface Surge {
  /** Nothing has reported the queue, so `inFlight` and `perSecond` are assumptions. */
  readonly isAssumed: boolean;
  readonly pods: number;
  readonly inFlight: number;
  /** The highest rate of arrivals. */
  readonly perSecond: number;
  /** When the workload was last overloaded, and when requests last queued. */
  readonly overloadedAt: number;
  readonly queuedAt: number;
}

export interface QueueState {
  readonly at: number;
  readonly verdict: QueueVerdict;
  readonly usual: Usual;
  /** What would show a queue now, and what has shown one. */
  readonly source: QueueSource;
  readonly proven: QueueSource | null;
  readonly busy: BusyPeriod | null;
  readonly bursts: Bursts;
  /** Once granted, it stays the same for the present overload. */
  readonly budget: SurgeBudget | null;
  readonly servedPerSecond: number;
  /** The arrivals of the present overload, if only callers or a proxy show them. */
  readonly reportedPerSecond?: number | undefined;
  /** Until then, a slow dependency keeps pods from being added. */
  readonly heldUntil: number;
  readonly surge: Surge | null;
  /** The last surge, while the forecast may still be reading its requests. */
  readonly recent: Surge | null;
}

export const NEW_QUEUE: QueueState = {
  at: Number.NEGATIVE_INFINITY,
  verdict: 'unknown',
  usual: {
    observedSeconds: 0,
    perSecond: 0,
    serviceSeconds: 0,
    duration: 0,
    gap: NO_GAP,
    calls: 0,
    heldOpen: null,
  },
  source: 'workers',
  proven: null,
  busy: null,
  bursts: NO_BURSTS,
  servedPerSecond: 0,
  budget: UNLIMITED,
  heldUntil: Number.NEGATIVE_INFINITY,
  surge: null,
  recent: null,
};

const isWithheld = ({ bursts, budget }: QueueState): boolean =>
  budget === null || expectsBurst(bursts);

/** The surge that should get its pods now. */
export const dueSurge = (queue: QueueState): Surge | null =>
  isWithheld(queue) ? null : queue.surge;

/** Whether telemetry has shown a queue, and a surge would answer the next. Only then may the forecast keep less in reserve. */
export const canSurge = (queue: QueueState): boolean => {
  const { verdict, source, proven } = queue;
  const isSeen = verdict !== 'unknown' && verdict !== 'too late' && source !== 'workers';
  return isSeen && source === proven && !isWithheld(queue) && !queue.bursts.areFrequent;
};

/** How the forecast should read the requests of a step. */
export const forecastHints = (queue: QueueState) => ({
  canSurge: canSurge(queue),
  omitsWait: queue.proven !== null && queue.proven !== 'server',
  maxPerSecond: isWithheld(queue) ? undefined : queue.recent?.perSecond,
  reportedPerSecond: queue.reportedPerSecond,
});

export interface QueueFacts {
  readonly now: number;
  readonly sample: QueueSample | null;
  /** Pods that were Ready throughout the sample. */
  readonly ready: number;
  /** `null`: not learned yet. */
  readonly capacity: PodCapacity | null;
  /** Seconds until a new pod serves. */
  readonly horizonSeconds: number;
  /** What a new surge may cost; `null`: nothing. */
  readonly budget: SurgeBudget | null;
}

type Known = QueueFacts & Sampled;

const sourceOf = (proven: QueueSource | null, { callers, isProxied }: QueueSample): QueueSource => {
  if (proven === 'server' || (proven === 'proxy' && isProxied)) return proven;
  if (callers !== null && isInTime(callers)) return 'callers';
  return isProxied ? 'proxy' : 'workers';
};

const provenBy = ({ shownBy }: Measured, { sample, capacity }: Known): QueueSource | null => {
  const reportsRefusals = shownBy === 'server' && sample.newest.failed > sample.newest.served / 2;
  if (reportsRefusals || sample.busiest >= SHOWS_WAIT * capacity.concurrency) return 'server';
  return isReported({ shownBy }) ? shownBy : null;
};

/** A server that measured its queue would have shown one by now. */
const provenPool = (own: Measured, busy: BusyPeriod | null): QueueSource | null =>
  !own.isQueued && (busy?.fullSeconds ?? 0) >= RECENT_SECONDS ? 'workers' : null;

const verdictOf = (
  found: Measured,
  sample: QueueSample,
  { isLearned, isHeld }: Readonly<Record<'isLearned' | 'isHeld', boolean>>,
): QueueVerdict => {
  if (!isInTime(sample)) return 'too late';
  if (!isLearned) return 'unknown';
  if (isHeld || (found.isQueued && found.areCallsSlow)) return 'slow calls';
  if (!found.isQueued) return found.mayBeQueued ? 'all busy' : 'no queue';
  if (!found.isAtFullSpeed) return 'slow workers';
  return found.arrivals > found.usualLimit ? 'overload' : 'no rise';
};

const raised = (
  { surge, budget }: QueueState,
  found: Measured,
  { now, capacity }: Known,
): Surge => {
  const { inFlight, arrivals, serviceSeconds, shownBy } = found;
  const busyPods = (arrivals * serviceSeconds) / capacity.concurrency;
  const affordable = budget ? Math.max(budget.factor * busyPods, budget.pods) : busyPods;
  const pods = Math.ceil(
    Math.min(inFlight / capacity.concurrency / UTILIZATION, MAX_FACTOR * busyPods, affordable),
  );
  const size =
    surge === null || pods >= GROWTH * surge.pods
      ? { pods, inFlight, isAssumed: shownBy === 'workers' }
      : surge;
  const perSecond = Math.max(arrivals, surge?.perSecond ?? 0);
  return { ...size, perSecond, overloadedAt: now, queuedAt: now };
};

/** A surge ends with its queue, or when its pods have had the time to start and have not helped. */
const continued = (surge: Surge | null, isQueued: boolean, facts: QueueFacts): Surge | null => {
  const { now, horizonSeconds } = facts;
  if (surge === null || now - surge.overloadedAt > horizonSeconds) return null;
  if (isQueued) return { ...surge, queuedAt: now };
  return now - surge.queuedAt < QUIET_SECONDS ? surge : null;
};

const heldAfter = (
  { heldUntil }: QueueState,
  { isWaiting, isStalled }: Measured,
  now: number,
): number =>
  isWaiting ? Math.max(heldUntil, now + (isStalled ? RECOVERY_SECONDS : QUIET_SECONDS)) : heldUntil;

const withSample = (state: QueueState, facts: Known): QueueState => {
  const [{ now, sample, capacity, ready, horizonSeconds }, { usual, recent }] = [facts, state];
  const passed = Math.max(0, Math.min(now - state.at, sample.seconds));
  const isLearned = usual.observedSeconds >= LEARNING_SECONDS;
  const pool = { sample, usual, passed, servers: ready * capacity.concurrency };
  const busy = isLearned ? busyPeriod(state.busy, pool) : null;
  const own = measure(usual, facts);
  const found = withPool(own, busy, pool);
  const heldUntil = isLearned ? heldAfter(state, found, now) : state.heldUntil;
  const verdict = verdictOf(found, sample, { isLearned, isHeld: now < heldUntil });
  const isOverloaded = verdict === 'overload';
  const isNewlyBusy = busy !== null && busy.seconds < RECENT_SECONDS;
  const isUsual =
    !found.isQueued && !isNewlyBusy && recent === null && heldUntil <= now + QUIET_SECONDS;
  // Requests stay in the backlog of the pod that accepted them, however idle the new pods are.
  const hasBacklog = state.proven !== 'server' && sample.busiest >= BUSY * capacity.concurrency;
  const proven =
    (isOverloaded ? provenBy(found, facts) : null) ?? state.proven ?? provenPool(own, busy);
  const servedPerSecond = sample.newest.served / sample.seconds;
  const bursts = observeBursts(state.bursts, {
    now,
    passed,
    horizonSeconds,
    isOverloaded,
    isOver: recent === null,
    // Every sample is tested, so the margin for chance is twice that of an overload.
    hasRisen: servedPerSecond - usual.perSecond > 2 * (found.usualLimit - usual.perSecond),
    served: servedPerSecond,
    capacity: pool.servers / found.serviceSeconds,
  });
  return {
    at: now,
    verdict,
    usual: isUsual ? learnUsual(usual, passed, facts) : usual,
    source: sourceOf(proven, sample),
    proven,
    busy,
    bursts,
    budget: state.budget,
    servedPerSecond,
    reportedPerSecond: isOverloaded && isReported(found) ? found.arrivals : undefined,
    heldUntil,
    surge: isOverloaded
      ? raised(state, found, facts)
      : continued(state.surge, found.isQueued || hasBacklog, facts),
    recent,
  };
};

/** Takes in the newest sample; call it every few seconds. */
export const observeQueue = (state: QueueState, facts: QueueFacts): QueueState => {
  const { now, sample, capacity, ready } = facts;
  const last = state.surge ?? state.recent;
  const recent = last !== null && now - last.queuedAt < RECENT_SECONDS ? last : null;
  const budget = (recent && state.budget) ?? facts.budget;
  if (sample !== null && capacity !== null && ready > 0)
    return withSample({ ...state, recent, budget }, { ...facts, sample, capacity });
  const surge = continued(state.surge, true, facts);
  return {
    ...state,
    at: now,
    verdict: 'unknown',
    busy: null,
    reportedPerSecond: undefined,
    surge,
    recent,
  };
};
