// SPDX-License-Identifier: Apache-2.0
import { setTimeout as sleep } from 'node:timers/promises';
import { PATIENCE_MS } from '../../patience.ts';

/** Returns a value when the condition holds, and undefined or false while it does not. */
export type Check<Value> = () => Promise<Value | undefined | false> | Value | undefined | false;

/**
 * Polls until `check` returns a value other than undefined and false, and returns it. An error of
 * the check counts as "not yet". Throws after `deadlineMs`, naming the description and the last
 * error. Polls after 20 ms, then less and less often: five times a second, and after four seconds every
 * 5 % of the time waited, but at least once a second. Polling would else take a tenth of a core for minutes.
 */
export const waitFor = async <Value>(
  description: string,
  check: Check<Value>,
  deadlineMs = PATIENCE_MS,
): Promise<Value> => {
  const startedAt = performance.now();
  let pauseMs = 20;
  let lastError: unknown;
  for (;;) {
    try {
      const value = await check();
      if (value !== undefined && value !== false) return value;
      lastError = undefined;
    } catch (error) {
      lastError = error;
    }
    const waitedMs = performance.now() - startedAt;
    if (waitedMs > deadlineMs) {
      throw new Error(`not within ${deadlineMs / 1000} s: ${description}${reasonOf(lastError)}`, {
        cause: lastError,
      });
    }
    await sleep(Math.max(pauseMs, Math.min(1_000, waitedMs / 20)));
    pauseMs = Math.min(200, pauseMs * 1.3);
  }
};

const reasonOf = (error: unknown): string =>
  error === undefined ? '' : ` (${error instanceof Error ? error.message : String(error)})`;
