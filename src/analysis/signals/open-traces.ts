// SPDX-License-Identifier: Apache-2.0
/**
 * Collects spans and log lines until their trace is complete. Above a budget, the traces of the busiest namespaces are
 * sampled by id, so that each is collected either whole or not at all.
 */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { isUnderWay } from '../../theory/flow/path.ts';
import type { SpanIds } from '../core/span.ts';
import { HeldSpans, NO_ROW, type TraceSpan } from './held-spans.ts';
import { type Sampler, Samplers } from './samplers.ts';
import type { KnownService } from './services.ts';

/** A trace is complete when nothing has arrived for two SDK export intervals, or after the longest wait. */
const QUIET_MS = 10_000;
const LONGEST_MS = 60_000;
/** Limit on buffered spans and lines; given the wait, over 10,000 a second. */
const MAX_HELD = 163_840;
const MAX_OF_TRACE = 2_048;

/** A log line of a collected trace. */
export interface TraceLine {
  readonly spanId: number;
  readonly name: string;
  readonly service: KnownService;
  readonly timeMs: UnixMs;
  /** Namespace of the workload that logged the line. A callee without spans logs under its caller's span id. */
  readonly namespace?: string | undefined;
}

/** A complete trace. */
export interface Trace {
  /** Four 32-bit words. */
  readonly id: readonly number[];
  readonly lines: readonly TraceLine[];
  readonly touchedMs: UnixMs;
}

/** There may be one for each span, so it has no arrays, and V8 stores its signed words in place. */
interface OpenTrace {
  readonly word0: number;
  readonly word1: number;
  readonly word2: number;
  readonly word3: number;
  /** The trace's list in {@link HeldSpans}, and the start of the span that arrived first. */
  newestRow: number;
  startMs: UnixMs;
  lines: TraceLine[] | null;
  readonly hash: number;
  /** The tenant that opened it. */
  readonly sampler: Sampler;
  /** Its spans and lines, including those that nobody could use, and how many of them are from each other tenant. */
  admitted: number;
  guests: Map<Sampler, number> | null;
  /** It has lost the spans of one of several tenants, and only keeps the rest out. */
  isBroken: boolean;
  readonly openedMs: UnixMs;
  touchedMs: UnixMs;
}

export const traceWordsOf = (ids: SpanIds): number[] => [0, 1, 2, 3].map((at) => ids.traceWord(at));

