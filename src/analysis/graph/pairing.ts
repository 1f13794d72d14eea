// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the two ends of calls among spans. In this order:
 *
 * 1. a client or producer span and the server or consumer span that names it as its parent;
 * 2. parent and child in different services, or in processes that are remote to each other, whatever
 *    their kinds;
 * 3. a consumer span and the span that a link of it names; a client span that takes messages only if
 *    its service has no consumer span for the same message.
 *
 * These count when the second of two spans arrives. One that has waited in vain is decided about by
 * {@link Settling} after a fixed time, so that the order in which spans arrive within that time changes
 * nothing.
 */
import { SPAN_KIND, type SpanRows } from '../../base/domain/telemetry.ts';
import { isCallee, isCaller, isTransparent } from '../core/span-kinds.ts';
import type { Calls } from './calls.ts';
import { FLAG } from './span-flags.ts';
import { hasParent, type SpanRing, WORD } from './span-ring.ts';

/** A client span that hides below internal ones is looked for so far up. */
export const MAX_DEPTH = 16;
/** Links of one span; further ones are counted. */
export const MAX_LINKS = 32;
/** Spans that took one message and are looked at; where there are more, its service is among them. */
const MAX_TAKERS = 64;
/** A link that counts only if nothing better tells of the message. */
const WAITING_LINK = FLAG.isLink | FLAG.receives;

/** Joins spans as they arrive. */
export class Pairing {
  readonly #ring: SpanRing;
  readonly #calls: Calls;
  readonly #onMeet: (child: number, parent: number) => void;
  /** Some client and server spans share their ids. */
  #hasTwins = false;

  /** @param onMeet is told of each child and parent, however long apart they came */
  constructor(ring: SpanRing, calls: Calls, onMeet: (child: number, parent: number) => void) {
    this.#onMeet = onMeet;
    this.#ring = ring;
    this.#calls = calls;
  }

  /** Takes in a span that was just added to the ring. */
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

  /** Takes in the links of a consumer span: each waits for the span that it names. */
  arriveLinks(spans: SpanRows, first: number, count: number, sequence: number): void {
    const ring = this.#ring;
    const taken = Math.min(count, MAX_LINKS);
    this.#calls.counters.linksDropped += count - taken;
    for (let link = first; link < first + taken; link += 1) {
      const hash = ring.linkHash(spans, link);
      const named = ring.findLinked(hash, link);
      const waiting = ring.pushLink(link, sequence, hash);
      const isParent = ring.isSameParent(waiting, sequence);
      // A link to the parent says what the parent says.
      if (isParent) ring.mark(waiting, FLAG.linked);
      else if (named >= 0 && named !== sequence) this.#meet(waiting, named);
    }
  }

  /**
   * Two spans are the ends of a call. It counts once, however many spans of the callee say so; `child` may
   * be a link.
   */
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

  /** True when a span of a service was paired with the sender of a message already. */
  isTaken(sender: number, node: number): boolean {
    const ring = this.#ring;
    let child = ring.firstChild(ring.ownHash(sender));
    for (let looked = 0; ring.isHeld(child); looked += 1) {
      if (looked === MAX_TAKERS) return true;
      const isPaired = ring.has(child, FLAG.called) && ring.isChild(child, sender);
      if (isPaired && this.#calls.nodeOf(child) === node) return true;
      child = ring.word(child, WORD.nextChild);
    }
    return false;
  }

  /** The parent in the same service; -1: there is none, or the call came from outside. */
  localParent(sequence: number): number {
    const ring = this.#ring;
    if (!ring.has(sequence, FLAG.linked)) return -1;
    const parent = ring.word(sequence, WORD.parent);
    if (!ring.isHeld(parent) || ring.has(sequence, FLAG.remoteParent)) return -1;
    return this.#calls.nodeOf(parent) === this.#calls.nodeOf(sequence) ? parent : -1;
  }

  /**
   * Joins a client and a server span that share one id, as those of Zipkin do.
   * @returns true when the newer one is the server's: the client span is its parent then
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
    // The server span was paired with the parent that both have.
    else if (ring.has(twin, FLAG.linked)) ring.mark(sequence, FLAG.answered);
    else this.#meet(twin, sequence);
    return isCalled;
  }

  /** Of spans that share the id of a parent, the one in the child's own service is meant. */
  #ownSide(parent: number, child: number): number {
    const ring = this.#ring;
    const node = this.#calls.nodeOf(child);
    for (let twin = parent; twin >= 0; twin = ring.olderTwin(twin)) {
      if (this.#calls.nodeOf(twin) === node) return twin;
    }
    return parent;
  }

  /** A child and its parent are both there. */
  #meet(child: number, parent: number): void {
    const ring = this.#ring;
    this.#onMeet(child, parent);
    const isCall = this.#isCall(child, parent);
    if (ring.has(child, FLAG.settled) || ring.has(parent, FLAG.settled)) {
      if (isCall) this.#calls.counters.late += 1;
      return;
    }
    ring.link(child, parent);
    // Whether it counts is known when all who took the message have come.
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
    // A link inside a service leads to a message only if its other end sent one.
    if ((childFlags & FLAG.isLink) !== 0) return (parentFlags & FLAG.kind) === SPAN_KIND.producer;
    if ((childFlags & FLAG.remoteParent) !== 0) return true;
    if ((childFlags & FLAG.localParent) !== 0) return false;
    return isCaller(parentFlags & FLAG.kind) && isCallee(childFlags & FLAG.kind);
  }

  /**
   * True when a client span's call into a service was counted by another span there. Where a server span
   * is missing, or comes later, each span below it names the client span as its parent.
   */
  #isSameRequest(child: number, parent: number): boolean {
    const ring = this.#ring;
    const isVague = !isCallee(ring.word(child, WORD.flags) & FLAG.kind);
    const isCounted = ring.has(parent, isVague ? FLAG.answered : FLAG.vaguely);
    if (isVague) ring.mark(parent, FLAG.vaguely);
    return isCounted && this.isTaken(parent, this.#calls.nodeOf(child));
  }

  /** Marks the client spans above a client span of their own service. */
  #noteClientBelow(child: number): void {
    const ring = this.#ring;
    let below = child;
    for (let depth = 0; depth < MAX_DEPTH; depth += 1) {
      const marks = marksAbove(ring.word(below, WORD.flags));
      const parent = marks === 0 ? -1 : this.localParent(below);
      if (parent < 0) return;
      const flags = ring.word(parent, WORD.flags);
      if ((flags & marks) === marks) return;
      ring.mark(parent, marks);
      if (!isTransparent(flags & FLAG.kind)) return;
      below = parent;
    }
  }
}

/** What the span above a span is marked with. */
const marksAbove = (flags: number): number => {
  const below = flags & (FLAG.clientBelow | FLAG.databaseBelow);
  const kind = flags & FLAG.kind;
  if (kind !== SPAN_KIND.client) return isTransparent(kind) ? below : 0;
  const isDatabase = (flags & FLAG.database) !== 0;
  return below | FLAG.clientBelow | (isDatabase ? FLAG.databaseBelow : 0);
};
