// SPDX-License-Identifier: Apache-2.0
/**
 * How requests usually go, and what has changed: whole traces, log lines and a few metrics become observations of
 * signals. It needs no policy. Until a span, a counted call or a log line has come it holds nothing.
 */

import type { UnixMs } from '../../base/domain/clock.ts';
import type { WorkloadRef } from '../../base/domain/entity.ts';
import type { IdentityClaim } from '../../base/domain/identity-claim.ts';
import { CALL_METRIC, type MetricPoint } from '../../base/domain/metrics.ts';
import type { GraphNode } from '../../base/domain/service-graph.ts';
import { type Batch, type LogLine, SPAN_TRAIT } from '../../base/domain/telemetry.ts';
import { type Visit, visitsOf } from '../../theory/flow/path.ts';
import { SLOT_MS } from '../../theory/inference/shift.ts';
import { idsOfLine, isRequest, type Span } from '../core/span.ts';
import { fingerprint, withoutTexts } from '../core/statement-fingerprint.ts';
import { throttle } from '../core/throttle.ts';
import { REQUEST_METRICS } from '../requests/definition.ts';
import type { RequestLedger } from '../requests/ledger.ts';
import type { CountedStep } from '../requests/read-ledger.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import type { Rollout } from '../workloads/templates.ts';
import { Changes } from './changes.ts';
import { KnownEdits } from './edits.ts';
import type { FlowSpan } from './held-spans.ts';
import type { LogPatterns } from './logs/log-patterns.ts';
import { placeOf } from './logs/template.ts';
import {
  type CountedCalls,
  observeCountedCalls,
  observeRequests,
  observeResource,
  WATCHED,
} from './observe-metric.ts';
import { observeVisit } from './observe-visit.ts';
import { type OpenTrace, OpenTraces, traceWordsOf } from './open-traces.ts';
import { type KnownParty, type Origin, Parties, type Pods } from './parties.ts';
import { Resumption } from './resumption.ts';
import type { Scene } from './scene.ts';
import { type Release, Signals } from './signals.ts';

/** By the numbers of the kinds of spans. */
const ROLES = ['works', 'works', 'takes', 'calls', 'sends', 'takes'] as const;
const MAX_NAME = 96;
/** Ids in the names of spans, which would make every request an operation of its own. */
const ID = /\b(?:[0-9a-f-]{16,}|\d+)\b/gi;
/** Warnings and errors of one party whose text is read in one slot; beyond that a part that gets ever smaller. */
const LINES_OF_SLOT = 100;
const SWEEP_MS = 2 * SLOT_MS;

/** Masking a name is slow, so this many results are kept. */
const KEPT_NAMES = 1_024;
/** Only statements that may be shown are read. */
const SLOW_STATEMENT_NS = 20e6;
/** For so long the pods of a rollout are compared with how they began. */
const ROLLOUT_MS = 900_000;

/** Visits that are observed together, by operation: the signals of one then stay in the processor's cache. */
const VISITS_AT_ONCE = 1_024;
const NO_LINES: Scene['lines'] = new Map();

/** The words of a span's error, or its statement if that was slow. */
const detailOf = (span: Span): string | undefined => {
  if (span.isError) return span.errorText() || undefined;
  const text = span.isDatabaseCall && span.durationNs >= SLOW_STATEMENT_NS && span.statementText;
  return text ? span.readStatement(fingerprint, text) : undefined;
};

type Sender = Origin & { readonly release: Release | undefined };

/** What a {@link FlowKnowledge} is made with. */
export interface FlowOptions {
  readonly pods: Pods;
  readonly logs: LogPatterns;
  readonly requests: Pick<RequestLedger, 'kindOfSpan' | 'kindOfPoint' | 'counts'>;
  readonly seed: number;
  readonly rolloutOf: (workloadUid: string) => Rollout | null;
  /** The workload behind the address of a peer; `null`: none. */
  readonly workloadOfPeer: (peer: number) => WorkloadRef | null;
  /** The node that the number of a peer means; `null`: none. */
  readonly nodeOfPeer: (peer: number) => GraphNode | null;
}

