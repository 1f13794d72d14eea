// SPDX-License-Identifier: Apache-2.0
/**
 * Collects the requests of one workload. When it sends more than fits, whole traces are sampled by id: a missing span
 * would make a request look stuck or unguarded.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { mix } from '../../../base/domain/runtime/hash-value.ts';
import type { Sent } from '../../../base/domain/telemetry/concurrency-coverage.ts';
import type { Span } from '../../core/span.ts';
import { throttle } from '../../core/throttle.ts';
import type { MemoryQuota } from './memory-quota.ts';
import type { FinishedRequests, Observation, ObservedRequest } from './observed.ts';
import { PodTrace, type ReadSpan, SETTLE_MS, UNITS, unitsOf } from './pod-trace.ts';

const FINISHED_MS = 15_000;
const UNFINISHED_MS = 600_000;
/** A finished trace is remembered so that its late steps do not look like an unfinished request. */
const REMEMBERED = { ms: 120_000, traces: 1_024 } as const;
/** The oldest unfinished traces are kept, because they hold what the others wait for. */
const STUCK = { afterMs: 30_000, perPod: 256 } as const;
const SWEEP_MS = 5_000;
/** Longer than the interval at which SDKs export. */
const RATE_MS = 10_000;
/** After this many spans, the share may fall without waiting for the end of that interval. */
const BURST_SPANS = 1_024;
const UNITS_PER_SPAN = 5;
/** Assembling a span costs several times the CPU of counting it, so a namespace's busy workloads share a rate. */
const SPANS_PER_SECOND = { shared: 1_500, least: 100 } as const;
/** Load comes in bursts, so the highest of this many recent rates counts. */
const RATES = 6;
const SAMPLED_MS = 300_000;

export interface PodState {
  readonly podUid: string;
  /** By a hash of the trace id, oldest first. */
  readonly traces: Map<number, PodTrace>;
  /** Upper bound on the traces' sampling hashes (0 to 1), so most spans that are sampled out need no lookup. */
  highestHash: number;
  readonly sent: Set<Sent>;
  /** The SDK languages of its containers. */
  readonly languages: Set<string>;
}

interface Finished {
  readonly request: ObservedRequest;
  readonly atMs: UnixMs;
}

const sizeOf = ({ steps }: ObservedRequest): number => UNITS.request + unitsOf(steps);

/** Turns a hash into a number from 0 to 1. */
const fractionOf = (samplingHash: number): number => (samplingHash >>> 0) / 2 ** 32;

const powerOfTwoBelow = (value: number): number => 2 ** Math.floor(Math.log2(value));

export class WorkloadRequests implements Observation {
  readonly sinceMs: UnixMs;
  droppedMs: UnixMs = 0;
  /** When a detector last read it. */
  readMs: UnixMs;
  readonly #namespace: string;
  readonly #memory: MemoryQuota;
  readonly #seed: number;
  readonly #pods = new Map<string, PodState>();
  /** Traces to settle, each with the time from which it waits; oldest first. */
  readonly #waiting = new Map<PodTrace, UnixMs>();
  #finished: Finished[] = [];
  #cursor: number;
  #units = 0;
  /** The share of traces that is kept: a power of two. */
  #share = 1;
  /** Traces that began before this may have lost spans. */
  #gapMs: UnixMs;
  #rates: readonly number[] = [];
  #offered = { spans: 0, sinceMs: 0 };
  #sampledMs = Number.NEGATIVE_INFINITY;
  #raisedMs = Number.NEGATIVE_INFINITY;
  readonly #isSweepDue = throttle(SWEEP_MS);

  constructor(namespace: string, memory: MemoryQuota, nowMs: UnixMs, seed = 0) {
    this.#seed = seed;
    this.#namespace = namespace;
    this.#memory = memory;
    this.sinceMs = this.readMs = this.#gapMs = this.#offered.sinceMs = nowMs;
    // Starts above every cursor of an earlier observation, which a detector may still hold.
    this.#cursor = Math.floor(nowMs) * 1_000;
  }

  get isSampled(): boolean {
    return this.isSampledHere || this.isSampledBySender;
  }

  get isSampledBySender(): boolean {
    return this.readMs - this.#sampledMs < SAMPLED_MS;
  }

