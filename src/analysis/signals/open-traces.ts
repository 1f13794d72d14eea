// SPDX-License-Identifier: Apache-2.0
/**
 * Collects spans and log lines until their trace is complete. Above a budget, traces are sampled by id, so that each is
 * collected either whole or not at all.
 */

import type { UnixMs } from '../../base/domain/clock.ts';
import { isUnderWay } from '../../theory/flow/path.ts';
import type { SpanIds } from '../core/span.ts';
import { HeldSpans, NO_ROW, type TraceSpan } from './held-spans.ts';
import type { KnownService } from './services.ts';

/** A trace is complete when nothing has arrived for two SDK export intervals, or after the longest wait. */
const QUIET_MS = 10_000;
const LONGEST_MS = 60_000;
/** Limit on buffered spans and lines; given the wait, about 2,500 a second. */
export const MAX_HELD = 32_768;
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

export interface OpenTrace {
  /** Four 32-bit words. */
  readonly id: readonly number[];
  /** The trace's list in {@link HeldSpans}, its length, and the start of the span that arrived first. */
  newestRow: number;
  spans: number;
  startMs: UnixMs;
  readonly lines: TraceLine[];
  /** A hash of the id, from 0 to 1, that decides sampling. */
  readonly rank: number;
  readonly openedMs: UnixMs;
  touchedMs: UnixMs;
}

export const traceWordsOf = (ids: SpanIds): number[] => [0, 1, 2, 3].map((at) => ids.traceWord(at));

const sizeOf = ({ spans, lines }: OpenTrace): number => spans + lines.length;

const mix = (hash: number, word: number): number => {
  const mixed = Math.imul(hash ^ word, 0x9e3779b1);
  return mixed ^ (mixed >>> 15);
};

export class OpenTraces {
  readonly #seed: number;
  readonly #open = new Map<number, OpenTrace>();
  readonly #spans = new HeldSpans();
  #held = 0;
  #changedMs: UnixMs = 0;
  /** The share of traces that is collected. */
  #collected = 1;
  /** The share that has been collected long enough for its traces to be whole. */
  share = 1;

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Finds or opens a trace for one more span or line. @returns `null`: it is not sampled, or too large */
  admit(ids: SpanIds, nowMs: UnixMs): OpenTrace | null {
    let hash = this.#seed;
    for (let at = 0; at < 4; at += 1) hash = mix(hash, ids.traceWord(at));
    const rank = (hash >>> 0) / 2 ** 32;
    while (this.#held >= MAX_HELD) this.#halve(nowMs);
    if (rank >= this.#collected) return null;
    const key = rank + (ids.traceWord(3) & 0xfffff);
    let trace = this.#open.get(key);
    if (trace === undefined) {
      trace = {
        id: traceWordsOf(ids),
        newestRow: NO_ROW,
        spans: 0,
        startMs: 0,
        lines: [],
        rank,
        openedMs: nowMs,
        touchedMs: nowMs,
      };
      this.#open.set(key, trace);
    }
    trace.touchedMs = nowMs;
    if (sizeOf(trace) >= MAX_OF_TRACE) return null;
    this.#held += 1;
    return trace;
  }

  /** Adds a span to the trace that {@link admit} returned. */
  add(trace: OpenTrace, span: TraceSpan): void {
    if (trace.spans === 0) trace.startMs = span.startMs;
    trace.spans += 1;
    trace.newestRow = this.#spans.add(trace.newestRow, span);
  }

  /** Removes the complete traces and passes them on in order of their start. */
  close(nowMs: UnixMs, take: (trace: OpenTrace, spans: readonly TraceSpan[]) => void): void {
    if (nowMs - this.#changedMs >= 2 * QUIET_MS) {
      this.#changedMs = nowMs;
      this.share = this.#collected;
      if (this.#held < MAX_HELD / 4) this.#collected = Math.min(1, 2 * this.#collected);
    }
    const isOverdue = ({ openedMs }: OpenTrace): boolean => nowMs - openedMs >= LONGEST_MS;
    const due: OpenTrace[] = [];
    for (const trace of this.#open.values())
      if (isOverdue(trace) || nowMs - trace.touchedMs >= QUIET_MS) due.push(trace);
    const closed = new Set<OpenTrace>();
    for (const trace of due.sort((a, b) => a.startMs - b.startMs)) {
      const spans = this.#spans.read(trace.newestRow);
      if (!isOverdue(trace) && isUnderWay(spans)) continue;
      closed.add(trace);
      if (trace.rank < this.share && sizeOf(trace) < MAX_OF_TRACE) take(trace, spans);
    }
    this.#removeWhere((trace) => closed.has(trace));
  }

  #halve(nowMs: UnixMs): void {
    this.#changedMs = nowMs;
    this.#collected /= 2;
    this.share = Math.min(this.share, this.#collected);
    this.#removeWhere(({ rank }) => rank >= this.#collected);
  }

  #removeWhere(isDue: (trace: OpenTrace) => boolean): void {
    this.#held = 0;
    for (const [key, trace] of this.#open) {
      if (isDue(trace)) {
        this.#open.delete(key);
        this.#spans.release(trace.newestRow);
      } else this.#held += sizeOf(trace);
    }
  }
}
