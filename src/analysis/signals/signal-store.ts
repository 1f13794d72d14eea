// SPDX-License-Identifier: Apache-2.0
/**
 * Turns whole traces, log lines and a few metrics into observations of signals, which learn baselines and detect
 * shifts, and of the levels of metrics. It needs no policy.
 */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import { CALL_METRIC, type MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import { logQuote } from '../../base/domain/telemetry/quotation.ts';
import type { GraphNode } from '../../base/domain/telemetry/service-graph.ts';
import { type Batch, type LogLine, SPAN_TRAIT } from '../../base/domain/telemetry/telemetry.ts';
import type { Visit } from '../../theory/flow/path.ts';
import { SLOT_MS } from '../../theory/inference/shift.ts';
import { idsOfLine, isRequest, type Sender, type Span } from '../core/span.ts';
import { withoutTexts } from '../core/statement-fingerprint.ts';
import { throttle } from '../core/throttle.ts';
import { type MeasuredRequests, REQUEST_METRICS } from '../requests/definition.ts';
import type { RequestLedger } from '../requests/ledger.ts';
import type { CountedStep } from '../requests/read-ledger.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import type { Rollout } from '../workloads/templates.ts';
import { Changes } from './changes.ts';
import type { TraceSpan } from './held-spans.ts';
import { Levels } from './levels.ts';
import { LogOrder } from './logs/log-order.ts';
import type { LogPatterns } from './logs/log-patterns.ts';
import { classifyRun } from './logs/log-patterns.ts';
import { placeOf } from './logs/template.ts';
import {
  type CountedCalls,
  GAUGES,
  observeCountedCalls,
  observeLevels,
  observeRequests,
  observeResource,
  WATCHED,
} from './observe-metric.ts';
import { observeVisit } from './observe-visit.ts';
import { OpenTraces, type Trace, traceWordsOf } from './open-traces.ts';
import { Resumption } from './resumption.ts';
import { withTrueShares } from './sampled-failures.ts';
import type { Sampler } from './samplers.ts';
import { type KnownService, type Origin, type Pods, Services } from './services.ts';
import { type Release, type ShiftedSignal, Signals } from './signals.ts';
import { tenantVisitsOf } from './tenant-visits.ts';
import type { VisitContext } from './visit-context.ts';

/** Indexed by span kind. */
const ROLES = ['works', 'works', 'takes', 'calls', 'sends', 'takes'] as const;
const MAX_NAME = 96;
const START_MS = 30_000;
/** Ids in span names, which would make every request an operation of its own. */
const ID = /\b(?:[0-9a-f-]{16,}|\d+)\b/gi;
/** Warnings and errors of one service that are read between two sweeps; beyond that, a shrinking sample is read. */
const LINES_OF_SLOT = 100;
const SWEEP_MS = 2 * SLOT_MS;

/** Masking a name is slow, so this many results are kept. */
const KEPT_NAMES = 1_024;
/** Faster statements are never shown, so they are not read. */
const SLOW_STATEMENT_NS = 20e6;
/** How long the pods of a rollout are compared with how they started. */
const ROLLOUT_MS = 900_000;

/**
 * Visits are observed in batches, grouped by operation, so that an operation's signals stay in the CPU cache. Larger
 * batches would outlive the heap's young generation.
 */
const VISITS_AT_ONCE = 256;
const NO_LINES: VisitContext['lines'] = new Map();

/** V8 keeps a whole string for a slice of it, and thousands of these wait in the buffer. Joining makes a copy. */
const copyOf = (text: string): string => ` ${text}`.slice(1);

/** A span's error message, or its statement if that was slow. */
const detailOf = (span: Span): string | undefined => {
  if (span.isFailed) return copyOf(span.errorText()) || undefined;
  const isSlow = span.isDatabaseCall && span.durationNs >= SLOW_STATEMENT_NS;
  return isSlow && span.hasStatement ? copyOf(span.fingerprint) : undefined;
};

type ReleasedOrigin = Origin & { readonly release: Release | undefined };

export interface SignalOptions {
  readonly seed?: number;
  /** Spans and log lines that may wait for the rest of their trace. */
  readonly maxHeldSpans?: number | undefined;
}

export interface SignalStoreOptions extends SignalOptions {
  readonly pods: Pods;
  readonly logs: LogPatterns;
  readonly requests: Pick<RequestLedger, 'kindOfPoint' | 'counts'>;
  readonly seed: number;
  readonly rolloutOf: (workloadUid: string) => Rollout | null;
  /** The workload behind the address of a peer; `null`: none. */
  readonly workloadOfPeer: (peer: number) => WorkloadRef | null;
  /** The graph node of a peer id; `null`: none. */
  readonly nodeOfPeer: (peer: number) => GraphNode | null;
}

export class SignalStore {
  readonly parties: Services;
  readonly signals = new Signals();
  readonly levels = new Levels();
  readonly logOrder = new LogOrder();
  readonly logs: LogPatterns;
  readonly changes = new Changes();
  readonly resumption = new Resumption();
  /** The newest observed step of each service's requests. */
  readonly loads = new WeakMap<KnownService, Pick<CountedStep, 'basis' | 'fromMs'>>();
  readonly #options: SignalStoreOptions;
  readonly #open: OpenTraces;
  /** For each sender of the current batch. */
  #samplers: readonly Sampler[] = [];
  /** Cached for the current batch. */
  #origins = new Map<IdentityClaim, ReleasedOrigin | null>();
  /** Masked names by span name, of database calls and of other spans. */
  readonly #names = { database: new Map<string, string>(), other: new Map<string, string>() };
  #visits: (VisitContext & { readonly visit: Visit<TraceSpan> })[] = [];
  /** Warnings and errors since the last sweep. */
  readonly #lines = new Map<KnownService, number>();
  /** The names of the tenants that call, or are called. */
  readonly #withCalls = new Set<string>();
  #nowMs: UnixMs = 0;
  #firstBatchMs: UnixMs | undefined;
  readonly #isSweepDue = throttle(SWEEP_MS);

  constructor(options: SignalStoreOptions) {
    this.#options = options;
    this.logs = options.logs;
    this.parties = new Services(options.pods);
    this.#open = new OpenTraces(options.seed, options.maxHeldSpans);
  }

  /** The lowest share of traces that is analyzed in a namespace, and how often each limit was reached. */
  counters() {
    const { parties, signals, logs } = this;
    const overflow = {
      parties: parties.overflows,
      signals: signals.overflows,
      templates: logs.overflows,
    };
    return { followedShare: this.#open.samplers.share, overflow };
  }

  /** The names of the tenants of which only some traces are analyzed. */
  sampled(): readonly string[] {
    return this.#open.samplers.sampled();
  }

  /**
   * False while nothing shows who calls whom in a service's namespace. Metrics then only rank suspects: a victim's look
   * like the cause's.
   */
  hasCalls({ tenant }: KnownService): boolean {
    return this.#withCalls.has(tenant.name);
  }

  /** All signals that have shifted, however weak the evidence. */
  shifted(nowMs: UnixMs): readonly ShiftedSignal[] {
    const { signals, levels } = this;
    return withTrueShares(signals.shifted(nowMs), signals.traffic(), levels);
  }

  /** Begins a batch, and ingests everything but its spans. */
  ingest(batch: Batch, nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.#firstBatchMs ??= nowMs;
    // Clearing a long-lived map would allocate in the old generation.
    this.#origins = new Map();
    for (const change of batch.changes ?? []) {
      const { claim, timeMs } = change;
      const service = this.#originOf(claim)?.service;
      if (service !== undefined) this.changes.noteEvent(service, change, Math.min(timeMs, nowMs));
    }
    for (const line of batch.lines ?? []) this.#takeLine(line);
    for (const point of batch.metrics ?? []) this.#takePoint(point);
  }

  /** To be called before the spans of a batch. */
  beginSpans(senders: readonly Sender[], nowMs: UnixMs): void {
    this.#samplers = senders.map(({ tenant }) => this.#open.samplers.of(tenant.name, nowMs));
    for (const { tenant } of senders) this.resumption.noteTraces(tenant, nowMs);
  }

  /** Ingests a new (not duplicate) span of the current batch. */
  takeSpan(span: Span): void {
    const sampler = this.#samplers[span.sender.index];
    const trace = sampler && this.#open.admit(span, sampler, this.#nowMs);
    if (!trace) return;
    const origin = this.#originOf(span.sender.claim, span.sender.podUid);
    if (origin === null) return;
    this.#withCalls.add(origin.service.tenant.name);
    origin.service.isTraced = true;
    origin.service.aliveMs = this.#nowMs;
    const role = ROLES[span.kind] ?? 'works';
    if (role === 'calls') origin.service.tracesCalls = true;
    this.#open.add(trace, {
      id: span.id,
      parentId: span.parentId,
      place: origin.service,
      podUid: origin.podUid,
      release: origin.release,
      // Like a probe, it says nothing about its server. As a common caller, a proxy would join unrelated faults.
      kind: span.relayed ? 'probe' : span.requestKind,
      role,
      name: this.#nameOf(span),
      startMs: span.startMs,
      durationMs: span.durationNs / 1e6,
      isFailed: span.isFailed,
      isAbandoned: span.has(SPAN_TRAIT.abandoned),
      detail: detailOf(span),
      rejection: span.has(SPAN_TRAIT.rejected) ? copyOf(span.errorText()) : undefined,
      peer: span.peerId,
    });
  }

  /** Ingests the calls of an untraced workload, as a proxy counts them. */
  takeCalls(from: WorkloadRef, to: WorkloadRef, calls: CountedCalls, nowMs: UnixMs): void {
    const [caller, callee] = [from, to].map((each) => this.parties.openWorkload(each, nowMs));
    const operation = caller && this.signals.operation(caller, CALL_METRIC, nowMs);
    if (!operation || !callee) return;
    this.#withCalls.add(from.namespace).add(to.namespace);
    observeCountedCalls(calls, callee, operation);
  }

  /** Observes complete traces and removes idle state. Call it about once a second. */
  expire(nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.#open.close(nowMs, (trace, spans) => this.#observe(trace, spans));
    this.#observeVisits();
    if (!this.#isSweepDue(nowMs)) return;
    this.#lines.clear();
    for (const each of [this.parties, this.signals, this.logs, this.logOrder]) each.expire(nowMs);
    for (const service of this.parties.all()) {
      if (service.workload === null) continue;
      this.changes.count(service, this.#options.pods.podsOf(service.workload).length, nowMs);
      if (this.hasCalls(service)) this.#observeLoad(service, service.workload.uid);
    }
  }

  #observeLoad(service: KnownService, workloadUid: string): void {
    for (const step of this.#options.requests.counts(workloadUid, this.#nowMs)) {
      const { fromMs, requests, basis } = step;
      const last = this.loads.get(service);
      // A new process needs a while to reach the basis on which the restored load was counted.
      const isResumed = last?.fromMs === 0 && last.basis !== basis;
      if (isResumed && this.resumption.settlingSince(service.tenant, this.#nowMs) !== undefined)
        continue;
      if (last?.basis === basis && fromMs <= last.fromMs) continue;
      this.loads.set(service, step);
      const witness = { timeMs: fromMs, podUid: null, traceId: null };
      const operation = this.signals.operation(service, '', this.#nowMs);
      if (last?.basis !== basis) operation?.forget('load');
      operation?.observe({ measure: 'load' }, (1_000 * requests) / SLICE_MS, witness);
    }
  }

  #nameOf({ name, isDatabaseCall }: Span): string {
    const names = isDatabaseCall ? this.#names.database : this.#names.other;
    const known = names.get(name);
    if (known !== undefined) return known;
    if (names.size >= KEPT_NAMES) names.clear();
    // Some drivers name a span after its whole statement, and names appear in Incidents and notifications.
    const bare = isDatabaseCall ? withoutTexts(name) : name;
    const masked = copyOf(bare.slice(0, MAX_NAME).replace(ID, '*'));
    names.set(name, masked);
    return masked;
  }

  #originOf(claim: IdentityClaim, podUid?: string | null): ReleasedOrigin | null {
    const known = this.#origins.get(claim);
    if (known !== undefined) return known;
    const origin = this.parties.ofClaim(claim, this.#nowMs, podUid);
    const sender = origin && { ...origin, release: this.#releaseOf(origin) };
    this.#origins.set(claim, sender);
    return sender;
  }

  #releaseOf({ service, podUid }: Origin): Release | undefined {
    const rollout = service.workload && this.#options.rolloutOf(service.workload.uid);
    const [pod] = podUid === null ? [] : this.#options.pods.containersOf(podUid);
    if (rollout === null || pod === undefined || this.#nowMs - rollout.sinceMs > ROLLOUT_MS)
      return undefined;
    return { rollout, isNew: pod.templateHash === rollout.template };
  }

  /** What a pod uses while it starts is no baseline, and no rise. */
  #isStarting(podUid: string | null, timeMs: UnixMs): boolean {
    return (
      podUid !== null &&
      this.#options.pods
        .containersOf(podUid)
        .some(
          ({ startedAtMs, restartCount }) =>
            restartCount === 0 && startedAtMs !== null && timeMs < startedAtMs + START_MS,
        )
    );
  }

  #takePoint(point: MetricPoint): void {
    const { quantity, claim } = point.series;
    const isRequestMetric = REQUEST_METRICS.has(quantity);
    const isWatched = isRequestMetric || WATCHED.has(quantity);
    const origin = isWatched || GAUGES.has(quantity) ? this.#originOf(claim) : null;
    if (origin === null) return;
    const { service, podUid } = origin;
    const measured = isRequestMetric ? this.#options.requests.kindOfPoint(point, podUid) : null;
    const timeMs = Math.min(point.timeMs, this.#nowMs);
    if (measured === null ? !this.#isStarting(podUid, timeMs) : isRequest(measured.kind))
      observeLevels(point, measured, { levels: this.levels, service, timeMs });
    if (isWatched && this.hasCalls(service)) this.#observePoint(point, measured, origin);
  }

  #observePoint(
    point: MetricPoint,
    measured: MeasuredRequests | null,
    origin: ReleasedOrigin,
  ): void {
    const [{ quantity }, { service, podUid, release }] = [point.series, origin];
    if (measured !== null || quantity.startsWith('process.')) service.aliveMs = this.#nowMs;
    const operation = this.signals.operation(service, quantity, this.#nowMs);
    if (operation === null) return;
    const witness = { timeMs: Math.min(point.timeMs, this.#nowMs), podUid, release, traceId: null };
    if (measured === null) {
      const containers = podUid === null ? [] : this.#options.pods.containersOf(podUid);
      observeResource(point, containers, operation, witness);
    } else if (isRequest(measured.kind)) observeRequests(point, measured, operation, witness);
  }

  #takeLine(line: LogLine): void {
    const origin = this.#originOf(line.claim);
    if (origin === null) return;
    const { service, podUid } = origin;
    const { level } = line;
    const ids = idsOfLine(line);
    const timeMs = Math.min(line.timeMs, this.#nowMs);
    this.logs.noteLine(service, timeMs);
    const open = this.#open;
    const trace =
      ids && open.admit(ids, open.samplers.of(service.tenant.name, this.#nowMs), this.#nowMs);
    if (trace === null && (level === 'info' || !this.#mayRead(service))) return;
    const text = line.text();
    if (text === '') return;
    const traceId = ids === null ? null : traceWordsOf(ids);
    const pattern = this.logs.add(service, level, text, { timeMs, podUid, traceId });
    if (pattern !== null) classifyRun(pattern, line);
    const name = placeOf(text) ?? pattern?.name;
    if (ids === null || trace === null || name === undefined) return;
    open.addLine(trace, {
      spanId: ids.id,
      service,
      timeMs,
      name: copyOf(`the log line ${logQuote(name)}`),
      namespace: service.workload?.namespace,
    });
  }

  #mayRead(service: KnownService): boolean {
    const count = (this.#lines.get(service) ?? 0) + 1;
    this.#lines.set(service, count);
    return count % Math.ceil(count / LINES_OF_SLOT) === 0;
  }

  readonly #peerOf = ({ peer, place }: TraceSpan): KnownService | null => {
    const node = this.#options.nodeOfPeer(peer);
    if (node === null) return null;
    const callee = this.parties.ofNode(
      node,
      place,
      this.#nowMs,
      this.#options.workloadOfPeer(peer),
    );
    if (callee !== null && callee.tenant !== place.tenant) this.#withCalls.add(callee.tenant.name);
    return callee;
  };

  #observe(trace: Trace, spans: readonly TraceSpan[]): void {
    if (spans.length === 0) this.logOrder.observe(trace, this.#nowMs);
    const lines =
      trace.lines.length === 0 ? NO_LINES : Map.groupBy(trace.lines, ({ spanId }) => spanId);
    for (const visit of tenantVisitsOf(spans, this.#peerOf)) {
      const { place, name, kind, podUid, release, startMs, durationMs } = visit.entry;
      // A sender whose clock is ahead would keep a slot open.
      const timeMs = Math.min(startMs + durationMs, trace.touchedMs);
      this.logs.noteActivity(place, timeMs);
      if (kind === 'probe') continue;
      const operation = this.signals.operation(place, name, this.#nowMs);
      if (operation === null) continue;
      const witness = { timeMs, podUid, release, traceId: trace.id };
      const isPartial = startMs < (this.#firstBatchMs ?? 0);
      const [levels, peerOf] = [this.levels, this.#peerOf];
      this.#visits.push({ visit, operation, witness, lines, isPartial, levels, peerOf });
    }
    if (this.#visits.length >= VISITS_AT_ONCE) this.#observeVisits();
  }

  #observeVisits(): void {
    const byOperation = Map.groupBy(this.#visits, ({ operation }) => operation);
    this.#visits = [];
    for (const scenes of byOperation.values())
      for (const scene of scenes) observeVisit(scene.visit, scene);
  }
}
