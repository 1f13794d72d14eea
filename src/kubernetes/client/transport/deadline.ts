// SPDX-License-Identifier: Apache-2.0
import type { Clock, MonoMs } from '../../../base/domain/runtime/clock.ts';
import { DEADLINE_REACHED } from './http-exchange.ts';

/** A signal that aborts at a deadline of the injected clock or with the caller's signal. */
export interface Deadline {
  readonly signal: AbortSignal;
  readonly at: MonoMs;
  end(): void;
}

/** Starts the deadline of one call; `end` gives its timer back. */
export function startDeadline(
  clock: Clock,
  ms: number,
  callers: AbortSignal | undefined,
): Deadline {
  const expired = new AbortController();
  const ended = new AbortController();
  void clock.sleep(ms, ended.signal).then(() => {
    if (!ended.signal.aborted) expired.abort(DEADLINE_REACHED);
  });
  const signals = callers === undefined ? [expired.signal] : [callers, expired.signal];
  return {
    signal: AbortSignal.any(signals),
    at: clock.monoMs() + ms,
    // Without a reason of its own every call would make an error with a stack.
    end: () => ended.abort('ended'),
  };
}
