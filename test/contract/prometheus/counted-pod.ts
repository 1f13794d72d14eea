// SPDX-License-Identifier: Apache-2.0
/** A pod that knows what it has really served, and the samples that Prometheus stores of it. */
import { Random } from '../../../src/theory/series/random.ts';
import type { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';
import type { Labels } from '../../soak/telemetry/time-series.ts';

export const START_MS = 1_699_999_200_000;
const METRIC = 'istio_request_duration_milliseconds';
export const BOUNDS = [0.5, 25, 50, 100, 250, 1_000];

/** Requests, and how many of them took at most each bound. */
export class Served {
  count = 0;
  sum = 0;
  readonly buckets = BOUNDS.map(() => 0);

  add(ms: number): void {
    this.count += 1;
    this.sum += ms;
    for (const [at, bound] of BOUNDS.entries()) if (ms <= bound) this.buckets[at]! += 1;
  }
}

/** One way in which Prometheus finds the pod. Times are seconds. */
export interface Target {
  readonly labels?: Labels | ((at: number) => Labels);
  readonly phase?: number;
  /** The worker that answers; missing: any, as for a request. */
  readonly worker?: number;
  /** Writes a bound; `null`: the bucket is dropped. */
  readonly le?: (bound: number, at: number) => string | null;
  /** Prometheus is away, and writes no stale markers. */
  readonly isSilent?: (at: number) => boolean;
  readonly fails?: (at: number) => boolean;
}

export interface PodSpec {
  readonly seed: number;
  /** How long it has run before the first scrape. */
  readonly age?: number;
  readonly seconds?: number;
  readonly every?: number;
  readonly perSecond?: (at: number) => number;
  readonly failing?: (at: number) => number;
  /** Each worker's share of the requests. */
  readonly workers?: readonly number[];
  readonly restarts?: readonly number[];
  readonly targets?: readonly Target[];
  readonly workload?: string;
  readonly index?: number;
}

type Sample = readonly [name: string, labels: Labels, at: number, value: number];

export class CountedPod {
  readonly #samples: Sample[] = [];
  readonly #requests: (readonly [at: number, status: string, ms: number])[] = [];
  readonly #spec: PodSpec;
  readonly #random: Random;
  #workers: Map<string, Served>[] = [];

  constructor(spec: PodSpec) {
    [this.#spec, this.#random] = [spec, new Random(spec.seed)];
    const { age = 0, seconds = 900, every = 30, targets = [{}], restarts = [] } = spec;
    for (let at = -age; at <= seconds; at += 1) {
      if (restarts.includes(at)) this.#workers = [];
      if (at > -age) this.#serve(at);
      for (const target of at < 0 ? [] : targets)
        if (at % every === (target.phase ?? 0) % every) this.#scrape(target, at);
    }
  }

  /** What it served after one time and up to another, with a status or with any. */
  served(fromMs: number, toMs: number, status?: string): Served {
    const [served, from, to] = [new Served(), fromMs - START_MS, toMs - START_MS];
    for (const [at, own, ms] of this.#requests)
      if (1_000 * at > from && 1_000 * at <= to && own === (status ?? own)) served.add(ms);
    return served;
  }

  storeIn(model: ModelPrometheus): void {
    for (const [name, labels, at, value] of this.#samples)
      model.series(name, labels).append(START_MS + 1_000 * at, value);
  }

  /** Its samples in the OpenMetrics format, which has no stale markers. */
  toString(): string {
    const lines = this.#samples.map(([name, labels, at, value]) => {
      const pairs = Object.entries(labels).map(([key, text]) => `${key}="${text}"`);
      return [`${name}{${pairs}}`, value, START_MS / 1_000 + at];
    });
    const bySeries = Map.groupBy(lines, ([series]) => series);
    return [...bySeries.values()].flatMap((all) => all.map((line) => line.join(' '))).join('\n');
  }

  #anyWorker(): number {
    const { workers = [1] } = this.#spec;
    let left = this.#random.uniform() * workers.reduce((sum, share) => sum + share);
    return workers.findIndex((share) => {
      left -= share;
      return left < 0;
    });
  }

  #serve(at: number): void {
    const { perSecond = () => 5, failing = () => 0 } = this.#spec;
    const random = this.#random;
    for (let left = perSecond(at) * random.between(0.5, 1.5); left > random.uniform(); left -= 1) {
      const status = random.uniform() < failing(at) ? '500' : '200';
      const [worker, ms] = [this.#anyWorker(), 30 * Math.exp(0.4 * random.normal())];
      const own = this.#workers[worker] ?? new Map<string, Served>();
      this.#workers[worker] = own.set(status, own.get(status) ?? new Served());
      own.get(status)?.add(ms);
      if (at > 0) this.#requests.push([at, status, ms]);
    }
  }

  #scrape({ labels = {}, le = String, ...target }: Target, at: number): void {
    if (target.isSilent?.(at)) return;
    const { workload = 'web', index = 0 } = this.#spec;
    const own = {
      namespace: 'shop',
      pod: `${workload}-${index}`,
      job: 'pods',
      instance: `10.1.0.${index}:15020`,
      reporter: 'destination',
      ...(typeof labels === 'function' ? labels(at) : labels),
    };
    const reached = this.#workers[target.worker ?? this.#anyWorker()];
    // A stale marker ends each series that the scrape does not have.
    for (const status of ['200', '500']) {
      const served = target.fails?.(at) ? undefined : reached?.get(status);
      const put = (part: string, value = Number.NaN, more = {}) => {
        const all = { ...own, response_code: status, ...more };
        if (served !== undefined || this.#spec.restarts || target.fails || this.#spec.workers)
          this.#samples.push([`${METRIC}_${part}`, all, at, value]);
      };
      put('count', served?.count);
      put('sum', served?.sum);
      put('bucket', served?.count, { le: '+Inf' });
      for (const [place, bound] of BOUNDS.entries()) {
        const text = le(bound, at);
        if (text !== null) put('bucket', served?.buckets[place], { le: text });
      }
    }
  }
}
