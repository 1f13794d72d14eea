// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import {
  COVERAGE_SIGNALS,
  type CoverageSignal,
  type HeardTime,
  LISTEN_MS,
  type SignalCoverage,
  type WorkloadCoverage,
} from '../../base/domain/coverage.ts';
import type { ObjectDelta, WorkloadRef } from '../../base/domain/entity.ts';

/** Whatever a sender's rhythm is, this young is lately. */
const LATELY_MS = 60_000;
/** A signal that comes every `n` ms is late after this many times `n`. */
const INTERVALS = 3;
/** A longer pause is an interruption and no rhythm. */
const LONGEST_INTERVAL_MS = 600_000;
/** Weight of the newest pause in the rhythm. */
const WEIGHT = 0.25;

interface Heard {
  readonly newestMs: UnixMs;
  /** Smoothed pause between two times; 0: not known yet. */
  readonly intervalMs: number;
}

interface Pod {
  workload: WorkloadRef | null;
  /** Since when it was listened to. */
  sinceMs: UnixMs;
  readonly heard: Map<CoverageSignal, Heard>;
  /** When its memory or CPU last came over OTLP. */
  sentMs?: UnixMs;
  /** The newest, of all signals together. */
  time?: HeardTime;
}

/**
 * Remembers when each pod was heard last, by signal. Holds one row for each pod that the API server
 * has, so nothing a sender writes makes it grow. Reads no clock.
 */
export class CoverageBook {
  readonly #pods = new Map<string, Pod>();
  /** Pods that were met since the last call with a time. */
  #fresh: Pod[] = [];

  /** Applies changes of pods: a new one is listened to from the next call on, a deleted one is forgotten. */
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
        this.#fresh.push(pod);
      }
    }
  }

  /** Says what the time is: whatever the clock is asked for, listening goes on. */
  listen(nowMs: UnixMs): void {
    for (const pod of this.#fresh) pod.sinceMs = nowMs;
    this.#fresh = [];
  }

  /** Notes that something came from a pod. One that the API server does not have is passed over. */
  note(podUid: string, signal: CoverageSignal, nowMs: UnixMs, isPolled = false): void {
    const pod = this.#pods.get(podUid);
    if (pod === undefined) return;
    if (signal !== 'resources' || !isPolled) {
      const { fromMs = nowMs, untilMs = nowMs } = pod.time ?? {};
      const goesOn = nowMs - untilMs <= LATELY_MS || this.isHeard([podUid], nowMs);
      pod.time = { fromMs: goesOn ? Math.min(fromMs, nowMs) : nowMs, untilMs: nowMs };
    }
    if (signal === 'resources' && !isPolled) pod.sentMs = nowMs;
    const before = pod.heard.get(signal);
    if (before === undefined) pod.heard.set(signal, { newestMs: nowMs, intervalMs: 0 });
    else if (nowMs > before.newestMs) pod.heard.set(signal, heardAgain(before, nowMs));
  }

  /**
   * Tells whether anything came lately from any of these pods. Memory from Prometheus does not count: it is read by
   * another query than requests, so it says nothing about their silence.
   */
  isHeard(podUids: readonly string[], nowMs: UnixMs): boolean {
    return podUids.some((uid) => {
      const { heard = [], sentMs: newestMs = Number.NEGATIVE_INFINITY } = this.#pods.get(uid) ?? {};
      return [...heard].some(([signal, each]) =>
        isLately(signal === 'resources' ? { ...each, newestMs } : each, nowMs),
      );
    });
  }

  /** Returns the time in which the pods that still send were heard; `null`: none does. */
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

  /** Tells whether these pods ever sent one of some signals, and still send something: then its silence is none of it. */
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
   * Tells what each workload sends; pods that nobody controls belong to none and are left out.
   * @param backends uids of the workloads that are called as databases, caches or brokers
   */
  workloads(nowMs: UnixMs, backends: ReadonlySet<string> = new Set()): readonly WorkloadCoverage[] {
    this.listen(nowMs);
    const sums = new Map<string, Sum>();
    for (const pod of this.#pods.values()) {
      if (pod.workload === null) continue;
      const sum = sums.get(pod.workload.uid) ?? emptySum(pod.workload);
      sum.pods += 1;
      sum.isListenedTo ||= nowMs - pod.sinceMs >= LISTEN_MS;
      for (const [signal, heard] of pod.heard) {
        const { present, newestMs } = sum.heard.get(signal) ?? { present: 0, newestMs: 0 };
        sum.heard.set(signal, {
          present: present + Number(isLately(heard, nowMs)),
          newestMs: Math.max(newestMs, heard.newestMs),
        });
      }
      sums.set(pod.workload.uid, sum);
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
interface Sum {
  readonly workload: WorkloadRef;
  pods: number;
  /** True when silence of one of them means absence. */
  isListenedTo: boolean;
  readonly heard: Map<CoverageSignal, { readonly present: number; readonly newestMs: UnixMs }>;
}

const emptySum = (workload: WorkloadRef): Sum => ({
  workload,
  pods: 0,
  isListenedTo: false,
  heard: new Map(),
});

const heardAgain = (before: Heard, nowMs: UnixMs): Heard => {
  const pauseMs = nowMs - before.newestMs;
  if (pauseMs > LONGEST_INTERVAL_MS) return { ...before, newestMs: nowMs };
  const isFirst = before.intervalMs === 0;
  const step = isFirst ? pauseMs : WEIGHT * (pauseMs - before.intervalMs);
  return { newestMs: nowMs, intervalMs: before.intervalMs + step };
};

const coverageOf = ({ heard, isListenedTo }: Sum, signal: CoverageSignal): SignalCoverage => {
  const found = heard.get(signal);
  if (found === undefined) {
    return { state: isListenedTo ? 'Absent' : 'Unknown', pods: 0, newestMs: null };
  }
  const { present, newestMs } = found;
  return { state: present > 0 ? 'Present' : 'Stale', pods: present, newestMs };
};

const isLately = ({ newestMs, intervalMs }: Heard, nowMs: UnixMs): boolean =>
  nowMs - newestMs <= Math.max(LATELY_MS, INTERVALS * intervalMs);
