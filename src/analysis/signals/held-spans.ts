// SPDX-License-Identifier: Apache-2.0
/**
 * The spans of open traces, in reused rows. Spans wait for ten seconds or more; as objects they would reach the heap's
 * old generation, and collecting them would cost more than analyzing them.
 */
import type { Step } from '../../theory/flow/path.ts';
import type { RequestKind } from '../core/span.ts';
import type { KnownService } from './services.ts';
import type { Release } from './signals.ts';

/** A span of a collected trace. */
export interface TraceSpan extends Step {
  readonly place: KnownService;
  readonly podUid: string | null;
  readonly name: string;
  readonly kind: RequestKind;
  readonly release?: Release | undefined;
  readonly isFailed: boolean;
  /** Its caller left before the response. */
  readonly isAbandoned: boolean;
  /** The error message, or the statement if it was slow, with values masked. */
  readonly detail?: string | undefined;
  /** An error code that does not count as a failure, such as `HTTP 404`. */
  readonly rejection?: string | undefined;
  /** Id of the span's other end in the graph's peer table. */
  readonly peer: number;
}

/** The end of a list of rows. */
export const NO_ROW = -1;

const NUMBER = { id: 0, parentId: 1, startMs: 2, durationMs: 3, peer: 4, previous: 5 } as const;
const NUMBERS = 6;
const VALUES = 10;
const KEPT_ROWS = 32_768;

/** Linked lists of spans, each identified by its newest row. */
export class HeldSpans {
  /** A plain array, so that it counts towards the limit of the heap. */
  readonly #numbers: number[] = [];
  readonly #values: unknown[] = [];
  #free = NO_ROW;
  #used = 0;

  get isMostlyFree(): boolean {
    return this.#values.length / VALUES > Math.max(KEPT_ROWS, 4 * this.#used);
  }

  /** Appends a span to a list. @returns the list's new newest row */
  add(previous: number, span: TraceSpan): number {
    const row = this.#take();
    const [numbers, at] = [this.#numbers, row * NUMBERS];
    numbers[at + NUMBER.id] = span.id;
    numbers[at + NUMBER.parentId] = span.parentId;
    numbers[at + NUMBER.startMs] = span.startMs;
    numbers[at + NUMBER.durationMs] = span.durationMs;
    numbers[at + NUMBER.peer] = span.peer;
    numbers[at + NUMBER.previous] = previous;
    const values = this.#values;
    let next = row * VALUES;
    values[next++] = span.place;
    values[next++] = span.podUid;
    values[next++] = span.release;
    values[next++] = span.kind;
    values[next++] = span.role;
    values[next++] = span.name;
    values[next++] = span.isFailed;
    values[next++] = span.isAbandoned;
    values[next++] = span.rejection;
    values[next] = span.detail;
    return row;
  }

  /** Returns the spans of a list in the order in which they were added. */
  read(newest: number): TraceSpan[] {
    const [numbers, values] = [this.#numbers, this.#values];
    const spans: TraceSpan[] = [];
    for (let row = newest; row !== NO_ROW; row = this.#previous(row)) {
      const at = row * NUMBERS;
      let next = row * VALUES;
      spans.push({
        id: numbers[at + NUMBER.id]!,
        parentId: numbers[at + NUMBER.parentId]!,
        startMs: numbers[at + NUMBER.startMs]!,
        durationMs: numbers[at + NUMBER.durationMs]!,
        peer: numbers[at + NUMBER.peer]! | 0,
        place: values[next++],
        podUid: values[next++],
        release: values[next++],
        kind: values[next++],
        role: values[next++],
        name: values[next++],
        isFailed: values[next++],
        isAbandoned: values[next++],
        rejection: values[next++],
        detail: values[next],
      } as TraceSpan);
    }
    return spans.reverse();
  }

  /** Frees the rows of a list. */
  release(newest: number): void {
    for (let row = newest; row !== NO_ROW;) {
      const previous = this.#previous(row);
      for (let at = 0; at < VALUES; at += 1) this.#values[row * VALUES + at] = null;
      this.#numbers[row * NUMBERS + NUMBER.previous] = this.#free;
      this.#free = row;
      this.#used -= 1;
      row = previous;
    }
  }

  #previous(row: number): number {
    return this.#numbers[row * NUMBERS + NUMBER.previous]! | 0;
  }

  #take(): number {
    this.#used += 1;
    const free = this.#free;
    if (free !== NO_ROW) {
      this.#free = this.#previous(free);
      return free;
    }
    return this.#values.length / VALUES;
  }
}
