// SPDX-License-Identifier: Apache-2.0

import type { ConcurrencyFinding } from '../../../base/domain/evidence/concurrency.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

/** Work that repeats without progress, as each of the three checks reports it. */
export interface Loop {
  readonly finding: ConcurrencyFinding;
  /** False if too recent for an Incident. The loop already blocks restarts, because other triggers fire sooner. */
  readonly isConfirmed: boolean;
  readonly sinceMs: UnixMs;
  readonly traceIds: readonly string[];
  readonly measures: Readonly<Record<string, number>>;
}
