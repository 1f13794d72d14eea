// SPDX-License-Identifier: Apache-2.0
/**
 * Finds reads that reached a replica before the write of the same row did. A read counts if the time since the write is
 * less than the replica's lag, in the samples both before and after the read.
 */
import { setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Moment, SkewBound } from '../../../theory/causality/causal-order.ts';
import type { DatabaseStep, ObservedRequest } from '../observation/observed.ts';
import { momentOf, orderOf, outline, visibleMs } from '../request-order.ts';
import type { Replica } from './replica-lags.ts';
import type { ReadTarget } from './topology.ts';

interface Access {
  readonly request: ObservedRequest;
  readonly step: DatabaseStep;
  readonly row: string;
  /** When a read began, or a write became visible on the primary. */
  readonly at: Moment;
}

/** A read that came too soon after a write. */
export interface EarlyRead {
  readonly write: Access;
  readonly read: Access;
  readonly ageMs: number;
  readonly replica: Replica;
  readonly lagMs: number;
}

interface PendingRead {
  readonly read: Access;
  write: Access | null;
}

/** The reported lag includes the replica's reply, and varies by this much on a healthy replica. */
export const MARGIN_MS = 20;
/** A write may arrive after its read, from a pod that exports later. */
const LATE_MS = 10_000;
/** Longer than the usual intervals between samples. */
const KEPT_MS = 150_000;
/** How long writes are kept. A longer lag is caught by the bound on the lag instead. */
const WRITTEN_MS = 45_000;
const MAX = { rows: 1_024, ofRow: 2, waiting: 1_024 } as const;

/** A key in the statement and an id in the path have the same hash, so either identifies the row. */
const rowOf = (
  { pathIds }: ObservedRequest,
  { keys, form, database }: DatabaseStep,
): string | null => {
  const [only] = form.conditions.length === 1 ? form.conditions : [];
  const id = keys.get('id') ?? keys.get(only ?? '') ?? pathIds.at(-1);
  return id === undefined || form.tables.length === 0
    ? null
    : `${database} ${form.tables[0]} ${id}`;
};

/** The replica to evaluate: the one that lags most if the target's replicas are identified, otherwise least. */
export const decisive = (
  { replicas, isIdentified }: ReadTarget,
  lagOf: (replica: Replica) => number,
): Replica | undefined =>
  replicas.toSorted((a, b) => lagOf(a) - lagOf(b)).at(isIdentified ? -1 : 0);

/**
 * The lesser of the lags before and after a time; 0 without an earlier sample. PostgreSQL reports the lag of the record
 * that was replayed last, which drops to nothing now and then, so the two samples before both count.
 */
const lagAround = ({ samples }: Replica, timeMs: UnixMs): number => {
  const before = samples.findLastIndex((sample) => sample.timeMs <= timeMs);
  const beforeMs = Math.max(samples[before]?.lagMs ?? 0, samples[before - 1]?.lagMs ?? 0);
  return Math.min(beforeMs, samples[before + 1]?.lagMs ?? Number.POSITIVE_INFINITY);
};

export class EarlyReads {
  /** By row, the least recently written first. */
  readonly #writes = new Map<string, readonly Access[]>();
  #waiting: PendingRead[] = [];

  /** @param steps all database steps of the request */
  wrote(request: ObservedRequest, steps: readonly DatabaseStep[], step: DatabaseStep): void {
    const [row, timeMs] = [rowOf(request, step), visibleMs(steps, step)];
    if (row === null || timeMs === null || request.hasErrorStatus) return;
    const writes = [
      ...(this.#writes.get(row) ?? []),
      { request: outline(request), step, row, at: momentOf(request, timeMs) },
    ];
    setNewest(this.#writes, row, writes.slice(-MAX.ofRow), MAX.rows);
  }

  /** Records a read from a replica. */
  read(request: ObservedRequest, step: DatabaseStep): void {
    const row = rowOf(request, step);
    // Half of the capacity is reserved for reads whose write is known.
    const capacity = this.#writes.has(row ?? '') ? MAX.waiting : MAX.waiting / 2;
    if (row === null || this.#waiting.length >= capacity) return;
    this.#waiting.push({
      read: { request: outline(request), step, row, at: momentOf(request, step.startMs) },
      write: null,
    });
  }

  /** Returns each early read once, when the next sample of the lag has arrived. */
  decide(targets: readonly ReadTarget[], skewMs: SkewBound, nowMs: UnixMs): readonly EarlyRead[] {
    const early: EarlyRead[] = [];
    this.#waiting = this.#waiting.filter((waiting) => {
      const { read } = waiting;
      const waitedMs = nowMs - read.request.arrivedMs;
      const target = targets.find(({ server }) => server === read.step.server);
      const replica = target && decisive(target, (each) => lagAround(each, read.at.timeMs));
      if (replica === undefined || waitedMs > KEPT_MS) return false;
      const write = this.#writeBefore(read, skewMs) ?? waiting.write;
      const lagMs = lagAround(replica, read.at.timeMs);
      const ageMs =
        write === null ? Number.POSITIVE_INFINITY : Math.max(0, read.at.timeMs - write.at.timeMs);
      if (write === null || ageMs + skewMs(write.at.clock, read.at.clock) + MARGIN_MS >= lagMs)
        return waitedMs < LATE_MS;
      waiting.write = write;
      if ((replica.samples.at(-1)?.timeMs ?? 0) <= read.at.timeMs) return true;
      early.push({ write, read, ageMs, replica, lagMs });
      return false;
    });
    for (const [row, writes] of this.#writes) {
      if (nowMs - (writes.at(-1)?.request.arrivedMs ?? 0) < WRITTEN_MS) break;
      this.#writes.delete(row);
    }
    return early;
  }

  #writeBefore(read: Access, skewMs: SkewBound): Access | null {
    const laneOf = ({ request, at }: Access) => ({ request, moments: [at] });
    const isBefore = (write: Access): boolean =>
      write.at.clock === read.at.clock && write.request.traceId === read.request.traceId
        ? write.step.startMs < read.step.startMs && write.at.timeMs <= read.step.endMs
        : orderOf(laneOf(write), laneOf(read), skewMs).isBefore(write.at, read.at);
    return this.#writes.get(read.row)?.findLast(isBefore) ?? null;
  }
}
