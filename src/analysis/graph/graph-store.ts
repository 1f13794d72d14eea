// SPDX-License-Identifier: Apache-2.0
/**
 * Aggregates spans into RED metrics for each operation and into the service graph, in bounded memory. A span that is
 * sent again counts once, provided that it is within {@link DEDUPE_MS} and still in the ring.
 *
 * A span is counted in RED on arrival, and paired when its counterpart arrives. After {@link PAIRING_MS} it is settled:
 * its self time is computed and, if it is still unpaired, the other end of its call is inferred. Later it is dropped.
 */

import type { ObjectDelta, ServiceDelta, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { GraphNode, ServiceId } from '../../base/domain/telemetry/service-graph.ts';
import {
  type Batch,
  PEER_KIND,
  SPAN_KIND,
  type SpanRows,
} from '../../base/domain/telemetry/telemetry.ts';
import type { Hooks } from '../core/module.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { withReserve } from '../core/quota.ts';
import { type Sender, Span, type SpanBatchTraits, traitsOf } from '../core/span.ts';
import { throttle } from '../core/throttle.ts';
import type { RequestLedger } from '../requests/ledger.ts';
import { Calls } from './calls.ts';
import { ClusterAddresses } from './cluster-addresses.ts';
import { EdgeStore } from './edge-store.ts';
import { HistogramPool } from './histogram-pool.ts';
import { canonicalHost } from './host-text.ts';
import { NodeTable, OVERFLOW_NODE } from './node-table.ts';
import { MAX_LINKS, Pairing } from './pairing.ts';
import { type PeerSender, PeerTable } from './peer-table.ts';
import { PodAddresses } from './pod-addresses.ts';
import { endBucket, RedStore } from './red-store.ts';
import { type CallListener, RequestSpans } from './request-spans.ts';
import { SelfTime } from './self-time.ts';
import { ServiceTable } from './service-table.ts';
import { Settling } from './settling.ts';
import { FLAG } from './span-flags.ts';
import { BLOCK, SPAN_ROW_BYTES, SpanRing, WORD } from './span-ring.ts';
import { UnansweredCalls } from './unanswered-calls.ts';

/** How long after its arrival a span waits for its counterpart. */
export const PAIRING_MS = 10_000;
/** How long a span is remembered, so that it is not counted twice. */
export const DEDUPE_MS = 120_000;
/** Idle series and services are removed after this time. Edges stay longer: a call that has stopped is evidence. */
const SERIES_IDLE_MS = 900_000;
const EDGE_IDLE_MS = 3_600_000;
const SWEEP_MS = 30_000;

/** Share of the ring that unsettled spans may fill. With the default limit, that is 24,576 spans a second. */
const WAITING_SHARE = 15 / 16;
/** Rows kept free for the links of one span. */
const RESERVED_ROWS = MAX_LINKS + 1;

export const DEFAULT_TRACE_LIMITS = {
  /** Spans remembered; a power of two, at least 1,024. */
  maxSpans: 262_144,
  /** Versions of services that send spans. */
  maxServices: withReserve(512),
  /** Operations of one version of a service, and of all together. */
  maxOperations: 256,
  maxSeries: withReserve(7_680),
  /** Nodes of the graph; a quarter is reserved for services that send spans. */
  maxNodes: withReserve(2_048),
  maxEdges: withReserve(2_047),
  /** Distinct peers (other ends of calls) that spans name. */
  maxPeers: withReserve(8_192),
  /** Histograms of one time bucket each; a power of two, at least 64. */
  maxHistograms: 32_768,
};

export type TraceLimits = Readonly<typeof DEFAULT_TRACE_LIMITS>;

/** Upper bound of the store's arrays. Its objects count in the heap of the worker. */
export const traceBytes = (limits: TraceLimits): number =>
  // While the ring grows, its previous half-size buffer exists too.
  1.5 * limits.maxSpans * SPAN_ROW_BYTES +
  RedStore.maxBytes(limits.maxSeries + limits.maxServices) +
  EdgeStore.maxBytes(limits.maxEdges + 1) +
  HistogramPool.maxBytes(limits.maxHistograms);

export interface TraceOptions {
  readonly limits?: TraceLimits;
  /** Seeds the hash of span ids; senders must not be able to guess it. */
  readonly seed?: number;
  readonly pods: Pick<PodDirectory, 'podUid' | 'containersOf' | 'tenantOf'>;
  /** Counts the requests of pods; if missing, they are not counted. */
  readonly requests?: RequestLedger;
}

export interface SpanHooks extends Pick<Hooks, 'span'> {
  senders?(senders: readonly Sender[], nowMs: UnixMs, batch: SpanBatchTraits): void;
}

export class GraphStore {
  callListener: CallListener | null = null;
  readonly nodes: NodeTable;
  readonly services: ServiceTable;
  readonly red: RedStore;
  readonly edges: EdgeStore;
  readonly pool: HistogramPool;
  readonly #requests: RequestSpans;
  readonly #unanswered: UnansweredCalls | undefined;
  readonly #span: Span;
  readonly #options: TraceOptions;
  readonly #ring: SpanRing;
  readonly #maxSpans: number;
  readonly #addresses: PodAddresses;
  readonly #cluster: ClusterAddresses;
  readonly #peers: PeerTable;
  readonly #calls: Calls;
  readonly #pairing: Pairing;
  readonly #settling: Settling;
  readonly #selfTime = new SelfTime();
  readonly #facts = {
    ownHash: 0,
    parentHash: 0,
    flags: 0,
    service: 0,
    peer: 0,
    series: 0,
    arrival: 0,
    bucket: 0,
    account: 0,
  };
  /**
   * True when a row's sender has the same authorization as that of the incoming span. Otherwise a sender could get
   * another's span dropped as a duplicate by sending its id first.
   */
  readonly #hasSameAuthorization = (sequence: number): boolean => {
    const { services } = this;
    const { saidBy } = services.get(this.#ring.word(sequence, WORD.service));
    return saidBy === services.get(this.#facts.service).saidBy;
  };
  #serviceOfSender = new Uint32Array(16);
  #peerSenders: PeerSender[] = [];
  /** Sequence number of the oldest row that is not settled. */
  #unsettled = 1;
  #startMs: UnixMs = -1;
  #nowMs: UnixMs = 0;
  readonly #isSweepDue = throttle(SWEEP_MS);
  /** Arrival time of the newest row that was dropped. */
  #forgottenMs: UnixMs = 0;
  #spans = 0;
  #duplicates = 0;
  #selfTimeUnknown = 0;

  constructor(options: TraceOptions) {
    const limits = options.limits ?? DEFAULT_TRACE_LIMITS;
    this.#options = options;
    this.#span = new Span(options.seed ?? 0);
    this.#maxSpans = limits.maxSpans;
    this.#ring = new SpanRing(limits.maxSpans, options.seed ?? 0);
    this.pool = new HistogramPool(limits.maxHistograms);
    this.nodes = new NodeTable(limits.maxNodes);
    this.services = new ServiceTable(limits.maxServices, this.nodes);
    this.red = new RedStore(limits, this.services, this.pool);
    this.edges = new EdgeStore(limits.maxEdges, this.pool, this.nodes);
    this.#addresses = new PodAddresses(this.nodes);
    this.#cluster = new ClusterAddresses(this.nodes, this.#addresses);
    const { nodes, services, edges } = this;
    this.#peers = new PeerTable(limits.maxPeers, { nodes, services, cluster: this.#cluster });
    const ring = this.#ring;
    const calls = new Calls(ring, services, edges);
    this.#requests = new RequestSpans(ring, this.red, services, options.requests);
    const unanswered = options.requests && new UnansweredCalls(ring, this.#peers, options.requests);
    this.#unanswered = unanswered;
    const pairing = new Pairing(ring, calls, (child, parent) => {
      if (this.#isIntruder(child, parent)) return false;
      this.#requests.meet(child, parent);
      unanswered?.meet(child, parent);
      if (this.callListener?.isActive) this.#requests.reportCall(child, parent, this.callListener);
      return true;
    });
    this.#calls = calls;
    this.#pairing = pairing;
    this.#settling = new Settling({ ring, nodes, peers: this.#peers, calls, pairing, unanswered });
  }

  /** The quotas of the tables, by what fills them. */
  get quotas() {
    const { services, nodes, red, edges } = this;
    return {
      services: [services.quota, nodes.quotas.all],
      operations: [red.quota],
      peers: [this.#peers.quota, nodes.quotas.named, edges.quota],
    };
  }

  get accepted(): number {
    return this.#spans;
  }

  /** Spans so far that were settled early because the ring was full. */
  get early(): number {
    return this.#calls.counters.early;
  }

  /** The addresses of pods and Services identify the other end of a call when spans do not. */
  applyObjects(deltas: readonly ObjectDelta[], services: readonly ServiceDelta[] = []): void {
    this.#addresses.apply(deltas);
    this.#cluster.apply(services);
  }

  /** Counts the spans of a batch and passes the new ones to the hooks. Never throws. @returns how many were new */
  apply(spans: SpanRows, nowMs: UnixMs, hooks: SpanHooks = {}, relayed?: Batch['relayed']): number {
    this.#begin(nowMs);
    const before = this.#spans;
    this.#ring.load(spans);
    this.red.begin(spans, this.#nowMs);
    this.#peers.begin(spans);
    const span = this.#span;
    const senders = this.#readSenders(spans);
    hooks.senders?.(senders, nowMs, traitsOf(spans));
    span.begin(spans, senders, relayed);
    this.#requests.begin(spans, span, senders, nowMs);
    for (let row = 0; row < spans.rows; row += 1) {
      if (row % BLOCK === 0) this.#ring.prepare(row, Math.min(BLOCK, spans.rows - row));
      if (spans.isUsable[row] === 0) continue;
      span.moveTo(row);
      const sequence = this.#addSpan(spans, row);
      if (sequence < 0) continue;
      hooks.span?.(span);
      if (spans.links > 0 && receivesMessages(span))
        this.#pairing.arriveLinks(spans, span.firstLink, span.linkCount, sequence);
      this.#freeRows();
    }
    this.#requests.end();
    this.#settle();
    return this.#spans - before;
  }

  /** Settles spans that have waited long enough and removes idle entries. Call it about once a second. */
  expire(nowMs: UnixMs): void {
    this.#begin(nowMs);
    this.#settle();
    if (!this.#isSweepDue(this.#nowMs)) return;
    this.red.expire(this.#nowMs - SERIES_IDLE_MS);
    this.edges.expire(this.#nowMs - EDGE_IDLE_MS);
    this.#peers.expire(this.#nowMs - SERIES_IDLE_MS);
    this.services.expire(this.#nowMs - SERIES_IDLE_MS);
    const used = new Set(this.services.nodes());
    for (const [, { client, server }] of this.edges.all()) used.add(client).add(server);
    this.nodes.retain(used);
    this.#addresses.retain(used);
  }

  /** The only service whose spans come from a pod; `null`: none, several, or one without a node. */
  serviceOfPod(podUid: string): Omit<ServiceId, 'version'> | null {
    const node = this.#addresses.serviceNodeOf(podUid);
    // The overflow node stands for many services and has no name.
    if (node < 0 || node === OVERFLOW_NODE) return null;
    const { namespace, name, saidBy } = this.nodes.get(node);
    return { namespace, name, ...(saidBy !== undefined && { saidBy }) };
  }

  /** The node that a caller's peer refers to; `null`: the span does not identify one. */
  nodeOfPeer(peer: number): GraphNode | null {
    const node = this.#peers.calleeNode(peer);
    return node < 0 ? null : this.nodes.get(node);
  }

  /**
   * The workload that runs a peer, even while it has no pods or none is Ready. It can be in another namespace than the
   * caller. `null`: an external host, localhost, or a Service with several workloads.
   */
  workloadOfPeer(peer: number): WorkloadRef | null {
    return this.#peers.workload(peer);
  }

  /** The same for a host that a pod in the namespace `home` calls. */
  workloadOfHost(host: string, home: string): WorkloadRef | null {
    return this.#cluster.workloadOfHost(canonicalHost(host), home);
  }

  /** The uid of the pod with an IP address. */
  podAt(ip: string): string | undefined {
    return this.#addresses.uidAt(canonicalHost(ip));
  }

  /** The only workload behind a Kubernetes Service; `null`: none, or several. */
  workloadOfService(namespace: string, name: string): WorkloadRef | null {
    return this.#cluster.workloadOfService(namespace, name);
  }

  workloadOfDeleted(namespace: string, name: string): WorkloadRef | null {
    return this.#cluster.workloadOfDeleted(namespace, name);
  }

  /** UIDs of the workloads that were recently called as databases, caches or brokers. */
  backends(): ReadonlySet<string> {
    return this.#peers.backends();
  }

  /** Running totals and current sizes. */
  counters() {
    return {
      /** Not including duplicates. */
      spans: this.#spans,
      duplicates: this.#duplicates,
      pairing: { ...this.#calls.counters },
      /** Spans whose self time is unknown: they had too many children, or some had been dropped. */
      selfTimeUnknown: this.#selfTimeUnknown,
      /** How often each table was full when an entry was needed. */
      overflow: {
        operations: this.red.overflows,
        services: this.services.overflows,
        nodes: this.nodes.overflows,
        edges: this.edges.overflows,
        peers: this.#peers.overflows,
      },
      /** Idle series and edges that were removed. */
      expired: { series: this.red.expired, edges: this.edges.expired },
      /** Spans that end outside the time buckets; they still count in the totals. */
      outsideBuckets: this.red.outside,
      /** Histograms that were reused because the pool was full. */
      histogramsRecycled: this.pool.recycled,
      held: {
        spans: this.#ring.size,
        series: this.red.size,
        services: this.services.size,
        nodes: this.nodes.size,
        edges: this.edges.size,
        addresses: this.#addresses.size,
      },
    };
  }

  /** A call within one namespace is not answered by a sender of another. */
  #isIntruder(child: number, parent: number): boolean {
    const ring = this.#ring;
    const { saidBy, tenant } = this.services.get(ring.word(child, WORD.service));
    const home = this.services.get(ring.word(parent, WORD.service)).saidBy;
    if (home === undefined || tenant.name === home || saidBy?.split(',').includes(home))
      return false;
    const isCall = (ring.word(parent, WORD.flags) & FLAG.kind) === SPAN_KIND.client;
    return isCall && this.#peers.workload(ring.word(parent, WORD.peer))?.namespace === home;
  }

  #begin(nowMs: UnixMs): void {
    if (this.#startMs < 0) this.#startMs = nowMs;
    // A clock that is set back must not make spans wait longer.
    this.#nowMs = Math.max(this.#nowMs, nowMs);
    this.#calls.begin(this.#nowMs);
    if (this.#unanswered) this.#unanswered.nowMs = nowMs;
    this.nodes.age(this.#nowMs);
  }

  #readSenders({ senders }: SpanRows): readonly Sender[] {
    const { pods } = this.#options;
    if (senders.length > this.#serviceOfSender.length)
      this.#serviceOfSender = new Uint32Array(2 * senders.length);
    this.#peerSenders = [];
    const known = this.services.size;
    const resolved = senders.map((sender, index) => {
      const { claim, language = '' } = sender;
      const podUid = pods.podUid(claim);
      const named = sender.service.name === '' ? this.#addresses.serviceOf(podUid) : null;
      const namedSender = named === null ? sender : { ...sender, service: named };
      const home = this.#addresses.namespaceOf(podUid);
      const tenant = pods.tenantOf(claim);
      // A namesake in a namespace that is not watched is another service too.
      const service = this.services.id(
        namedSender,
        home || (claim.namespace ?? ''),
        tenant,
        this.#nowMs,
      );
      this.#serviceOfSender[index] = service;
      this.nodes.noteSender(this.services.nodeOf(service), tenant, this.#nowMs);
      this.#peerSenders.push({ home: this.#peers.namespaceId(home), tenant });
      if (podUid !== null && service !== 0) {
        this.#addresses.noteService(podUid, this.services.nodeOf(service));
      }
      return { index, claim, language, tenant, podUid, pod: pods.containersOf(podUid ?? '')[0] };
    });
    if (this.services.size !== known) this.#peers.servicesChanged();
    return resolved;
  }

  /** Counts one span. @returns its sequence number; -1: a duplicate */
  #addSpan(spans: SpanRows, row: number): number {
    const ring = this.#ring;
    const facts = this.#facts;
    const span = this.#span;
    facts.ownHash = ring.ownHashOf(row);
    const sender = span.sender.index;
    facts.service = this.#serviceOfSender[sender]!;
    const { kind } = span;
    if (ring.findSame(facts.ownHash, row, kind, this.#hasSameAuthorization) >= 0) {
      this.#duplicates += 1;
      return -1;
    }
    facts.parentHash = ring.parentHashOf(row);
    facts.series = this.red.seriesOf(row, facts.service);
    const bucket = endBucket(span.endMs, this.#nowMs);
    this.red.record(row, facts.series, bucket);
    // In this order: whether a span has failed depends on its request kind.
    facts.flags = this.#requests.flagsOf(span, facts.service) | kind | flagsOf(span);
    facts.account = this.#requests.accountId(sender);
    facts.flags |= this.#unanswered?.flagsOf(span, facts.account) ?? 0;
    facts.bucket = bucket + 1;
    facts.peer = this.#peers.peerOf(spans, row, this.#peerSenders[sender]!, this.#nowMs);
    span.peerId = facts.peer;
    facts.arrival = (this.#nowMs - this.#startMs) >>> 0;
    const sequence = ring.push(row, facts);
    this.#spans += 1;
    this.#pairing.arrive(spans, row, sequence, facts);
    this.#requests.count(span, sequence);
    this.#unanswered?.noteServed(span, sequence, facts.parentHash);
    return sequence;
  }

  /**
   * Keeps the ring from overflowing. Unsettled spans may fill nearly all of it: settled ones are needed only for the
   * self time of their parents, which is unknown anyway for a span that is settled early.
   */
  #freeRows(): void {
    const ring = this.#ring;
    while ((ring.next - this.#unsettled) >>> 0 > this.#maxSpans * WAITING_SHARE)
      this.#settleOne(true);
    while (ring.size > this.#maxSpans - RESERVED_ROWS) this.#forgetOldest();
  }

  #settle(): void {
    const ring = this.#ring;
    while (ring.isHeld(this.#unsettled) && this.#ageMs(this.#unsettled) >= PAIRING_MS) {
      this.#settleOne(false);
    }
    while (ring.size > 0 && this.#ageMs(ring.oldest) >= DEDUPE_MS) this.#forgetOldest();
  }

  #forgetOldest(): void {
    const { oldest } = this.#ring;
    if (oldest === this.#unsettled) this.#settleOne(true);
    this.#forgottenMs = this.#nowMs - this.#ageMs(oldest);
    this.#ring.dropOldest();
  }

  #settleOne(isEarly: boolean): void {
    const sequence = this.#unsettled;
    this.#settling.settle(sequence, isEarly);
    this.#countSelfTime(sequence, isEarly);
    this.#unsettled = (sequence + 1) >>> 0;
  }

  #ageMs(sequence: number): number {
    return (this.#nowMs - this.#startMs - this.#ring.word(sequence, WORD.arrival)) >>> 0;
  }

  /** Skips client and producer spans, which only wait for another service. */
  #countSelfTime(sequence: number, isEarly: boolean): void {
    const ring = this.#ring;
    const flags = ring.word(sequence, WORD.flags);
    const kind = flags & FLAG.kind;
    if ((flags & FLAG.isLink) !== 0) return;
    if (kind === SPAN_KIND.client || kind === SPAN_KIND.producer) return;
    // Children that ended while the span ran may have been dropped before the span arrived.
    if (isEarly || ring.startMs(sequence) <= this.#forgottenMs) {
      this.#selfTimeUnknown += 1;
      return;
    }
    this.#selfTime.begin(ring.durationNs(sequence));
    for (let child = ring.firstChild(ring.ownHash(sequence)); ring.isHeld(child);) {
      if (child !== sequence && ring.isChild(child, sequence) && !ring.has(child, FLAG.isLink)) {
        this.#selfTime.add(ring.startAfterNs(child, sequence), ring.durationNs(child));
      }
      child = ring.word(child, WORD.nextChild);
    }
    const selfNs = this.#selfTime.selfNs();
    if (selfNs < 0) {
      this.#selfTimeUnknown += 1;
      return;
    }
    const bucket = ring.word(sequence, WORD.bucket) - 1;
    this.red.addSelfTime(ring.word(sequence, WORD.series), bucket, selfNs, ring.weight(sequence));
  }
}

/** True for a client span that receives messages, as in the newer semantic conventions. */
const isReceiver = ({ kind, peerKind }: Span): boolean =>
  peerKind === PEER_KIND.source && kind === SPAN_KIND.client;

const receivesMessages = (span: Span): boolean =>
  span.kind === SPAN_KIND.consumer || isReceiver(span);

const flagsOf = (span: Span): number => {
  let flags = span.isFailed ? FLAG.failed : 0;
  if (span.isDatabaseCall) flags |= FLAG.database;
  else if (isReceiver(span)) flags |= FLAG.receives;
  if (span.isParentRemote) flags |= FLAG.remoteParent;
  else if (span.isParentLocal) flags |= FLAG.localParent;
  return flags;
};
