// SPDX-License-Identifier: Apache-2.0
/**
 * A workload's calls in time slices, by when they were reported. A closed slice never changes, so a detector reads each
 * one once and does not wait for late data.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Expected } from '../../../theory/series/alarm.ts';
import { Tally } from '../../histograms/tally.ts';

/** Length of a slice of spans: the export interval of the SDKs. */
export const SLICE_MS = 5_000;
/** Detectors read after every slice; one that falls further behind loses the oldest. */
const KEPT = 3;

/** One pod's totals in a slice. */
export interface PodShare {
  calls: number;
  errors: number;
  totalMs: number;
}

/** The calls reported within a few seconds. */
export class Slice {
  /** Requests by pod template hash, or statements by fingerprint. */
  readonly parts = new Map<string, Tally>();
  /** The subset of `parts` that pods served while warming up, with the same keys. */
  readonly warming = new Map<string, Tally>();
  readonly pods = new Map<string, PodShare>();
  /** How often each statement ran in each of a few traces. */
  readonly runs = new Map<string, Map<number, number>>();
  readonly openedMs: UnixMs;
  /** The time range in which the calls ended. */
  fromMs: UnixMs = Number.POSITIVE_INFINITY;
  toMs: UnixMs = 0;
  /** The longest interval that one export in the slice covers. */
  lengthMs = SLICE_MS;
  /** The part of its time that belongs to the first requests of a release. Set when it closes. */
  ofNewRelease: Expected | undefined;

  /** @param previous it may have closed early, and readers tell slices apart by `openedMs` */
  constructor(nowMs: UnixMs, previous?: Slice) {
    const stepMs = Math.floor(nowMs / SLICE_MS) * SLICE_MS;
    const { openedMs = -Infinity } = previous ?? {};
    this.openedMs = openedMs >= stepMs && openedMs <= nowMs ? openedMs + 1 : stepMs;
  }

  /** All parts together. */
  get whole(): Tally {
    const [first] = this.parts.values();
    return first !== undefined && this.parts.size === 1 ? first : Tally.of(this.parts.values());
  }

  part(name: string, of: 'parts' | 'warming' = 'parts'): Tally {
    const known = this[of].get(name);
    if (known !== undefined) return known;
    const made = new Tally();
    this[of].set(name, made);
    return made;
  }

  /** Records a pod's calls that ended in a time range. */
  note(podUid: string, fromMs: UnixMs, toMs: UnixMs, share: PodShare): void {
    this.fromMs = Math.min(this.fromMs, fromMs);
    this.toMs = Math.max(this.toMs, toMs);
    this.lengthMs = Math.max(this.lengthMs, Math.round((toMs - fromMs) / SLICE_MS) * SLICE_MS);
    const sum = this.shareOf(podUid);
    sum.calls += share.calls;
    sum.errors += share.errors;
    sum.totalMs += share.totalMs;
  }

  shareOf(podUid: string): PodShare {
    const known = this.pods.get(podUid);
    if (known !== undefined) return known;
    const made = { calls: 0, errors: 0, totalMs: 0 };
    this.pods.set(podUid, made);
    return made;
  }
}

/** The newest slices of one source. */
export class Slices {
  readonly #members: { readonly size: number };
  readonly #onClose: ((slice: Slice) => void) | undefined;
  #closed: readonly Slice[] = [];
  #open: Slice | null = null;

  /** @param members the pods that may report */
  constructor(members: { readonly size: number }, onClose?: (slice: Slice) => void) {
    this.#members = members;
    this.#onClose = onClose;
  }

  /** The slice for calls that are reported now. */
  open(nowMs: UnixMs): Slice {
    this.#close(nowMs);
    this.#open ??= new Slice(nowMs, this.#closed.at(-1));
    return this.#open;
  }

  /**
   * Oldest first. A period without reports has no slice.
   * @param isComplete returns whether the open slice need not wait for more
   */
  closed(nowMs: UnixMs, isComplete?: (open: Slice) => boolean): readonly Slice[] {
    this.#close(nowMs, isComplete);
    return this.#closed;
  }

  /** Waits for every pod to report, or one bad replica would look like an intermittent fault. */
  #close(nowMs: UnixMs, isComplete?: (open: Slice) => boolean): void {
    const open = this.#open;
    if (open === null) return;
    const lengthMs = open.pods.size >= this.#members.size ? SLICE_MS : open.lengthMs;
    if (Math.abs(nowMs - open.openedMs) < lengthMs && !isComplete?.(open)) return;
    this.#closed = [...this.#closed.slice(1 - KEPT), open];
    this.#open = null;
    this.#onClose?.(open);
  }
}
