// SPDX-License-Identifier: Apache-2.0
/**
 * A service under load, in ticks of one second: pods that take time to start, a queue in front of them, and
 * the latency that its users see.
 */
import { type LatencyGoal, type PodCapacity, waitQuantile } from '../../../theory/control/queue.ts';
import { Random } from '../../../theory/series/random.ts';

/** What the pods of a simulated service are like. */
export interface PodModel extends PodCapacity {
  /** Median time from creation to Ready, in seconds, and the deviation of its logarithm. */
  readonly startSeconds: number;
  readonly startSpread: number;
}

/** One pod; times in seconds of the simulation. */
export interface SimulatedPod {
  readonly createdAt: number;
  readonly readyAt: number;
}

/** Work that waits longer is given up. */
const PATIENCE_SECONDS = 30;

/** Draws how many requests arrive when `mean` are expected. */
const drawArrivals = (mean: number, random: Random): number => {
  if (mean > 60) return Math.max(0, Math.round(mean + Math.sqrt(mean) * random.normal()));
  const end = Math.exp(-mean);
  let count = 0;
  for (let product = random.uniform(); product > end; product *= random.uniform()) count += 1;
  return count;
};

/** The service; every figure is that of the last second. */
export class SimulatedService {
  readonly #model: PodModel;
  readonly #goal: LatencyGoal;
  /** Apart, so that two autoscalers meet the same arrivals whatever they do. */
  readonly #chance: { readonly arrivals: Random; readonly starts: Random };
  /** Oldest first. */
  #pods: SimulatedPod[];
  #queued = 0;
  ready: number;
  expected = 0;
  arrivals = 0;
  lost = 0;
  /** Workers that were busy, on average, all pods together. */
  busy = 0;
  /** Requests waiting or being served. */
  inFlight = 0;
  /** The latency of the goal's percentile, in seconds. */
  latencySeconds = 0;

  constructor(model: PodModel, goal: LatencyGoal, pods: number, seed: number) {
    this.#model = model;
    this.#goal = goal;
    this.#chance = { arrivals: new Random(seed), starts: new Random(seed + 1) };
    this.#pods = Array.from({ length: pods }, () => ({ createdAt: -1e6, readyAt: -1e6 }));
    this.ready = pods;
  }

  get pods(): readonly SimulatedPod[] {
    return this.#pods;
  }

  /** Creates or removes pods; those that are not Ready go first, then the youngest, as a ReplicaSet has it. */
  scaleTo(replicas: number, now: number): void {
    const { startSeconds, startSpread } = this.#model;
    while (this.#pods.length < replicas) {
      const start = startSeconds * Math.exp(startSpread * this.#chance.starts.normal());
      this.#pods.push({ createdAt: now, readyAt: now + start });
    }
    if (this.#pods.length === replicas) return;
    const leaving = [...this.#pods]
      .sort(
        (a, b) => Math.max(b.readyAt, now) - Math.max(a.readyAt, now) || b.createdAt - a.createdAt,
      )
      .slice(0, this.#pods.length - replicas);
    const gone = new Set(leaving);
    this.#pods = this.#pods.filter((pod) => !gone.has(pod));
  }

  /** Lets a second pass in which so many requests are expected. */
  tick(now: number, expected: number): void {
    const { serviceSeconds, concurrency } = this.#model;
    let ready = 0;
    for (const pod of this.#pods) if (pod.readyAt <= now) ready += 1;
    this.ready = ready;
    this.expected = expected;
    this.arrivals = drawArrivals(expected, this.#chance.arrivals);
    const capacity = (ready * concurrency) / serviceSeconds;
    const work = this.#queued + this.arrivals;
    const served = Math.min(work, capacity);
    const left = work - served;
    this.#queued = Math.min(left, capacity * PATIENCE_SECONDS);
    this.lost = left - this.#queued;
    this.busy = served * serviceSeconds;
    this.inFlight = this.busy + this.#queued;
    const { percentile } = this.#goal;
    const service = -Math.log(1 - percentile) * serviceSeconds;
    const waiting = waitQuantile(
      ready,
      Math.min(expected, 0.999 * capacity),
      this.#model,
      percentile,
    );
    this.latencySeconds =
      capacity > 0 ? this.#queued / capacity + waiting + service : PATIENCE_SECONDS;
    if (capacity === 0 && work === 0) this.latencySeconds = 0;
  }
}
