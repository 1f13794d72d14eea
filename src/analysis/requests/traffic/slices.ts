// SPDX-License-Identifier: Apache-2.0
/**
 * Calls of a workload in slices, by when they were told. A closed slice never changes, so a detector reads
 * each once and waits for no straggler.
 */
import type { UnixMs } from '../../../base/domain/clock.ts';
import { Tally } from '../../histograms/tally.ts';

/** Length of a slice of spans: SDKs export as often. */
export const SLICE_MS = 5_000;
/** Detectors read after every slice; one that is held up for more loses the oldest. */
const KEPT = 3;

/** What one pod has in a slice. */
export interface PodShare {
  calls: number;
  errors: number;
  totalMs: number;
}

/** What was told in some seconds. */
export class Slice {
  /** Requests by the hash of the pod's template; statements by their fingerprint. */
  readonly parts = new Map<string, Tally>();
  /** Those of the requests in `parts` that pods served while they warmed up, by the same names. */
  readonly warming = new Map<string, Tally>();
  readonly pods = new Map<string, PodShare>();
  /** How often each statement ran in some traces. */
  readonly runs = new Map<string, Map<number, number>>();
  readonly openedMs: UnixMs;
  /** When its calls ended. */
  fromMs: UnixMs = Number.POSITIVE_INFINITY;
  toMs: UnixMs = 0;
  /** The longest time that one export in it tells of. */
  lengthMs = SLICE_MS;

  constructor(nowMs: UnixMs) {
    this.openedMs = Math.floor(nowMs / SLICE_MS) * SLICE_MS;
  }

  /** All parts together. */
  get whole(): Tally {
    const [first] = this.parts.values();
    return first !== undefined && this.parts.size === 1 ? first : Tally.of(this.parts.values());
  }

  /** Finds or makes a part. */
  part(name: string, of: 'parts' | 'warming' = 'parts'): Tally {
    const known = this[of].get(name);
    if (known !== undefined) return known;
    const made = new Tally();
    this[of].set(name, made);
    return made;
  }

  /** Notes calls of a pod that ended in a time. */
  note(podUid: string, fromMs: UnixMs, toMs: UnixMs, share: PodShare): void {
    this.fromMs = Math.min(this.fromMs, fromMs);
    this.toMs = Math.max(this.toMs, toMs);
    this.lengthMs = Math.max(this.lengthMs, Math.round((toMs - fromMs) / SLICE_MS) * SLICE_MS);
    const sum = this.pods.get(podUid);
    if (sum === undefined) this.pods.set(podUid, { ...share });
    else {
      sum.calls += share.calls;
      sum.errors += share.errors;
      sum.totalMs += share.totalMs;
    }
  }
}

/** The newest slices of one source. */
export class Slices {
  readonly #members: { readonly size: number };
  readonly #onClose: ((slice: Slice) => void) | undefined;
  #closed: readonly Slice[] = [];
  #open: Slice | null = null;

  /** @param members the pods that may tell */
  constructor(members: { readonly size: number }, onClose?: (slice: Slice) => void) {
    this.#members = members;
    this.#onClose = onClose;
  }

  /** The slice that takes what is told now. */
  open(nowMs: UnixMs): Slice {
    this.#close(nowMs);
    this.#open ??= new Slice(nowMs);
    return this.#open;
  }

  /** Oldest first; a time in which nothing was told has none. */
  closed(nowMs: UnixMs): readonly Slice[] {
    this.#close(nowMs);
    return this.#closed;
  }

  /** Every pod has its turn in a slice, or one bad replica would look like a fault that comes and goes. */
  #close(nowMs: UnixMs): void {
    const open = this.#open;
    if (open === null) return;
    const lengthMs = open.pods.size >= this.#members.size ? SLICE_MS : open.lengthMs;
    if (Math.abs(nowMs - open.openedMs) < lengthMs) return;
    this.#closed = [...this.#closed.slice(1 - KEPT), open];
    this.#open = null;
    this.#onClose?.(open);
  }
}
