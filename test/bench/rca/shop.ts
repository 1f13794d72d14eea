// SPDX-License-Identifier: Apache-2.0
// A shop made from a seed: services that call each other, with replicas, databases, timeouts and retries. While
// healthy it has heavy tails, pauses, failures, error lines, skewed clocks and a daily rhythm.

import type { PodTrouble } from '../../../src/base/domain/cluster/entity.ts';
import type { FaultKind } from '../../../src/base/domain/diagnosis/fault.ts';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { Random } from '../../../src/theory/series/random.ts';
import {
  EXPORT_MS,
  flagChange,
  gauge,
  line,
  requestMetric,
  type Sender,
  Stage,
  span,
} from './stage.ts';

/** What can go wrong, and how it should be called. */
export const FAULTS = {
  slow: 'Slow',
  errors: 'Code',
  replica: 'Slow',
  network: 'Network',
  query: 'SlowQuery',
  down: 'Silent',
  rollout: 'Rollout',
  flag: 'Configuration',
  repeats: 'Code',
  skips: 'Code',
  upstream: 'Upstream',
  surge: 'Surge',
  unschedulable: 'Unavailable',
  frozen: 'Silent',
  throttled: 'Cpu',
} as const satisfies Record<string, FaultKind>;

/** One of {@link FAULTS}. */
export type Fault = keyof typeof FAULTS;

/** One service of a shop. */
export interface Service {
  readonly name: string;
  pods: string[];
  readonly workMs: number;
  readonly spread: number;
  readonly failures: number;
  readonly skewMs: number;
  readonly isParallel: boolean;
  readonly retries: boolean;
  /** It has few workers: when its calls are slow, requests queue, and some are refused. */
  readonly queues: boolean;
  readonly callees: { readonly service: Service; readonly chance: number }[];
  pausedUntilMs: number;
  queueMs: number;
  fault: { readonly kind: Fault; readonly share: number; readonly delayMs: number } | null;
}

interface Outcome {
  readonly endMs: number;
  readonly isFailed: boolean;
}

interface Inside {
  readonly service: Service;
  readonly sender: Sender;
  readonly id: string;
}

/** What differs between shops; what is missing is drawn, or off. */
export interface ShopOptions {
  readonly size?: number;
  readonly perSecond?: number;
  /** The share of traces that is kept. With it, pods send a request metric too. */
  readonly sampling?: number;
  /** Now and then, for under a minute, a third of the calls to a service lose a packet. */
  readonly hasJitter?: boolean;
}

/** The least time after which TCP sends a packet again. */
const RETRANSMIT_MS = 200;
const TIMEOUT_MS = 2_000;
/** Until the kubelet marks a pod as not Ready. */
const PROBE_MS = 15_000;
const SCRAPE_MS = 30_000;
const OF_ALL_PODS: readonly Fault[] = ['unschedulable', 'frozen'];
const DAY_MS = 86_400_000;
const START_MS = 1_800_000_000_000;

export class Shop {
  readonly stage = new Stage(START_MS);
  readonly services: Service[] = [];
  readonly random: Random;
  perSecond: number;
  readonly #troubles = new Map<Service, PodTrouble>();
  readonly #options: ShopOptions;
  /** By pod, since the last export of metrics. */
  readonly #served = new Map<string, { seconds: number; isFailed: boolean }[]>();
  readonly #jitterUntilMs = new Map<Service, number>();
  #isSampled = true;
  #ids = 0;
  #traceId = '';

  constructor(seed: number, options: ShopOptions = {}) {
    this.#options = options;
    const random = new Random(seed);
    this.random = random;
    this.perSecond = options.perSecond ?? this.#anySize(1, 10);
    const size = options.size ?? Math.floor(random.between(5, 13));
    for (let index = 0; index < size; index += 1) {
      const name = `s${index}`;
      const service: Service = {
        name,
        pods: ['a', 'b', 'c'].slice(this.pick([0, 1, 2])).map((each) => `${name}-${each}`),
        workMs: this.#anySize(1, 30),
        spread: random.between(0.2, 0.7),
        failures: this.#anySize(0.0001, 0.005),
        skewMs: random.between(-200, 200),
        isParallel: this.#happens(0.3),
        retries: this.#happens(0.3),
        queues: this.#happens(0.4),
        callees: [],
        pausedUntilMs: 0,
        queueMs: 0,
        fault: null,
      };
      const callers = index === 0 ? 0 : this.pick([1, 1, 2]);
      for (const caller of new Set(
        Array.from({ length: callers }, () => this.pick(this.services)),
      )) {
        caller.callees.push({ service, chance: this.pick([1, 0.7, 0.4]) });
      }
      this.services.push(service);
      for (const pod of service.pods) this.stage.pod({ service: name, pod });
    }
  }

  /** Draws one. */
  pick<T>(all: readonly T[]): T {
    return all[Math.floor(this.random.uniform() * all.length)]!;
  }

