// SPDX-License-Identifier: Apache-2.0
/** One workload that serves seeded requests and tells of them, watched by the real engine on a virtual clock. */

import { createEngine } from '../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../src/analysis/registry.ts';
import type { ContainerFacts } from '../../../src/base/domain/cluster/entity.ts';
import type { OpenFault } from '../../../src/base/domain/diagnosis/open-fault.ts';
import { type Evidence, hasCleared } from '../../../src/base/domain/evidence/evidence.ts';
import type { MetricPoint, MetricSeries } from '../../../src/base/domain/telemetry/metrics.ts';
import type { Batch, LogLevel } from '../../../src/base/domain/telemetry/telemetry.ts';
import { Random } from '../../../src/theory/series/random.ts';
import { NOW_MS, spanRows, type TestSpan, TestSymbols } from '../../fixtures/traces/span-rows.ts';

const STEP_MS = 5_000;
const WORKLOAD = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace: 'shop',
  name: 'web',
  uid: 'web',
};
const BOUNDS = Float64Array.of(
  0.005,
  0.01,
  0.025,
  0.05,
  0.075,
  0.1,
  0.25,
  0.5,
  0.75,
  1,
  2.5,
  5,
  10,
);

/** What a Ready pod does. */
export interface Behaviour {
  readonly perSecond?: number;
  readonly errorShare?: number;
  /** Median of a log-normal duration, its deviation, and what is added to each. */
  readonly ms?: number;
  readonly sigma?: number;
  readonly delayMs?: number;
  /** Statements of each request; `#` stands for a value. */
  readonly queries?: readonly { text?: string; name?: string; ms: number; times?: number }[];
  readonly levels?: Readonly<Record<string, number>>;
  readonly attributes?: Readonly<Record<string, string>>;
  /** What it logs, twice in five seconds. */
  readonly logs?: Partial<Record<LogLevel, string>>;
  /** The kubelet asks once a second, also a pod that is not Ready. */
  readonly probe?: { readonly name: string; readonly fails?: boolean };
  /** Nothing of it arrives. */
  readonly isLost?: boolean;
}

type Script = Behaviour | ((pod: ContainerFacts, seconds: number) => Behaviour);

/** How it is watched, and how it tells. */
export interface Setting {
  readonly params?: object;
  readonly workload?: typeof WORKLOAD;
  readonly startMs?: number;
  readonly seed?: number;
  /** Missing: it sends no histogram. */
  readonly metricsEveryMs?: number;
  /** Of its histograms, in seconds; `null`: they have no buckets. */
  readonly bounds?: Float64Array | null;
  /** Its batches say who was heard, as the receiver's do. */
  readonly notesPresence?: boolean;
  readonly keepsSpan?: (span: TestSpan) => boolean;
}

/** What evidence means to the loop. */
export const stateOf = (evidence: Evidence | null): string => {
  if (evidence === null || evidence.classification === 'unknown') return 'unknown';
  if (evidence.firing) return 'firing';
  return hasCleared(evidence) ? 'fine' : 'suspect';
};

const triggerOf = (trigger: string) => ({
  policyUid: 'p',
  policyNamespace: 'shop',
  policyName: 'p',
  trigger,
});

const seriesOf = (podUid: string, quantity: string, attributes: object = {}): MetricSeries => ({
  claim: { podUid },
  scope: 'pod',
  quantity,
  sender: podUid,
  instance: '',
  attributes: Object.entries(attributes),
});

/** Begins with the pods `a` and `b` of template `v1`, a day old, each with five requests a second. */
export class Watched {
  engine = createEngine({ detectors: DETECTORS });
  readonly pods = new Map<string, ContainerFacts>();
  /** The evidence that was sent during the last run. */
  sent: Evidence[] = [];
  nowMs: number;
  readonly #detectors: readonly string[];
  readonly #setting: Setting;
  readonly #random: Random;
  readonly #symbols = new TestSymbols();
  readonly #unexported = new Map<string, TestSpan[]>();
  #ids = 0;
  #faults: readonly OpenFault[] = [];

  constructor(detectors: string | readonly string[], setting: Setting = {}) {
    this.#detectors = [detectors].flat();
    this.#setting = setting;
    this.#random = new Random(setting.seed ?? 1);
    this.nowMs = setting.startMs ?? NOW_MS;
    const dayAgo = this.nowMs - 86_400_000;
    for (const uid of ['a', 'b']) this.put(uid, { podCreatedAtMs: dayAgo, startedAtMs: dayAgo });
    this.engine.tick(this.nowMs);
  }

