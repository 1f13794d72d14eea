// SPDX-License-Identifier: Apache-2.0
/**
 * Tells a queue that more pods would shorten from one that they would not, and says how many it needs.
 *
 * Requests also pile up behind a slow dependency, a lock or a deadlock, and at the few pods that sticky connections
 * lead to. In all these cases the workers complete fewer requests than they can. So a surge needs more arrivals than before
 * the queue, workers that complete about as many as they can, and calls that take no longer than they did.
 *
 * Only finished requests prove a queue. A gauge of active requests also counts streams, and drifts in some
 * libraries, so it only tells how long a proven queue has become since.
 */
import type { LatencyGoal, PodCapacity } from './queue.ts';
import { UTILIZATION } from './reactive.ts';

/** With later telemetry, a surge comes no sooner than the forecast's pods. */
export const MAX_DELAY_SECONDS = 20;
/** Requests queue from this multiple of the workers on, and arrivals have risen from this multiple of the usual rate on. */
const QUEUED = 1.2;
const RISEN = 1.15;
/** Where few requests are counted, both must also exceed chance by so many standard deviations. */
const DEVIATIONS = 2;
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
/** Workers that complete less than this share of what they can are waiting for something else. */
const FULL_SPEED = 0.8;
/** No more than five times the completed requests are believed to arrive. */
const STEEPEST_GROWTH = 0.8;
/** Calls are slow when they take this share longer, and make the work of a request half of this share longer. */
const SLOWER = 0.5;
/** The requests that a dependency held up end all at once, and look like a rising demand for this long. */
const RECOVERY_SECONDS = 75;
const USUAL_MEMORY_SECONDS = 120;
/** Nothing ends in a deadlock either, so silence becomes usual more slowly. */
const IDLE_MEMORY_SECONDS = 600;
const LEARNING_SECONDS = 20;

/** Seconds of requests in a sample: long requests end too seldom for a short one. */
export const sampleSecondsFor = ({ seconds }: LatencyGoal): number =>
  Math.min(10, Math.max(3, Math.round(2 * seconds)));

/** Counts of the requests that ended, and the summed durations of those that were served and of their calls. */
type Ended = Readonly<Record<'served' | 'failed' | 'seconds' | 'callSeconds', number>>;

/** Two adjacent periods of `seconds`. */
interface QueueSample {
  readonly newest: Ended;
  readonly previous: Ended;
  readonly seconds: number;
  readonly delaySeconds: number;
  /** Requests represented by each one reported. */
  readonly weight: number;
  /** The gauge of active requests. */
  readonly active: number | null;
}

/** Means over the recent time without a queue. */
interface Usual {
  readonly observedSeconds: number;
  readonly perSecond: number;
  readonly serviceSeconds: number;
  /** Calls in progress. */
  readonly calls: number;
  /** What the gauge last counted beyond the requests that end: streams, and its drift. `null`: it was not sent. */
  readonly heldOpen: number | null;
}

export type QueueVerdict =
  | 'unknown'
  | 'too late'
  | 'no queue'
  | 'overload'
  | 'no rise'
  | 'slow calls'
  | 'slow workers';

export interface Surge {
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
  /** Until then, a slow dependency keeps pods from being added. */
  readonly heldUntil: number;
  readonly surge: Surge | null;
  /** The last surge, while the forecast may still be reading its requests. */
  readonly recent: Surge | null;
}

export const NEW_QUEUE: QueueState = {
  at: Number.NEGATIVE_INFINITY,
  verdict: 'unknown',
  usual: { observedSeconds: 0, perSecond: 0, serviceSeconds: 0, calls: 0, heldOpen: null },
  heldUntil: Number.NEGATIVE_INFINITY,
  surge: null,
  recent: null,
};

/** Whether telemetry would show a queue in time. Only then may the forecast keep less in reserve. */
export const canSurge = ({ verdict }: QueueState): boolean =>
  verdict !== 'unknown' && verdict !== 'too late';

export interface QueueFacts {
  readonly now: number;
  readonly sample: QueueSample | null;
  /** Pods that were Ready throughout the sample. */
  readonly ready: number;
  /** `null`: not learned yet. */
  readonly capacity: PodCapacity | null;
  /** Seconds until a new pod serves. */
  readonly horizonSeconds: number;
}

type Known = QueueFacts & { readonly sample: QueueSample; readonly capacity: PodCapacity };

