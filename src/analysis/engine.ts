// SPDX-License-Identifier: Apache-2.0
/**
 * The analysis engine: telemetry and object deltas in, evidence and answered queries out. It is the
 * whole content of the analysis worker, and runs as well in the caller's thread under a virtual
 * clock: it reads no clock, does no I/O, and every call carries the time.
 *
 * Whoever runs it calls `apply` and `bind` when objects and policies change, `ingest` for each batch, and
 * `step` while a round is due.
 */

import type {
  AnalysisAnswer,
  AnalysisQuery,
  Answers,
  Binding,
  PodsRange,
  QueryKind,
} from '../domain/analysis.ts';
import type { Clock, UnixMs } from '../domain/clock.ts';
import { containerKey, type ObjectDelta, type ServiceDelta } from '../domain/entity.ts';
import type { Evidence, TriggerRef } from '../domain/evidence.ts';
import type { IdentityClaim } from '../domain/identity-claim.ts';
import type { OpenFault } from '../domain/open-fault.ts';
import {
  type Batch,
  CONCURRENCY_ATTRIBUTES,
  type ResourceReading,
  type Sink,
  type SinkAnswer,
} from '../domain/telemetry.ts';
import { learnedAnswers } from './checkpoint/queries.ts';
import { readConcurrencyCoverage } from './concurrency/read-coverage.ts';
import { RecentRequestsReader } from './concurrency/recent-requests.ts';
import type { Detector } from './core/detector.ts';
import { reportToSender } from './core/drop-reason.ts';
import { CoverageBook } from './coverage/coverage-store.ts';
import { SpanLimits } from './coverage/span-limits.ts';
import { withTriggers } from './coverage/watched-coverage.ts';
import { readDemand } from './demand/read-demand.ts';
import { NewestDiagnosis } from './diagnosis/diagnosis.ts';
import { type Situation, situationOf } from './diagnosis/situation.ts';
import {
  DEFAULT_TRACE_LIMITS,
  type TraceCounters,
  TraceKnowledge,
  type TraceLimits,
} from './graph/graph-store.ts';
import { traceMetricsText } from './graph/prometheus-text.ts';
import { readGraph, readRed } from './graph/read-graph.ts';
import { type Asked, measured } from './measures/measured.ts';
import { served } from './measures/served.ts';
import { serviceTotals, workloadTotals } from './measures/totals-by-name.ts';
import type { MetricView } from './metrics/metric-view.ts';
import { PolledIntake } from './polled/intake.ts';
import { peerSamples } from './quorum/peer-samples.ts';
import { Releases } from './releases/releases.ts';
import { WorkloadSeries } from './series/workload-series.ts';
import { FlowKnowledge } from './signals/signal-store.ts';
import { BoundTrigger, type DetectorFailure } from './triggers/bound-trigger.ts';
import { Shards } from './triggers/detector-instances.ts';
import { DueRounds } from './triggers/due-rounds.ts';
import { selectWindows } from './windows/selection.ts';
import {
  DEFAULT_STORE_LIMITS,
  type IngestResult,
  KnowledgeStore,
  type StoreCounters,
  type StoreLimits,
} from './windows/window-store.ts';

/** What an engine is built from. */
export interface EngineOptions {
  /** The registry of detectors. */
  readonly detectors: readonly Detector[];
  /** Limits of the knowledge; {@link DEFAULT_STORE_LIMITS} when missing. */
  readonly limits?: StoreLimits;
  /** Limits of what is kept of spans; {@link DEFAULT_TRACE_LIMITS} when missing. */
  readonly traceLimits?: TraceLimits;
  /** Seed of hashes that senders must not be able to guess. */
  readonly seed?: number;
  /** The receiver refuses senders that do not prove who they are. */
  readonly authenticatesSenders?: boolean;
}

/** Totals of the engine, as plain numbers. */
export interface EngineCounters extends StoreCounters {
  /** Bound triggers. */
  readonly bindings: number;
  /** Rounds run so far. */
  readonly rounds: number;
  /** Evidence rows given so far. */
  readonly evidence: number;
  /** Messages and lag metrics that found no room among the queues of their namespace. */
  readonly queueOverflows: number;
  /** Resources that were ignored because they may be of another cluster. */
  readonly otherCluster: number;
  readonly traces: TraceCounters;
  readonly flows: ReturnType<FlowKnowledge['counters']>;
}

