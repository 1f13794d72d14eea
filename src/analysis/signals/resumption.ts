// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Tenant } from '../core/quota.ts';

/** Time to settle: two metric exports at the default interval after the first trace, and at most ten minutes. */
const SETTLE_MS = { afterTrace: 120_000, max: 600_000 } as const;

/**
 * The period after the signals of a namespace were restored. Each signal must detect its shift again, and some are
 * slower than others, so a caller may look like the cause of its callee's fault.
 */
export class Resumption {
  readonly #periods = new Map<string, { readonly restoredMs: UnixMs; settledMs: UnixMs }>();

  begin({ name }: Tenant, nowMs: UnixMs): void {
    this.#periods.set(name, { restoredMs: nowMs, settledMs: nowMs + SETTLE_MS.max });
  }

  noteTraces({ name }: Tenant, nowMs: UnixMs): void {
    const period = this.#periods.get(name);
    if (period !== undefined && nowMs >= period.restoredMs)
      period.settledMs = Math.min(period.settledMs, nowMs + SETTLE_MS.afterTrace);
  }

  /** When a tenant's signals were restored; `undefined`: they were not, or have settled. */
  settlingSince({ name }: Tenant, nowMs: UnixMs): UnixMs | undefined {
    const { restoredMs = 0, settledMs = 0 } = this.#periods.get(name) ?? {};
    return nowMs >= restoredMs && nowMs < settledMs ? restoredMs : undefined;
  }
}
