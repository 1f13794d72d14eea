// SPDX-License-Identifier: Apache-2.0

import type { ObjectDelta, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  COVERAGE_SIGNALS,
  type CoverageSignal,
  type HeardTime,
  LISTEN_MS,
  type SignalCoverage,
  type WorkloadCoverage,
} from '../../base/domain/telemetry/coverage.ts';

/** Telemetry of this age is recent, whatever the sender's interval. */
const RECENT_MS = 60_000;
/** A signal is stale after this many of its intervals. */
const INTERVALS = 3;
/** A longer pause is an outage, and does not count toward the interval. */
const LONGEST_INTERVAL_MS = 600_000;
/** Weight of the newest pause in the smoothed interval. */
const WEIGHT = 0.25;

interface SignalArrivals {
  readonly newestMs: UnixMs;
  /** Smoothed time between arrivals; 0: not known yet. */
  readonly intervalMs: number;
}

interface Pod {
  workload: WorkloadRef | null;
  /** Since when its telemetry has been expected. */
  sinceMs: UnixMs;
  readonly heard: Map<CoverageSignal, SignalArrivals>;
  /** When its memory or CPU last arrived over OTLP. */
  sentMs?: UnixMs;
  /** The newest uninterrupted period of telemetry, over all signals. */
  time?: HeardTime;
}

/** Remembers when each pod last sent each signal. It has one entry per known pod, so senders cannot make it grow. */
export class CoverageStore {
  readonly #pods = new Map<string, Pod>();
  /** Pods added since the last {@link listen}. */
  #added: Pod[] = [];

  /** Changes of pods have no time, so a new pod gets its start at the next {@link listen}. */
  apply(deltas: readonly ObjectDelta[]): void {
    for (const delta of deltas) {
      const [first] = delta.kind === 'upsert' ? delta.containers : [];
      if (first === undefined) {
        this.#pods.delete(delta.podUid);
        continue;
      }
      const known = this.#pods.get(delta.podUid);
      if (known !== undefined) known.workload = first.ref.workload;
      else {
        const pod = { workload: first.ref.workload, sinceMs: 0, heard: new Map() };
        this.#pods.set(delta.podUid, pod);
        this.#added.push(pod);
      }
    }
  }

