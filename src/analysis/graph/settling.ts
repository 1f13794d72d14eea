// SPDX-License-Identifier: Apache-2.0
/**
 * Infers the other end of a call for spans whose counterpart did not arrive in time. It uses the peer's address if a
 * known pod or Service has it; otherwise what the span names (service, database, queue, host); and for a root server
 * span, the user. Spans that are settled early because the ring is full count as unknown rather than being guessed.
 */
import { PEER_KIND, SPAN_KIND } from '../../base/domain/telemetry/telemetry.ts';
import { isCallee, isCaller, isTransparent } from '../core/span-kinds.ts';
import type { Calls } from './calls.ts';
import { CONNECTION } from './edge-store.ts';
import { type NodeTable, USER_NODE } from './node-table.ts';
import { MAX_DEPTH, type Pairing } from './pairing.ts';
import { NO_PEER, type PeerTable } from './peer-table.ts';
import { FLAG } from './span-flags.ts';
import { type SpanRing, WORD } from './span-ring.ts';
import type { UnansweredCalls } from './unanswered-calls.ts';

export interface SettlingParts {
  readonly ring: SpanRing;
  readonly nodes: NodeTable;
  readonly peers: PeerTable;
  readonly calls: Calls;
  readonly pairing: Pairing;
  readonly unanswered: UnansweredCalls | undefined;
}

export class Settling {
  readonly #parts: SettlingParts;

  constructor(parts: SettlingParts) {
    this.#parts = parts;
  }

  /** `isEarly`: the span has not waited the full time. */
  settle(sequence: number, isEarly: boolean): void {
    const { ring } = this.#parts;
    const flags = ring.word(sequence, WORD.flags);
    if ((flags & FLAG.isLink) === 0) {
      const kind = flags & FLAG.kind;
      if ((flags & FLAG.receives) !== 0) this.#settleReceiver(sequence, isEarly);
      else if (isCaller(kind)) this.#settleCaller(sequence, flags, isEarly);
      else if (isCallee(kind)) this.#settleCallee(sequence, flags, isEarly);
    }
    ring.mark(sequence, FLAG.settled);
  }

  #settleCaller(sequence: number, flags: number, isEarly: boolean): void {
    const { ring, nodes, peers, calls, unanswered } = this.#parts;
    const node = calls.nodeOf(sequence);
    const weight = ring.weight(sequence);
    const isClient = (flags & FLAG.kind) === SPAN_KIND.client;
    if ((flags & FLAG.answered) !== 0) {
      nodes.notePairing(node, true, weight);
      if (isClient) unanswered?.settle(sequence);
      return;
    }
    if (isClient && this.#isNested(sequence, flags)) {
      calls.counters.nested += 1;
      return;
    }
    const peer = ring.word(sequence, WORD.peer);
    const peerKind = peers.kind(peer);
    if (peerKind === PEER_KIND.database) {
      // Waiting longer would not help: a database sends no spans.
      calls.outgoing(sequence, peers.calleeNode(peer), CONNECTION.database);
      return;
    }
    if (isEarly) {
      calls.counters.early += 1;
      return;
    }
    const isMessage = peerKind === PEER_KIND.messaging;
    if (!isMessage) nodes.notePairing(node, false, weight);
    if (!isMessage && isClient) unanswered?.settle(sequence);
    const callee = peers.calleeNode(peer);
    if (callee < 0) {
      calls.counters.unpaired += 1;
      return;
    }
    const { kind } = nodes.get(callee);
    const isKnown = kind === 'workload' || kind === 'kubernetes-service';
    const connection = isKnown ? CONNECTION.request : CONNECTION.virtual;
    calls.outgoing(sequence, callee, isMessage ? CONNECTION.messaging : connection);
  }

  /** True when another client span of the service, below or above this one, describes the call better. */
  #isNested(sequence: number, flags: number): boolean {
    const { ring, pairing } = this.#parts;
    const isDatabase = (flags & FLAG.database) !== 0;
    if ((flags & (isDatabase ? FLAG.databaseBelow : FLAG.clientBelow)) !== 0) return true;
    let above = pairing.localParent(sequence);
    for (let depth = 0; depth < MAX_DEPTH && above >= 0; depth += 1) {
      const found = ring.word(above, WORD.flags);
      if ((found & FLAG.kind) === SPAN_KIND.client) {
        return (found & FLAG.answered) !== 0 || (!isDatabase && (found & FLAG.database) !== 0);
      }
      if (!isTransparent(found & FLAG.kind)) return false;
      above = pairing.localParent(above);
    }
    return false;
  }

  /** Settles a client span that receives messages. Its links follow it in the ring. */
  #settleReceiver(sequence: number, isEarly: boolean): void {
    const { ring, peers, calls, pairing } = this.#parts;
    const node = calls.nodeOf(sequence);
    let isAnswered = ring.has(sequence, FLAG.called);
    for (let link = (sequence + 1) >>> 0; this.#isLinkOf(link, sequence); link = (link + 1) >>> 0) {
      if (!ring.has(link, FLAG.linked)) continue;
      isAnswered = true;
      const sender = ring.word(link, WORD.parent);
      if (ring.isHeld(sender) && !pairing.isTaken(sender, node)) pairing.pair(link, sender);
    }
    if (isAnswered) return;
    if (isEarly) {
      calls.counters.early += 1;
      return;
    }
    const queue = peers.calleeNode(ring.word(sequence, WORD.peer));
    if (queue >= 0) calls.incoming(sequence, queue, CONNECTION.messaging);
  }

  #isLinkOf(link: number, owner: number): boolean {
    const { ring } = this.#parts;
    return (
      ring.isHeld(link) && ring.has(link, FLAG.isLink) && ring.word(link, WORD.owner) === owner
    );
  }

  #settleCallee(sequence: number, flags: number, isEarly: boolean): void {
    const { ring, nodes, peers, calls } = this.#parts;
    const node = calls.nodeOf(sequence);
    if ((flags & FLAG.called) !== 0) {
      nodes.notePairing(node, true, ring.weight(sequence));
      return;
    }
    // Its parent is in the same service, so no call enters the service here.
    if ((flags & FLAG.linked) !== 0) return;
    const isRoot = !ring.hasParentId(sequence);
    if (isEarly && !isRoot) {
      calls.counters.early += 1;
      return;
    }
    const peer = ring.word(sequence, WORD.peer);
    const isMessage = peers.kind(peer) === PEER_KIND.messaging;
    if (!isRoot && !isMessage) nodes.notePairing(node, false, ring.weight(sequence));
    if (isMessage) {
      calls.incoming(sequence, peers.calleeNode(peer), CONNECTION.messaging);
      return;
    }
    const pod = peer === NO_PEER ? -1 : peers.podNode(peer);
    if (pod >= 0) calls.incoming(sequence, pod, CONNECTION.request);
    else if (isRoot && (flags & FLAG.kind) === SPAN_KIND.server) {
      calls.incoming(sequence, USER_NODE, CONNECTION.virtual);
    } else calls.counters.unpaired += 1;
  }
}
