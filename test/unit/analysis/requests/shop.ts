// SPDX-License-Identifier: Apache-2.0
/** Pods that report requests to a real store, and what each of its readers then counts. */

import { readDemand } from '../../../../src/analysis/demand/read-demand.ts';
import { GraphStore } from '../../../../src/analysis/graph/graph-store.ts';
import { Tally } from '../../../../src/analysis/histograms/tally.ts';
import { servedBy } from '../../../../src/analysis/requests/read-ledger.ts';
import type { Slice } from '../../../../src/analysis/requests/traffic/slices.ts';
import { TrafficStore } from '../../../../src/analysis/requests/traffic/traffic-store.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import type { MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import { SMALL } from '../../../fixtures/traces/graph-view.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../fixtures/traces/span-rows.ts';
import { TestEngine } from '../test-engine.ts';

export const STEP_MS = 5_000;
const WINDOW = { resolutionMs: 30_000, windowBuckets: 40 };
const BOUNDS = Float64Array.of(0.005, 0.025, 0.1, 0.25, 1, 2.5, 10);

/** Flags of a span, by where its parent is. */
export const [LOCAL, REMOTE] = [0x101, 0x301];

/** The same spans, changed. */
export const like = (spans: readonly TestSpan[], change: Partial<TestSpan>): TestSpan[] =>
  spans.map((span) => ({ ...span, ...change }));

/** Requests of one series in one export. */
export interface Counted {
  readonly count: number;
  readonly ms?: number;
  readonly route?: string;
  readonly code?: string;
  readonly quantity?: string;
  readonly program?: string;
  readonly method?: string;
  /** One of the program's preforked workers. */
  readonly worker?: number;
  readonly isDelta?: true;
  /** Missing: a minute. */
  readonly overMs?: number;
  readonly skewMs?: number;
}

/** Begins with the pods `a` and `b` of the workload `web`. */
export class Shop {
  readonly store = new TestEngine({ traceLimits: SMALL });
  readonly traces = this.store.use(GraphStore);
  nowMs = NOW_MS;
  readonly #symbols = new TestSymbols();
  readonly #slices = new Set<Slice>();
  #traces = 0;

  constructor(facts: Partial<ContainerFacts> = {}) {
    for (const uid of ['a', 'b']) this.put(uid, facts);
    const windows = new Map([[WINDOW.resolutionMs, WINDOW.windowBuckets]]);
    this.store.windows.select(new Map(['a', 'b'].map((uid) => [`${uid}/app`, windows])));
    this.#read();
  }

  put(uid: string, facts: Partial<ContainerFacts> = {}, name = 'web', namespace = 'shop'): void {
    const workload = { apiVersion: 'apps/v1', kind: 'Deployment', namespace, name, uid: name };
    const container: ContainerFacts = {
      ref: { pod: { namespace, name: uid, uid }, workload, container: 'app' },
      templateHash: 'v1',
      memoryLimitBytes: null,
      restartCount: 0,
      lastTermination: null,
      startedAtMs: 1,
      podCreatedAtMs: 1,
      podReady: true,
      ...facts,
    };
    this.store.apply([{ kind: 'upsert', podUid: uid, containers: [container] }]);
  }

  /** Server spans of new traces that end evenly over the last step. */
  spans(count: number, change: Partial<TestSpan> = {}, skewMs = 0): TestSpan[] {
    const { durationMs = 20 } = change;
    return Array.from({ length: count }, (_, at) => ({
      trace: ++this.#traces,
      id: 1,
      kind: 'server',
      podUid: 'a',
      name: 'GET /items',
      startMs: this.nowMs + skewMs - ((at + 0.5) * STEP_MS) / count - durationMs,
      durationMs,
      ...change,
    }));
  }

  /** Sends each list as a batch. */
  send(...batches: readonly (readonly TestSpan[])[]): void {
    for (const spans of batches) this.traces.apply(spanRows(spans, this.#symbols), this.nowMs);
  }

  export(podUid: string, ...all: readonly Counted[]): MetricPoint[] {
    const metrics = all.map((each): MetricPoint => {
      const { count, ms = 20, route = '/items', code = '200', program = 'web' } = each;
      const { quantity = 'http.server.request.duration', overMs = 60_000, skewMs = 0 } = each;
      const counts = new Float64Array(BOUNDS.length + 1);
      counts[BOUNDS.findLastIndex((bound) => bound < ms / 1_000) + 1] = count;
      const attributes = Object.entries({
        'http.response.status_code': code,
        'http.route': route,
        'http.request.method': each.method ?? '',
      });
      const timeMs = this.nowMs + skewMs;
      return {
        kind: 'distribution',
        fromMs: timeMs - overMs,
        timeMs,
        ...(each.isDelta && { isDelta: true }),
        series: {
          claim: { podUid, serviceName: program },
          scope: 'container',
          quantity,
          instance: '',
          sender: podUid + program + (each.worker ?? ''),
          attributes: attributes.filter(([, value]) => value !== ''),
        },
        distribution: {
          count,
          sum: (count * ms) / 1_000,
          min: null,
          max: null,
          buckets: { kind: 'explicit', bounds: BOUNDS, counts },
        },
      };
    });
    const rest = { gauges: [], items: metrics.length, rejected: 0, rejectionMessage: '' };
    this.store.ingest(
      { signal: 'metrics', receivedAtMs: this.nowMs, metrics, ...rest },
      this.nowMs,
    );
    return metrics;
  }

  /** Lets time pass. `each` runs after every step; `isDue` says that a minute is full. */
  run(seconds: number, each: (isDue: boolean) => void = () => {}): this {
    for (let ms = 0; ms < 1_000 * seconds; ms += STEP_MS) {
      this.nowMs += STEP_MS;
      each(this.nowMs % 60_000 === 0);
      this.store.requests.expire(this.nowMs);
      this.traces.expire(this.nowMs);
      this.#read();
    }
    return this;
  }

  /** All that the detectors got of the requests that began after a time. */
  detected(sinceMs = 0): Tally {
    return Tally.of(
      [...this.#slices].filter(({ fromMs }) => fromMs >= sinceMs).map(({ whole }) => whole),
    );
  }

  /** What invariants get. */
  served(fromMs = NOW_MS, toMs = this.nowMs) {
    return servedBy(
      ['a', 'b'].flatMap((uid) => this.store.requests.find(uid) ?? []),
      { fromMs, toMs },
    );
  }

  /** What autoscaling gets. */
  demand(seconds = 0.5) {
    const about = { key: 'web', namespace: 'shop', podUids: ['a', 'b'], troubled: [] };
    const question = { ...about, goal: { seconds, percentile: 0.95 }, nowMs: this.nowMs };
    const figure = readDemand(this.store.use, question);
    return figure.kind === 'known' ? figure.value : null;
  }

  /** What the leak detector gets, for each bucket of half a minute. */
  load(podUid: string): number[] {
    return [...(this.#view(podUid).containers()[0]?.requests()?.count ?? [])];
  }

  #view(podUid: string) {
    return this.store.view([{ podUid, container: 'app' }], WINDOW);
  }

  #read(): void {
    const { workload } = this.#view('a');
    for (const slice of workload ? this.store.use(TrafficStore).served(workload, this.nowMs) : [])
      this.#slices.add(slice);
    this.demand();
  }
}
