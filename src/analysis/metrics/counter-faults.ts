// SPDX-License-Identifier: Apache-2.0
/**
 * The workloads whose counters the poller has found to be wrong. One pod stands for all: the others run the same program
 * and are scraped in the same way, and without that pod their sum would look like less load.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type {
  CounterFault,
  IgnoredCounters,
} from '../../base/domain/telemetry/ignored-counters.ts';
import type { PodDirectory } from '../core/pod-directory.ts';

/** The poller repeats a fault with each scrape. */
const REPORTED_MS = 150_000;
/** The counters of a container that keeps restarting also fall and come back. */
const RESTARTED_MS = 600_000;
/** For each workload. */
const MAX_REPORTS = 8;

interface Report extends IgnoredCounters {
  /** The kind of the source, such as `requests` or `calls`. */
  readonly counts: string;
  readonly atMs: UnixMs;
}

export class CounterFaults {
  readonly #pods: PodDirectory;
  /** By the uid of the workload. */
  readonly #reports = new Map<string, readonly Report[]>();

  constructor(pods: PodDirectory) {
    this.#pods = pods;
  }

  note(
    podUid: string,
    found: { readonly exporter: string; readonly counts: string; readonly fault: CounterFault },
    nowMs: UnixMs,
  ): void {
    const containers = this.#pods.containersOf(podUid);
    const workload = containers[0]?.ref.workload;
    const hasRestarted = containers.some(
      ({ lastTermination }) =>
        lastTermination && nowMs - lastTermination.finishedAtMs < RESTARTED_MS,
    );
    if (!workload || (hasRestarted && found.fault === 'SharedPort')) return;
    const { namespace, kind, name, uid } = workload;
    const others = this.#of(uid, nowMs).filter(
      ({ exporter, counts }) => exporter !== found.exporter || counts !== found.counts,
    );
    const report = { ...found, namespace, workload: `${kind}/${name}`, atMs: nowMs };
    this.#reports.set(uid, [...others.slice(1 - MAX_REPORTS), report]);
  }

  /** Why the requests of a workload are not taken from an exporter, or from any; `undefined`: they are. */
  ofRequests(workloadUid: string, nowMs: UnixMs, exporter?: string): IgnoredCounters | undefined {
    return this.#of(workloadUid, nowMs).find(
      (each) => each.counts === 'requests' && each.exporter === (exporter ?? each.exporter),
    );
  }

  /** One fault of each workload that has any. */
  all(nowMs: UnixMs): readonly IgnoredCounters[] {
    return [...this.#reports.keys()].flatMap((uid) => {
      const [first] = this.#of(uid, nowMs).toSorted((a, b) => (a.exporter < b.exporter ? -1 : 1));
      if (first === undefined) return [];
      const { namespace, workload, exporter, fault } = first;
      return { namespace, workload, exporter, fault };
    });
  }

  expire(nowMs: UnixMs): void {
    for (const uid of this.#reports.keys())
      if (this.#of(uid, nowMs).length === 0) this.#reports.delete(uid);
  }

  #of(workloadUid: string, nowMs: UnixMs): readonly Report[] {
    const reports = this.#reports.get(workloadUid) ?? [];
    return reports.filter(({ atMs }) => Math.abs(nowMs - atMs) <= REPORTED_MS);
  }
}
