// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { SPAN_KIND } from '../../base/domain/telemetry/telemetry.ts';
import { isCallee, isCaller } from '../core/span-kinds.ts';
import { CONNECTION, type EdgeStore } from './edge-store.ts';
import type { ServiceTable } from './service-table.ts';
import { FLAG } from './span-flags.ts';
import { type SpanRing, WORD } from './span-ring.ts';

/** Records calls on the edges of the graph, from the spans of both ends or of only one. */
export class Calls {
  /** Outcomes of pairing, counted in spans received (not adjusted for sampling). */
  readonly counters = {
    /** All pairs, however they were found. */
    pairs: 0,
    /** Of those, the pairs found by a change of service despite unfitting span kinds, and those found by a link. */
    pairsByServiceChange: 0,
    pairsByLink: 0,
    /** Spans whose counterpart did not arrive in time: resolved by a pod or Service address, by name, or not at all. */
    pairsByAddress: 0,
    virtual: 0,
    unpaired: 0,
    /** Client spans that describe the same call as another client span of their service. */
    nested: 0,
    /** Spans settled before their waiting time was over, because the ring was full. */
    early: 0,
    /** Spans that arrived after their counterpart was settled. */
    late: 0,
    /**
     * Pairs with clock skew: the callee worked longer than the caller waited, or received a message before it was sent.
     */
    skewed: 0,
    /** Links beyond the limit for one span. */
    linksDropped: 0,
  };
  readonly #ring: SpanRing;
  readonly #services: ServiceTable;
  readonly #edges: EdgeStore;
  readonly #request = {
    isFailed: false,
    weight: 0,
    clientNs: -1,
    serverNs: -1,
    gapNs: -1,
    bucket: -1,
    nowMs: 0,
  };

  constructor(ring: SpanRing, services: ServiceTable, edges: EdgeStore) {
    this.#ring = ring;
    this.#services = services;
    this.#edges = edges;
  }

  begin(nowMs: UnixMs): void {
    this.#request.nowMs = nowMs;
  }

  nodeOf(sequence: number): number {
    return this.#services.nodeOf(this.#ring.word(sequence, WORD.service));
  }

  /** Counts a call for which both spans arrived. `child` may be a link of the callee's span. */
  between(child: number, parent: number): void {
    const ring = this.#ring;
    const childFlags = ring.word(child, WORD.flags);
    const parentFlags = ring.word(parent, WORD.flags);
    const childKind = childFlags & FLAG.kind;
    const parentKind = parentFlags & FLAG.kind;
    const isLink = (childFlags & FLAG.isLink) !== 0;
    this.counters.pairs += 1;
    if (isLink) this.counters.pairsByLink += 1;
    else if (!isCaller(parentKind) || !isCallee(childKind)) this.counters.pairsByServiceChange += 1;
    const isMessage =
      parentKind === SPAN_KIND.producer || childKind === SPAN_KIND.consumer || isLink;
    const request = this.#request;
    request.isFailed = ((childFlags | parentFlags) & FLAG.failed) !== 0;
    // Both spans survived sampling, so the larger weight applies. One of them may lack a weight if the headers between
    // them carry no trace state.
    request.weight = Math.max(ring.weight(child), ring.weight(parent));
    request.serverNs = ring.durationNs(child);
    request.clientNs = isCaller(parentKind) ? ring.durationNs(parent) : -1;
    request.gapNs = this.#gapNs(child, parent, isMessage);
    request.bucket = ring.word(child, WORD.bucket) - 1;
    const connection = isMessage ? CONNECTION.messaging : CONNECTION.request;
    this.#edges.record(this.nodeOf(parent), this.nodeOf(child), connection, request);
  }

  /** Counts a call whose callee sends no spans. */
  outgoing(sequence: number, server: number, connection: number): void {
    this.#fillFromOneSpan(sequence, connection);
    this.#request.clientNs = this.#ring.durationNs(sequence);
    this.#edges.record(this.nodeOf(sequence), server, connection, this.#request);
  }

  /** Counts a call whose caller sends no spans. */
  incoming(sequence: number, client: number, connection: number): void {
    this.#fillFromOneSpan(sequence, connection);
    this.#request.serverNs = this.#ring.durationNs(sequence);
    this.#edges.record(client, this.nodeOf(sequence), connection, this.#request);
  }

  /** The caller's duration minus the callee's; for a message, the time from sending to receipt. Negative: unknown. */
  #gapNs(child: number, parent: number, isMessage: boolean): number {
    const ring = this.#ring;
    const isKnown = isMessage || isCaller(ring.word(parent, WORD.flags) & FLAG.kind);
    if (!isKnown) return -1;
    const gap = isMessage
      ? ring.startAfterNs(child, parent) - ring.durationNs(parent)
      : ring.durationNs(parent) - ring.durationNs(child);
    if (gap < 0) this.counters.skewed += 1;
    return Math.max(0, gap);
  }

  #fillFromOneSpan(sequence: number, connection: number): void {
    if (connection === CONNECTION.request) this.counters.pairsByAddress += 1;
    else this.counters.virtual += 1;
    const ring = this.#ring;
    const request = this.#request;
    request.isFailed = ring.has(sequence, FLAG.failed);
    request.weight = ring.weight(sequence);
    request.clientNs = -1;
    request.serverNs = -1;
    request.gapNs = -1;
    request.bucket = ring.word(sequence, WORD.bucket) - 1;
  }
}
