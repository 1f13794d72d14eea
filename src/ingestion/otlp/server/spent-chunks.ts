// SPDX-License-Identifier: Apache-2.0
/**
 * Bodies arrive in chunks, buffers outside of the JavaScript heap that are dead as soon as they are
 * copied. V8 counts them as if they were in the old generation until a collection of the young one finds
 * them. A receiver makes so few objects that this hardly ever happens by itself: V8 begins a major
 * collection every few dozen requests instead, up to half of all CPU time of reception
 * (docs/performance.md). A chunk of HTTP/1.1 has a buffer of its own, which is given back at once. Those of
 * HTTP/2 are parts of a buffer that Node still reads: for every few MiB of them the young generation is
 * collected, which costs next to nothing.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Bytes of dead chunks that are let lie: V8 begins to worry at 8 MiB, bodies on their way included. */
const SPENT_BYTES = 6 * 2 ** 20;

/** Frees the memory of chunks that were copied, from time to time. */
export class SpentChunks {
  readonly #collect: () => void;
  #bytes = 0;

  /** @param collect collects the young generation; that of V8 by default */
  constructor(collect: () => void = youngCollector()) {
    this.#collect = collect;
  }

  /**
   * Notes that a chunk was copied. Collects at once if it is time: one turn of the event loop reads up to
   * 2 MiB from each connection, and after it there would be far too many.
   */
  note(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < SPENT_BYTES) return;
    this.#bytes = 0;
    this.#collect();
  }
}

/**
 * Gives the memory of a chunk back at once; the chunk is empty then. Only for one whose buffer nobody else
 * reads: not even Node.
 */
export const freeChunk = ({ buffer, byteLength }: Uint8Array): void => {
  // Small ones may come from a pool.
  if (buffer instanceof ArrayBuffer && buffer.byteLength === byteLength) buffer.transfer(0);
};

/**
 * Gives a function that collects the young generation of the calling thread's heap. Where V8 gives none,
 * it does nothing: the major collections come as they would.
 */
export const youngCollector = (): (() => void) => {
  try {
    // The only way to it in a thread; the flag is read when a context is made, and by nothing else.
    setFlagsFromString('--expose-gc');
    const gc: unknown = runInNewContext('globalThis.gc');
    setFlagsFromString('--no-expose-gc');
    if (typeof gc !== 'function') return () => {};
    return () => gc({ type: 'minor' });
  } catch {
    return () => {};
  }
};
