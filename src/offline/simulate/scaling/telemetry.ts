// SPDX-License-Identifier: Apache-2.0
/**
 * What the pods of a simulated service report: a request only when it has ended, with a duration that includes its wait,
 * and only with the next export. A request that finds the queue full is reported as failed.
 */
import { type PodCapacity, waitingShare } from '../../../theory/control/queue.ts';
import { Random } from '../../../theory/series/random.ts';
import type { SimulatedService } from './service.ts';

export interface Delivery {
  /** Whole seconds between two exports, and from an export until it has arrived. */
  readonly intervalSeconds: number;
  readonly transitSeconds: number;
  /** Whether the pods export `http.server.active_requests` too. */
  readonly hasGauge: boolean;
}

/** Spans alone, with the defaults of the SDKs. */
export const STOCK_DELIVERY: Delivery = { intervalSeconds: 5, transitSeconds: 1, hasGauge: false };

/** Seconds that are kept: more than the longest request and delay together. */
const KEPT = 4_096;

export class SimulatedTelemetry {
  readonly #pod: PodCapacity;
  readonly #delivery: Delivery;
  readonly #random = new Random(1);
  readonly #served = new Float64Array(KEPT);
  readonly #failed = new Float64Array(KEPT);
  readonly #seconds = new Float64Array(KEPT);
  readonly #active = new Float64Array(KEPT);
  readonly #ready = new Float64Array(KEPT);
  /** The requests that wait, by the second of their arrival. */
  readonly #waiting: { readonly at: number; count: number }[] = [];
  /** Requests that wait by chance, which steps of a second do not show. */
  #byChance = 0;
  #open = 0;
  /** Everything before this second has arrived. */
  reportedUntil = 0;

  constructor(pod: PodCapacity, delivery: Delivery) {
    this.#pod = pod;
    this.#delivery = delivery;
  }

  /** Call it after each tick of the service. */
  record(now: number, service: SimulatedService): void {
    const { serviceSeconds } = this.#pod;
    const { intervalSeconds, transitSeconds } = this.#delivery;
    const { arrivals, lost, busy, ready } = service;
    const begun = busy / serviceSeconds;
    const waited = Math.max(this.#dequeue(now, service, begun), this.#waitByChance(service));
    // Log-normal, with the mean and variance of a sum of so many exponentially distributed service times.
    const variance = Math.log1p(1 / Math.max(1, begun));
    const work = begun * Math.exp(Math.sqrt(variance) * this.#random.normal() - variance / 2);
    const [here, end] = [now % KEPT, (now + Math.round(serviceSeconds)) % KEPT];
    this.#served[end] = begun;
    this.#seconds[end] = waited + work * serviceSeconds;
    this.#failed[here] = lost;
    this.#ready[here] = ready;
    this.#open += arrivals - lost - (this.#served[here] ?? 0);
    this.#active[here] = this.#open + (here === end ? busy : 0);
    if ((now + 1 - transitSeconds) % intervalSeconds === 0)
      this.reportedUntil = Math.max(0, now + 1 - transitSeconds);
  }

  /** Sums what has been reported of the seconds from `from` until before `to`. */
  ended(from: number, to: number) {
    const sum = { served: 0, failed: 0, seconds: 0, callSeconds: 0 };
    for (let at = Math.max(0, from); at < Math.min(to, this.reportedUntil); at += 1) {
      sum.served += this.#served[at % KEPT] ?? 0;
      sum.failed += this.#failed[at % KEPT] ?? 0;
      sum.seconds += this.#seconds[at % KEPT] ?? 0;
    }
    return sum;
  }

  /** The gauge of the last export. */
  get active(): number | null {
    return this.#delivery.hasGauge ? (this.#active[(this.reportedUntil - 1) % KEPT] ?? null) : null;
  }

  readyAt(second: number): number {
    return this.#ready[Math.max(0, second) % KEPT] ?? 0;
  }

  /** First come, first served. @returns how long those have waited whose work begins, in sum */
  #dequeue(now: number, { arrivals, lost }: SimulatedService, begun: number): number {
    this.#waiting.push({ at: now, count: Math.max(0, arrivals - lost) });
    // When pods go, requests that already wait are lost too.
    this.#take(now, Math.max(0, lost - arrivals));
    return this.#take(now, begun);
  }

  #take(now: number, count: number): number {
    let [left, waited] = [count, 0];
    for (let first = this.#waiting[0]; first !== undefined; first = this.#waiting[0]) {
      const taken = Math.min(left, first.count);
      waited += taken * (now - first.at);
      left -= taken;
      first.count -= taken;
      if (first.count > 1e-6) break;
      this.#waiting.shift();
    }
    return waited;
  }

  /** The length of the M/M/c queue, which it approaches no faster than a random walk does. */
  #waitByChance({ ready, expected, busy }: SimulatedService): number {
    const { serviceSeconds, concurrency } = this.#pod;
    const [servers, load] = [ready * concurrency, expected * serviceSeconds];
    const walked = Math.sqrt(this.#byChance ** 2 + busy / serviceSeconds);
    const steady =
      load < servers ? (waitingShare(servers, load) * load) / (servers - load) : walked;
    this.#byChance = Math.min(walked, steady);
    return busy > 0 ? (this.#byChance * busy) / Math.min(servers, load || servers) : 0;
  }
}
