// SPDX-License-Identifier: Apache-2.0
// A shop made from a seed: services that call each other, with replicas, databases, timeouts and retries. While
// healthy it has heavy tails, pauses, failures, error lines, skewed clocks and a daily rhythm.
import type { FaultKind } from '../../../src/domain/disturbance.ts';
import { SPAN_KIND } from '../../../src/domain/telemetry.ts';
import { Random } from '../../../src/theory/series/random.ts';
import { EXPORT_MS, flagChange, line, type Sender, Stage, span } from './stage.ts';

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

const TIMEOUT_MS = 2_000;
const DAY_MS = 86_400_000;

/** See the top of this file. */
export class Shop {
  readonly stage = new Stage(1_800_000_000_000);
  readonly services: Service[] = [];
  readonly random: Random;
  perSecond: number;
  #ids = 0;
  #traceId = '';

  constructor(seed: number, options: { size?: number; perSecond?: number } = {}) {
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
        ...{ callees: [], pausedUntilMs: 0, queueMs: 0, fault: null },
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
    service.fault = { kind, share, delayMs };
    if (kind === 'rollout') this.rollOut(service);
    if (kind === 'flag')
      this.stage.add(flagChange({ service: name, pod: pods[0]! }, this.stage.nowMs, 'new-cart'));
    if (kind === 'query') return `${name}-db`;
    return kind === 'upstream' ? `${name}.example.com` : name;
  }

  /** Serves requests for a time. */
  async run(durationMs: number): Promise<void> {
    const { stage, random, services } = this;
    for (const endMs = stage.nowMs + durationMs; stage.nowMs < endMs; ) {
      const { nowMs } = stage;
      // Each pauses about every ten minutes.
      for (const each of services)
        if (this.#happens(1 / 120)) each.pausedUntilMs = nowMs + this.#anySize(100, 4_000);
      const surge = services.some(({ fault }) => fault?.kind === 'surge') ? 5 : 1;
      const perMs =
        (surge * this.perSecond * (1 + 0.5 * Math.sin((2 * Math.PI * nowMs) / DAY_MS))) / 1_000;
      const next = () => -Math.log(1 - random.uniform()) / perMs;
      for (let atMs = nowMs + next(); atMs < nowMs + EXPORT_MS; atMs += next()) {
        this.#traceId = this.#id().repeat(2);
        this.#serve(services[0]!, '', atMs);
      }
      await stage.until(nowMs + EXPORT_MS);
    }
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
      this.#delay(service, 'slow', 'surge', 'flag') +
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
    const thereMs = startMs + this.#about(1, 0.5) + this.#delay(callee, 'network');
    const answer = this.#hits(callee, 'down')
      ? { endMs: thereMs, isFailed: true }
      : this.#serve(callee, id, thereMs);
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
  return fault === 'network' || fault === 'down' ? services.slice(1) : services;
};
