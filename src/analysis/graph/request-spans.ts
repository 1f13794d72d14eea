// SPDX-License-Identifier: Apache-2.0
/**
 * Passes server and consumer spans to the ledger so that each request counts once. A sidecar proxy and the application
 * both send a span, in any order and in different batches: the first counts, and the second can only mark the request
 * as failed. So can the caller's span, because Node.js records a request that its caller gave up on as 200. The totals
 * by span name are corrected in the same way, also for senders that are not pods.
 */

import type { ContainerRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { SPAN_KIND, SPAN_TRAIT, type SpanRows } from '../../base/domain/telemetry/telemetry.ts';
import { GAVE_UP_MS, isRequest, type RequestKind, type Sender, type Span } from '../core/span.ts';
import { isCallee } from '../core/span-kinds.ts';
import { type Account, familyOf } from '../requests/account.ts';
import { kindOfSpan, learnRoute, NO_POD } from '../requests/definition.ts';
import type { RequestLedger } from '../requests/ledger.ts';
import type { Counts } from '../requests/request-counts.ts';
import { Routes } from '../requests/routes.ts';
import { LEFT_OUT, type RedStore } from './red-store.ts';
import type { ServiceEntry, ServiceTable } from './service-table.ts';
import { FLAG } from './span-flags.ts';
import { type SpanRing, WORD } from './span-ring.ts';

/** How many spans, such as the proxy's client span, may lie between two spans of one request. */
const MAX_BETWEEN = 4;
const REQUEST_FLAGS = FLAG.request | FLAG.requestBelow;

/** Receives calls between pods while it is active. */
export interface CallListener {
  readonly isActive: boolean;
  /** @param gapMs from the start of the client span to that of the server span */
  noteCall(caller: ContainerRef, callee: ContainerRef, gapMs: number): void;
}

export class RequestSpans {
  readonly #ring: SpanRing;
  readonly #red: RedStore;
  readonly #ledger: RequestLedger | undefined;
  readonly #services: ServiceTable;
  /** Routes of the services whose spans come from no known pod. */
  readonly #routes = new WeakMap<ServiceEntry, Routes>();
  #accounts: readonly (Account | null)[] = [];
  #nowMs: UnixMs = 0;
  /** State of the arriving span: the already counted spans of its request that were found below and above it. */
  #below = false;
  #above = -1;
  #hasFailedBefore = false;
  /** How many of those are of the same service, and whether one of them failed. */
  #own = 0;
  #hasOwnFailed = false;

  constructor(
    ring: SpanRing,
    red: RedStore,
    services: ServiceTable,
    ledger: RequestLedger | undefined,
  ) {
    this.#red = red;
    this.#services = services;
    this.#ring = ring;
    this.#ledger = ledger;
  }

  begin(spans: SpanRows, span: Span, senders: readonly Sender[], nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.#accounts = senders.map(({ podUid }) => this.#ledger?.open(podUid) ?? null);
    const newest = new Float64Array(senders.length);
    for (let row = 0; row < spans.rows; row += 1) {
      if (spans.isUsable[row] === 0 || !isCallee(spans.kind[row]!)) continue;
      span.moveTo(row);
      newest[span.sender.index] = Math.max(newest[span.sender.index]!, span.endMs);
    }
    const ofPods = new Map<Account | null, UnixMs>();
    for (const [sender, account] of this.#accounts.entries()) {
      ofPods.set(account, Math.max(ofPods.get(account) ?? 0, newest[sender]!));
    }
    for (const [account, newestMs] of ofPods) account?.begin(Math.round(newestMs), nowMs);
  }

  end(): void {
    for (const account of this.#accounts) account?.end();
  }

  /** 0: the sender is not a pod. */
  accountId(sender: number): number {
    return this.#accounts[sender]?.id ?? 0;
  }

  /** Starts on a new span: sets its request kind and returns the flags for its row in the ring. */
  flagsOf(span: Span, service: number): number {
    const account = this.#accounts[span.sender.index];
    this.#below = false;
    this.#above = -1;
    this.#hasFailedBefore = false;
    this.#own = 0;
    this.#hasOwnFailed = false;
    if (!account || !isCallee(span.kind)) {
      span.requestKind = this.#kindWithoutPod(span, service);
      return span.has(SPAN_TRAIT.unanswered) ? FLAG.unanswered : 0;
    }
    const kind = account.learn(span);
    span.requestKind = kind;
    if (!isRequest(kind)) return 0;
    const failure = span.isFailed ? FLAG.requestFailed : 0;
    const status = span.hasErrorStatus ? FLAG.errorStatus : 0;
    return FLAG.request | failure | status | (kind === 'stream' ? FLAG.stream : 0);
  }

  /** Called when a child and its parent are both in the ring; one of them is the arriving span. */
  readonly meet = (child: number, parent: number): void => {
    const ring = this.#ring;
    if (!ring.has(child, REQUEST_FLAGS)) return;
    if (ring.has(parent, FLAG.unanswered)) this.#giveUp(child, parent);
    let [below, above] = [child, parent];
    for (let between = 0; between <= MAX_BETWEEN && this.#mayJoin(below, above); between += 1) {
      const failure = ring.word(below, WORD.flags) & FLAG.requestFailed;
      const isOwn =
        ring.has(below, FLAG.request | FLAG.ownRequestBelow) &&
        ring.word(below, WORD.service) === ring.word(above, WORD.service);
      if (ring.has(above, FLAG.request)) {
        this.#join(below, above, isOwn);
        return;
      }
      ring.mark(above, FLAG.requestBelow | failure | (isOwn ? FLAG.ownRequestBelow : 0));
      if (!ring.has(above, FLAG.linked)) return;
      [below, above] = [above, ring.word(above, WORD.parent)];
    }
  };

  /** Reports a client span and its server span, if both come from pods. */
  reportCall(child: number, parent: number, listener: CallListener): void {
    const ring = this.#ring;
    if ((ring.word(child, WORD.flags) & (FLAG.kind | FLAG.isLink)) !== SPAN_KIND.server) return;
    if ((ring.word(parent, WORD.flags) & FLAG.kind) !== SPAN_KIND.client) return;
    const caller = this.#accountOf(parent)?.facts.ref;
    const callee = this.#accountOf(child)?.facts.ref;
    if (caller && callee) listener.noteCall(caller, callee, ring.startAfterNs(child, parent) / 1e6);
  }

  /** Counts the arriving span, after it has been matched with its parent and children. */
  count(span: Span, sequence: number): void {
    const kind = span.requestKind;
    const above = this.#above;
    const counts = isRequest(kind);
    if (isCallee(span.kind)) this.#countByName(span, sequence);
    const isNewFailure = counts && span.isFailed && !this.#hasFailedBefore;
    // This span connects two spans that were both counted.
    if (above >= 0 && (this.#below || !counts)) {
      if (this.#own > Number(counts)) this.#leaveOut(above, LEFT_OUT.repeated, false);
      this.#amend(above, { requests: -this.#ring.weight(above), samples: -1 });
      if (isNewFailure) this.#amend(sequence, { errors: span.weight });
    } else if (counts && (above >= 0 || this.#below)) {
      if (isNewFailure) this.#amend(sequence, { errors: span.weight });
    } else if (isCallee(span.kind) && kind !== 'none')
      this.#accounts[span.sender.index]?.enter(span);
  }

  #kindWithoutPod(span: Span, service: number): RequestKind {
    if (span.kind !== SPAN_KIND.server) return kindOfSpan(span, NO_POD, null);
    const entry = this.#services.get(service);
    let routes = this.#routes.get(entry);
    if (routes === undefined) {
      routes = new Routes();
      this.#routes.set(entry, routes);
    }
    const route = routes.of(span.name);
    return learnRoute(span, kindOfSpan(span, NO_POD, route), route);
  }

  /** By span name, a proxy and its application are two services, and each has served the request. */
  #countByName(span: Span, sequence: number): void {
    const kind = span.requestKind;
    // The totals have counted it by its status, as the Collector's connector does.
    const isFlagged = span.hasErrorStatus;
    if (!isRequest(kind)) {
      this.#leaveOut(sequence, kind === 'none' ? LEFT_OUT.repeated : LEFT_OUT.noRequest, isFlagged);
      return;
    }
    const isError = span.isFailed;
    if (isError && !isFlagged) this.#failOperation(sequence);
    span.isRepeated = this.#own > 0;
    if (span.isRepeated) this.#leaveOut(sequence, LEFT_OUT.repeated, isError && this.#hasOwnFailed);
    else if (kind === 'stream') this.#leaveOut(sequence, LEFT_OUT.stream, false);
  }

  #leaveOut(sequence: number, reason: number, isError: boolean): void {
    const ring = this.#ring;
    const span = {
      reason,
      isError,
      durationNs: ring.durationNs(sequence),
      weight: ring.weight(sequence),
    };
    this.#red.leaveOut(
      ring.word(sequence, WORD.series),
      ring.word(sequence, WORD.bucket) - 1,
      span,
    );
  }

  /** A pod that calls or messages itself makes a new request. A proxy differs by having its own service name. */
  #mayJoin(below: number, above: number): boolean {
    const ring = this.#ring;
    if (!ring.isHeld(above) || ring.word(below, WORD.account) !== ring.word(above, WORD.account))
      return false;
    const kind = ring.word(above, WORD.flags) & FLAG.kind;
    if (kind !== SPAN_KIND.client) return kind !== SPAN_KIND.producer;
    return ring.word(below, WORD.service) !== ring.word(above, WORD.service);
  }

  #join(below: number, above: number, isOwn: boolean): void {
    const ring = this.#ring;
    const isAboveNew = (above + 1) >>> 0 === ring.next;
    if (isAboveNew) this.#below = true;
    else this.#above = above;
    const hasFailed = ring.has(isAboveNew ? below : above, FLAG.requestFailed);
    this.#hasFailedBefore ||= hasFailed;
    if (isOwn) this.#own += 1;
    this.#hasOwnFailed ||= isOwn && hasFailed;
    const failure =
      (ring.word(below, WORD.flags) | ring.word(above, WORD.flags)) & FLAG.requestFailed;
    ring.mark(below, failure);
    ring.mark(above, failure);
  }

  /** Fails a request whose caller gave up on it. A caller in another namespace cannot fail a tenant's requests. */
  #giveUp(request: number, call: number): void {
    const ring = this.#ring;
    const flags =
      ring.word(request, WORD.flags) & (FLAG.request | FLAG.requestFailed | FLAG.stream);
    const leastNs = Math.max(1e6 * GAVE_UP_MS, ring.durationNs(call) / 2);
    if (flags !== FLAG.request || ring.durationNs(request) < leastNs) return;
    const [callee, caller] = [request, call].map(
      (each) => this.#accountOf(each)?.facts.ref.pod.namespace,
    );
    if (callee !== caller) return;
    ring.mark(request, FLAG.requestFailed);
    this.#amend(request, { errors: ring.weight(request) });
    this.#failOperation(request);
  }

  /** Keeps the errors by span name equal to those in the ledger. */
  #failOperation(request: number): void {
    const ring = this.#ring;
    const bucket = ring.word(request, WORD.bucket) - 1;
    this.#red.addError(ring.word(request, WORD.series), bucket, ring.weight(request));
  }

  #amend(request: number, by: Partial<Counts>): void {
    const ring = this.#ring;
    const family = familyOf(ring.word(request, WORD.flags) & FLAG.kind);
    const stampMs = Math.round(ring.startMs(request) + ring.durationNs(request) / 1e6);
    this.#accountOf(request)?.amend(family, stampMs, by, this.#nowMs);
  }

  #accountOf(sequence: number): Account | undefined {
    return this.#ledger?.withId(this.#ring.word(sequence, WORD.account));
  }
}
