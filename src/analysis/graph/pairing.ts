// SPDX-License-Identifier: Apache-2.0
/**
 * Pairs the spans at the two ends of a call. In order of preference:
 *
 * 1. a client or producer span and its server or consumer child;
 * 2. a parent and child of any kinds in different services, or in processes that are remote to each other;
 * 3. a consumer span and a span that it links to. A client span that receives messages counts only if its service has
 *    no consumer span for the same message.
 *
 * A pair counts when its second span arrives. {@link Settling} handles spans that are still unpaired after a fixed
 * time, so the order of arrival within that time makes no difference.
 */
import { SPAN_KIND, type SpanRows } from '../../base/domain/telemetry/telemetry.ts';
import { isCallee, isCaller, isTransparent } from '../core/span-kinds.ts';
import type { Calls } from './calls.ts';
import { FLAG } from './span-flags.ts';
import { hasParent, type SpanRing, WORD } from './span-ring.ts';

/** How many levels of internal spans are searched for an enclosing client span. */
export const MAX_DEPTH = 16;
/** Links used for each span; the rest are only counted. */
export const MAX_LINKS = 32;
/** Receivers of one message that are checked. If there are more, the service is assumed to be among them. */
const MAX_RECEIVERS = 64;
/** A link that counts only if no better span reports the message. */
const WAITING_LINK = FLAG.isLink | FLAG.receives;

export class Pairing {
  readonly #ring: SpanRing;
  readonly #calls: Calls;
  readonly #onMeet: (child: number, parent: number) => boolean;
  /** Set once a client and a server span have shared an id. */
  #hasTwins = false;

  /** @param onMeet called for each child and parent, however far apart they arrived; false: they are unrelated */
  constructor(ring: SpanRing, calls: Calls, onMeet: (child: number, parent: number) => boolean) {
    this.#onMeet = onMeet;
    this.#ring = ring;
    this.#calls = calls;
  }

  /** Pairs a span that was just added to the ring. */
  arrive(
    spans: SpanRows,
    row: number,
    sequence: number,
    hashes: { readonly ownHash: number; readonly parentHash: number },
  ): void {
    const ring = this.#ring;
    const isCalled = ring.twin >= 0 && this.#meetTwin(sequence, ring.twin);
    if (!isCalled && hasParent(spans, row)) {
      const found = ring.findParent(hashes.parentHash, row);
      const parent = this.#hasTwins ? this.#ownSide(found, sequence) : found;
      if (parent >= 0 && parent !== sequence) this.#meet(sequence, parent);
    }
    let child = ring.firstChild(hashes.ownHash);
    while (ring.isHeld(child)) {
      const next = ring.word(child, WORD.nextChild);
      if (child !== sequence && ring.isChild(child, sequence) && !ring.has(child, FLAG.linked)) {
        this.#meet(child, sequence);
      }
      child = next;
    }
  }

  /** Adds the links of a consumer span; each waits for the span that it refers to. */
  arriveLinks(spans: SpanRows, first: number, count: number, sequence: number): void {
    const ring = this.#ring;
    const taken = Math.min(count, MAX_LINKS);
    this.#calls.counters.linksDropped += count - taken;
    for (let link = first; link < first + taken; link += 1) {
      const hash = ring.linkHash(spans, link);
      const named = ring.findLinked(hash, link);
      const waiting = ring.pushLink(link, sequence, hash);
      const isParent = ring.isSameParent(waiting, sequence);
      // A link to the parent adds nothing.
      if (isParent) ring.mark(waiting, FLAG.linked);
      else if (named >= 0 && named !== sequence) this.#meet(waiting, named);
    }
  }

  /** Records a call once, however many spans of the callee report it. `child` may be a link. */
  pair(child: number, parent: number): void {
    const ring = this.#ring;
    const isClient = (ring.word(parent, WORD.flags) & FLAG.kind) === SPAN_KIND.client;
    const isRepeated = isClient && this.#isSameRequest(child, parent);
    ring.mark(parent, FLAG.answered);
    ring.mark(child, FLAG.called);
    if (isRepeated) return;
    if (ring.has(child, FLAG.isLink)) {
      const owner = ring.word(child, WORD.owner);
      if (ring.isHeld(owner)) ring.mark(owner, FLAG.called);
    }
    this.#calls.between(child, parent);
  }

