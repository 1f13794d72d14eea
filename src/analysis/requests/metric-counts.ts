// SPDX-License-Identifier: Apache-2.0
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { RequestCounts } from './request-counts.ts';
import { SenderClock } from './sender-clock.ts';

/** The default export interval of the SDKs. */
const DEFAULT_INTERVAL_MS = 60_000;
/** Timestamps within one export can differ by this much, and its points can arrive in several batches. */
export const SAME_EXPORT_MS = 1_000;
/** Preforked workers export one by one. */
const MAX_PROCESSES = 64;
const NO_ROUTES: ReadonlySet<string> = new Set();

interface Process {
  /** Times of its last two exports, by its own clock. */
  previousMs: UnixMs | null;
  lastMs: UnixMs;
  /** The process exports deltas, and omits series that did not change. */
  isDelta: boolean;
  /** Requests in its last export that may be probes, by route. */
  suspects: Map<string, number> | null;
}

/** The requests of one pod, as reported by the histograms of one program. */
export class MetricCounts extends RequestCounts {
  readonly clock = new SenderClock();
  /** See `MetricSeries.via`; `undefined`: the program reports its own requests. */
  via: string | undefined;
  /** Timestamps are from Prometheus and are not corrected: their delay varies by poll and would look like drift. */
  isPolled = false;
  /** The counts are the pod's share of its Service's requests. */
  isShare = false;
  /** See `MetricSeries`. */
  isOfProxy = false;
  intervalMs = DEFAULT_INTERVAL_MS;
  /** When the last export arrived. */
  heardMs: UnixMs = Number.NEGATIVE_INFINITY;
  /** When a first export was last skipped as unusable, by the sender's clock. */
  skippedMs: UnixMs = Number.NEGATIVE_INFINITY;
  /** Routes that serve a probe's path and have no more requests, over all processes, than the probes make. */
  onlyProbed: ReadonlySet<string> = NO_ROUTES;
  /** The last export has failures that are taken for the probes of a starting pod. */
  hasFailedProbes = false;
  readonly #processes = new Map<string, Process>();

  /** False after two missed exports. */
  isFresh(nowMs: UnixMs): boolean {
    return !this.isEmpty && nowMs - this.heardMs <= Math.max(30_000, 2.5 * this.intervalMs);
  }

  /** The time up to which all processes have reported. */
  get completeMs(): UnixMs {
    const times = [...this.#processes.values()].map(({ lastMs }) => lastMs + this.clock.offsetMs);
    return Math.min(this.lastMs, ...times.filter((ms) => this.lastMs - ms < 1.5 * this.intervalMs));
  }

  /** Like `completeMs`, but one interval behind, so that it advances smoothly instead of jumping with each export. */
  settledMs(nowMs: UnixMs): UnixMs {
    return Math.min(this.completeMs, nowMs - this.intervalMs - (this.heardMs - this.lastMs));
  }

  /** True when an export of this process without a request histogram means that no request came. */
  omitsIdleSeries(process: string): boolean {
    return this.#processes.get(process)?.isDelta === true;
  }

  /** @returns the time of the process's previous export, by its clock; `null`: this is its first */
  noteExport(name: string, timeMs: UnixMs, isDelta: boolean, nowMs: UnixMs): UnixMs | null {
    const process = this.#processes.get(name) ?? {
      previousMs: null,
      lastMs: timeMs,
      isDelta,
      suspects: null,
    };
    if (Math.abs(timeMs - process.lastMs) > SAME_EXPORT_MS) {
      process.previousMs = timeMs > process.lastMs ? process.lastMs : null;
      process.lastMs = timeMs;
      process.suspects = null;
      // One lost export must not double the interval.
      this.intervalMs = Math.min(1.5 * this.intervalMs, timeMs - (process.previousMs ?? 0));
    }
    process.isDelta ||= isDelta;
    setNewest(this.#processes, name, process, MAX_PROCESSES);
    this.heardMs = nowMs;
    if (!this.isPolled) this.clock.noteBatch(timeMs, nowMs);
    return process.previousMs;
  }

  /**
   * Records the requests of a process's last export that may be probes. Probes are spread over all processes.
   * @param mostProbes the most requests that the probes can make in the `lengthMs` of that export
   */
  noteSuspects(
    name: string,
    suspects: readonly (readonly [route: string, count: number])[],
    { lengthMs, mostProbes }: { readonly lengthMs: number; readonly mostProbes: number },
  ): void {
    const own = this.#processes.get(name);
    if (own === undefined || suspects.length === 0) return;
    const add = (into: Map<string, number>, counts: Iterable<(typeof suspects)[number]>): void => {
      for (const [route, count] of counts) into.set(route, (into.get(route) ?? 0) + count);
    };
    own.suspects ??= new Map();
    add(own.suspects, suspects);
    const totals = new Map<string, number>();
    for (const each of this.#processes.values())
      if (own.lastMs - each.lastMs <= lengthMs + SAME_EXPORT_MS) add(totals, each.suspects ?? []);
    const probed = [...totals].filter(([, count]) => count <= mostProbes);
    this.onlyProbed = new Set(probed.map(([route]) => route));
  }
}
