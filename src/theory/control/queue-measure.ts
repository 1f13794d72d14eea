// SPDX-License-Identifier: Apache-2.0
/** Compares one sample of a workload's requests with what is usual for it. */
import type { PodCapacity } from './queue.ts';
import { admittedFor, growthOf, meanSeconds, type QueueSample, RISEN } from './queue-sample.ts';
import {
  type BusyPeriod,
  type Gap,
  type HiddenQueue,
  hiddenQueue,
  learnGap,
  type PoolFacts,
} from './worker-pool.ts';

/** Requests queue from this multiple of the workers on. */
const QUEUED = 1.2;
/** Where few requests are counted, a queue and a rise must also exceed chance by so many standard deviations. */
const DEVIATIONS = 2;
/** Workers that complete less than this share of what they can are waiting for something else. */
const FULL_SPEED = 0.8;
/** Calls are slow when they take this share longer, and make the work of a request half of this share longer. */
const SLOWER = 0.5;
const USUAL_MEMORY_SECONDS = 120;
/** Nothing ends in a deadlock either, so silence becomes usual more slowly. */
const IDLE_MEMORY_SECONDS = 600;

/** Means over the recent time without a queue. */
export interface Usual {
  readonly observedSeconds: number;
  readonly perSecond: number;
  readonly serviceSeconds: number;
  /** Of a request, as its server reports it. */
  readonly duration: number;
  readonly gap: Gap;
  /** Calls in progress. */
  readonly calls: number;
  /** What the gauge last counted beyond the requests that end: streams, and its drift. `null`: it was not sent. */
  readonly heldOpen: number | null;
}

export interface Sampled {
  readonly sample: QueueSample;
  readonly ready: number;
  readonly capacity: PodCapacity;
}

export type QueueSource = 'server' | HiddenQueue['shownBy'];

export const isReported = ({ shownBy }: { readonly shownBy: QueueSource }): boolean =>
  shownBy === 'callers' || shownBy === 'proxy';

export const measure = (usual: Usual, { sample, ready, capacity }: Sampled) => {
  const { newest, previous, seconds, weight, active } = sample;
  const serviceSeconds = usual.serviceSeconds || capacity.serviceSeconds;
  const servers = ready * capacity.concurrency;
  const served = newest.served / seconds;
  const duration = meanSeconds(newest);
  const admitted = admittedFor(served, growthOf(sample));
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
    shownBy: 'server' as QueueSource,
    arrivals,
    serviceSeconds,
    // A full queue shows how many may wait, so those that it has just refused count too.
    inFlight: Math.max(admitted * duration, gauged) + newest.failed,
    isQueued: occupied > servers * Math.max(QUEUED, 1 + DEVIATIONS * noise),
    /** All workers are busy, and nothing says whether requests wait for them. */
    mayBeQueued: false,
    /** More arrivals than this are a rise. */
    usualLimit: usual.perSecond * Math.max(RISEN, 1 + DEVIATIONS * noise),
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

export type Measured = ReturnType<typeof measure>;

/** Adds what the server's own durations do not show. */
export const withPool = (own: Measured, busy: BusyPeriod | null, facts: PoolFacts): Measured => {
  if (busy === null) return own;
  const { sample, usual, servers } = facts;
  const hidden = hiddenQueue(busy, facts);
  if (hidden === 'none') return own;
  if (own.isQueued) {
    // With more threads than `concurrency`, the server sees the head of its queue.
    const isLonger = hidden !== null && isReported(hidden) && hidden.inFlight > own.inFlight;
    return isLonger ? { ...own, ...hidden } : own;
  }
  const isAtFullSpeed =
    (sample.newest.served / sample.seconds) * usual.duration >= FULL_SPEED * servers;
  if (hidden !== null) return { ...own, ...hidden, isQueued: true, isAtFullSpeed };
  const hasLasted = busy.seconds > 2 * sample.seconds;
  const isSlower = meanSeconds(sample.newest) > (1 + SLOWER) * usual.duration;
  return hasLasted && isSlower && !isAtFullSpeed
    ? { ...own, isQueued: true, isAtFullSpeed }
    : { ...own, mayBeQueued: hasLasted && busy.fullSeconds > 0 };
};

export const learnUsual = (usual: Usual, passed: number, { sample, capacity }: Sampled): Usual => {
  const { newest, seconds, active } = sample;
  if (passed === 0) return usual;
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
    duration: mean(usual.duration, meanSeconds(newest)),
    gap: learnGap(usual.gap, sample, passed),
    calls: mean(usual.calls, newest.callSeconds / seconds),
    heldOpen: active === null ? null : active - newest.seconds / seconds,
  };
};
