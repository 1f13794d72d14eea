// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import { SPAN_KIND } from '../../base/domain/telemetry.ts';
import { isCallee, isCaller } from '../core/span-kinds.ts';
import { CONNECTION, type EdgeStore } from './edge-store.ts';
import type { ServiceTable } from './service-table.ts';
import { FLAG } from './span-flags.ts';
import { type SpanRing, WORD } from './span-ring.ts';

/** What became of spans that may have a counterpart; spans, not adjusted counts. */
export interface PairingCounters {
  /** Pairs of spans, however they were found. */
  pairs: number;
  /** Of those: by a change of service without the right kinds; and by a link. */
  pairsByServiceChange: number;
  pairsByLink: number;
  /** Found no counterpart in time: found by the address of a pod or Service; by name; not at all. */
  pairsByAddress: number;
  virtual: number;
  unpaired: number;
  /** Client spans that repeat what another client span of their service says. */
  nested: number;
  /** Decided before their time for lack of room. */
  early: number;
  /** Their counterpart had been given up already. */
  late: number;
  /** Pairs in which the callee worked longer than the caller waited, or took what was not yet sent. */
  skewed: number;
  /** Links beyond the limit of a span. */
  linksDropped: number;
}

/** Counts calls as requests on the edges of the graph, with a span of both ends or of one. */
export class Calls {
  readonly counters: PairingCounters = {
    pairs: 0,
    pairsByServiceChange: 0,
    pairsByLink: 0,
    pairsByAddress: 0,
    virtual: 0,
    unpaired: 0,
    nested: 0,
    early: 0,
    late: 0,
    skewed: 0,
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

  /** Says what the time is. */
  begin(nowMs: UnixMs): void {
    this.#request.nowMs = nowMs;
  }

  /** Gives the number of the node that a span's service is. */
  nodeOf(sequence: number): number {
    return this.#services.nodeOf(this.#ring.word(sequence, WORD.service));
  }

  /** Counts a call of which both spans are there; `child` may be a link of the callee. */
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
    request.isFailed = ((childFlags | parentFlags) & FLAG.error) !== 0;
    // Both were kept, so the rarer one tells how rare that is; and one of them may not know, where
    // the headers between them carry no trace state.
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
    this.#load(sequence, connection);
    this.#request.clientNs = this.#ring.durationNs(sequence);
    this.#edges.record(this.nodeOf(sequence), server, connection, this.#request);
  }

  /** Counts a call whose caller sends no spans. */
  incoming(sequence: number, client: number, connection: number): void {
    this.#load(sequence, connection);
    this.#request.serverNs = this.#ring.durationNs(sequence);
    this.#edges.record(client, this.nodeOf(sequence), connection, this.#request);
  }

  /** Caller's minus callee's duration; of a message the time from sent to taken. Negative: not known. */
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

  #load(sequence: number, connection: number): void {
    if (connection === CONNECTION.request) this.counters.pairsByAddress += 1;
    else this.counters.virtual += 1;
    const ring = this.#ring;
    const request = this.#request;
    request.isFailed = ring.has(sequence, FLAG.error);
    request.weight = ring.weight(sequence);
    request.clientNs = -1;
    request.serverNs = -1;
    request.gapNs = -1;
    request.bucket = ring.word(sequence, WORD.bucket) - 1;
  }
}
