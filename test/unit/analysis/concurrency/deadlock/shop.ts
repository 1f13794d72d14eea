// SPDX-License-Identifier: Apache-2.0
/** Simulated programs under seeded load, watched by the real engine. */
import { deadlock } from '../../../../../src/analysis/concurrency/deadlock/detector.ts';
import type { Evidence } from '../../../../../src/base/domain/evidence/evidence.ts';
import { CONCURRENCY_ATTRIBUTE } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import { Random } from '../../../../../src/theory/series/random.ts';
import { NOW_MS, spanRows, TestSymbols } from '../../../../fixtures/traces/span-rows.ts';
import { Analysis } from '../../../../rig/concurrency-replay.ts';
import {
  type Caller,
  type Handler,
  type Language,
  Pod,
  type Request,
  type World,
} from './program.ts';

const TICK_MS = 50;
const SPANS_EVERY_MS = 5_000;
const WORKERS = { java: 200, 'java-verbose': 200, python: 40, node: 10_000 };

export interface Setting {
  readonly seed: number;
  readonly language: Language;
  readonly metricsEveryMs: number;
  /** Requests a second by `WORKLOAD/ROUTE`. */
  readonly load: Readonly<Record<string, number>>;
  readonly routes: Readonly<Record<string, Handler>>;
  readonly pods?: readonly string[];
  readonly workers?: number;
  /** The share of traces that is sent; the spans do not say so. */
  readonly sampled?: number;
  /** False: the load comes from clients that send no telemetry. */
  readonly hasGateway?: boolean;
}

/** Begins with a healthy minute and one more export of metrics. */
export class Shop implements World {
  readonly analysis = new Analysis([deadlock], NOW_MS);
  readonly pods = new Map<string, Pod>();
  readonly database = { frozen: new Set<string>(), rows: new Map(), statementMs: TICK_MS };
  nowMs = NOW_MS;
  load: Setting['load'];
  externalHangs = false;
  /** The signals that do not arrive. */
  lost: readonly ('spans' | 'metrics')[] = [];
  readonly #setting: Setting;
  readonly #random: Random;
  readonly #symbols = new TestSymbols();
  readonly #phasesMs = new Map<Pod, number>();
  #ids = 0;

  constructor(setting: Setting) {
    this.#setting = setting;
    this.#random = new Random(setting.seed);
    this.load = setting.load;
    if (setting.hasGateway !== false) this.start('gateway-1', 'node');
    for (const name of setting.pods ?? ['api-1', 'api-2']) this.start(name);
    this.run(60 + setting.metricsEveryMs / 1_000);
  }

  /** All evidence that has fired. */
  get fired(): readonly Evidence[] {
    return this.analysis.said.map(({ evidence }) => evidence).filter(({ firing }) => firing);
  }

  /** Names of all pods that were ever named as blockers. */
  get blamed(): readonly string[] {
    const blockers = this.fired.flatMap(({ deadlock }) => deadlock?.blockers ?? []);
    return [...new Set(blockers.map(({ pod }) => pod.name))].sort();
  }

  newest(workload = 'api'): Evidence {
    return this.analysis.said.findLast(
      ({ evidence }) => evidence.subject.workload?.name === workload,
    )!.evidence;
  }

  nextId(): number {
    this.#ids += 1;
    return this.#ids;
  }

  start(name: string, language = this.#setting.language): Pod {
    const workers = name.startsWith('gateway') ? undefined : this.#setting.workers;
    const pod = new Pod(this, name, language, workers ?? WORKERS[language]);
    this.pods.set(name, pod);
    const ticks = Math.floor((this.#random.uniform() * this.#setting.metricsEveryMs) / TICK_MS);
    this.#phasesMs.set(pod, ticks * TICK_MS);
    this.analysis.put({ namespace: 'shop', name, uid: name });
    return pod;
  }

  /** Replaces a pod by one whose name ends in `new`. */
  replace(name: string): this {
    this.pods.get(name)!.kill();
    this.pods.delete(name);
    this.analysis.remove({ namespace: 'shop', name, uid: name });
    this.start(`${name}new`);
    return this;
  }

  /** Runs requests in one pod, without a caller. */
  inject(name: string, route: string, handler = this.#setting.routes[route]!, times = 1): this {
    for (let row = 1; row <= times; row += 1) this.pods.get(name)!.accept(route, handler, row);
    return this;
  }

  send(workload: string, route: string, row: number, from?: Caller): Request | null {
    const pods = [...this.pods.values()].filter((pod) => pod.workload === workload);
    const pod = pods[Math.floor(this.#random.uniform() * pods.length)];
    return pod?.accept(route, this.#setting.routes[route]!, row, from) ?? null;
  }

  run(seconds: number): this {
    for (let ms = 0; ms < 1_000 * seconds; ms += TICK_MS) {
      this.nowMs += TICK_MS;
      for (const [target, perSecond] of Object.entries(this.load))
        if (this.#random.uniform() < (perSecond * TICK_MS) / 1_000) this.#arrive(target);
      for (const pod of this.pods.values()) {
        pod.run();
        this.#export(pod);
      }
      if (this.nowMs % 1_000 === 0) this.analysis.advanceTo(this.nowMs);
    }
    return this;
  }

  #arrive(target: string): void {
    const [workload = '', route = ''] = target.split('/');
    const row = 1 + Math.floor(3 * this.#random.uniform());
    const gateway = this.pods.get('gateway-1');
    // The gateway lets long polls wait.
    const timeoutMs = route === 'poll' ? 120_000 : 3_000;
    if (gateway === undefined) this.send(workload, route, row);
    else gateway.accept(route, (request) => request.call(workload, route, timeoutMs), row);
  }

  #export(pod: Pod): void {
    const { metricsEveryMs, sampled = 1 } = this.#setting;
    const { nowMs, lost } = this;
    const isDue = (everyMs: number) => (nowMs + this.#phasesMs.get(pod)!) % everyMs === 0;
    const batch = { receivedAtMs: nowMs, gauges: [], items: 1, rejected: 0, rejectionMessage: '' };
    const { engine } = this.analysis;
    if (isDue(SPANS_EVERY_MS)) {
      const kept = pod.spans.splice(0).filter(({ trace }) => (trace * Math.SQRT2) % 1 < sampled);
      const database = pod.workload === 'other' ? 'other' : 'shop';
      const spans = {
        ...spanRows(kept, this.#symbols),
        attributeText: (_: number, names: readonly string[]) =>
          names === CONCURRENCY_ATTRIBUTE.database ? database : '',
      };
      if (!lost.includes('spans')) engine.ingest({ ...batch, signal: 'traces', spans }, nowMs);
    }
    if (isDue(metricsEveryMs)) {
      const metrics = pod.exportMetrics(nowMs - metricsEveryMs);
      if (!lost.includes('metrics')) engine.ingest({ ...batch, signal: 'metrics', metrics }, nowMs);
    }
  }
}
