// SPDX-License-Identifier: Apache-2.0
import type { ApiRequest } from '../../base/domain/cluster/cluster.ts';

/** What must hold for a write to leave: the lease gives one. */
export interface Guard {
  /** Throws when no write may leave now. Runs in the turn in which the first byte is written. */
  check(request?: ApiRequest): void;
  /** Milliseconds that one write may take. */
  readonly writeDeadlineMs: number;
  /** Aborts when leadership ends. */
  readonly signal: AbortSignal;
}

/** Guards what needs no term: it lets every write leave. */
export const withoutTerm = (writeDeadlineMs: number): Guard => ({
  check: () => undefined,
  writeDeadlineMs,
  signal: new AbortController().signal,
});
