// SPDX-License-Identifier: Apache-2.0
import type { SpanRows } from '../../domain/telemetry.ts';

/** Finds the links of spans, which come in the order of their spans. */
export class LinkCursor {
  readonly #spans: SpanRows;
  first = 0;

  constructor(spans: SpanRows) {
    this.#spans = spans;
  }

  /** Moves to the links of a span. @returns how many there are */
  seek(row: number): number {
    const { linkSpan, links } = this.#spans;
    while (this.first < links && linkSpan[this.first]! < row) this.first += 1;
    let end = this.first;
    while (end < links && linkSpan[end] === row) end += 1;
    return end - this.first;
  }
}
