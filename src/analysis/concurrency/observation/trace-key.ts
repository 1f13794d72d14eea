// SPDX-License-Identifier: Apache-2.0
import type { SpanRows } from '../../../domain/telemetry.ts';
import { mix } from '../../core/hash-value.ts';

/** The id of a trace, as two hashes and as text. */
export interface TraceKey {
  /** A signed word: a map finds no other key as fast. */
  readonly key: number;
  /** Decides the sampling. */
  readonly lot: number;
  /** 32 hexadecimal digits. */
  text(): string;
}

/** The trace of one span after another. One object serves for all. */
export class SpanTraceKey implements TraceKey {
  key = 0;
  lot = 0;
  readonly #seed: number;
  readonly #bytes = Buffer.alloc(16);
  #ids: Uint32Array = new Uint32Array(4);
  #at = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Moves to a span. */
  of({ traceId }: SpanRows, row: number): TraceKey {
    const at = 4 * row;
    this.lot = mix(traceId[at + 3]! ^ mix(traceId[at + 1]! ^ this.#seed)) | 0;
    this.key = mix(this.lot ^ mix(traceId[at + 2]! ^ mix(traceId[at]!))) | 0;
    this.#ids = traceId;
    this.#at = at;
    return this;
  }

  text(): string {
    for (let word = 0; word < 4; word += 1)
      this.#bytes.writeUInt32BE(this.#ids[this.#at + word]!, 4 * word);
    return this.#bytes.toString('hex');
  }
}