const mix = (hash: number, word: number): number => {
  const mixed = Math.imul(hash ^ word, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
};

/** From 0 to 1; it decides sampling. */
const rankOf = (hash: number): number => (hash >>> 0) / 2 ** 32;

const keyOf = (hash: number, lastWord: number): number => rankOf(hash) + (lastWord & 0xfffff);

const completed = ({ word0, word1, word2, word3, lines, touchedMs }: OpenTrace): Trace => ({
  id: [word0 >>> 0, word1 >>> 0, word2 >>> 0, word3 >>> 0],
  lines: lines ?? [],
  touchedMs,
});

/** The lowest share among the tenants of a trace. */
const lowest = ({ sampler, guests }: OpenTrace, which: 'collected' | 'share'): number => {
  let least = sampler[which];
  if (guests !== null) for (const each of guests.keys()) least = Math.min(least, each[which]);
  return least;
};

export class OpenTraces {
  readonly samplers: Samplers;
  readonly #seed: number;
  readonly #open = new Map<number, OpenTrace>();
  #spans = new HeldSpans();

  constructor(seed: number, capacity = MAX_HELD) {
    this.#seed = seed | 0;
    this.samplers = new Samplers(capacity);
  }

  /** Finds or opens a trace for one more span or line. @returns `null`: it is not sampled, or too large */
  admit(ids: SpanIds, sampler: Sampler, nowMs: UnixMs): OpenTrace | null {
    let hash = this.#seed;
    for (let at = 0; at < 4; at += 1) hash = mix(hash, ids.traceWord(at));
    while (this.samplers.isFull) this.#halve(nowMs);
    return rankOf(hash) < sampler.collected ? this.#enter(ids, hash, sampler, nowMs) : null;
  }

  #enter(ids: SpanIds, hash: number, sampler: Sampler, nowMs: UnixMs): OpenTrace | null {
    const key = keyOf(hash, ids.traceWord(3));
    let trace = this.#open.get(key);
    if (trace === undefined) {
      trace = {
        word0: ids.traceWord(0) | 0,
        word1: ids.traceWord(1) | 0,
        word2: ids.traceWord(2) | 0,
        word3: ids.traceWord(3) | 0,
        newestRow: NO_ROW,
        startMs: 0,
        lines: null,
        hash,
        sampler,
        admitted: 0,
        guests: null,
        isBroken: false,
        openedMs: nowMs,
        touchedMs: nowMs,
      };
      this.#open.set(key, trace);
    }
    trace.touchedMs = nowMs;
    if (trace.isBroken || trace.admitted >= MAX_OF_TRACE) return null;
    this.samplers.hold(sampler, 1);
    trace.admitted += 1;
    if (sampler !== trace.sampler) {
      trace.guests ??= new Map();
      trace.guests.set(sampler, (trace.guests.get(sampler) ?? 0) + 1);
    }
    return trace;
  }

  /** Adds a span to the trace that {@link admit} returned. */
  add(trace: OpenTrace, span: TraceSpan): void {
    if (trace.newestRow === NO_ROW) trace.startMs = span.startMs;
    trace.newestRow = this.#spans.add(trace.newestRow, span);
  }

  addLine(trace: OpenTrace, line: TraceLine): void {
    // An array that grows from empty gets room for 17.
    if (trace.lines === null) trace.lines = [line];
    else trace.lines.push(line);
  }

  /** Removes the complete traces and passes them on in order of their start. */
  close(nowMs: UnixMs, take: (trace: Trace, spans: readonly TraceSpan[]) => void): void {
    this.samplers.relax(nowMs);
    const isOverdue = ({ openedMs }: OpenTrace): boolean => nowMs - openedMs >= LONGEST_MS;
    const due: OpenTrace[] = [];
    for (const trace of this.#open.values())
      if (isOverdue(trace) || nowMs - trace.touchedMs >= QUIET_MS) due.push(trace);
    for (const trace of due.sort((a, b) => a.startMs - b.startMs)) {
      const spans = this.#spans.read(trace.newestRow);
      if (!isOverdue(trace) && isUnderWay(spans)) continue;
      if (trace.guests !== null) this.#noteCalls(spans, nowMs);
      const isWhole = !trace.isBroken && trace.admitted < MAX_OF_TRACE;
      if (isWhole && rankOf(trace.hash) < lowest(trace, 'share')) take(completed(trace), spans);
      this.#open.delete(keyOf(trace.hash, trace.word3));
      this.#release(trace);
    }
    if (this.#spans.isMostlyFree) this.#compact();
  }

  /** Gives back the memory that a burst has taken. */
  #compact(): void {
    const before = this.#spans;
    this.#spans = new HeldSpans();
    for (const trace of this.#open.values())
      trace.newestRow = before
        .read(trace.newestRow)
        .reduce((row, span) => this.#spans.add(row, span), NO_ROW);
  }

  #noteCalls(spans: readonly TraceSpan[], nowMs: UnixMs): void {
    const tenants = new Map<number, string>();
    for (const { id, place } of spans) tenants.set(id, place.tenant.name);
    const { samplers } = this;
    for (const { parentId, place } of spans) {
      const [caller, callee] = [tenants.get(parentId), place.tenant.name];
      if (caller !== undefined && caller !== callee)
        samplers.noteCall(samplers.of(caller, nowMs), samplers.of(callee, nowMs), nowMs);
    }
  }

  #halve(nowMs: UnixMs): void {
    this.samplers.halve(nowMs);
    for (const [key, trace] of this.#open) {
      if (trace.isBroken || rankOf(trace.hash) < lowest(trace, 'collected')) continue;
      if (trace.guests === null) this.#open.delete(key);
      else trace.lines = null;
      this.#release(trace);
    }
  }

  #release(trace: OpenTrace): void {
    this.#spans.release(trace.newestRow);
    this.samplers.hold(trace.sampler, -trace.admitted);
    for (const [guest, count] of trace.guests ?? []) {
      this.samplers.hold(guest, -count);
      this.samplers.hold(trace.sampler, count);
    }
    trace.newestRow = NO_ROW;
    trace.admitted = 0;
    trace.guests = null;
    trace.isBroken = true;
  }
}