  /** The newest of the first detector. */
  get evidence(): Evidence | null {
    const trigger = triggerOf(this.#detectors[0]!);
    return this.engine.query({ kind: 'symptom', trigger, workloadUid: 'web' }).evidence;
  }

  get state(): string {
    return stateOf(this.evidence);
  }

  /** During the last run. */
  get hasFired(): boolean {
    return this.sent.some(({ firing }) => firing);
  }

  /** Replaces the engine by one that knows only the pods and the open Incidents. */
  restart(faults: readonly OpenFault[] = []): this {
    this.engine = createEngine({ detectors: DETECTORS });
    this.#faults = faults;
    this.engine.apply(
      [...this.pods].map(([podUid, facts]) => ({ kind: 'upsert', podUid, containers: [facts] })),
    );
    this.#bind().engine.tick(this.nowMs);
    return this;
  }

  /** Creates or changes a pod. */
  put(uid: string, changes: Partial<ContainerFacts> = {}): this {
    const facts: ContainerFacts = {
      ref: {
        pod: { namespace: 'shop', name: uid, uid },
        workload: this.#setting.workload ?? WORKLOAD,
        container: 'app',
      },
      templateHash: 'v1',
      memoryLimitBytes: null,
      restartCount: 0,
      lastTermination: null,
      startedAtMs: this.nowMs,
      podCreatedAtMs: this.nowMs,
      podReady: true,
      ...this.pods.get(uid),
      ...changes,
    };
    this.pods.set(uid, facts);
    this.engine.apply([{ kind: 'upsert', podUid: uid, containers: [facts] }]);
    return this.#bind();
  }

  remove(...uids: readonly string[]): this {
    for (const uid of uids) this.pods.delete(uid);
    this.engine.apply(uids.map((podUid) => ({ kind: 'delete', podUid })));
    return this.#bind();
  }

  /** Lets a container end, wait for five seconds and run again, some times over. */
  crash(uid: string, times = 1, runSeconds = 5): this {
    for (let time = 0; time < times; time += 1) {
      const lastTermination = { reason: 'Error', finishedAtMs: this.nowMs };
      this.put(uid, { startedAtMs: null, podReady: false, lastTermination }).run(5);
      const restartCount = this.pods.get(uid)!.restartCount + 1;
      this.put(uid, { startedAtMs: this.nowMs, podReady: true, restartCount }).run(runSeconds);
    }
    return this;
  }

  run(seconds: number, script: Script = {}): this {
    this.sent = [];
    for (let ms = 0; ms < 1_000 * seconds; ms += STEP_MS) {
      this.nowMs += STEP_MS;
      for (const [place, pod] of [...this.pods.values()].entries()) {
        const does = typeof script === 'function' ? script(pod, ms / 1_000) : script;
        if (does.isLost === true) continue;
        if (pod.podReady) this.#tell(pod.ref.pod.uid, place, does);
        else if (does.probe)
          this.#tell(pod.ref.pod.uid, place, { perSecond: 0, probe: does.probe });
      }
      this.engine.expire(this.nowMs);
      this.sent.push(...this.engine.tick(this.nowMs));
    }
    return this;
  }

  #bind(): this {
    const containers = [...this.pods.keys()].map((uid) => `${uid}/app`);
    const { params = {} } = this.#setting;
    this.engine.bind(
      this.#detectors.map((detector) => ({
        trigger: triggerOf(detector),
        detector,
        params,
        containers,
      })),
      this.#faults,
    );
    return this;
  }

  #tell(podUid: string, place: number, does: Behaviour): void {
    const { nowMs: timeMs } = this;
    const requests = this.#requests(podUid, does);
    const queries = requests.flatMap((each) => this.#queries(each, does));
    const spans = [...requests, ...queries, ...this.#probes(podUid, does)];
    const levels = Object.entries(does.levels ?? {}).map(
      ([quantity, value]): MetricPoint => ({
        kind: 'level',
        timeMs,
        value,
        series: seriesOf(podUid, quantity, does.attributes),
      }),
    );
    const batch: Batch = {
      signal: 'metrics',
      receivedAtMs: timeMs,
      gauges: [],
      items: spans.length,
      rejected: 0,
      rejectionMessage: '',
      spans: spanRows(spans.filter(this.#setting.keepsSpan ?? (() => true)), this.#symbols),
      lines: Object.entries(does.logs ?? {}).flatMap(([level, text]) =>
        [0, 1].map((row) => ({
          claim: { podUid },
          timeMs,
          level: level as LogLevel,
          ids: null,
          row,
          text: () => text,
        })),
      ),
      metrics: [...levels, ...this.#histograms(podUid, place, spans)],
    };
    const isHeard =
      this.#setting.notesPresence &&
      (batch.metrics?.length || spans.some(this.#setting.keepsSpan ?? (() => true)));
    const presence = [{ claim: { podUid }, signals: ['red'] as const }];
    this.engine.ingest(isHeard ? { ...batch, presence } : batch, timeMs);
  }

  #requests(podUid: string, does: Behaviour): TestSpan[] {
    const { perSecond = 5, errorShare = 0, ms = 20, sigma = 0.5, delayMs = 0 } = does;
    const random = this.#random;
    const pauseMs = (): number => (-1_000 * Math.log(1 - random.uniform())) / perSecond;
    const spans: TestSpan[] = [];
    for (let agoMs = pauseMs(); agoMs < STEP_MS; agoMs += pauseMs()) {
      this.#ids += 1;
      const durationMs = delayMs + ms * Math.exp(sigma * random.normal());
      const status = random.uniform() < errorShare ? 'error' : 'unset';
      const startMs = this.nowMs - agoMs - durationMs;
      spans.push({ trace: this.#ids, id: 1, kind: 'server', podUid, startMs, durationMs, status });
    }
    return spans;
  }

  #probes(podUid: string, { probe }: Behaviour): TestSpan[] {
    if (probe === undefined) return [];
    return [1, 2, 3, 4, 5].map((seconds) => {
      this.#ids += 1;
      return {
        trace: this.#ids,
        id: 1,
        kind: 'server',
        podUid,
        name: probe.name,
        startMs: this.nowMs - 1_000 * seconds,
        durationMs: 1,
        status: probe.fails ? 'error' : 'unset',
      };
    });
  }

  #queries(request: TestSpan, { queries = [] }: Behaviour): TestSpan[] {
    return queries
      .flatMap((query) => Array.from({ length: query.times ?? 1 }, () => query))
      .map(({ text = '', name = 'query', ms }, at) => ({
        ...request,
        id: 2 + at,
        parent: 1,
        kind: 'client',
        peerKind: 'database',
        name,
        durationMs: ms * Math.exp(0.3 * this.#random.normal()),
        statement: text.replace('#', `${request.trace + at}`),
      }));
  }

  /** Pods export at different moments. */
  #histograms(podUid: string, place: number, spans: readonly TestSpan[]): MetricPoint[] {
    const everyMs = this.#setting.metricsEveryMs;
    if (everyMs === undefined) return [];
    const all = [...(this.#unexported.get(podUid) ?? []), ...spans];
    const isDue = (this.nowMs + 4 * place * STEP_MS) % everyMs === 0;
    this.#unexported.set(podUid, isDue ? [] : all);
    if (!isDue) return [];
    const point = (series: MetricSeries, of: readonly TestSpan[]): MetricPoint => {
      const seconds = of.map(({ durationMs = 0 }) => durationMs / 1_000);
      const { bounds = BOUNDS } = this.#setting;
      const counts = new Float64Array((bounds?.length ?? 0) + 1);
      for (const each of seconds)
        counts[(bounds?.findLastIndex((bound) => bound < each) ?? -1) + 1]! += 1;
      const sum = seconds.reduce((total, each) => total + each, 0);
      const buckets = bounds && ({ kind: 'explicit', bounds, counts } as const);
      return {
        kind: 'distribution',
        series,
        fromMs: this.nowMs - everyMs,
        timeMs: this.nowMs,
        distribution: { count: of.length, sum, min: null, max: null, buckets },
      };
    };
    const requests = all.filter(({ kind }) => kind === 'server');
    const names = new Set([undefined, ...requests.map(({ name }) => name)]);
    const served = (code: string, status: string): MetricPoint[] =>
      [...names].map((name) =>
        point(
          seriesOf(podUid, 'http.server.request.duration', {
            'http.response.status_code': code,
            ...(name !== undefined && { 'http.route': name.split(' ').at(-1) }),
          }),
          requests.filter((span) => span.name === name && span.status === status),
        ),
      );
    const sent = point(
      seriesOf(podUid, 'db.client.operation.duration', { 'db.query.summary': 'SELECT orders' }),
      all.filter(({ kind }) => kind === 'client'),
    );
    return [...served('200', 'unset'), ...served('503', 'error'), sent];
  }
}

/** Tells by a histogram alone, as often as SDKs do by default. */
export const BY_METRICS: Setting = { metricsEveryMs: 60_000, keepsSpan: () => false };

/** Histograms that support no percentile. The default buckets of the SDKs are meant for milliseconds. */
export const COARSE: readonly (readonly [string, Setting])[] = [
  ['no buckets', { ...BY_METRICS, bounds: null }],
  ['the default buckets', { ...BY_METRICS, bounds: Float64Array.of(0, 5, 10, 25, 50, 75, 100) }],
];

/** A pod with a volume of which a share is used. */
export const volumeAt = (share: number, attributes: Behaviour['attributes'] = {}): Behaviour => ({
  perSecond: 0,
  attributes: { 'k8s.volume.name': 'data', ...attributes },
  levels: { 'k8s.pod.volume.capacity': 1e9, 'k8s.pod.volume.available': 1e9 * (1 - share) },
});