  /** Starts the observation of new pods. */
  listen(nowMs: UnixMs): void {
    for (const pod of this.#added) pod.sinceMs = nowMs;
    this.#added = [];
  }

  /** Records that a pod sent a signal. Pods that the API server does not have are ignored. */
  note(podUid: string, signal: CoverageSignal, nowMs: UnixMs, isPolled = false): void {
    const pod = this.#pods.get(podUid);
    if (pod === undefined) return;
    if (signal !== 'resources' || !isPolled) {
      const { fromMs = nowMs, untilMs = nowMs } = pod.time ?? {};
      const continues = nowMs - untilMs <= RECENT_MS || this.isHeard([podUid], nowMs);
      pod.time = { fromMs: continues ? Math.min(fromMs, nowMs) : nowMs, untilMs: nowMs };
    }
    if (signal === 'resources' && !isPolled) pod.sentMs = nowMs;
    const before = pod.heard.get(signal);
    if (before === undefined) pod.heard.set(signal, { newestMs: nowMs, intervalMs: 0 });
    else if (nowMs > before.newestMs) pod.heard.set(signal, withArrival(before, nowMs));
  }

  /**
   * Whether any of these pods recently sent anything. Memory from Prometheus does not count: it comes from another
   * query than requests, so it does not show that missing requests mean zero.
   */
  isHeard(podUids: readonly string[], nowMs: UnixMs, besides?: CoverageSignal): boolean {
    return podUids.some((uid) => {
      const { heard = [], sentMs: newestMs = Number.NEGATIVE_INFINITY } = this.#pods.get(uid) ?? {};
      return [...heard].some(
        ([signal, each]) =>
          signal !== besides &&
          isRecent(signal === 'resources' ? { ...each, newestMs } : each, nowMs),
      );
    });
  }

  /** Returns the period of telemetry from the pods that still send; `null`: none does. */
  heardTime(podUids: readonly string[], nowMs: UnixMs): HeardTime | null {
    const times = podUids
      .filter((uid) => this.isHeard([uid], nowMs))
      .flatMap((uid) => this.#pods.get(uid)?.time ?? []);
    if (times.length === 0) return null;
    return {
      fromMs: Math.min(...times.map(({ fromMs }) => fromMs)),
      untilMs: Math.min(nowMs, Math.max(...times.map(({ untilMs }) => untilMs))),
    };
  }

  /** Whether these pods ever sent one of `signals` and still send something, so that its silence means zero. */
  isSending(
    podUids: readonly string[],
    signals: readonly CoverageSignal[],
    nowMs: UnixMs,
  ): boolean {
    const hasSent = podUids.some((uid) =>
      signals.some((signal) => this.#pods.get(uid)?.heard.has(signal)),
    );
    return hasSent && this.isHeard(podUids, nowMs);
  }

  /**
   * Returns what each workload sends. Pods without a controller are left out.
   * @param backends uids of the workloads that are called as databases, caches or brokers
   */
  workloads(nowMs: UnixMs, backends: ReadonlySet<string> = new Set()): readonly WorkloadCoverage[] {
    this.listen(nowMs);
    const sums = new Map<string, WorkloadTotals>();
    for (const pod of this.#pods.values()) {
      const { workload } = pod;
      if (workload === null) continue;
      const sum = sums.getOrInsertComputed(workload.uid, () => emptyTotals(workload));
      sum.pods += 1;
      sum.isObservedLongEnough ||= nowMs - pod.sinceMs >= LISTEN_MS;
      for (const [signal, heard] of pod.heard) {
        const { present, newestMs } = sum.heard.get(signal) ?? { present: 0, newestMs: 0 };
        sum.heard.set(signal, {
          present: present + Number(isRecent(heard, nowMs)),
          newestMs: Math.max(newestMs, heard.newestMs),
        });
      }
    }
    return [...sums.values()].map((sum) => ({
      workload: sum.workload,
      pods: sum.pods,
      signals: Object.fromEntries(
        COVERAGE_SIGNALS.map((signal) => [signal, coverageOf(sum, signal)]),
      ) as Record<CoverageSignal, SignalCoverage>,
      ...(backends.has(sum.workload.uid) && { isBackend: true }),
    }));
  }
}

/** The pods of one workload together. */
interface WorkloadTotals {
  readonly workload: WorkloadRef;
  pods: number;
  /** Some pod has been observed long enough for silence to mean absence. */
  isObservedLongEnough: boolean;
  readonly heard: Map<CoverageSignal, { readonly present: number; readonly newestMs: UnixMs }>;
}

const emptyTotals = (workload: WorkloadRef): WorkloadTotals => ({
  workload,
  pods: 0,
  isObservedLongEnough: false,
  heard: new Map(),
});

const withArrival = (before: SignalArrivals, nowMs: UnixMs): SignalArrivals => {
  const pauseMs = nowMs - before.newestMs;
  if (pauseMs > LONGEST_INTERVAL_MS) return { ...before, newestMs: nowMs };
  const isFirst = before.intervalMs === 0;
  const step = isFirst ? pauseMs : WEIGHT * (pauseMs - before.intervalMs);
  return { newestMs: nowMs, intervalMs: before.intervalMs + step };
};

const coverageOf = (
  { heard, isObservedLongEnough }: WorkloadTotals,
  signal: CoverageSignal,
): SignalCoverage => {
  const found = heard.get(signal);
  if (found === undefined) {
    return { state: isObservedLongEnough ? 'Absent' : 'Unknown', pods: 0, newestMs: null };
  }
  const { present, newestMs } = found;
  return { state: present > 0 ? 'Present' : 'Stale', pods: present, newestMs };
};

const isRecent = ({ newestMs, intervalMs }: SignalArrivals, nowMs: UnixMs): boolean =>
  nowMs - newestMs <= Math.max(RECENT_MS, INTERVALS * intervalMs);