export class FlowKnowledge {
  readonly parties: Parties;
  readonly signals = new Signals();
  readonly logs: LogPatterns;
  readonly changes = new Changes();
  readonly edits = new KnownEdits();
  readonly resumption = new Resumption();
  /** The newest step of each party's requests that was observed. */
  readonly loads = new WeakMap<KnownParty, Pick<CountedStep, 'basis' | 'fromMs'>>();
  readonly #options: FlowOptions;
  readonly #open: OpenTraces;
  /** Of the present batch. */
  readonly #origins = new Map<IdentityClaim, Sender | null>();
  /** Masked names by span name, of database calls and of other spans. */
  readonly #names = { database: new Map<string, string>(), other: new Map<string, string>() };
  #visits: (Scene & { readonly visit: Visit<FlowSpan> })[] = [];
  /** Warnings and errors since the last sweep. */
  readonly #lines = new Map<KnownParty, number>();
  #hasCalls = false;
  #nowMs: UnixMs = 0;
  readonly #isSweepDue = throttle(SWEEP_MS);

  constructor(options: FlowOptions) {
    this.#options = options;
    this.logs = options.logs;
    this.parties = new Parties(options.pods);
    this.#open = new OpenTraces(options.seed);
  }

  /** Returns the part of the traces that is followed, and how often something found no room. */
  counters() {
    const { parties, signals, logs } = this;
    const overflow = {
      parties: parties.overflows,
      signals: signals.overflows,
      templates: logs.overflows,
    };
    return { followedShare: this.#open.share, overflow };
  }

  /** Begins a batch, and takes in all of it but its spans. */
  ingest(batch: Batch, nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.#origins.clear();
    for (const { claim, timeMs, ...change } of batch.changes ?? []) {
      const party = this.#originOf(claim)?.party;
      if (party !== undefined) this.changes.tell(party, change, Math.min(timeMs, nowMs));
    }
    for (const line of batch.lines ?? []) this.#takeLine(line);
    if (this.#hasCalls) for (const point of batch.metrics ?? []) this.#takePoint(point);
  }

  /** Takes in a span of the present batch that has not come before. */
  takeSpan(span: Span): void {
    const trace = this.#open.admit(span, this.#nowMs);
    if (trace === null) return;
    const origin = this.#originOf(span.sender.claim, span.sender.podUid);
    if (origin === null) return;
    this.#hasCalls = true;
    origin.party.isTraced = true;
    origin.party.aliveMs = this.#nowMs;
    this.#open.add(trace, {
      id: span.id,
      parentId: span.parentId,
      place: origin.party,
      podUid: origin.podUid,
      release: origin.release,
      kind: this.#options.requests.kindOfSpan(span),
      role: ROLES[span.kind] ?? 'works',
      name: this.#nameOf(span),
      startMs: span.startMs,
      durationMs: span.durationNs / 1e6,
      isFailed: span.isError,
      detail: detailOf(span),
      rejection: span.has(SPAN_TRAIT.rejected) ? span.errorText() : undefined,
      peer: span.peerId,
    });
  }

  /** Takes in the calls of a workload without spans, as a proxy counts them. */
  takeCalls(from: WorkloadRef, to: WorkloadRef, calls: CountedCalls, nowMs: UnixMs): void {
    const [caller, callee] = [from, to].map((each) => this.parties.openWorkload(each, nowMs));
    const operation = caller && this.signals.operation(caller, CALL_METRIC, nowMs);
    if (!operation || !callee) return;
    this.#hasCalls = true;
    observeCountedCalls(calls, callee, operation);
  }

