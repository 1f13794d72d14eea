// SPDX-License-Identifier: Apache-2.0

/** Wall-clock milliseconds since the Unix epoch. Use it for timestamps, never to measure a duration. */
export type UnixMs = number;

/** Milliseconds of a monotonic clock. Use it to measure durations, and never store it. */
export type MonoMs = number;

/** The source of time. It is injected everywhere, so that tests can run the operator's code on a virtual clock. */
export interface Clock {
  wallMs(): UnixMs;
  monoMs(): MonoMs;
  /** Resolves after `ms` milliseconds, or at once when `signal` aborts; never rejects. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

/** Formats a moment as Kubernetes does. */
export const timeText = (ms: UnixMs): string => new Date(ms).toISOString();

const LAST_MS = Date.UTC(9_999, 11, 31);

/** Formats the end of a wait. A huge duration in a policy could exceed any valid date, so the time is clamped. */
export const endText = (ms: UnixMs): string => timeText(ms < LAST_MS ? Math.max(0, ms) : LAST_MS);
