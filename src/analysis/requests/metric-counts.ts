// SPDX-License-Identifier: Apache-2.0
import { setNewest } from '../../base/domain/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/clock.ts';
import { Book } from './request-counts.ts';
import { SenderClock } from './sender-clock.ts';

/** The default of the SDKs. */
const USUAL_INTERVAL_MS = 60_000;
/** Points of one export can differ by this much, and come in several batches. */
export const SAME_EXPORT_MS = 1_000;
/** Preforked workers export one by one. */
const MAX_PROCESSES = 64;

interface Process {
  /** Times of its last two exports, by its own clock. */
  previousMs: UnixMs | null;
  lastMs: UnixMs;
  /** It leaves out the series that did not change. */
  isDelta: boolean;
  /** The requests of its last export that may be probes, by route. */
  readonly suspects: Map<string, number>;
}

/** The requests of one pod as the histograms of one program report them. */
export class MetricBook extends Book {
  readonly clock = new SenderClock();
  /** See `MetricSeries.via`; `undefined`: the program reports by itself. */
  via: string | undefined;
  /** Its times are Prometheus' and need no correction. Their delay changes with each poll, which would look like a drift. */
  isPolled = false;
  /** It is the pod's share of what its Service got. */
  isShare = false;
  /** Time between two exports. */
  intervalMs = USUAL_INTERVAL_MS;
  /** When its last export arrived. */
  heardMs: UnixMs = Number.NEGATIVE_INFINITY;
  /** Time of the last first export that was of no use, by the sender's clock. */
  skippedMs: UnixMs = Number.NEGATIVE_INFINITY;
  /** Routes that serve a probe's path, and on which all processes together count no more than the probes make. */
  onlyProbed: ReadonlySet<string> = new Set();
  readonly #processes = new Map<string, Process>();

  /** False: it has missed two exports. */
  isFresh(nowMs: UnixMs): boolean {
    return !this.isEmpty && nowMs - this.heardMs <= Math.max(30_000, 2.5 * this.intervalMs);
  }

  /** The time up to which all of its processes have reported. */
  get completeMs(): UnixMs {
    const times = [...this.#processes.values()].map(({ lastMs }) => lastMs + this.clock.offsetMs);
    return Math.min(this.lastMs, ...times.filter((ms) => this.lastMs - ms < 1.5 * this.intervalMs));
  }

  /** The same, held back by an interval: it moves with our clock, and does not jump with each export. */
  settledMs(nowMs: UnixMs): UnixMs {
    return Math.min(this.completeMs, nowMs - this.intervalMs - (this.heardMs - this.lastMs));
  }

  /** Returns whether an export of a process without a request histogram means that no request came. */
  omitsIdleSeries(process: string): boolean {
    return this.#processes.get(process)?.isDelta === true;
  }

  /** Notes an export. @returns the time of that process's previous export, by its clock; `null`: this is its first */
  noteExport(name: string, timeMs: UnixMs, isDelta: boolean, nowMs: UnixMs): UnixMs | null {
    const process = this.#processes.get(name) ?? {
      previousMs: null,
      lastMs: timeMs,
      isDelta,
      suspects: new Map(),
    };
    if (Math.abs(timeMs - process.lastMs) > SAME_EXPORT_MS) {
      process.previousMs = timeMs > process.lastMs ? process.lastMs : null;
      process.lastMs = timeMs;
      process.suspects.clear();
      // One lost export does not make the interval longer at once.
      this.intervalMs = Math.min(1.5 * this.intervalMs, timeMs - (process.previousMs ?? 0));
    }
    process.isDelta ||= isDelta;
    setNewest(this.#processes, name, process, MAX_PROCESSES);
    this.heardMs = nowMs;
    if (!this.isPolled) this.clock.hear(timeMs, nowMs);
    return process.previousMs;
  }

  /**
   * Notes the requests of a process's last export that may be probes. The probes are spread over all processes.
   * @param mostProbes what the probes can make in the `lengthMs` of that export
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
    add(own.suspects, suspects);
    const totals = new Map<string, number>();
    for (const each of this.#processes.values())
      if (own.lastMs - each.lastMs <= lengthMs + SAME_EXPORT_MS) add(totals, each.suspects);
    const probed = [...totals].filter(([, count]) => count <= mostProbes);
    this.onlyProbed = new Set(probed.map(([route]) => route));
  }
}
