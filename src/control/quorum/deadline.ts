// SPDX-License-Identifier: Apache-2.0

import type { Why } from '../../base/domain/reasons/controllers.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';

/** The time for all requests of one probe. */
export const PROBE_MS = 1_500;
/** The time for one change. After it the outcome is unknown, and is read from later probes. */
export const CHANGE_MS = 3_000;

export const STALE: Why = {
  reason: 'StaleData',
  message: 'the last probe of the group is too old',
};

/** Refuses to send a change on a probe that is older than this. */
export const staleProbe = (
  clock: Clock,
  { probedMs }: { readonly probedMs: MonoMs },
  maxAgeMs: number,
): Why | null => (clock.monoMs() - probedMs <= maxAgeMs ? null : STALE);

/** Makes a call with a signal that aborts after a time, or with `signal`. */
export const within = async <T>(
  clock: Clock,
  ms: number,
  signal: AbortSignal | undefined,
  call: (due: AbortSignal) => Promise<T>,
): Promise<T> => {
  const due = new AbortController();
  const end = (): void => due.abort('due');
  signal?.addEventListener('abort', end);
  if (signal?.aborted) end();
  void clock.sleep(ms, due.signal).then(end);
  try {
    return await call(due.signal);
  } finally {
    signal?.removeEventListener('abort', end);
    end();
  }
};
