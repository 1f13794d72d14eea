// SPDX-License-Identifier: Apache-2.0
/**
 * What the pods of a simulated service report: a request only when it has ended, with a duration that includes its wait,
 * and only with the next export. A request that finds the queue full is reported as failed. A pool of workers reports
 * neither the wait nor those requests.
 */
import { type PodCapacity, waitingShare } from '../../../theory/control/queue.ts';
import type { QueueSample } from '../../../theory/control/queue-sample.ts';
import { Random } from '../../../theory/series/random.ts';
import { type ProxyDelivery, ScrapedProxy } from './scraped-proxy.ts';
import type { SimulatedService } from './service.ts';

export interface Delivery {
  /** Whole seconds between two exports, and from an export until it has arrived. */
  readonly intervalSeconds: number;
  readonly transitSeconds: number;
  /** Whether the pods export `http.server.active_requests` too. */
  readonly hasGauge: boolean;
  /** The server is a pool of workers, and this reports from outside: spans, a gauge, or a scraped histogram. */
  readonly pool?: 'nothing' | 'caller' | 'proxy' | 'ingress';
  /** The pods report nothing, and this is how the counters of their proxy arrive. */
  readonly onlyProxy?: ProxyDelivery;
}

/** Spans alone, with the defaults of the SDKs. */
export const STOCK_DELIVERY: Delivery = { intervalSeconds: 5, transitSeconds: 1, hasGauge: false };

/** Seconds that are kept: more than the longest request and delay together. */
const KEPT = 4_096;
const NETWORK_SECONDS = 0.005;
/** Prometheus scrapes an ingress at this interval, and is polled half an interval later. */
const SCRAPE_SECONDS = 15;

export class SimulatedTelemetry {
  readonly #pod: PodCapacity;
  readonly #delivery: Delivery;
  readonly #random = new Random(1);
  readonly #served = new Float64Array(KEPT);
  readonly #failed = new Float64Array(KEPT);
  readonly #seconds = new Float64Array(KEPT);
  readonly #waited = new Float64Array(KEPT);
  readonly #active = new Float64Array(KEPT);
  readonly #ready = new Float64Array(KEPT);
  /** The requests that wait, by the second of their arrival. */
  readonly #waiting: { readonly at: number; count: number }[] = [];
  /** Requests that wait by chance, which steps of a second do not show. */
  #byChance = 0;
  #open = 0;
  /** Everything before this second has arrived. */
  #reportedUntil = 0;
  readonly #proxy: ScrapedProxy | undefined;

  constructor(pod: PodCapacity, delivery: Delivery) {
    this.#pod = pod;
    this.#delivery = delivery;
    this.#proxy =
      delivery.onlyProxy &&
      new ScrapedProxy(delivery.onlyProxy, (from, to) => this.ended(from, to));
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
    this.#seconds[end] = work * serviceSeconds;
    this.#waited[end] = waited;
    this.#failed[here] = lost;
    this.#ready[here] = ready;
    this.#open += arrivals - lost - (this.#served[here] ?? 0);
    this.#active[here] = this.#open + (here === end ? busy : 0);
    if (this.#proxy) this.#reportedUntil = now + 1;
    else if ((now + 1 - transitSeconds) % intervalSeconds === 0)
      this.#reportedUntil = Math.max(0, now + 1 - transitSeconds);
  }

  /** Sums what has been reported of the seconds from `from` until before `to`. */
  ended(from: number, to: number, seesQueue = this.#delivery.pool === undefined) {
    const sum = { served: 0, failed: 0, seconds: 0, callSeconds: 0 };
    for (let at = Math.max(0, from); at < Math.min(to, this.#reportedUntil); at += 1) {
      sum.served += this.#served[at % KEPT] ?? 0;
      sum.seconds += this.#seconds[at % KEPT] ?? 0;
      if (!seesQueue) continue;
      sum.failed += this.#failed[at % KEPT] ?? 0;
      sum.seconds += this.#waited[at % KEPT] ?? 0;
    }
    return sum;
  }

  /** How far the forecast's steps are behind. A step from a metric has the present time, however old its requests are. */
  get stepDelaySeconds(): number {
    return this.#proxy ? 0 : this.#delivery.intervalSeconds + this.#delivery.transitSeconds;
  }

  /** The requests of the forecast's step that ends at a time, and the seconds that they cover. */
  step(at: number, seconds: number) {
    return (
      this.#proxy?.step(this.#reportedUntil) ?? { ended: this.ended(at - seconds, at), seconds }
    );
  }

  /** The last export, as the analysis returns it. */
  sample(seconds: number): QueueSample {
    if (this.#proxy)
      return this.#proxy.sample(
        this.#reportedUntil,
        seconds,
        this.readyAt(this.#reportedUntil - 1),
      );
    const { intervalSeconds, transitSeconds, hasGauge, pool } = this.#delivery;
    const [to, delaySeconds] = [this.#reportedUntil, intervalSeconds + transitSeconds];
    const newest = this.ended(to - seconds, to);
    const previous = this.ended(to - 2 * seconds, to - seconds);
    const isProxied = pool === 'proxy';
    return {
      newest,
      previous,
      seconds,
      delaySeconds,
      weight: 1,
      busiest:
        Math.min(newest.seconds, previous.seconds) /
        seconds /
        Math.max(1, this.readyAt(to - 1), this.readyAt(to - seconds)),
      active: hasGauge || isProxied ? (this.#active[(to - 1) % KEPT] ?? null) : null,
      isProxied,
      callers: this.#callers(seconds, delaySeconds),
    };
  }

  #callers(seconds: number, delaySeconds: number): QueueSample['callers'] {
    const [{ pool }, to] = [this.#delivery, this.#reportedUntil];
    const calls = (end: number, length: number) => {
      const [all, share] = [this.ended(end - length, end, true), seconds / length];
      const waited = all.seconds + NETWORK_SECONDS * all.served;
      return {
        served: share * all.served,
        failed: share * all.failed,
        seconds: share * waited,
        callSeconds: 0,
      };
    };
    if (pool === 'caller')
      return {
        newest: calls(to, seconds),
        previous: calls(to - seconds, seconds),
        seconds,
        delaySeconds,
      };
    if (pool !== 'ingress') return null;
    const scraped = calls(SCRAPE_SECONDS * Math.floor(to / SCRAPE_SECONDS - 0.5), SCRAPE_SECONDS);
    return { newest: scraped, previous: scraped, seconds, delaySeconds: 1.5 * SCRAPE_SECONDS };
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
