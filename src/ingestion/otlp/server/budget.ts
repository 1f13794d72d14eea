// SPDX-License-Identifier: Apache-2.0
import type { ReceiverCounters } from './counters.ts';

/** The share of one request in a {@link Budget}. */
export interface Reservation {
  /** Takes more bytes. @returns false when the budget has not so many; nothing changes then */
  grow(bytes: number): boolean;
  /** Gives everything back; a second call does nothing. */
  release(): void;
}

/** A request whose body is arriving. */
export interface Reader {
  /** Whose request it is: requests of one sender share a name. */
  readonly sender: string;
  /** Another sender needs the room more: gives the reservation back before it returns. */
  giveUp(): void;
}

/** The reservation of a body that arrives. */
export interface Place extends Reservation {
  /** The body is complete: from now on nobody can take its room. */
  arrived(): void;
}

/** What the bodies hold that one sender is sending. */
interface Share {
  readonly sender: string;
  /** Oldest first. */
  readonly places: Set<BodyPlace>;
  bytes: number;
}

/**
 * Bounds the bytes of bodies and the number of requests in flight, over both servers together. A
 * request has a reservation before its body has memory.
 *
 * When there is no room, the sender with the most bodies on their way, or the most bytes of them,
 * gives up its oldest one, if it has more than the one that asks. So many requests that are begun
 * and never ended cannot keep others out, and a sender alone can use everything.
 */
export class Budget {
  readonly #maxBytes: number;
  readonly #maxRequests: number;
  readonly #counters: ReceiverCounters;
  readonly #shares = new Map<string, Share>();

  constructor(maxBytes: number, maxRequests: number, counters: ReceiverCounters) {
    this.#maxBytes = maxBytes;
    this.#maxRequests = maxRequests;
    this.#counters = counters;
  }

  /**
   * Reserves room for the body of a request, or gives `null` when there is none.
   * @param wanted what it will come to need; refused at once when that cannot be had now
   * @param reader missing: it takes no room from others, and gives none up
   */
  reserve(bytes: number, wanted: number = bytes, reader: Reader | null = null): Place | null {
    const share = reader === null ? null : this.#shareOf(reader.sender);
    if (this.#isFull() && !this.#freeSlot(share)) return null;
    const needed = Math.max(bytes, wanted);
    if (!this.#hasBytes(needed) && !this.#freeBytes(needed, share)) return null;
    this.#counters.inFlight += 1;
    this.#counters.budgetBytes += bytes;
    const place = new BodyPlace(this, { share, reader, bytes });
    if (share !== null) {
      share.bytes += bytes;
      share.places.add(place);
      this.#shares.set(share.sender, share);
    }
    return place;
  }

  /** For a place only: takes more bytes for it. */
  take(bytes: number, share: Share | null): boolean {
    if (!this.#hasBytes(bytes) && !this.#freeBytes(bytes, share)) return false;
    this.#counters.budgetBytes += bytes;
    return true;
  }

  /** For a place only: takes it back. */
  giveBack(bytes: number): void {
    this.#counters.inFlight -= 1;
    this.#counters.budgetBytes -= bytes;
  }

  /** For a place only: its body does not arrive any more. */
  leave(share: Share): void {
    if (share.places.size === 0) this.#shares.delete(share.sender);
  }

  #isFull(): boolean {
    return this.#counters.inFlight >= this.#maxRequests;
  }

  #hasBytes(bytes: number): boolean {
    return this.#counters.budgetBytes + bytes <= this.#maxBytes;
  }

  #shareOf(sender: string): Share {
    return this.#shares.get(sender) ?? { sender, places: new Set(), bytes: 0 };
  }

  #freeSlot(own: Share | null): boolean {
    if (own === null) return false;
    let greediest = own;
    for (const share of this.#shares.values()) {
      if (share.places.size > greediest.places.size) greediest = share;
    }
    // With one more than the other it would only be the other way round.
    if (greediest.places.size <= own.places.size + 1) return false;
    const [oldest] = greediest.places;
    oldest?.giveUp();
    return !this.#isFull();
  }

  #freeBytes(needed: number, own: Share | null): boolean {
    if (own === null) return false;
    let greediest = own;
    for (const share of this.#shares.values()) {
      if (share.bytes > greediest.bytes) greediest = share;
    }
    if (greediest.bytes <= own.bytes + needed) return false;
    if (this.#counters.budgetBytes - greediest.bytes + needed > this.#maxBytes) return false;
    for (const place of [...greediest.places]) {
      place.giveUp();
      if (this.#hasBytes(needed)) return true;
    }
    return this.#hasBytes(needed);
  }
}

class BodyPlace implements Place {
  readonly #budget: Budget;
  #share: Share | null;
  readonly #reader: Reader | null;
  #bytes: number;
  #isReleased: boolean = false;

  constructor(budget: Budget, of: { share: Share | null; reader: Reader | null; bytes: number }) {
    this.#budget = budget;
    this.#share = of.share;
    this.#reader = of.reader;
    this.#bytes = of.bytes;
  }

  grow(bytes: number): boolean {
    if (this.#isReleased || !this.#budget.take(bytes, this.#share)) return false;
    this.#bytes += bytes;
    if (this.#share !== null) this.#share.bytes += bytes;
    return true;
  }

  arrived(): void {
    const share = this.#share;
    if (share === null) return;
    this.#share = null;
    share.bytes -= this.#bytes;
    share.places.delete(this);
    this.#budget.leave(share);
  }

  giveUp(): void {
    this.#reader?.giveUp();
    this.release();
  }

  release(): void {
    if (this.#isReleased) return;
    this.arrived();
    this.#isReleased = true;
    this.#budget.giveBack(this.#bytes);
  }
}
