// SPDX-License-Identifier: Apache-2.0
/** Hands workload history from Prometheus to the detectors and the autoscaler, and keeps it only until they read it. */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { HistoryRequest, WorkloadHistory } from '../../base/domain/telemetry/polled.ts';
import { OnDemand } from '../core/on-demand.ts';
import type { Account } from '../requests/account.ts';

/** Detectors evaluate every five seconds, and the autoscaler every ten. */
const HELD_MS = 60_000;
/** A history request without a response is repeated after this time. */
const RETRY_MS = 900_000;
/** An autoscaler that has not queried for this long is taken to have restarted, as under a new leader. */
const SCALED_MS = 600_000;
/** Two sources count the same requests if their counts over this time differ by at most this factor. */
const AGREEMENT = { factor: 1.2, ms: 60_000 } as const;

/** Finds the exporter whose history is comparable with a pod's current request counts. */
const exporterOf = (
  { sources }: Account,
  nowMs: UnixMs,
): Pick<HistoryRequest, 'exporter' | 'hasDurations'> | null => {
  const [own, other] = sources.values();
  // Most histories lack the messages of a pod that both serves requests and consumes messages.
  if (own === undefined || other !== undefined) return null;
  const counting = own.counting(nowMs);
  for (const counts of own.metrics()) {
    // An ingress controller counts by Service, and a Service's history may belong to other workloads.
    if (!counts.isPolled || counts.isShare || !counts.isFresh(nowMs)) continue;
    const exporter = counts.via ?? '';
    // Durations are comparable only within one source: different buckets give different quantiles.
    if (counts === counting) return { exporter, hasDurations: true };
    const fromMs = counts.lastMs - AGREEMENT.ms;
    if (Math.max(counts.firstMs, counting.firstMs) > fromMs) continue;
    const [a = 0, b = 0] = [counts, counting].map(
      (each) => each.sum(fromMs, counts.lastMs).requests,
    );
    if (b > 0 && Math.max(a / b, b / a) <= AGREEMENT.factor)
      return { exporter, hasDurations: false };
  }
  return null;
};

interface Wanted {
  readonly workload: WorkloadRef;
  /** Since when it could have been read. */
  queuedMs?: UnixMs | undefined;
}

/** Stays empty until the first call of {@link next}. */
export class Histories {
  readonly #wanted = new OnDemand<string, Wanted>(HELD_MS);
  readonly #held = new OnDemand<string, WorkloadHistory>(HELD_MS);
  readonly #requested = new OnDemand<string, true>(RETRY_MS);
  /** The workloads whose history the autoscaler has received. */
  readonly #scaled = new OnDemand<string, true>(SCALED_MS);
  #isOffered = false;
  #lastNamespace = '';

  /** Returns `null` until the history arrives. It stays wanted as long as the calls continue. */
  ask(workload: WorkloadRef, nowMs: UnixMs): WorkloadHistory | null {
    const held = this.#held.peek(workload.uid) ?? null;
    if (held === null && this.#isOffered)
      this.#wanted.read(workload.uid, nowMs, () => ({ workload }));
    return held;
  }

  /** For the autoscaler, which queries continuously: once it has received a history, no new one is requested. */
  askToScale(workload: WorkloadRef, nowMs: UnixMs): WorkloadHistory | null {
    const { uid } = workload;
    const history = this.#scaled.peek(uid) ? this.#held.peek(uid) : this.ask(workload, nowMs);
    if (history !== null) this.#scaled.set(uid, nowMs, true);
    return history ?? null;
  }

  /** The next history to fetch, if any. @param accountsOf the ledger's accounts of a workload */
  next(
    accountsOf: (workload: WorkloadRef) => readonly Account[],
    nowMs: UnixMs,
  ): HistoryRequest | null {
    this.#isOffered = true;
    for (const each of [this.#wanted, this.#held, this.#requested, this.#scaled])
      each.expire(nowMs);
    // Namespaces take turns, in the order of their names.
    const isLater = ({ namespace }: WorkloadRef): number =>
      Number(namespace <= this.#lastNamespace);
    const inTurn = this.#wanted
      .values()
      .sort(
        ({ workload: a }, { workload: b }) =>
          isLater(a) - isLater(b) ||
          Number(a.namespace > b.namespace) - Number(a.namespace < b.namespace),
      );
    let request: HistoryRequest | null = null;
    for (const wanted of inTurn) {
      const { workload, queuedMs = nowMs } = wanted;
      if (this.#requested.peek(workload.uid) || (request && wanted.queuedMs)) continue;
      const [first, ...others] = accountsOf(workload).flatMap(
        (each) => exporterOf(each, nowMs) ?? [],
      );
      const isReadable = first && others.every(({ exporter }) => exporter === first.exporter);
      wanted.queuedMs = isReadable && request ? queuedMs : undefined;
      if (isReadable) request ??= { workload, queuedMs, ...first };
    }
    if (request === null) return null;
    this.#requested.set(request.workload.uid, nowMs, true);
    this.#lastNamespace = request.workload.namespace;
    return request;
  }

  take(workloadUid: string, history: WorkloadHistory, nowMs: UnixMs): void {
    this.#held.set(workloadUid, nowMs, history);
    this.#wanted.delete(workloadUid);
    this.#requested.delete(workloadUid);
  }
}