const measure = (usual: Usual, { sample, ready, capacity }: Known) => {
  const { newest, previous, seconds, weight, active } = sample;
  const serviceSeconds = usual.serviceSeconds || capacity.serviceSeconds;
  const servers = ready * capacity.concurrency;
  const served = newest.served / seconds;
  const duration = newest.served > 0 ? newest.seconds / newest.served : 0;
  const longer = previous.served > 0 ? duration - previous.seconds / previous.served : 0;
  // Overloaded pods complete as many as they can, however many come; the rest shows in how fast the wait grows.
  const admitted = served / (1 - Math.min(longer / seconds, STEEPEST_GROWTH));
  const refused = newest.failed / seconds;
  /** Relative standard deviation of a count, or of a mean duration. */
  const noise = Math.sqrt(weight / Math.max(weight, newest.served));
  const usualCalls = usual.perSecond > 0 ? usual.calls / usual.perSecond : 0;
  const slowCalls =
    usualCalls +
    Math.max((SLOWER * serviceSeconds) / 2, usualCalls * Math.max(SLOWER, 2 * DEVIATIONS * noise));
  const areCallsSlow = newest.callSeconds > slowCalls * Math.max(1, newest.served);
  const isAtFullSpeed = served * serviceSeconds >= FULL_SPEED * servers;
  const isWaiting = areCallsSlow && !isAtFullSpeed && newest.callSeconds / seconds > servers / 2;
  const gauged = active === null || usual.heldOpen === null ? 0 : active - usual.heldOpen;
  const occupied = served * duration + refused * serviceSeconds;
  const arrivals = admitted + refused;
  return {
    arrivals,
    busyPods: (arrivals * serviceSeconds) / capacity.concurrency,
    // A full queue shows how many may wait, so those that it has just refused count too.
    inFlight: Math.max(admitted * duration, gauged) + newest.failed,
    isQueued: occupied > servers * Math.max(QUEUED, 1 + DEVIATIONS * noise),
    hasRisen: arrivals > usual.perSecond * Math.max(RISEN, 1 + DEVIATIONS * noise),
    isAtFullSpeed,
    areCallsSlow,
    /** Most workers wait for slow calls. */
    isWaiting,
    /** Almost no worker is free, and it is more than one slow query. */
    isStalled:
      isWaiting &&
      Math.max(occupied, newest.callSeconds / seconds) > FULL_SPEED * servers &&
      previous.callSeconds >= slowCalls * previous.served,
  };
};

type Measured = ReturnType<typeof measure>;

const verdictOf = (
  found: Measured,
  { delaySeconds }: QueueSample,
  { isLearned, isHeld }: Readonly<Record<'isLearned' | 'isHeld', boolean>>,
): QueueVerdict => {
  if (delaySeconds > MAX_DELAY_SECONDS) return 'too late';
  if (!isLearned) return 'unknown';
  if (isHeld || (found.isQueued && found.areCallsSlow)) return 'slow calls';
  if (!found.isQueued) return 'no queue';
  if (!found.isAtFullSpeed) return 'slow workers';
  return found.hasRisen ? 'overload' : 'no rise';
};

const learnUsual = ({ usual, at }: QueueState, { now, sample, capacity }: Known): Usual => {
  const { newest, seconds, active } = sample;
  const passed = Math.min(now - at, seconds);
  if (!(passed > 0)) return usual;
  if (newest.served === 0) {
    const kept = Math.exp(-passed / IDLE_MEMORY_SECONDS);
    return { ...usual, perSecond: kept * usual.perSecond, calls: kept * usual.calls };
  }
  const observedSeconds = Math.min(USUAL_MEMORY_SECONDS, usual.observedSeconds + passed);
  const mean = (known: number, value: number): number =>
    known + ((value - known) * passed) / observedSeconds;
  return {
    observedSeconds,
    serviceSeconds: capacity.serviceSeconds,
    perSecond: mean(usual.perSecond, (newest.served + newest.failed) / seconds),
    calls: mean(usual.calls, newest.callSeconds / seconds),
    heldOpen: active === null ? null : active - newest.seconds / seconds,
  };
};

const raised = (surge: Surge | null, found: Measured, { now, capacity }: Known): Surge => {
  const { inFlight, arrivals, busyPods } = found;
  const pods = Math.ceil(
    Math.min(inFlight / capacity.concurrency / UTILIZATION, MAX_FACTOR * busyPods),
  );
  const size = surge === null || pods >= GROWTH * surge.pods ? { pods, inFlight } : surge;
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

/** Takes in the newest sample; call it every few seconds. */
export const observeQueue = (state: QueueState, facts: QueueFacts): QueueState => {
  const { now, sample, capacity, ready } = facts;
  const last = state.surge ?? state.recent;
  const recent = last !== null && now - last.queuedAt < RECENT_SECONDS ? last : null;
  if (sample === null || capacity === null || ready === 0) {
    const surge = continued(state.surge, true, facts);
    return { ...state, at: now, verdict: 'unknown', surge, recent };
  }
  const known = { ...facts, sample, capacity };
  const found = measure(state.usual, known);
  const isLearned = state.usual.observedSeconds >= LEARNING_SECONDS;
  const until = now + (found.isStalled ? RECOVERY_SECONDS : QUIET_SECONDS);
  const heldUntil =
    isLearned && found.isWaiting ? Math.max(state.heldUntil, until) : state.heldUntil;
  const verdict = verdictOf(found, sample, { isLearned, isHeld: now < heldUntil });
  const isUsual = !found.isQueued && recent === null && heldUntil <= now + QUIET_SECONDS;
  return {
    at: now,
    verdict,
    usual: isUsual ? learnUsual(state, known) : state.usual,
    heldUntil,
    surge:
      verdict === 'overload'
        ? raised(state.surge, found, known)
        : continued(state.surge, found.isQueued, facts),
    recent,
  };
};
