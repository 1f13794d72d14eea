// SPDX-License-Identifier: Apache-2.0
/** Copies of accepted requests on their way to peers: best effort, bounded, each loss counted. */
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { Reservation } from '../server/budget.ts';
import type { ExportJob } from '../server/port-messages.ts';
import type { CopyDrop, PeerCounters } from './peer-counters.ts';
import type { PeerLink, SendResult } from './peer-link.ts';

/** Bounds of the copies that wait. */
export interface CopyLimits {
  /** Bytes over all peers; one body may exceed this when nothing else waits. */
  readonly bytes: number;
  readonly requests: number;
  /** Copies that are with one peer at a time; default 8. */
  readonly inFlight: number;
  /** A copy that a busy peer has not taken after this is dropped; default 30 s. */
  readonly maxAgeMs: number;
}

/** What the queue works with. */
export interface PeerCopiesOptions {
  readonly limits: CopyLimits;
  readonly counters: PeerCounters;
  readonly nowMs: () => MonoMs;
  /** Takes room in the budget for bodies in flight. */
  readonly reserve: (bytes: number) => Reservation | null;
}

type Link = Pick<PeerLink, 'isConnected' | 'send'>;

/** A copy whose original has not been accepted yet; exactly one of the two is called, once. */
export interface HeldCopy {
  /**
   * The original was accepted: the copy goes to the peers.
   * @returns whether each of them took it in; whoever does not need to know does not wait
   */
  send(): Promise<boolean>;
  /** The original was not accepted. */
  discard(): void;
}

interface Copy {
  readonly job: ExportJob;
  readonly reservation: Reservation;
  readonly atMs: MonoMs;
  /** Peers that have not got it yet. */
  open: number;
  /** False once a peer did not take it in: a connection may still be reading the body then. */
  isAtRest: boolean;
  readonly delivered: PromiseWithResolvers<void>;
}

/** What waits for one peer. */
interface Lane {
  readonly waiting: Copy[];
  inFlight: number;
}

export class PeerCopies {
  readonly #options: PeerCopiesOptions;
  readonly #copies = new Set<Copy>();
  readonly #lanes = new Map<Link, Lane>();
  readonly #timers = new Map<NodeJS.Timeout, () => void>();
  #bytes = 0;
  #isClosed: boolean = false;

  constructor(options: PeerCopiesOptions) {
    this.#options = options;
  }

  /**
   * Copies a request before its body is moved away.
   * @returns `null` when there is nobody to send it to, or no room; that is counted
   */
  hold(job: ExportJob, links: readonly Link[]): HeldCopy | null {
    const connected = links.filter(({ isConnected }) => isConnected);
    this.#drop('unreachable', links.length - connected.length);
    if (connected.length === 0 || this.#isClosed) return null;
    const { limits, counters, nowMs, reserve } = this.#options;
    const { byteLength } = job.body;
    const hasRoom =
      this.#copies.size < limits.requests &&
      (this.#copies.size === 0 || this.#bytes + byteLength <= limits.bytes);
    const reservation = hasRoom ? reserve(byteLength) : null;
    if (reservation === null) {
      this.#drop(hasRoom ? 'budget' : 'queue', connected.length);
      return null;
    }
    const body = job.body.slice(0);
    const copy = {
      job: { ...job, body },
      reservation,
      atMs: nowMs(),
      open: connected.length,
      isAtRest: true,
      delivered: Promise.withResolvers<void>(),
    };
    this.#copies.add(copy);
    this.#bytes += byteLength;
    return {
      send: async () => {
        counters.copied += 1;
        for (const link of connected) this.#enqueue(link, copy);
        await copy.delivered.promise;
        return copy.isAtRest;
      },
      discard: () => this.#release(copy),
    };
  }

  /** Writes the levels into the counters. */
  measure(): void {
    const { counters, nowMs } = this.#options;
    const [oldest] = this.#copies;
    counters.waitingCopies = this.#copies.size;
    counters.waitingBytes = this.#bytes;
    counters.lagMs = oldest === undefined ? 0 : Math.round(nowMs() - oldest.atMs);
  }

  /** Resolves when nothing waits any more, or `graceMs` have passed; what waits then is dropped. */
  async close(graceMs: number): Promise<void> {
    const deadlineMs = this.#options.nowMs() + graceMs;
    while (this.#copies.size > 0 && this.#options.nowMs() < deadlineMs) {
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    this.#isClosed = true;
    for (const [timer, wake] of this.#timers) {
      clearTimeout(timer);
      wake();
    }
  }

  #drop(reason: CopyDrop, count = 1): void {
    this.#options.counters.copiesDropped[reason] += count;
  }

  #enqueue(link: Link, copy: Copy): void {
    const lane = this.#lanes.getOrInsertComputed(link, () => ({ waiting: [], inFlight: 0 }));
    lane.waiting.push(copy);
    this.#advance(link, lane);
  }

  #advance(link: Link, lane: Lane): void {
    while (lane.inFlight < this.#options.limits.inFlight) {
      const copy = lane.waiting.shift();
      if (copy === undefined) break;
      lane.inFlight += 1;
      void this.#deliver(link, copy).then(() => {
        lane.inFlight -= 1;
        this.#advance(link, lane);
      });
    }
    if (lane.inFlight === 0 && lane.waiting.length === 0) this.#lanes.delete(link);
  }

  /** Sends a copy until the peer takes it or says that it never will. */
  async #deliver(link: Link, copy: Copy): Promise<void> {
    const { limits, counters, nowMs } = this.#options;
    for (;;) {
      const result = await link.send(copy.job, 'copy');
      const pauseMs = result.kind === 'busy' ? result.retryAfterMs : 0;
      if (pauseMs > 0 && !this.#isClosed && nowMs() + pauseMs - copy.atMs < limits.maxAgeMs) {
        await this.#sleep(pauseMs);
        continue;
      }
      const reason = dropOf(result);
      if (reason === null) counters.copiesAcknowledged += 1;
      else this.#drop(reason);
      if (reason !== null) copy.isAtRest = false;
      copy.open -= 1;
      if (copy.open === 0) this.#release(copy);
      return;
    }
  }

  #release(copy: Copy): void {
    if (!this.#copies.delete(copy)) return;
    this.#bytes -= copy.job.body.byteLength;
    copy.reservation.release();
    // Given back at once: a collection that looks for such buffers costs more than the copying.
    if (copy.isAtRest) copy.job.body.transfer(0);
    copy.delivered.resolve();
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#timers.delete(timer);
        resolve();
      };
      const timer = setTimeout(wake, ms);
      this.#timers.set(timer, wake);
    });
  }
}

const dropOf = (result: SendResult): CopyDrop | null => {
  switch (result.kind) {
    case 'accepted':
    case 'partial':
      return null;
    case 'failed':
      return result.reason;
    case 'busy':
      return 'expired';
    case 'unavailable':
      return 'lost';
    default:
      return 'refused';
  }
};
