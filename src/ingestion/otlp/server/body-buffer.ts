// SPDX-License-Identifier: Apache-2.0
import type { Place, Reader } from './budget.ts';
import { isRefused, type ReceiverContext } from './receiver-context.ts';
import type { Refused } from './rpc-status.ts';
import { freeChunk } from './spent-chunks.ts';

/** First step of a body. */
const FIRST_STEP_BYTES = 65_536;
/**
 * Second step, if the body may become so large; later steps double it. Few steps matter more than small
 * ones: each new size of a buffer makes the allocator return memory and fault it in again.
 */
const SECOND_STEP_BYTES = 2 ** 20;

/** Filling it with zeros would write each body twice. `take` hands over only the bytes that were written. */
const unfilled = (bytes: number): Uint8Array<ArrayBuffer> => Buffer.allocUnsafeSlow(bytes);

/**
 * A body while it arrives. Memory and budget are taken in steps, as the bytes come: a length that is
 * only declared must not keep others out.
 */
export class BodyBuffer {
  readonly reservation: Place;
  readonly #context: ReceiverContext;
  /** Most bytes that may come: what was declared, or the limit. */
  readonly #most: number;
  #body: Uint8Array<ArrayBuffer>;
  #used = 0;

  private constructor(context: ReceiverContext, most: number, reservation: Place) {
    this.reservation = reservation;
    this.#context = context;
    this.#most = most;
    this.#body = unfilled(Math.min(FIRST_STEP_BYTES, most));
  }

  /** Makes a buffer for a body of the declared length, or of any within the limit; or says why not. */
  static open(
    context: ReceiverContext,
    declared: number | undefined,
    reader?: Reader,
  ): BodyBuffer | Refused {
    const most = declared ?? context.limits.bodyBytes;
    const first = Math.min(FIRST_STEP_BYTES, most);
    const admitted = context.admit(first, declared ?? first, reader);
    return isRefused(admitted) ? admitted : new BodyBuffer(context, most, admitted);
  }

  /** Bytes that have come. */
  get length(): number {
    return this.#used;
  }

  /**
   * Takes bytes in; returns why not when there is no room for them.
   * @param isOwn nobody else reads the buffer that the chunk is in: its memory is given back
   */
  append(chunk: Uint8Array, isOwn: boolean = false): Refused | null {
    const needed = this.#used + chunk.length;
    if (needed > this.#most) return this.#context.tooLarge();
    if (needed > this.#body.length) {
      const step = Math.max(SECOND_STEP_BYTES, this.#body.length * 2, needed);
      const size = Math.min(this.#most, step);
      if (!this.reservation.grow(size - this.#body.length)) return this.#context.overBudget();
      const grown = unfilled(size);
      grown.set(this.#body.subarray(0, this.#used));
      // Given back at once, not by a collection: many of those would be major ones.
      freeChunk(this.#body);
      this.#body = grown;
    }
    this.#body.set(chunk, this.#used);
    this.#used = needed;
    if (isOwn) freeChunk(chunk);
    else this.#context.spentChunks?.note(chunk.length);
    return null;
  }

  /** Gives the bytes that have come in a buffer of their own; to be called once, at the end. */
  take(): ArrayBuffer {
    this.reservation.arrived();
    const { buffer } = this.#body;
    return this.#used === buffer.byteLength ? buffer : buffer.transfer(this.#used);
  }
}
