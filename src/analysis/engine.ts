// SPDX-License-Identifier: Apache-2.0
/**
 * The analysis engine: telemetry and changes of objects in, evidence and answers to queries out. It only passes each
 * event to the modules of `registry.ts`. It reads no clock and does no I/O, so it runs as well on a virtual clock as in
 * the analysis worker.
 */

import type { ObjectDelta, ServiceDelta } from '../base/domain/cluster/entity.ts';
import type { OpenFault } from '../base/domain/diagnosis/open-fault.ts';
import type { Evidence } from '../base/domain/evidence/evidence.ts';
import type {
  AnalysisAnswer,
  AnalysisQuery,
  Answers,
  Binding,
  QueryKind,
} from '../base/domain/messages/analysis.ts';
import type { Clock, UnixMs } from '../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../base/domain/telemetry/identity-claim.ts';
import type {
  Batch,
  ResourceReading,
  Sink,
  SinkAnswer,
} from '../base/domain/telemetry/telemetry.ts';
import { ClusterFilter } from './clusters/cluster-filter.ts';
import { checkpointQueries } from './core/checkpoint.ts';
import type { Detector } from './core/detector.ts';
import { type DropCounts, reportToSender } from './core/drop-reason.ts';
import { ExceededShares } from './core/exceeded-shares.ts';
import type { Hooks } from './core/module.ts';
import { PodDirectory } from './core/pod-directory.ts';
import { Stores } from './core/stores.ts';
import { GraphStore, type SpanHooks, type TraceLimits } from './graph/graph-store.ts';
import { type MetricLimits, MetricStore } from './metrics/metric-store.ts';
import type { SourceOptions } from './proxies/module.ts';
import { QueueStore } from './queues/queue-store.ts';
import { MODULES } from './registry.ts';
import { type SignalOptions, SignalStore } from './signals/signal-store.ts';
import type { DetectorFailure } from './triggers/bound-trigger.ts';
import { Triggers } from './triggers/triggers.ts';
import { type StoreLimits, WindowStore } from './windows/window-store.ts';

export interface EngineOptions extends SourceOptions, SignalOptions {
  /** The detectors that triggers may name. */
  readonly detectors: readonly Detector[];
  readonly limits?: StoreLimits;
  readonly metricLimits?: MetricLimits;
  readonly traceLimits?: TraceLimits;
  /** Seed of hashes that senders must not be able to guess. */
  readonly seed?: number;
}

export interface IngestResult {
  /** Samples that entered a window. */
  readonly accepted: number;
  readonly dropped: DropCounts;
}

export type EngineCounters = ReturnType<AnalysisEngine['counters']>;

export class AnalysisEngine {
  readonly #stores = new Stores();
  readonly use = this.#stores.use;
  readonly #modules: readonly Hooks[];
  readonly #spanHooks: SpanHooks;
  readonly #answers: Answers;
  readonly #triggers: Triggers;
  /** Items that were stored, at least in part, in a window or a series. */
  #kept = 0;

