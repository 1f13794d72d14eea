// SPDX-License-Identifier: Apache-2.0
/**
 * Passes the calls that got no response to the ledger, as failed requests of the workload that was called. A call is
 * judged when it is settled: by then the callee's span has arrived if it is not stuck, and so has the winner of a hedge.
 */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { dropOldest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { PEER_KIND, SPAN_KIND, SPAN_TRAIT } from '../../base/domain/telemetry/telemetry.ts';
import { isRequest, type Span, WAITED_MS } from '../core/span.ts';
import type { Account } from '../requests/account.ts';
import type { UnansweredCall } from '../requests/caller-counts.ts';
import type { RequestLedger } from '../requests/ledger.ts';
import type { PeerTable } from './peer-table.ts';
import { FLAG } from './span-flags.ts';
import { type SpanRing, WORD } from './span-ring.ts';

/** A client cancels the other attempts of a hedged request within this time of the first response. */
const HEDGE_NS = 100e6;
/** Children of one span that are examined. */
const MAX_CHILDREN = 64;
const MAX_OPERATIONS = 256;
/** A little below 5 s, the shortest common timeout that a working request rarely reaches. */
const OVERDUE_NS = 4_750e6;
const WITHOUT_RESPONSE = FLAG.lost | FLAG.unconfirmed;
/** The ledger's name for the client spans of calls to a workload that sends no spans. */
const SOURCE = 'spans';

export class UnansweredCalls {
  nowMs: UnixMs = 0;
  readonly #ring: SpanRing;
  readonly #peers: PeerTable;
  readonly #ledger: RequestLedger;

  constructor(ring: SpanRing, peers: PeerTable, ledger: RequestLedger) {
    this.#ring = ring;
    this.#peers = peers;
    this.#ledger = ledger;
  }

  /** The flags for the row of a span whose request kind is known. */
  flagsOf(span: Span, accountId: number): number {
    if (span.kind === SPAN_KIND.client) {
      if (
        span.peerKind === PEER_KIND.database ||
        !span.has(SPAN_TRAIT.lost | SPAN_TRAIT.unconfirmed)
      )
        return 0;
      return span.has(SPAN_TRAIT.unconfirmed) || span.isCanceled ? FLAG.unconfirmed : FLAG.lost;
    }
    if (span.kind !== SPAN_KIND.server || span.durationNs < OVERDUE_NS) return 0;
    return this.#ledger.withId(accountId)?.group.routes.of(span.name).isQuick ? FLAG.overdue : 0;
  }

  /** Called after the ledger has counted a span. @param parentHash of its parent's id */
  noteServed(span: Span, sequence: number, parentHash: number): void {
    if (span.kind !== SPAN_KIND.server || !span.hasParent || !isRequest(span.requestKind)) return;
    const account = this.#accountOf(sequence);
    const counts = this.#ledger.callers.find(account?.facts.ref.workload?.uid ?? '');
    if (counts === undefined) return;
    const hasFailed = this.#ring.has(sequence, FLAG.requestFailed);
    const as = hasFailed ? 'failure' : span.requestKind === 'stream' ? 'stream' : 'success';
    counts.noteServed(parentHash, as, this.#endMs(sequence, account as Account));
  }

  /** Called when a child and its parent are both in the ring. Judges a call again if its request arrives late. */
  meet(request: number, call: number): void {
    const ring = this.#ring;
    const state = ring.word(call, WORD.flags) & (FLAG.settled | FLAG.counted);
    if (state === FLAG.settled && ring.has(call, WITHOUT_RESPONSE)) this.#judge(call, request);
  }

  /** Judges a client span. One that is nested in another, or describes a message, must not be passed. */
  settle(call: number): void {
    const ring = this.#ring;
    const caller = this.#accountOf(call);
    if (caller === undefined) return;
    const isAnswered = ring.has(call, FLAG.answered);
    const workload = this.#peers.workload(ring.word(call, WORD.peer));
    if (!ring.has(call, WITHOUT_RESPONSE)) {
      dropOldest(caller.confirmed.add(ring.word(call, WORD.series)), MAX_OPERATIONS);
      if (workload !== null) this.#ledger.callers.noteResponse(caller, workload);
    } else if (isAnswered) for (const child of this.#children(call)) this.#judge(call, child);
    if (!isAnswered && workload !== null) this.#judgeAlone(call, caller, workload);
  }

  /** True when a call was canceled because the same call, made in parallel, had just got its response. */
  isHedge(call: number): boolean {
    const ring = this.#ring;
    if (!ring.hasParentId(call)) return false;
    const calleeOf = (each: number) => this.#peers.workload(ring.word(each, WORD.peer))?.uid;
    return this.#chain(ring.parentHash(call)).some((other) => {
      const isSame =
        ring.isSameParent(other, call) &&
        ring.word(other, WORD.series) === ring.word(call, WORD.series) &&
        calleeOf(other) === calleeOf(call);
      if (!isSame || ring.has(other, FLAG.failed | WITHOUT_RESPONSE)) return false;
      const startNs = ring.startAfterNs(other, call);
      const laterNs = startNs + ring.durationNs(other) - ring.durationNs(call);
      return startNs < ring.durationNs(call) - 1e6 && Math.abs(laterNs) <= HEDGE_NS;
    });
  }

  /** Judges a call without a response by the request that a pod has reported for it. */
  #judge(call: number, request: number): void {
    const ring = this.#ring;
    const flags = ring.word(request, WORD.flags);
    const isWork =
      (flags & (FLAG.kind | FLAG.request | FLAG.stream)) === (SPAN_KIND.server | FLAG.request);
    const [caller, server] = [this.#accountOf(call), this.#accountOf(request)];
    const workload = server?.facts.ref.workload;
    if (!isWork || !caller || !server || !workload || caller === server) return;
    const callee = this.#ledger.callers.open(caller, workload, this.nowMs);
    if (callee === null) return;
    const hasFailed = (flags & FLAG.requestFailed) !== 0;
    if (this.isHedge(call)) {
      // The pod saw only that its caller left.
      if (hasFailed && (flags & FLAG.errorStatus) === 0) this.#forgive(request, server);
      return;
    }
    // A client that never records a status shows no more than that it waited for a request that is usually quick.
    const hasHung = this.#showsNoResponse(call, caller)
      ? this.#hasWaited(call)
      : (flags & FLAG.overdue) !== 0;
    if (!hasHung && (hasFailed || !ring.has(call, FLAG.lost))) return;
    const served = hasFailed ? 'failure' : 'success';
    callee.counts.addCall({ ...this.#describe(call, caller), hasHung, served }, this.nowMs);
  }

  /** Judges a call for which no span of the callee has arrived. */
  #judgeAlone(call: number, caller: Account, workload: WorkloadRef): void {
    const [ring, { callers }] = [this.#ring, this.#ledger];
    const callee = callers.open(caller, workload, this.nowMs);
    if (callee === null) return;
    const hasHung = this.#hasWaited(call);
    const isFailed =
      this.#showsNoResponse(call, caller) &&
      (hasHung || ring.has(call, FLAG.lost)) &&
      callers.counts(caller, workload, callee, ring.durationNs(call) / 1e6) &&
      !this.isHedge(call);
    const { endMs, weight } = this.#describe(call, caller);
    if (isFailed) ring.mark(call, FLAG.counted);
    if (!callee.isTraced) {
      const errors = isFailed ? weight : 0;
      const calls = { requests: weight, errors, hung: hasHung ? errors : 0 };
      callee.counts.addCounted(SOURCE, { ...calls, fromMs: endMs, toMs: endMs });
    } else if (isFailed)
      callee.counts.addCall({ endMs, weight, hasHung, served: ring.ownHash(call) }, this.nowMs);
  }

  #forgive(request: number, server: Account): void {
    const errors = -this.#ring.weight(request);
    server.amend('requests', this.#stampMs(request), { errors }, this.nowMs);
  }

  #describe(call: number, caller: Account): Pick<UnansweredCall, 'endMs' | 'weight'> {
    return { endMs: this.#endMs(call, caller), weight: this.#ring.weight(call) };
  }

  #showsNoResponse(call: number, { confirmed }: Account): boolean {
    const ring = this.#ring;
    const isUsuallyConfirmed = confirmed.has(ring.word(call, WORD.series));
    return ring.has(call, FLAG.lost) || (ring.has(call, FLAG.unconfirmed) && isUsuallyConfirmed);
  }

  #hasWaited(call: number): boolean {
    return this.#ring.durationNs(call) >= 1e6 * WAITED_MS;
  }

  #children(parent: number): readonly number[] {
    const ring = this.#ring;
    return this.#chain(ring.ownHash(parent)).filter((child) => ring.isChild(child, parent));
  }

  /** The newest rows whose parent's id has a hash. */
  #chain(hash: number): readonly number[] {
    const ring = this.#ring;
    const rows: number[] = [];
    let row = ring.firstChild(hash);
    for (; ring.isHeld(row) && rows.length < MAX_CHILDREN; row = ring.word(row, WORD.nextChild))
      if (!ring.has(row, FLAG.isLink)) rows.push(row);
    return rows;
  }

  #stampMs(sequence: number): UnixMs {
    return Math.round(this.#ring.startMs(sequence) + this.#ring.durationNs(sequence) / 1e6);
  }

  #endMs(sequence: number, { clock }: Account): UnixMs {
    return clock.correct(this.#stampMs(sequence), this.nowMs);
  }

  #accountOf(sequence: number): Account | undefined {
    return this.#ledger.withId(this.#ring.word(sequence, WORD.account));
  }
}
