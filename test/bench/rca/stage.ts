// SPDX-License-Identifier: Apache-2.0
// The product's analysis on a virtual clock: OTLP bodies go through its decoder, normaliser and engine.

import { situationOf } from '../../../src/analysis/diagnosis/situation.ts';
import { createEngine, engineSink } from '../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../src/analysis/registry.ts';
import type { ContainerFacts } from '../../../src/base/domain/cluster/entity.ts';
import type { Disturbance } from '../../../src/base/domain/diagnosis/disturbance.ts';
import { subjectKey } from '../../../src/base/domain/evidence/evidence.ts';
import { type SignalKind, SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { type Case, cpuMs } from './case.ts';

/** As an SDK exports. */
export const EXPORT_MS = 5_000;

/** A pod of a Deployment that has the name of its service. */
export interface Sender {
  readonly service: string;
  readonly pod: string;
}

/** A span, a log record or a metric in OTLP/JSON, and when it can be sent. */
export interface Item extends Sender {
  readonly signal: SignalKind;
  readonly atMs: number;
  readonly json: object;
}

/** A time as OTLP/JSON writes it. */
export const nano = (ms: number): string => `${Math.round(ms * 1_000)}000`;

/** Attributes as OTLP/JSON writes them. */
export const attributesOf = (all: Readonly<Record<string, string>>) =>
  Object.entries(all).map(([key, stringValue]) => ({ key, value: { stringValue } }));

/** What a span is made of. */
export interface SpanFields {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId: string;
  readonly name: string;
  readonly kind: number;
  readonly startMs: number;
  readonly endMs: number;
  readonly isFailed?: boolean;
  /** The message of its status. */
  readonly error?: string | undefined;
  readonly attributes?: Readonly<Record<string, string>>;
}

/** Makes a span. */
export const span = ({ service, pod }: Sender, fields: SpanFields): Item => {
  const { traceId, spanId, parentSpanId, name, kind, startMs, endMs, isFailed, attributes } =
    fields;
  const json = {
    traceId,
    spanId,
    parentSpanId,
    name,
    kind,
    startTimeUnixNano: nano(startMs),
    endTimeUnixNano: nano(endMs),
    status: isFailed ? { code: 2, message: fields.error } : undefined,
    attributes: attributes && attributesOf(attributes),
  };
  return { service, pod, signal: 'traces', atMs: endMs, json };
};

/** Makes one pair of spans for each edge of a call graph. */
export const callSpans = (edges: readonly (readonly [Sender, Sender])[], atMs: number): Item[] =>
  edges.flatMap(([caller, callee], index) => {
    const traceId = `${atMs}${index}`.padStart(32, '0');
    const both = { traceId, name: callee.service, startMs: atMs - 1, endMs: atMs };
    const [first, second] = ['1'.repeat(16), '2'.repeat(16)];
    return [
      span(caller, { ...both, spanId: first, parentSpanId: '', kind: SPAN_KIND.client }),
      span(callee, { ...both, spanId: second, parentSpanId: first, kind: SPAN_KIND.server }),
    ];
  });

/** Makes a log record. */
export const line = (
  sender: Sender,
  atMs: number,
  severityText: string,
  text: string,
  more: object = {},
): Item => ({
  ...sender,
  signal: 'logs',
  atMs,
  json: { timeUnixNano: nano(atMs), severityText, body: { stringValue: text }, ...more },
});

/** Makes the event of a flag that was switched. */
export const flagChange = (sender: Sender, atMs: number, flag: string): Item =>
  line(sender, atMs, 'INFO', '', {
    eventName: 'feature_flag.changed',
    attributes: attributesOf({ 'feature_flag.key': flag }),
  });

/** Makes a point of a gauge. */
export const gauge = (
  sender: Sender,
  atMs: number,
  name: string,
  unit: string,
  asDouble: number,
): Item => ({
  ...sender,
  signal: 'metrics',
  atMs,
  json: { name, unit, gauge: { dataPoints: [{ timeUnixNano: nano(atMs), asDouble }] } },
});

const BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** Makes the request metric of a pod, as a delta. */
export const requestMetric = (
  sender: Sender,
  [fromMs, atMs]: readonly [number, number],
  requests: readonly { readonly seconds: number; readonly isFailed: boolean }[],
  failureCode = '500',
): Item => {
  const dataPoints = [false, true].map((isFailed) => {
    const all = requests.filter((each) => each.isFailed === isFailed).map(({ seconds }) => seconds);
    const bucketCounts = [...BOUNDS, 0].map(() => 0);
    for (const seconds of all)
      bucketCounts[BOUNDS.findLastIndex((bound) => bound < seconds) + 1]! += 1;
    return {
      startTimeUnixNano: nano(fromMs),
      timeUnixNano: nano(atMs),
      count: all.length,
      sum: all.reduce((sum, seconds) => sum + seconds, 0),
      explicitBounds: BOUNDS,
      bucketCounts,
      attributes: attributesOf({ 'http.response.status_code': isFailed ? failureCode : '200' }),
    };
  });
  const histogram = { aggregationTemporality: 1, dataPoints };
  const json = { name: 'http.server.request.duration', unit: 's', histogram };
  return { ...sender, signal: 'metrics', atMs, json };
};

const KEYS = {
  traces: ['resourceSpans', 'scopeSpans', 'spans'],
  logs: ['resourceLogs', 'scopeLogs', 'logRecords'],
  metrics: ['resourceMetrics', 'scopeMetrics', 'metrics'],
} as const;

/** Makes the body of an export. */
export const bodyOf = (
  signal: SignalKind,
  items: readonly Item[],
  namespace = 'shop',
): ArrayBuffer => {
  const [resources, scopes, rows] = KEYS[signal];
  const all = [...Map.groupBy(items, ({ pod }) => pod)].map(([pod, own]) => ({
    resource: {
      attributes: attributesOf({
        'service.name': own[0]!.service,
        'k8s.namespace.name': namespace,
        'k8s.pod.name': pod,
      }),
    },
    [scopes]: [{ [rows]: own.map(({ json }) => json) }],
  }));
  return new TextEncoder().encode(JSON.stringify({ [resources]: all })).buffer;
};

/** One engine and its clock. */
export class Stage {
  engine = createEngine({ detectors: DETECTORS });
  readonly #ingest = new Ingest({
    normaliser: new Normaliser(),
    sink: { offer: (batch) => engineSink(this.engine, { wallMs: () => this.nowMs }).offer(batch) },
    limitBytes: 2 ** 26,
  });
  /** By the export in which they go. */
  readonly #waiting = new Map<number, Item[]>();
  readonly #containers = new Set<string>();
  readonly #pods = new Map<string, ContainerFacts>();
  #detectors: readonly string[] = [];
  #longestRoundMs = 0;
  /** What fires, by trigger and workload. */
  readonly firing = new Map<string, string>();
  /** Sees every item that is added. */
  onItem: ((item: Item) => void) | undefined;
  nowMs: number;

  constructor(startMs: number) {
    this.nowMs = Math.floor(startMs / EXPORT_MS) * EXPORT_MS;
  }

  /** Tells of a pod, as the API server would. */
  pod({ service: name, pod }: Sender, facts: Partial<ContainerFacts> = {}): void {
    const namespace = 'shop';
    const workload = { apiVersion: 'apps/v1', kind: 'Deployment', namespace, name, uid: name };
    const container = {
      ref: { pod: { namespace, name: pod, uid: pod }, workload, container: 'main' },
      templateHash: 'first',
      memoryLimitBytes: null,
      restartCount: 0,
      startedAtMs: 1,
      podCreatedAtMs: 1,
      podReady: true,
      lastTermination: null,
      ...facts,
    };
    this.engine.apply([{ kind: 'upsert', podUid: pod, containers: [container] }]);
    this.#pods.set(pod, container);
    this.#containers.add(`${pod}/main`);
    if (this.#detectors.length > 0) this.watch(this.#detectors);
  }

  /** Lets a policy watch all pods by these detectors, with their defaults. */
  watch(detectors: readonly string[]): void {
    this.#detectors = detectors;
    const policy = { policyUid: 'all', policyNamespace: 'shop', policyName: 'all' };
    const containers = [...this.#containers];
    this.engine.bind(
      detectors.map((detector) => ({
        trigger: { ...policy, trigger: detector },
        detector,
        params: {},
        containers,
      })),
    );
  }

  /** Replaces a pod by one of another template. */
  replace(old: Sender, pod: string, templateHash: string, atMs = this.nowMs): void {
    this.pod({ ...old, pod }, { templateHash, podCreatedAtMs: atMs, startedAtMs: atMs });
    this.engine.apply([{ kind: 'delete', podUid: old.pod }]);
    this.#pods.delete(old.pod);
  }

  /** Replaces the engine by one that knows only the pods. */
  restart(): void {
    this.engine = createEngine({ detectors: DETECTORS });
    this.engine.apply(
      [...this.#pods].map(([podUid, facts]) => ({ kind: 'upsert', podUid, containers: [facts] })),
    );
    this.firing.clear();
    this.watch(this.#detectors);
  }

  /** Holds an item until its time has come. */
  add(item: Item): void {
    this.onItem?.(item);
    const dueMs = Math.max(this.nowMs + EXPORT_MS, Math.ceil(item.atMs / EXPORT_MS) * EXPORT_MS);
    const items = this.#waiting.get(dueMs) ?? [];
    items.push(item);
    this.#waiting.set(dueMs, items);
  }

  /** Lets time pass, export by export. */
  async until(endMs: number): Promise<void> {
    while (this.nowMs < endMs) {
      this.nowMs += EXPORT_MS;
      const due = this.#waiting.get(this.nowMs) ?? [];
      this.#waiting.delete(this.nowMs);
      const bodies = [...Map.groupBy(due, (item) => item.signal)].map(([signal, items]) => ({
        signal,
        body: bodyOf(signal, items),
      }));
      const beganMs = cpuMs();
      for (const body of bodies) {
        const job = { ...body, receivedAtMs: this.nowMs, encoding: '' };
        const answer = await this.#ingest.accept({ ...job, contentType: 'json', speaksFor: '*' });
        if (answer.kind !== 'accepted' && answer.kind !== 'partial')
          throw new Error(JSON.stringify(answer));
      }
      this.engine.expire(this.nowMs);
      this.#analyse();
      this.#longestRoundMs = Math.max(this.#longestRoundMs, cpuMs() - beganMs);
    }
  }

  #analyse(): void {
    for (const each of this.engine.tick(this.nowMs)) {
      const key = `${each.detector} ${subjectKey(each)}`;
      if (each.firing) this.firing.set(key, each.summary);
      else this.firing.delete(key);
    }
  }

  /** What the engine knows now, and how long that would take after the dearest export so far. */
  outcome(): Pick<Case, 'situation' | 'delayMs'> {
    const beganMs = cpuMs();
    const situation = situationOf(this.engine.use, this.nowMs);
    return { situation, delayMs: this.#longestRoundMs + cpuMs() - beganMs };
  }

  /** Asks as the loop does. */
  disturbances(): readonly Disturbance[] {
    return this.engine.query({ kind: 'disturbances', nowMs: this.nowMs }).disturbances;
  }
}