  constructor(options: EngineOptions) {
    const pods = new PodDirectory();
    this.#stores.add([pods, new ExceededShares(pods)]);
    this.#modules = MODULES.map((module) => {
      const hooks = module.start?.(this.use, options) ?? {};
      this.#stores.add(hooks.stores ?? []);
      return hooks;
    });
    const readers = this.#modules.filter(({ senders, span }) => senders ?? span);
    let spanHooks: NonNullable<Hooks['span']>[] = [];
    this.#spanHooks = {
      senders: (senders, nowMs, batch) => {
        spanHooks = [];
        for (const each of readers) {
          each.senders?.(senders, nowMs);
          if (each.span && each.wantsSpans?.(batch) !== false) spanHooks.push(each.span);
        }
      },
      span: (span) => {
        for (const hook of spanHooks) hook(span);
      },
    };
    this.#answers = Object.assign(
      checkpointQueries(this.#modules.flatMap(({ saved }) => saved ?? [])),
      ...this.#modules.map(({ queries }) => queries),
    );
    this.#triggers = this.use(Triggers);
  }

  ingest(offered: Batch, nowMs: UnixMs): IngestResult {
    const batch = this.#modules.reduce((left, each) => each.admit?.(left, nowMs) ?? left, offered);
    const [windows, metrics] = [this.use(WindowStore), this.use(MetricStore)];
    const [samples, points] = [windows.accepted, metrics.accepted];
    const dropped: DropCounts = {};
    for (const each of this.#modules) each.batch?.(batch, nowMs, dropped);
    const accepted = windows.accepted - samples;
    // A point that is kept as a sample of a window and in a series is one item.
    this.#kept += Math.min(batch.items, Math.max(accepted, metrics.accepted - points));
    // Last, and unable to fail: nothing may refuse a batch whose spans were counted.
    if (batch.spans !== undefined)
      this.use(GraphStore).apply(batch.spans, nowMs, this.#spanHooks, batch.relayed);
    return { accepted, dropped };
  }

  /** Takes readings from metrics.k8s.io. They count only for containers without memory telemetry. */
  observe(readings: readonly ResourceReading[], nowMs: UnixMs): void {
    for (const reading of readings) this.use(WindowStore).observe(reading, nowMs);
  }

  /** To be called about once a second, also when no telemetry arrives. */
  expire(nowMs: UnixMs): void {
    for (const source of this.#modules)
      for (const batch of source.derived?.(nowMs) ?? [])
        for (const each of this.#modules) each.batch?.(batch, nowMs, {});
    for (const each of this.#modules) each.expire?.(nowMs);
  }

  apply(deltas: readonly ObjectDelta[], services: readonly ServiceDelta[] = []): void {
    const changes = deltas.map((delta) => this.use(PodDirectory).apply(delta));
    for (const each of this.#modules) each.objects?.(changes, services);
  }

  /** Replaces all triggers. One that cannot be bound appears in {@link failures}, and throws nothing. */
  bind(bindings: readonly Binding[], faults: readonly OpenFault[] = []): void {
    this.#triggers.bind(bindings, faults);
    for (const each of this.#modules) each.bind?.(bindings);
  }

  /** The optional span attributes that must be decoded. They can change with each `bind`, `query` and `expire`. */
  wantedAttributes(): readonly string[] {
    return [...new Set(this.#modules.flatMap((each) => each.wantedAttributes?.() ?? []))].sort();
  }

  /** Whether a claim names a container that the API server has, and that its sender may report on. */
  isContainer(claim: IdentityClaim): boolean {
    return this.use(PodDirectory).identify(claim).kind === 'container';
  }

  /** Time until {@link step} will run a detector; 0: it would now. */
  dueInMs(nowMs: UnixMs): number {
    return this.#triggers.dueInMs(nowMs);
  }

  /** Runs one detector on one workload. @returns the evidence of a trigger, when this ends its round */
  step(nowMs: UnixMs): readonly Evidence[] {
    const evidence = this.#triggers.step(nowMs);
    if (evidence.length > 0) for (const each of this.#modules) each.evidence?.(evidence, nowMs);
    return evidence;
  }

  /** Runs every {@link step} that is due. */
  tick(nowMs: UnixMs): readonly Evidence[] {
    const found: Evidence[] = [];
    while (this.dueInMs(nowMs) === 0) found.push(...this.step(nowMs));
    return found;
  }

  /** Unknown values are `null` or left out of the answer, never invented. */
  query<Kind extends QueryKind>(query: AnalysisQuery<Kind>): AnalysisAnswer<Kind> {
    return this.#answers[query.kind](query);
  }

  failures(): readonly DetectorFailure[] {
    return this.#triggers.all().flatMap((trigger) => trigger.failure() ?? []);
  }

  /** Running total of stored items and counted spans. */
  get accepted(): number {
    return this.#kept + this.use(GraphStore).accepted;
  }

  /** Running totals, for the operator's own metrics. */
  counters() {
    const { use } = this;
    const { accepted, dropped, ...held } = use(WindowStore).counters();
    return {
      accepted,
      dropped,
      pods: use(PodDirectory).size,
      ...held,
      metrics: use(MetricStore).counters(),
      ...this.#triggers.counters(),
      queueOverflows: use(QueueStore).dropped,
      otherCluster: use(ClusterFilter).ignored,
      traces: use(GraphStore).counters(),
      flows: use(SignalStore).counters(),
    };
  }
}

export const createEngine = (options: EngineOptions): AnalysisEngine => new AnalysisEngine(options);

/** Feeds an engine, and reports to the sender the drops that it can fix. */
export const engineSink = (engine: AnalysisEngine, clock: Pick<Clock, 'wallMs'>): Sink => ({
  offer: (batch): Promise<SinkAnswer> => {
    const { dropped } = engine.ingest(batch, clock.wallMs());
    const { rejected, message } = reportToSender(dropped);
    if (rejected === 0) return Promise.resolve({ kind: 'accepted' });
    return Promise.resolve({ kind: 'partial', rejected, message });
  },
});