  /** Gives a service pods of a new template. */
  rollOut(service: Service): void {
    const template = this.#id();
    service.pods = service.pods.map((pod, index) => {
      const next = `${service.name}-${template}-${index}`;
      this.stage.replace({ service: service.name, pod }, next, template);
      return next;
    });
  }

  /** Begins a fault; unless they are given, its share of requests and its delay are drawn. @returns who is the cause */
  inject(kind: Fault, service: Service, size: { share?: number; delayMs?: number } = {}): string {
    const { share = this.pick([0.1, 0.3, 1, 1]), delayMs = this.#anySize(50, 3_000) } = size;
    const { name, pods } = service;
    service.fault = { kind, share: OF_ALL_PODS.includes(kind) ? 1 : share, delayMs };
    if (kind === 'rollout') this.rollOut(service);
    if (kind === 'flag')
      this.stage.add(flagChange({ service: name, pod: pods[0]! }, this.stage.nowMs, 'new-cart'));
    if (kind === 'unschedulable') this.#setTrouble(service, 'Unschedulable', 0);
    if (kind === 'frozen') this.#setTrouble(service, 'NotReady', PROBE_MS);
    if (kind === 'query') return `${name}-db`;
    return kind === 'upstream' ? `${name}.example.com` : name;
  }

  /** Serves requests for a time. */
  async run(durationMs: number): Promise<void> {
    const { stage, random, services } = this;
    for (const endMs = stage.nowMs + durationMs; stage.nowMs < endMs;) {
      const { nowMs } = stage;
      this.#hiccup(nowMs);
      const surge = services.some(({ fault }) => fault?.kind === 'surge') ? 5 : 1;
      const perMs =
        (surge * this.perSecond * (1 + 0.5 * Math.sin((2 * Math.PI * nowMs) / DAY_MS))) / 1_000;
      const next = () => -Math.log(1 - random.uniform()) / perMs;
      for (let atMs = nowMs + next(); atMs < nowMs + EXPORT_MS; atMs += next()) {
        this.#traceId = this.#id().repeat(2);
        const { sampling } = this.#options;
        this.#isSampled = sampling === undefined || this.#happens(sampling);
        this.#serve(services[0]!, '', atMs);
      }
      this.#reportPods(nowMs);
      if (nowMs > START_MS && nowMs % SCRAPE_MS === 0) this.#reportMetrics(nowMs);
      await stage.until(nowMs + EXPORT_MS);
    }
  }

  #hiccup(nowMs: number): void {
    const { random, services } = this;
    // Each pauses about every ten minutes.
    for (const each of services)
      if (this.#happens(1 / 120)) each.pausedUntilMs = nowMs + this.#anySize(100, 4_000);
    for (const each of this.#options.hasJitter ? services : [])
      if (this.#happens(1 / 150))
        this.#jitterUntilMs.set(each, nowMs + random.between(20_000, 60_000));
  }

  #setTrouble(service: Service, state: PodTrouble['state'], afterMs: number): void {
    this.#troubles.set(service, { state, text: state, sinceMs: this.stage.nowMs + afterMs });
  }

  #reportPods(nowMs: number): void {
    for (const [service, podTrouble] of this.#troubles) {
      const isOver = service.fault === null;
      if (!isOver && podTrouble.sinceMs !== nowMs) continue;
      for (const pod of service.pods)
        this.stage.pod(
          { service: service.name, pod },
          isOver ? {} : { podReady: false, podTrouble },
        );
      if (isOver) this.#troubles.delete(service);
    }
  }

  #reportMetrics(nowMs: number): void {
    for (const { name, pods, fault } of this.services) {
      const used = fault?.kind === 'throttled' ? 0.98 : 0.3;
      for (const pod of pods) {
        const sender = { service: name, pod };
        this.stage.add(gauge(sender, nowMs, 'k8s.pod.cpu_limit_utilization', '1', used));
        if (this.#options.sampling === undefined || OF_ALL_PODS.includes(fault?.kind ?? 'slow'))
          continue;
        this.stage.add(
          requestMetric(sender, [nowMs - SCRAPE_MS, nowMs], this.#served.get(pod) ?? []),
        );
      }
    }
    this.#served.clear();
  }

  #anySize(least: number, most: number): number {
    return least * (most / least) ** this.random.uniform();
  }

  #happens(chance: number): boolean {
    return this.random.uniform() < chance;
  }