  /** Observes the traces that are complete, and forgets what is idle; to be called about once a second. */
  expire(nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.#open.close(nowMs, (trace, spans) => this.#observe(trace, spans));
    this.#observeVisits();
    if (!this.#isSweepDue(nowMs)) return;
    this.#lines.clear();
    for (const each of [this.parties, this.signals, this.logs]) each.expire(nowMs);
    for (const party of this.parties.all()) {
      if (party.workload === null) continue;
      this.changes.count(party, this.#options.pods.podsOf(party.workload).length, nowMs);
      if (party.isTraced) this.#observeLoad(party, party.workload.uid);
    }
  }

  #observeLoad(party: KnownParty, workloadUid: string): void {
    for (const step of this.#options.requests.counts(workloadUid, this.#nowMs)) {
      const { fromMs, requests, basis } = step;
      const last = this.loads.get(party);
      // A new process needs a while to count in the way that the restored load was counted.
      if (last?.fromMs === 0 && last.basis !== basis && this.resumption.isSettling(this.#nowMs))
        continue;
      if (last?.basis === basis && fromMs <= last.fromMs) continue;
      this.loads.set(party, step);
      const witness = { timeMs: fromMs, podUid: null, traceId: null };
      const operation = this.signals.operation(party, '', this.#nowMs);
      if (last?.basis !== basis) operation?.forget('load');
      operation?.observe({ measure: 'load' }, (1_000 * requests) / SLICE_MS, witness);
    }
  }

  #nameOf({ name, isDatabaseCall }: Span): string {
    const names = isDatabaseCall ? this.#names.database : this.#names.other;
    const known = names.get(name);
    if (known !== undefined) return known;
    if (names.size >= KEPT_NAMES) names.clear();
    // Some drivers name a span after its whole statement, and names are shown in Incidents and notices.
    const masked = (isDatabaseCall ? withoutTexts(name) : name).slice(0, MAX_NAME).replace(ID, '*');
    names.set(name, masked);
    return masked;
  }

  #originOf(claim: IdentityClaim, podUid?: string | null): Sender | null {
    const known = this.#origins.get(claim);
    if (known !== undefined) return known;
    const origin = this.parties.ofClaim(claim, this.#nowMs, podUid);
    const sender = origin && { ...origin, release: this.#releaseOf(origin) };
    this.#origins.set(claim, sender);
    return sender;
  }

  #releaseOf({ party, podUid }: Origin): Release | undefined {
    const rollout = party.workload && this.#options.rolloutOf(party.workload.uid);
    const [pod] = podUid === null ? [] : this.#options.pods.containersOf(podUid);
    if (rollout === null || pod === undefined || this.#nowMs - rollout.sinceMs > ROLLOUT_MS)
      return undefined;
    return { rollout, isNew: pod.templateHash === rollout.template };
  }

  #takePoint(point: MetricPoint): void {
    const { quantity, claim } = point.series;
    const isOfRequests = REQUEST_METRICS.has(quantity);
    const origin = isOfRequests || WATCHED.has(quantity) ? this.#originOf(claim) : null;
    if (origin === null) return;
    const { party, podUid, release } = origin;
    if (isOfRequests || quantity.startsWith('process.')) party.aliveMs = this.#nowMs;
    const operation = this.signals.operation(party, quantity, this.#nowMs);
    if (operation === null) return;
    const witness = { timeMs: Math.min(point.timeMs, this.#nowMs), podUid, release, traceId: null };
    const { pods, requests } = this.#options;
    if (!isOfRequests) {
      observeResource(point, podUid === null ? [] : pods.containersOf(podUid), operation, witness);
      return;
    }
    const measured = requests.kindOfPoint(point, podUid);
    if (isRequest(measured.kind)) observeRequests(point, measured, operation, witness);
  }

  #takeLine(line: LogLine): void {
    const origin = this.#originOf(line.claim);
    if (origin === null) return;
    const { party, podUid } = origin;
    const { level } = line;
    const ids = idsOfLine(line);
    const timeMs = Math.min(line.timeMs, this.#nowMs);
    this.logs.hearLine(party, timeMs);
    const trace = ids === null ? null : this.#open.admit(ids, this.#nowMs);
    if (trace === null && (level === 'info' || !this.#mayRead(party))) return;
    const text = line.text();
    if (text === '') return;
    const traceId = ids === null ? null : traceWordsOf(ids);
    const pattern = this.logs.add(party, level, text, { timeMs, podUid, traceId });
    const name = placeOf(text) ?? pattern?.name;
    if (ids === null || name === undefined) return;
    trace?.lines.push({
      spanId: ids.id,
      name: `the log line "${name}"`,
      namespace: party.workload?.namespace,
    });
  }

  #mayRead(party: KnownParty): boolean {
    const count = (this.#lines.get(party) ?? 0) + 1;
    this.#lines.set(party, count);
    return count % Math.ceil(count / LINES_OF_SLOT) === 0;
  }

  readonly #peerOf = ({ peer, place }: FlowSpan): KnownParty | null => {
    const node = this.#options.nodeOfPeer(peer);
    if (node === null) return null;
    return this.parties.ofNode(node, place, this.#nowMs, this.#options.workloadOfPeer(peer));
  };

  #observe(trace: OpenTrace, spans: readonly FlowSpan[]): void {
    const lines =
      trace.lines.length === 0 ? NO_LINES : Map.groupBy(trace.lines, ({ spanId }) => spanId);
    for (const visit of visitsOf(spans)) {
      const { place, name, kind, podUid, release, startMs, durationMs } = visit.entry;
      // A sender whose clock is ahead would keep a slot open.
      const timeMs = Math.min(startMs + durationMs, trace.touchedMs);
      this.logs.hear(place, timeMs);
      if (kind === 'probe') continue;
      const operation = this.signals.operation(place, name, this.#nowMs);
      if (operation === null) continue;
      const witness = { timeMs, podUid, release, traceId: trace.id };
      this.#visits.push({ visit, operation, witness, lines, peerOf: this.#peerOf });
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
