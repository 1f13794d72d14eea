// SPDX-License-Identifier: Apache-2.0
/** What the pods of a crowd hold, told to an operator over OTLP and to whoever asks metrics.k8s.io. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { PodMetrics } from '../../rig/control-plane/metrics-api.ts';
import { CONTAINER, type Crowd } from './crowd.ts';

const MIB = 2 ** 20;
/** Each pod has one figure in this time. */
export const INTERVAL_MS = 30_000;
/** Time between two requests; each tells of the pods that are due. */
const SLOT_MS = 500;
const SLOTS = INTERVAL_MS / SLOT_MS;
/** A pod that leaks is told of in every slot, and gains this much a second. */
const LEAK_BYTES_PER_SECOND = 1.5 * MIB;

/** A request that finds no room is sent again after this time, so often. */
const AGAIN_MS = 1_000;
const MOST_TIMES = 30;

const attribute = (key: string, value: string) => ({ key, value: { stringValue: value } });

/** Holds everything that runs beside the measurements. */
export class MemoryFigures {
  readonly #crowd: Crowd;
  readonly #port: number;
  readonly #leaksSince = new Map<number, number>();
  readonly #refusals: string[] = [];
  #timer: NodeJS.Timeout | null = null;
  #slot = 0;
  #sending: Promise<void> = Promise.resolve();

  constructor(crowd: Crowd, port: number) {
    this.#crowd = crowd;
    this.#port = port;
  }

  /** What was said to requests that were not accepted whole. */
  get refusals(): readonly string[] {
    return this.#refusals;
  }

  /** Bytes that a pod holds at a time: it breathes, and may leak. */
  #bytes(index: number, timeMs: number): number {
    const second = Math.floor(timeMs / 1_000);
    const breath = ((index * 7_919 + second * 104_729) % 1_021) * 1_024;
    const since = this.#leaksSince.get(index) ?? timeMs;
    return 90 * MIB + breath + Math.max(0, (timeMs - since) / 1_000) * LEAK_BYTES_PER_SECOND;
  }

  /** For `registerMetricsApi`. */
  metrics(): readonly PodMetrics[] {
    const nowMs = Date.now();
    const { namespace, pods } = this.#crowd;
    return pods.map(({ name }, index) => ({
      ...{ namespace, name, timestampMs: nowMs },
      containers: [{ name: CONTAINER, cpuNanocores: 1e6, memoryBytes: this.#bytes(index, nowMs) }],
    }));
  }

  /** Lets a pod leak from now on. */
  leak(index: number): void {
    this.#leaksSince.set(index, Date.now());
  }

  /** Tells what the pods held in a time that is over, as if it had been told then; `told` hears which share was. */
  async tellHistory(lengthMs: number, told: (share: number) => void): Promise<void> {
    const count = lengthMs / INTERVAL_MS;
    const untilMs = Date.now() - INTERVAL_MS;
    for (let slot = 0; slot < SLOTS; slot += 1) {
      const times = Array.from(
        { length: count },
        (_, index) => untilMs - (count - 1 - index) * INTERVAL_MS + slot * SLOT_MS,
      );
      await this.#tell(this.#due(slot), times);
      if ((slot + 1) % (SLOTS / 4) === 0) told((slot + 1) / SLOTS);
    }
  }

  /** Tells every pod's figure once in each interval, until `stop`. */
  start(): void {
    const startedAtMs = Date.now();
    this.#timer = setInterval(() => {
      const due = Math.floor((Date.now() - startedAtMs) / SLOT_MS);
      for (; this.#slot < due; this.#slot += 1) {
        const pods = new Set([...this.#due(this.#slot % SLOTS), ...this.#leaksSince.keys()]);
        const timeMs = startedAtMs + (this.#slot + 1) * SLOT_MS;
        this.#sending = this.#sending.then(() => this.#tell([...pods], [timeMs]));
      }
    }, SLOT_MS);
  }

  async stop(): Promise<void> {
    if (this.#timer !== null) clearInterval(this.#timer);
    await this.#sending;
  }

  #due(slot: number): readonly number[] {
    return this.#crowd.pods.flatMap((_, index) => (index % SLOTS === slot ? [index] : []));
  }

  async #tell(indices: readonly number[], times: readonly number[]): Promise<void> {
    const { namespace, pods } = this.#crowd;
    const resourceMetrics = indices.map((index) => {
      const { name = '', uid = '' } = pods[index] ?? {};
      const attributes = [
        attribute('k8s.namespace.name', namespace),
        attribute('k8s.pod.name', name),
        attribute('k8s.pod.uid', uid),
        attribute('k8s.container.name', CONTAINER),
      ];
      const dataPoints = times.map((timeMs) => ({
        asInt: String(Math.round(this.#bytes(index, timeMs))),
        timeUnixNano: `${timeMs}000000`,
      }));
      const metric = { name: 'container.memory.working_set', unit: 'By', gauge: { dataPoints } };
      return { resource: { attributes }, scopeMetrics: [{ metrics: [metric] }] };
    });
    const body = JSON.stringify({ resourceMetrics });
    let said = await this.#post(body);
    // As every sender does that is told to come again.
    for (let time = 1; /^(429|503)/.test(said) && time < MOST_TIMES; time += 1) {
      await sleep(AGAIN_MS);
      said = await this.#post(body);
    }
    // A policy with a resolution of 1 s looks back for five minutes, and rightly says so of two hours.
    if (times.length > 1 && /^200 .*"\d+ too late"/.test(said)) return;
    if (!said.startsWith('200') || said.includes('rejected')) this.#refusals.push(said);
  }

  async #post(body: string): Promise<string> {
    const headers = { 'content-type': 'application/json' };
    const url = `http://127.0.0.1:${this.#port}/v1/metrics`;
    const reply = await fetch(url, { method: 'POST', headers, body }).catch(() => null);
    return `${reply?.status} ${await reply?.text()}`;
  }
}
