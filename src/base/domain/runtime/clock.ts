// SPDX-License-Identifier: Apache-2.0

/** Milliseconds since the Unix epoch, as the wall clock says; for records only, never for a duration. */
export type UnixMs = number;

/** Milliseconds of a clock that never jumps; for every duration, never for a record. */
export type MonoMs = number;

/**
 * Tells time and waits. Injected everywhere: the operator and the tests on a virtual clock run the
 * same code.
 */
export interface Clock {
  wallMs(): UnixMs;
  monoMs(): MonoMs;
  /** Resolves after `ms` milliseconds, or at once when `signal` aborts; never rejects. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

/** Formats a moment as Kubernetes does. */
export const timeText = (ms: UnixMs): string => new Date(ms).toISOString();

const LAST_MS = Date.UTC(9_999, 11, 31);

/** Formats the end of a wait, which a duration in a policy can put beyond any date. */
export const endText = (ms: UnixMs): string => timeText(ms < LAST_MS ? Math.max(0, ms) : LAST_MS);