  #id(): string {
    this.#ids += 1;
    return this.#ids.toString(16).padStart(16, '0');
  }

  #about(ms: number, spread: number): number {
    return ms * Math.exp(spread * this.random.normal()) * (this.#happens(0.01) ? 8 : 1);
  }

  #hits({ fault }: Service, ...kinds: readonly Fault[]): boolean {
    return fault !== null && kinds.includes(fault.kind) && this.#happens(fault.share);
  }

  #delay(service: Service, ...kinds: readonly Fault[]): number {
    return this.#hits(service, ...kinds)
      ? service.fault!.delayMs * this.random.between(0.7, 1.3)
      : 0;
  }

  #tell(
    at: Inside,
    parentSpanId: string,
    name: string,
    startMs: number,
    outcome: Outcome,
    attributes?: Record<string, string>,
  ): Outcome {
    if (!this.#isSampled) return outcome;
    const { skewMs } = at.service;
    this.stage.add(
      span(at.sender, {
        traceId: this.#traceId,
        spanId: at.id,
        parentSpanId,
        name,
        kind: attributes === undefined ? SPAN_KIND.server : SPAN_KIND.client,
        startMs: startMs + skewMs,
        endMs: outcome.endMs + skewMs,
        isFailed: outcome.isFailed,
        attributes: attributes ?? {},
      }),
    );
    return outcome;
  }

  #serve(service: Service, parent: string, startMs: number): Outcome {
    const sender = { service: service.name, pod: this.pick(service.pods) };
    const at = { service, sender, id: this.#id() };
    const delayMs =
      this.#delay(service, 'slow', 'surge', 'flag', 'throttled') +
      (sender.pod === service.pods[0] ? this.#delay(service, 'replica') : 0);
    const workMs = this.#about(service.workMs, service.spread) + delayMs + service.queueMs;
    const calledMs = Math.max(startMs, service.pausedUntilMs) + workMs;
    const isBroken =
      this.#hits(service, 'errors', 'rollout') ||
      this.#happens(service.queueMs > 300 ? 0.3 : service.failures);
    const outcome =
      isBroken || this.#hits(service, 'skips')
        ? { endMs: calledMs, isFailed: isBroken }
        : this.#work(at, calledMs);
    if (service.queues)
      service.queueMs += (Math.max(0, outcome.endMs - calledMs - 500) - service.queueMs) / 5;
    if (outcome.isFailed) {
      const text = isBroken
        ? `cannot handle order ${this.#ids}`
        : `a call failed for order ${this.#ids}`;
      this.stage.add(
        line(sender, outcome.endMs, 'ERROR', text, { traceId: this.#traceId, spanId: at.id }),
      );
    }
    const served = this.#served.get(sender.pod) ?? [];
    served.push({ seconds: (outcome.endMs - startMs) / 1_000, isFailed: outcome.isFailed });
    this.#served.set(sender.pod, served);
    return this.#tell(at, parent, `GET /${service.name}`, startMs, outcome);
  }

  #work(at: Inside, startMs: number): Outcome {
    const { service } = at;
    let endMs = startMs;
    const leaf = (name: string, ms: number, isFailed: boolean, peer: Record<string, string>) => {
      this.#tell(
        { ...at, id: this.#id() },
        at.id,
        name,
        endMs,
        { endMs: endMs + ms, isFailed },
        peer,
      );
      endMs += ms;
      return isFailed;
    };
    for (let left = this.#hits(service, 'repeats') ? 30 : 1; left > 0; left -= 1) {
      const ms = this.#about(3, 0.4) + this.#delay(service, 'query');
      leaf('SELECT items', ms, false, {
        'db.system.name': 'postgresql',
        'db.namespace': `${service.name}-db`,
      });
    }
    const outside = { 'server.address': `${service.name}.example.com` };
    let isFailed =
      service.callees.length === 0 &&
      leaf('POST', this.#about(20, 0.5), this.#hits(service, 'upstream'), outside);
    const forkMs = endMs;
    for (const { service: callee, chance } of service.callees) {
      if (isFailed || !this.#happens(chance)) continue;
      let outcome = this.#call(at, callee, service.isParallel ? forkMs : endMs);
      if (outcome.isFailed && service.retries) outcome = this.#call(at, callee, outcome.endMs);
      endMs = Math.max(endMs, outcome.endMs);
      isFailed = outcome.isFailed;
    }
    return { endMs, isFailed };
  }

  #call(at: Inside, callee: Service, startMs: number): Outcome {
    const id = this.#id();
    const isLost = startMs < (this.#jitterUntilMs.get(callee) ?? 0) && this.#happens(0.3);
    const thereMs =
      startMs + (isLost ? RETRANSMIT_MS : 0) + this.#about(1, 0.5) + this.#delay(callee, 'network');
    const refused = {
      endMs: thereMs + (callee.fault?.kind === 'frozen' ? TIMEOUT_MS : 0),
      isFailed: true,
    };
    const served = this.#hits(callee, 'down', ...OF_ALL_PODS)
      ? refused
      : this.#serve(callee, id, thereMs);
    // A starved caller reads its answers late.
    const answer = { ...served, endMs: served.endMs + this.#delay(at.service, 'throttled') / 2 };
    const outcome =
      answer.endMs > startMs + TIMEOUT_MS
        ? { endMs: startMs + TIMEOUT_MS, isFailed: true }
        : answer;
    return this.#tell({ ...at, id }, at.id, 'GET', startMs, outcome, {
      'server.address': callee.name,
    });
  }
}

/** The services at which a fault can be. */
export const placesOf = (fault: Fault, { services }: Shop): readonly Service[] => {
  if (fault === 'upstream') return services.filter(({ callees }) => callees.length === 0);
  return ['network', 'down', ...OF_ALL_PODS].includes(fault) ? services.slice(1) : services;
};