  /** True when a span of `node` is already paired with the span that sent a message. */
  isTaken(sender: number, node: number): boolean {
    const ring = this.#ring;
    let child = ring.firstChild(ring.ownHash(sender));
    for (let checked = 0; ring.isHeld(child); checked += 1) {
      if (checked === MAX_RECEIVERS) return true;
      const isPaired = ring.has(child, FLAG.called) && ring.isChild(child, sender);
      if (isPaired && this.#calls.nodeOf(child) === node) return true;
      child = ring.word(child, WORD.nextChild);
    }
    return false;
  }

  /** The parent span in the same service; -1: there is none, or the call came from outside. */
  localParent(sequence: number): number {
    const ring = this.#ring;
    if (!ring.has(sequence, FLAG.linked)) return -1;
    const parent = ring.word(sequence, WORD.parent);
    if (!ring.isHeld(parent) || ring.has(sequence, FLAG.remoteParent)) return -1;
    return this.#calls.nodeOf(parent) === this.#calls.nodeOf(sequence) ? parent : -1;
  }

  /**
   * Joins a client and a server span that share one id, as in Zipkin.
   * @returns true when the newer one is the server span, whose parent is then the client span
   */
  #meetTwin(sequence: number, twin: number): boolean {
    const ring = this.#ring;
    const kind = ring.word(sequence, WORD.flags) & FLAG.kind;
    const other = ring.word(twin, WORD.flags) & FLAG.kind;
    if (kind + other !== SPAN_KIND.client + SPAN_KIND.server) return false;
    if (kind !== SPAN_KIND.client && kind !== SPAN_KIND.server) return false;
    this.#hasTwins = true;
    const isCalled = kind === SPAN_KIND.server;
    if (isCalled) this.#meet(sequence, twin);
    // The server span was already paired with their common parent.
    else if (ring.has(twin, FLAG.linked)) ring.mark(sequence, FLAG.answered);
    else this.#meet(twin, sequence);
    return isCalled;
  }

  /** Among spans that share the parent's id, prefers the one in the child's own service. */
  #ownSide(parent: number, child: number): number {
    const ring = this.#ring;
    const node = this.#calls.nodeOf(child);
    for (let twin = parent; twin >= 0; twin = ring.olderTwin(twin)) {
      if (this.#calls.nodeOf(twin) === node) return twin;
    }
    return parent;
  }

  /** Called once a child and its parent have both arrived. */
  #meet(child: number, parent: number): void {
    const ring = this.#ring;
    if (!this.#onMeet(child, parent)) return;
    const isCall = this.#isCall(child, parent);
    if (ring.has(child, FLAG.settled) || ring.has(parent, FLAG.settled)) {
      if (isCall) this.#calls.counters.late += 1;
      return;
    }
    ring.link(child, parent);
    // Whether the link counts is decided once all receivers of the message have arrived.
    if (isCall && (ring.word(child, WORD.flags) & WAITING_LINK) === WAITING_LINK) {
      ring.mark(parent, FLAG.answered);
    } else if (isCall) this.pair(child, parent);
    else this.#noteClientBelow(child);
  }

  #isCall(child: number, parent: number): boolean {
    const ring = this.#ring;
    const childFlags = ring.word(child, WORD.flags);
    const parentFlags = ring.word(parent, WORD.flags);
    if (this.#calls.nodeOf(child) !== this.#calls.nodeOf(parent)) return true;
    // A link within a service is a message only if it refers to a producer span.
    if ((childFlags & FLAG.isLink) !== 0) return (parentFlags & FLAG.kind) === SPAN_KIND.producer;
    if ((childFlags & FLAG.remoteParent) !== 0) return true;
    if ((childFlags & FLAG.localParent) !== 0) return false;
    return isCaller(parentFlags & FLAG.kind) && isCallee(childFlags & FLAG.kind);
  }

  /**
   * True when another span of the callee has already counted this call. If a server span is missing or late, each span
   * below it has the client span as its parent.
   */
  #isSameRequest(child: number, parent: number): boolean {
    const ring = this.#ring;
    const isNonCallee = !isCallee(ring.word(child, WORD.flags) & FLAG.kind);
    const isCounted = ring.has(parent, isNonCallee ? FLAG.answered : FLAG.countedByNonCallee);
    if (isNonCallee) ring.mark(parent, FLAG.countedByNonCallee);
    return isCounted && this.isTaken(parent, this.#calls.nodeOf(child));
  }

  /** Flags the enclosing client spans of the same service. */
  #noteClientBelow(child: number): void {
    const ring = this.#ring;
    let below = child;
    for (let depth = 0; depth < MAX_DEPTH; depth += 1) {
      const inherited = flagsForParent(ring.word(below, WORD.flags));
      const parent = inherited === 0 ? -1 : this.localParent(below);
      if (parent < 0) return;
      const flags = ring.word(parent, WORD.flags);
      if ((flags & inherited) === inherited) return;
      ring.mark(parent, inherited);
      if (!isTransparent(flags & FLAG.kind)) return;
      below = parent;
    }
  }
}

/** The flags that a span passes on to its parent. */
const flagsForParent = (flags: number): number => {
  const below = flags & (FLAG.clientBelow | FLAG.databaseBelow);
  const kind = flags & FLAG.kind;
  if (kind !== SPAN_KIND.client) return isTransparent(kind) ? below : 0;
  const isDatabase = (flags & FLAG.database) !== 0;
  return below | FLAG.clientBelow | (isDatabase ? FLAG.databaseBelow : 0);
};