const triggerKey = (trigger: TriggerRef): string =>
  JSON.stringify([trigger.policyUid, trigger.trigger]);

/** Runs bound detectors over the knowledge it holds. */
export class AnalysisEngine {
  readonly #detectors: ReadonlyMap<string, Detector>;
  readonly #store: KnowledgeStore;
  readonly #coverage = new CoverageBook();
  readonly #traces: TraceKnowledge;
  readonly #flows: FlowKnowledge;
  readonly #polled: PolledIntake;
  readonly #spanLimits = new SpanLimits();
  readonly #series: WorkloadSeries;
  readonly #recent: RecentRequestsReader;
  readonly #releases = new Releases();
  readonly #diagnosis = new NewestDiagnosis();
  #triggers = new Map<string, BoundTrigger>();
  readonly #shards = new Shards<BoundTrigger>();
  readonly #due = new DueRounds();
  readonly #learned: Answers<'save' | 'restore'>;
  #evidence = 0;

  constructor(options: EngineOptions) {
    this.#detectors = new Map(options.detectors.map((detector) => [detector.id, detector]));
    this.#store = new KnowledgeStore(options.limits ?? DEFAULT_STORE_LIMITS, options);
    this.#series = new WorkloadSeries(this.#store);
    this.#recent = new RecentRequestsReader(this.#store);
    this.#flows = new FlowKnowledge({
      pods: this.#store,
      logs: this.#store.logs,
      seed: options.seed ?? 0,
      requests: this.#store.requests,
      rolloutOf: (uid) => this.#store.workloads.rolloutOf(uid),
      workloadOfPeer: (peer) => this.#traces.workloadOfPeer(peer),
      nodeOfPeer: (peer) => this.#traces.nodeOfPeer(peer),
    });
    this.#traces = new TraceKnowledge({
      onSpan: (spans, row, peer) => {
        this.#flows.takeSpan(spans, row, peer);
        this.#store.queues.takeSpan(spans, row);
        this.#store.concurrency.takeSpan(spans, row, peer);
      },
      limits: options.traceLimits ?? DEFAULT_TRACE_LIMITS,
      seed: options.seed ?? 0,
      podUid: (claim) => this.#store.podUid(claim),
      requests: this.#store.requests,
      callListener: this.#store.concurrency,
      readerOf: (podUid, nowMs) => this.#store.workloads.readerOf(podUid, nowMs),
    });
    this.#polled = new PolledIntake(this.#store, this.#traces, this.#flows);
    this.#learned = learnedAnswers({
      store: this.#store,
      flows: this.#flows,
      shards: this.#shards,
    });
  }

  /** Takes a batch in; every row is accepted or counted as dropped for one reason. */
  ingest(offered: Batch, nowMs: UnixMs): IngestResult {
    const batch = this.#polled.admit(this.#store.clusters.admit(offered, nowMs), nowMs);
    this.#coverage.listen(nowMs);
    for (const { claim, signals } of batch.presence ?? []) {
      const podUid = this.#store.podUid(claim);
      if (podUid === null) continue;
      for (const signal of signals) this.#coverage.note(podUid, signal, nowMs, !!claim.polled);
    }
    const result = this.#store.ingest(batch, nowMs);
    this.#store.queues.ingest(batch, nowMs);
    this.#flows.ingest(batch, nowMs);
    // Last, and unable to fail: nothing may refuse a batch whose spans were counted.
    if (batch.spans === undefined) return result;
    this.#store.concurrency.begin(batch.spans, nowMs, (peer) => this.#traces.workloadOfPeer(peer));
    this.#traces.apply(batch.spans, nowMs);
    return result;
  }

  /** Takes in what metrics.k8s.io says of the containers whose memory nobody sends. */
  observe(readings: readonly ResourceReading[], nowMs: UnixMs): void {
    for (const reading of readings) this.#store.observe(reading, nowMs);
  }

  /** Decides what has waited long enough; to be called about once a second, also when nothing comes. */
  expire(nowMs: UnixMs): void {
    this.#traces.expire(nowMs);
    this.#store.requests.expire(nowMs);
    this.#store.workloads.expire(nowMs);
    this.#store.queues.expire(nowMs);
    this.#store.concurrency.expire(nowMs);
    this.#store.waits.expire(nowMs);
    this.#store.contested.expire(nowMs);
    this.#store.replicas.expire(nowMs);
    this.#recent.expire(nowMs);
    this.#flows.expire(nowMs);
    this.#spanLimits.note(this.#traces.early, this.#flows.counters().followedShare, nowMs);
    this.#series.sample(nowMs);
  }

  /** When this changes, so may {@link wantedAttributes}. */
  get isAskedForRequests(): boolean {
    return this.#recent.isAsked;
  }

  /** Attributes of spans that the bound detectors or a query read besides those that everybody gets. */
  wantedAttributes(): readonly string[] {
    const names = [...this.#triggers.values()].flatMap((trigger) => trigger.wantedAttributes);
    if (this.#recent.isAsked) names.push(...CONCURRENCY_ATTRIBUTES);
    return [...new Set(names)].sort();
  }

  /** Applies changes of pods and Services; evidence about a container's former life goes with that life. */
  apply(deltas: readonly ObjectDelta[], services: readonly ServiceDelta[] = []): void {
    this.#coverage.apply(deltas);
    this.#traces.applyObjects(deltas, services);
    for (const key of this.#store.applyObjects(deltas)) {
      for (const trigger of this.#triggers.values()) trigger.forget(key);
    }
  }

  /**
   * Replaces all bindings. One that stays the same but for its containers keeps its state. A binding
   * that cannot be bound is a {@link failures} row, never an exception.
   */
  bind(bindings: readonly Binding[], faults: readonly OpenFault[] = []): void {
    this.#shards.recall(faults);
    const triggers = new Map<string, BoundTrigger>();
    for (const binding of bindings) {
      const key = triggerKey(binding.trigger);
      const present = this.#triggers.get(key);
      if (present?.isSameAs(binding)) {
        present.reselect(binding);
        triggers.set(key, present);
      } else {
        triggers.set(
          key,
          new BoundTrigger(binding, this.#detectors.get(binding.detector), this.#shards),
        );
      }
    }
    for (const [key, trigger] of this.#triggers)
      if (triggers.get(key) !== trigger) trigger.unbind();
    this.#triggers = triggers;
    this.#due.bind([...triggers.values()]);
    this.#store.select(selectWindows(triggers.values()));
    this.#series.select(
      bindings
        .filter(({ detector }) => this.#detectors.get(detector)?.needs.includes('traces'))
        .map(({ containers }) => containers),
    );
  }

  /** What metrics and counts of logs say of all entities. */
  get metrics(): MetricView {
    return this.#store.metrics;
  }

  /** True when a claim names a container that the API server has, and its sender may speak for. */
  isContainer(claim: IdentityClaim): boolean {
    return this.#store.isContainer(claim);
  }

  /** Time in ms until {@link step} will run a detector; 0: it would now. */
  dueInMs(nowMs: UnixMs): number {
    return this.#due.dueInMs(nowMs);
  }

  /**
   * Looks at one workload, for the trigger whose round should end first: one that looks every two seconds does
   * not wait for hundreds that have ten, and none waits for ever. Every other step goes to the namespace that has
   * waited longest instead, so that one with more work than there is time for cannot make all others as late.
   * @returns the evidence of that trigger, when this ends its round
   */
  step(nowMs: UnixMs): readonly Evidence[] {
    const round = this.#due.next(nowMs);
    if (round === undefined) return [];
    round.steps ??= round.trigger.round(this.#store, nowMs);
    const step = round.steps.next();
    if (!step.done) return [];
    this.#due.end(round, nowMs);
    this.#evidence += step.value.length;
    this.#series.note(step.value, nowMs);
    return step.value;
  }

  /**
   * Runs every {@link step} that is due at one time. The generator pauses after each: batches, deltas and
   * bindings may be handed in before it goes on.
   * @returns the evidence; that of a trigger unbound during its round is left out
   */
  *analyse(nowMs: UnixMs): Generator<void, readonly Evidence[]> {
    const found: Evidence[] = [];
    while (this.dueInMs(nowMs) === 0) {
      found.push(...this.step(nowMs));
      yield;
    }
    return found;
  }

  /** Runs {@link analyse} to its end. */
  tick(nowMs: UnixMs): readonly Evidence[] {
    const round = this.analyse(nowMs);
    for (;;) {
      const step = round.next();
      if (step.done) return step.value;
    }
  }

  /** Answers a query; what is not known is `null` or left out, never invented. */
  query<Kind extends QueryKind>(query: AnalysisQuery<Kind>): AnalysisAnswer<Kind> {
    return this.#answers[query.kind](query);
  }

  /** All that a diagnosis is made of. */
  situation(nowMs: UnixMs): Situation {
    return situationOf({ flows: this.#flows, store: this.#store }, this.#firing(), nowMs);
  }

  #firing(): readonly Evidence[] {
    return [...this.#triggers.values()].flatMap((trigger) => trigger.firing());
  }

  readonly #answers: Answers = {
    disturbances: ({ kind, nowMs }) => ({
      kind,
      disturbances: this.#diagnosis.at(nowMs, this.#firing(), () => this.situation(nowMs)),
    }),
    edited: ({ kind, workload, edits }) => {
      this.#flows.edits.add(workload.uid, edits);
      this.#diagnosis.forget();
      return { kind };
    },
    save: (query) => this.#learned.save(query),
    restore: (query) => this.#learned.restore(query),
    alerts: (query) => this.#polled.answers.alerts(query),
    history: (query) => this.#polled.answers.history(query),
    'wanted-history': (query) => this.#polled.answers['wanted-history'](query),
    reverted: ({ kind, reverts }) => {
      this.#store.contested.add(reverts);
      return { kind };
    },
    livelocks: ({ kind, namespace }) => ({
      kind,
      livelocks: [...this.#triggers.values()].flatMap((each) => each.livelocksIn(namespace)),
    }),
    interpolate: ({ kind, podUid, container, quantity, timesMs }) => {
      const series = this.#store.gauge(podUid, container, quantity);
      return { kind, values: timesMs.map((timeMs) => series?.at(timeMs) ?? null) };
    },
    evidence: ({ kind, trigger, podUid, container }) => {
      const bound = this.#triggers.get(triggerKey(trigger));
      return { kind, evidence: bound?.newest(containerKey(podUid, container)) ?? null };
    },
    symptom: ({ kind, trigger, workloadUid }) => ({
      kind,
      evidence: this.#triggers.get(triggerKey(trigger))?.newest(workloadUid) ?? null,
    }),
    samples: ({ kind, podUid, container, sinceMs }) => {
      const quantities = [];
      for (const [quantity, series] of this.#store.gauges(podUid, container)) {
        const since = series.since(sinceMs);
        if (since !== null) quantities.push({ quantity, ...since });
      }
      return { kind, quantities };
    },
    coverage: ({ kind, nowMs }) => ({
      kind,
      workloads: this.#coverage.workloads(nowMs, this.#traces.backends()),
      spanLimit: this.#spanLimits.exceeded(nowMs),
      otherClusters: this.#store.clusters.found(nowMs),
    }),
    'watched-coverage': ({ kind, nowMs }) => {
      const rows = this.#coverage.workloads(nowMs, this.#traces.backends());
      return { kind, workloads: withTriggers(rows, [...this.#triggers.values()]) };
    },
    'concurrency-coverage': ({ kind, nowMs }) => {
      const detectorsOf = (uid: string): readonly string[] => [
        ...new Set(
          [...this.#triggers.values()].flatMap((each) => each.newest(uid)?.detector ?? []),
        ),
      ];
      return { kind, workloads: readConcurrencyCoverage(this.#store, detectorsOf, nowMs) };
    },
    red: (query) => {
      const { value, omitted } = readRed(this.#traces, query, query.service ?? undefined);
      return {
        kind: query.kind,
        rows: value,
        omitted,
        ...serviceTotals(this.#store, this.#traces, query),
        workloads: workloadTotals(this.#store, this.#traces, query),
      };
    },
    served: (query) => ({
      kind: query.kind,
      ...served(query, this.#asked(query), {
        store: this.#store,
        traces: this.#traces,
        coverage: this.#coverage,
      }),
    }),
    'request-minutes': ({ kind, workloadUid, podUids, nowMs }) => ({
      kind,
      minutes: this.#coverage.isHeard(podUids, nowMs)
        ? this.#store.requests.minutes(workloadUid, nowMs)
        : null,
    }),
    measured: (query) => ({
      kind: query.kind,
      ...measured(query, this.#asked(query), this.#store.metrics, this.#coverage),
    }),
    demand: (query) => ({ kind: query.kind, figure: readDemand(this.#store, this.#traces, query) }),
    peers: ({ kind, podUids, nowMs }) => ({
      kind,
      samples: peerSamples(this.#store.metrics, this.#store.speakers(podUids, nowMs), nowMs),
    }),
    'peer-calls': ({ kind, members, nowMs }) => ({
      kind,
      calls: this.#traces.peerCalls.among(members, nowMs),
    }),
    graph: (query) => {
      const { value, omitted } = readGraph(this.#traces, query);
      return { kind: query.kind, graph: value, omitted };
    },
    'service-workloads': ({ kind, nowMs }) => ({
      kind,
      workloads: this.#coverage.workloads(nowMs).flatMap(({ workload }) => {
        const pods = this.#store.podsOf(workload);
        const [service] = pods.flatMap((uid) => this.#traces.serviceOfPod(uid) ?? []);
        return service === undefined ? [] : [{ service, workload }];
      }),
    }),
    releases: (query) => this.#releases.compare(this.#store, query),
    series: (query) => ({ kind: query.kind, series: this.#series.read(query, query.nowMs) }),
    requests: ({ kind, workload, nowMs }) => ({ kind, recent: this.#recent.read(workload, nowMs) }),
    'trace-metrics': ({ kind, limit }) => ({ kind, text: traceMetricsText(this.#traces, limit) }),
  };

  /** The pods that a question is about; and without the one that is left out, `null`: none is. */
  #asked({ podUids, workload, besides, untilMs }: PodsRange): Asked {
    const all = workload === undefined ? podUids : this.#store.podsOf(workload);
    const speakers = this.#store.speakers(all, untilMs);
    const rest = speakers.filter(({ podUid }) => podUid !== besides);
    return { speakers, rest: rest.length === speakers.length ? null : rest };
  }

  /** Returns one row for each trigger that has failed. */
  failures(): readonly DetectorFailure[] {
    return [...this.#triggers.values()]
      .map((trigger) => trigger.failure())
      .filter((failure) => failure !== null);
  }

  /** Rows that entered a window or a series, and spans that were counted, so far. */
  get accepted(): number {
    return this.#store.accepted + this.#traces.accepted;
  }

  /** Returns the running totals. */
  counters(): EngineCounters {
    return {
      ...this.#store.counters(),
      bindings: this.#triggers.size,
      rounds: this.#due.begun,
      evidence: this.#evidence,
      queueOverflows: this.#store.queues.dropped,
      otherCluster: this.#store.clusters.ignored,
      traces: this.#traces.counters(),
      flows: this.#flows.counters(),
    };
  }
}

/** Builds an engine. */
export const createEngine = (options: EngineOptions): AnalysisEngine => new AnalysisEngine(options);

/** Feeds an engine: the sender hears of the rows it can do something about. */
export const engineSink = (engine: AnalysisEngine, clock: Pick<Clock, 'wallMs'>): Sink => ({
  offer: (batch): Promise<SinkAnswer> => {
    const { dropped } = engine.ingest(batch, clock.wallMs());
    const { rejected, message } = reportToSender(dropped);
    if (rejected === 0) return Promise.resolve({ kind: 'accepted' });
    return Promise.resolve({ kind: 'partial', rejected, message });
  },
});
