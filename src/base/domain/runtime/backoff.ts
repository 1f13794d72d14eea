// SPDX-License-Identifier: Apache-2.0

/** A pause that doubles with each failure in a row. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** Returns the pause after a number of consecutive failures. */
export const backoffMs = ({ firstMs, maxMs }: Backoff, failures: number): number =>
  Math.min(maxMs, firstMs * 2 ** Math.max(0, failures - 1));

/** The pause that follows `previousMs`, which is 0 before the first failure. */
export const nextBackoffMs = ({ firstMs, maxMs }: Backoff, previousMs = 0): number =>
  Math.min(maxMs, 2 * previousMs || firstMs);
