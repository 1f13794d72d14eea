// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { RequestMinute } from '../../base/domain/telemetry/measured.ts';
import type { Account } from './account.ts';
import type { CallerTotals } from './caller-counts.ts';
import { countingStores } from './read-ledger.ts';
import { noCounts } from './request-counts.ts';

const MINUTE_MS = 60_000;
/** The account of a deleted pod is kept a little longer than this. */
const MINUTES = 5;

/** The last few minutes that some source reported on, oldest first. Late telemetry can still add to them. */
export const requestMinutes = (
  accounts: readonly Account[],
  withCallers: (fromMs: UnixMs, toMs: UnixMs) => CallerTotals | null,
  nowMs: UnixMs,
): readonly RequestMinute[] => {
  const stores = countingStores(accounts, nowMs);
  const hasStatus = stores.some((store) => store.hasStatus);
  const first = Math.floor(nowMs / MINUTE_MS) - MINUTES + 1;
  return Array.from({ length: MINUTES }, (_, index) => first + index).flatMap((minute) => {
    const sum = noCounts();
    for (const store of stores) store.sum(minute * MINUTE_MS, (minute + 1) * MINUTE_MS, sum);
    const { requests, errors } = withCallers(minute * MINUTE_MS, (minute + 1) * MINUTE_MS) ?? sum;
    return sum.reports > 0 || errors > 0
      ? { minute, requests, errors: hasStatus || sum.requests === 0 ? errors : null }
      : [];
  });
};
