// SPDX-License-Identifier: Apache-2.0
/** What the pods of a crowd hold, told to an operator over OTLP and to whoever asks metrics.k8s.io. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { PodMetrics } from '../../rig/control-plane/metrics-api.ts';
import { CONTAINER, type Crowd } from './crowd.ts';

const MIB = 2 ** 20;
/** Each pod has one figure in this time. */
export const INTERVAL_MS = 30_000;
/** Time between two requests; each tells of the pods that are due. */
export const SLOT_MS = 500;
/** A figure leaves within this time of being taken; a timer as long as a slot would drift by all of it. */
const TICK_MS = 10;
const SLOTS = INTERVAL_MS / SLOT_MS;
/** A pod that leaks is told of in every slot, and gains this much a second. */
const LEAK_BYTES_PER_SECOND = 1.5 * MIB;

/** A request that finds no room is sent again after this time, so often. */
const AGAIN_MS = 1_000;
const MOST_TIMES = 30;

const HOUR_MS = 3_600_000;
const agesMs = (fromHours: number, toHours: number, apartMs: number): readonly number[] =>
  Array.from(
    { length: ((fromHours - toHours) * HOUR_MS) / apartMs },
    (_, index) => fromHours * HOUR_MS - index * apartMs,
  );
/** Five days. A closed bucket keeps four figures however many it has seen, so three fill the old ones. */
const HISTORY_AGES_MS = [
  ...agesMs(119, 24, HOUR_MS / 3),
  ...agesMs(24, 3, 100_000),
  ...agesMs(3, 0, INTERVAL_MS),
];
const HISTORIES_AT_ONCE = 8;

/** Edits a bundled operator: it refuses samples that are older than a day, and nobody waits five for its windows to fill. */
export const acceptOldSamples = (program: string): void => {
  for (const file of globSync(`${program}/*.mjs`))
    writeFileSync(file, readFileSync(file, 'utf8').replace(/maxAgeMs:\s*864e5/, '$&*5'));
};

const attribute = (key: string, value: string) => ({ key, value: { stringValue: value } });

/** Holds everything that runs beside the measurements. */
export class MemoryFigures {
  readonly #crowd: Crowd;
  readonly #port: number;
  readonly #leaksSince = new Map<number, number>();
  readonly #refusals: string[] = [];
  #timer: NodeJS.Timeout | null = null;
  #slot = 0;
  /** Pods of later slots say nothing of now before their history is told: it would come too late. */
  #liveSlots = 0;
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
      namespace,
      name,
      timestampMs: nowMs,
      containers: [{ name: CONTAINER, cpuNanocores: 1e6, memoryBytes: this.#bytes(index, nowMs) }],
    }));
  }

  /** Lets a pod leak from now on. */
  leak(index: number): void {
    this.#leaksSince.set(index, Date.now());
  }

  /** Lets all pods hold what they did before. */
  endLeaks(): void {
    this.#leaksSince.clear();
  }

  /** Fills all windows with what the pods held, as if it had been told then; `told` hears which share was. */
  async tellHistory(told: (share: number) => void): Promise<void> {
    for (let slot = 0; slot < SLOTS; slot += 1) {
      const nowMs = Date.now();
      const times = HISTORY_AGES_MS.map((ageMs) => nowMs - ageMs);
      const due = this.#due(slot);
      for (let at = 0; at < due.length; at += HISTORIES_AT_ONCE) {
        await this.#tell(due.slice(at, at + HISTORIES_AT_ONCE), times);
      }
      if (this.#refusals.length > 0)
        throw new Error(`the windows stay empty: ${this.#refusals[0]}`);
      this.#liveSlots = slot + 1;
      if ((slot + 1) % (SLOTS / 4) === 0) told((slot + 1) / SLOTS);
    }
  }

  /** Tells every pod's figure once in each interval, until `stop`. */
  start({ awaitsHistory }: { readonly awaitsHistory: boolean }): void {
    this.#liveSlots = awaitsHistory ? 0 : SLOTS;
    const startedAtMs = Date.now();
    this.#timer = setInterval(() => {
      const due = Math.floor((Date.now() - startedAtMs) / SLOT_MS);
      for (; this.#slot < due; this.#slot += 1) {
        if (this.#slot % SLOTS >= this.#liveSlots) continue;
        const pods = new Set([...this.#due(this.#slot % SLOTS), ...this.#leaksSince.keys()]);
        const timeMs = startedAtMs + (this.#slot + 1) * SLOT_MS;
        this.#sending = this.#sending.then(() => this.#tell([...pods], [timeMs]));
      }
    }, TICK_MS);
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
    if (!said.startsWith('200') || said.includes('rejected')) this.#refusals.push(said);
  }

  async #post(body: string): Promise<string> {
    const headers = { 'content-type': 'application/json' };
    const url = `http://127.0.0.1:${this.#port}/v1/metrics`;
    const reply = await fetch(url, { method: 'POST', headers, body }).catch(() => null);
    return `${reply?.status} ${await reply?.text()}`;
  }
}