  get isSampledHere(): boolean {
    return this.#share < 1 || this.readMs - this.#raisedMs < SAMPLED_MS;
  }

  get pods(): readonly PodState[] {
    return [...this.#pods.values()];
  }

  get languages(): readonly string[] {
    return [...new Set(this.pods.flatMap(({ languages }) => [...languages]))];
  }

  finished(cursor: number): FinishedRequests {
    const unread = Math.min(this.#finished.length, Math.max(0, this.#cursor - cursor));
    const requests = this.#finished
      .slice(this.#finished.length - unread)
      .map(({ request }) => request);
    return { requests, cursor: this.#cursor };
  }

  unfinished(): readonly ObservedRequest[] {
    const requests: ObservedRequest[] = [];
    for (const { traces } of this.#pods.values()) {
      for (const trace of traces.values()) if (trace.hasSteps) requests.push(...trace.unfinished());
    }
    return requests.sort((a, b) => a.startMs - b.startMs);
  }

  noteSampled(nowMs: UnixMs): void {
    this.#sampledMs = nowMs;
  }

  pod(podUid: string): PodState {
    const pod = this.#pods.get(podUid) ?? {
      podUid,
      traces: new Map(),
      highestHash: 0,
      sent: new Set(),
      languages: new Set(),
    };
    this.#pods.set(podUid, pod);
    return pod;
  }

  /** Finds or opens the trace of a span. Returns `null` if it is not kept. */
  open(pod: PodState, span: Pick<Span, 'traceWord' | 'traceId'>, nowMs: UnixMs): PodTrace | null {
    const samplingHash = mix(span.traceWord(3) ^ mix(span.traceWord(1) ^ this.#seed)) | 0;
    this.#offered.spans += 1;
    if (this.#offered.spans % BURST_SPANS === 0) this.#limitBurst(nowMs);
    const isChosen = fractionOf(samplingHash) < this.#share;
    if (!isChosen && fractionOf(samplingHash) > pod.highestHash) return null;
    // Signed 32-bit integers are the fastest map keys.
    const key = mix(samplingHash ^ mix(span.traceWord(2) ^ mix(span.traceWord(0)))) | 0;
    const known = pod.traces.get(key);
    // Keys collide once in billions of pairs. The second trace is then skipped, as if sampled out.
    if (known !== undefined) return known.samplingHash === samplingHash ? known : null;
    if (!isChosen) return null;
    if (this.#spare() <= 0) {
      this.droppedMs = this.#gapMs = nowMs;
      return null;
    }
    const trace = new PodTrace(pod.podUid, span.traceId(), samplingHash, this.#gapMs);
    pod.traces.set(key, trace);
    pod.highestHash = Math.max(pod.highestHash, fractionOf(samplingHash));
    this.#account(trace.units);
    return trace;
  }

  /** Adds a span to a trace that {@link open} returned. */
  add(trace: PodTrace, span: ReadSpan, nowMs: UnixMs): void {
    const before = trace.units;
    if (span.weight > 1) this.noteSampled(nowMs);
    // Open traces may exceed the quota a little, so that they stay complete.
    const hasCapacity = this.#spare() > -this.#units / 8;
    if (!trace.add(span, span.weight / this.#share, hasCapacity, nowMs) && !hasCapacity)
      this.droppedMs = nowMs;
    this.#account(trace.units - before);
    if (trace.hasRequests && !this.#waiting.has(trace)) this.#waiting.set(trace, nowMs);
  }

  /** Delivers the requests that have settled, and drops expired state. */
  advance(nowMs: UnixMs): void {
    for (const [trace, sinceMs] of this.#waiting) {
      if (Math.abs(nowMs - sinceMs) < SETTLE_MS) break;
      this.#waiting.delete(trace);
      this.#settle(trace, nowMs);
      if (trace.isPending) this.#waiting.set(trace, nowMs);
    }
    const fresh = this.#finished.findIndex(({ atMs }) => nowMs - atMs < FINISHED_MS);
    const old = this.#finished.splice(0, fresh < 0 ? this.#finished.length : fresh);
    for (const { request } of old) this.#account(-sizeOf(request));
    if (!this.#isSweepDue(nowMs)) return;
    for (const pod of this.#pods.values()) this.#sweep(pod, nowMs);
    this.#adjustShare(nowMs);
  }

  /** Forgets a pod that is gone. Its requests that have ended are still delivered. */
  forget(podUid: string, nowMs: UnixMs): void {
    for (const trace of this.#pods.get(podUid)?.traces.values() ?? []) {
      if (this.#waiting.delete(trace)) this.#settle(trace, nowMs + SETTLE_MS);
      this.#account(-trace.units);
    }
    this.#pods.delete(podUid);
  }

  close(): void {
    this.#account(-this.#units);
    this.#memory.countBusy(this.#namespace, this, false);
  }

  #settle(trace: PodTrace, nowMs: UnixMs): void {
    const before = trace.units;
    for (const request of trace.settle(nowMs)) {
      if (request.kind === 'background' && request.steps.length === 0) continue;
      this.#finished.push({ request, atMs: nowMs });
      this.#cursor += 1;
      this.#account(sizeOf(request));
    }
    this.#account(trace.units - before);
  }

  #sweep(pod: PodState, nowMs: UnixMs): void {
    const { traces } = pod;
    const remembered = this.#spare() > this.#units ? REMEMBERED.traces / this.#pods.size : 0;
    let newer = traces.size;
    let stuck = 0;
    for (const [key, trace] of traces) {
      newer -= 1;
      if (this.#waiting.has(trace)) continue;
      const ageMs = nowMs - trace.arrivedMs;
      if (trace.hasSteps && ageMs > STUCK.afterMs) stuck += 1;
      // The late steps of a trace that is now sampled out are left out with it.
      const isRemembered = newer < remembered && fractionOf(trace.samplingHash) < this.#share;
      const isKept = trace.hasSteps
        ? ageMs < UNFINISHED_MS && (ageMs <= STUCK.afterMs || stuck <= STUCK.perPod)
        : ageMs < REMEMBERED.ms && (isRemembered || (!trace.hasRequests && ageMs <= STUCK.afterMs));
      if (isKept) continue;
      traces.delete(key);
      this.#account(-trace.units);
    }
    pod.highestHash = 0;
    for (const { samplingHash } of traces.values())
      pod.highestHash = Math.max(pod.highestHash, fractionOf(samplingHash));
  }

  #adjustShare(nowMs: UnixMs): void {
    const { spans, sinceMs } = this.#offered;
    if (Math.abs(nowMs - sinceMs) < RATE_MS) return;
    this.#offered = { spans: 0, sinceMs: nowMs };
    this.#rates = [...this.#rates, (1_000 * spans) / Math.abs(nowMs - sinceMs)].slice(-RATES);
    const fitting = this.#fittingShare(Math.max(1, ...this.#rates));
    // The share rises only with ample headroom, so that it does not flap under steady load.
    if (fitting >= this.#share && fitting < Math.min(1.5, 3 * this.#share)) return;
    const share = Math.min(1, powerOfTwoBelow(fitting));
    if (share > this.#share) this.#gapMs = this.#raisedMs = nowMs;
    this.#share = share;
  }

  /** A burst would otherwise fill the memory, and the traces that are open then would lose spans. */
  #limitBurst(nowMs: UnixMs): void {
    const { spans, sinceMs } = this.#offered;
    const rate = Math.max((1_000 * spans) / Math.max(RATE_MS, nowMs - sinceMs), ...this.#rates);
    this.#share = Math.min(this.#share, powerOfTwoBelow(this.#fittingShare(rate)));
  }

  /** The share of so many spans a second that memory and CPU time allow; it may be above 1. */
  #fittingShare(rate: number): number {
    const { shared, least } = SPANS_PER_SECOND;
    const busy = this.#memory.countBusy(this.#namespace, this, rate > least);
    const needed = (rate * UNITS_PER_SPAN * (SETTLE_MS + FINISHED_MS)) / 1_000;
    return Math.min(
      Math.max(1, this.#units + this.#spare()) / needed,
      Math.max(least, shared / Math.max(1, busy)) / rate,
    );
  }

  #spare(): number {
    return this.#memory.spare(this.#namespace, this.#units);
  }

  #account(units: number): void {
    this.#units += units;
    this.#memory.add(this.#namespace, units);
  }
}
