// SPDX-License-Identifier: Apache-2.0
/**
 * The counters of proxies that `prometheus.surgeInterval` brings. Only the usual poll decides which workload a backend
 * is, and whether its proxy may report on it: counts of any other backend are dropped.
 */
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  type BackendCounts,
  backendKey,
  type ProxyBackend,
} from '../../base/domain/telemetry/proxy-counters.ts';
import {
  isInTime,
  MAX_DELAY_SECONDS,
  type QueueSample,
} from '../../theory/control/queue-sample.ts';
import {
  KEPT_INTERVALS,
  type ScrapedInterval,
  scrapedSample,
} from '../../theory/control/scraped-sample.ts';

/** The usual poll does not mention a backend without requests. */
const UNCONFIRMED_MS = 600_000;
const MAX_BACKENDS_OF_WORKLOAD = 16;
const MAX_SENDERS = 64;

interface Backend {
  readonly backend: ProxyBackend;
  readonly workload: WorkloadRef;
  confirmedMs: UnixMs;
  /** By pod of the proxy. */
  readonly senders: Map<string, { heardMs: UnixMs; intervals: readonly ScrapedInterval[] }>;
}

type Periods = NonNullable<QueueSample['callers']>;

const countOf = ({ newest, seconds }: Periods): number => (newest.served + newest.failed) / seconds;

export class ProxyCounts {
  readonly #backends = new Map<string, Backend>();

  /** @param hasSurge false: the backend is of a workload that needs no fresh counters */
  confirm(backend: ProxyBackend, workload: WorkloadRef, hasSurge: boolean, nowMs: UnixMs): void {
    const key = backendKey(backend);
    const known = this.#backends.get(key);
    if (hasSurge && known?.workload.uid === workload.uid) {
      known.confirmedMs = nowMs;
      return;
    }
    this.#backends.delete(key);
    if (hasSurge && this.#of(workload.uid).length < MAX_BACKENDS_OF_WORKLOAD)
      this.#backends.set(key, { backend, workload, confirmedMs: nowMs, senders: new Map() });
  }

  /** Namespaces take turns, so that a limit takes from those with the most backends. */
  get wanted(): readonly ProxyBackend[] {
    return [...Map.groupBy(this.#backends.values(), ({ workload }) => workload.namespace).values()]
      .flatMap((own) => own.map(({ backend }, rank) => ({ backend, rank })))
      .sort((a, b) => a.rank - b.rank)
      .map(({ backend }) => backend);
  }

  take(all: readonly BackendCounts[], nowMs: UnixMs): void {
    for (const { backend, sender, fromMs, toMs, ...ended } of all) {
      const senders = this.#backends.get(backendKey(backend))?.senders;
      if (senders === undefined || (!senders.has(sender) && senders.size >= MAX_SENDERS)) continue;
      const interval = { from: fromMs / 1_000, to: toMs / 1_000, ...ended };
      const earlier = senders.get(sender)?.intervals.filter(({ to }) => to <= interval.from) ?? [];
      const intervals = [...earlier, interval].slice(-KEPT_INTERVALS);
      senders.set(sender, { heardMs: nowMs, intervals });
    }
  }

  /** From the proxy with the most requests, since one may be behind another. `null`: none has reported in time. */
  sample(workloadUid: string, seconds: number): Periods | null {
    const byExporter = Map.groupBy(this.#of(workloadUid), ({ backend }) => backend.exporter);
    const samples = [...byExporter.values()].flatMap((backends) => {
      const senders = backends.flatMap((each) => [...each.senders.values()]);
      const heardMs = Math.max(...senders.map((each) => each.heardMs));
      const pods = senders.map(({ intervals }) => intervals);
      return scrapedSample(pods, seconds, heardMs / 1_000) ?? [];
    });
    return samples.filter(isInTime).sort((a, b) => countOf(b) - countOf(a))[0] ?? null;
  }

  expire(nowMs: UnixMs, hasSurge: (workloadUid: string) => boolean): void {
    for (const [key, { workload, confirmedMs, senders }] of this.#backends) {
      if (!hasSurge(workload.uid) || Math.abs(nowMs - confirmedMs) > UNCONFIRMED_MS)
        this.#backends.delete(key);
      for (const [sender, { heardMs }] of senders)
        if (Math.abs(nowMs - heardMs) > 1_000 * MAX_DELAY_SECONDS) senders.delete(sender);
    }
  }

  #of(workloadUid: string): readonly Backend[] {
    return [...this.#backends.values()].filter(({ workload }) => workload.uid === workloadUid);
  }
}
