// SPDX-License-Identifier: Apache-2.0
/** The past of workloads, on its way from Prometheus to whoever asks for it. It is held only until they have taken it. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { WorkloadRef } from '../../base/domain/entity.ts';
import type { HistoryRequest, WorkloadHistory } from '../../base/domain/polled.ts';
import { OnDemand } from '../core/on-demand.ts';
import type { Account } from '../requests/account.ts';

/** Detectors look every five seconds, and autoscaling every ten. */
const HELD_MS = 60_000;
/** A history that was requested and did not come is requested again after this time. */
const RETRY_MS = 900_000;
/** Autoscaling that has not asked for this long starts again, as under a new leader. */
const SCALED_MS = 600_000;
/** Counts that differ by less than this factor, over this time, are of the same requests. */
const AGREEMENT = { factor: 1.2, ms: 60_000 } as const;

/** Finds the exporter whose past continues in the present counts of a pod; `null`: there is none. */
const exporterOf = (
  { sources }: Account,
  nowMs: UnixMs,
): Pick<HistoryRequest, 'exporter' | 'hasDurations'> | null => {
  const [own, other] = sources.values();
  // Messages beside requests are missing from most histories.
  if (own === undefined || other !== undefined) return null;
  const counting = own.counting(nowMs);
  for (const book of own.metrics()) {
    // An ingress controller counts a Service, whose past may be that of other workloads.
    if (!book.isPolled || book.isShare || !book.isFresh(nowMs)) continue;
    const exporter = book.via ?? '';
    // Other buckets give other quantiles.
    if (book === counting) return { exporter, hasDurations: true };
    const fromMs = book.lastMs - AGREEMENT.ms;
    if (Math.max(book.firstMs, counting.firstMs) > fromMs) continue;
    const [a = 0, b = 0] = [book, counting].map((each) => each.sum(fromMs, book.lastMs).requests);
    if (b > 0 && Math.max(a / b, b / a) <= AGREEMENT.factor)
      return { exporter, hasDurations: false };
  }
  return null;
};

/** Until the first call of {@link next} it holds nothing. */
export class Histories {
  readonly #wanted = new OnDemand<string, WorkloadRef>(HELD_MS);
  readonly #held = new OnDemand<string, WorkloadHistory>(HELD_MS);
  readonly #requested = new OnDemand<string, true>(RETRY_MS);
  /** The workloads whose history autoscaling has got. */
  readonly #scaled = new OnDemand<string, true>(SCALED_MS);
  #isOffered = false;

  /** Returns the history of a workload. `null`: it has not come; it is requested as long as somebody asks. */
  ask(workload: WorkloadRef, nowMs: UnixMs): WorkloadHistory | null {
    const held = this.#held.peek(workload.uid) ?? null;
    if (held === null && this.#isOffered) this.#wanted.set(workload.uid, nowMs, workload);
    return held;
  }

  /** The same for autoscaling, which asks all the time: it gets the history while that is held, and then no other. */
  askToScale(workload: WorkloadRef, nowMs: UnixMs): WorkloadHistory | null {
    const { uid } = workload;
    const history = this.#scaled.peek(uid) ? this.#held.peek(uid) : this.ask(workload, nowMs);
    if (history !== null) this.#scaled.set(uid, nowMs, true);
    return history ?? null;
  }

  /** Returns the next history to read; `null`: none is wanted. @param accountsOf the ledger's accounts of a workload */
  next(
    accountsOf: (workload: WorkloadRef) => readonly Account[],
    nowMs: UnixMs,
  ): HistoryRequest | null {
    this.#isOffered = true;
    for (const each of [this.#wanted, this.#held, this.#requested, this.#scaled])
      each.expire(nowMs);
    for (const workload of this.#wanted.values()) {
      if (this.#requested.peek(workload.uid)) continue;
      const [first, ...others] = accountsOf(workload).flatMap(
        (each) => exporterOf(each, nowMs) ?? [],
      );
      if (first === undefined || others.some(({ exporter }) => exporter !== first.exporter))
        continue;
      this.#requested.set(workload.uid, nowMs, true);
      return { workload, ...first };
    }
    return null;
  }

  /** Takes a history that was read. */
  take(workloadUid: string, history: WorkloadHistory, nowMs: UnixMs): void {
    this.#held.set(workloadUid, nowMs, history);
    this.#wanted.delete(workloadUid);
    this.#requested.delete(workloadUid);
  }
}
