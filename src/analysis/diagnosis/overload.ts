// SPDX-License-Identifier: Apache-2.0
/**
 * Behind a proxy, an overload looks like a hang: requests wait, and clients give up. Retries raise the rate in both.
 * But pods that hang complete fewer requests than before, and overloaded ones more. Only successes count as completed:
 * clients that retry a login get many redirects and denials, and those cost no work.
 */

import type { Disturbance } from '../../base/domain/diagnosis/disturbance.ts';
import { FairMap } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { RequestLedger } from '../requests/ledger.ts';

const MINUTE_MS = 60_000;
const STEP_MS = 15_000;
/** As multiples of the rates before the onset. */
const RISE = { arriving: 2, completed: 1.25 } as const;
const LEAST_PER_SECOND = 0.5;
/** The newest requests may not have been scraped yet. */
const RECENT_MS = 150_000;
const MAX_REMEMBERED = 1_024;

/** Requests a second. */
interface Rates {
  readonly arriving: number;
  readonly completed: number;
}

export class Overloads {
  /** The ledger forgets the time before a long overload. */
  readonly #known = new FairMap<{ readonly before: Rates; readonly onsetMs: UnixMs }>(
    MAX_REMEMBERED,
  );

  of(
    { suspects: [{ party, kind }], onsetMs }: Disturbance,
    ledger: RequestLedger,
    nowMs: UnixMs,
  ): Pick<Disturbance, 'overload'> {
    const { uid = '', namespace = '' } = party.workload ?? {};
    if (!['Silent', 'Slow', 'Code'].includes(kind) || !ledger.isCountedByProxy(uid)) return {};
    const ratesIn = (fromMs: UnixMs, ms: number) => {
      const {
        requests = 0,
        errors = 0,
        hung = 0,
      } = ledger.callers.totals(uid, fromMs, fromMs + ms, nowMs) ?? {};
      const declined = ledger.callers.find(uid)?.declined(fromMs, fromMs + ms) ?? 0;
      return {
        arriving: (1_000 * requests) / ms,
        completed: (1_000 * (requests - errors - declined)) / ms,
        failsAtOnce: 2 * hung < errors,
      };
    };
    const highest = (rate: keyof Rates, fromMs: UnixMs, toMs: UnixMs, ms: number): number => {
      let most = 0;
      for (let atMs = fromMs - (fromMs % STEP_MS); atMs + ms <= toMs; atMs += STEP_MS)
        most = Math.max(most, ratesIn(atMs, ms)[rate]);
      return most;
    };
    const known = this.#known.get(uid);
    const isKnown = known !== undefined && Math.abs(known.onsetMs - onsetMs) <= MINUTE_MS;
    const usual = (rate: keyof Rates): number =>
      highest(rate, onsetMs - 4 * MINUTE_MS, onsetMs - MINUTE_MS, MINUTE_MS);
    const before = isKnown
      ? known.before
      : { arriving: usual('arriving'), completed: usual('completed') };
    const now = highest('arriving', Math.max(onsetMs, nowMs - RECENT_MS), nowMs, STEP_MS);
    if (before.arriving === 0 || now < Math.max(LEAST_PER_SECOND, RISE.arriving * before.arriving))
      return {};
    // The first, partial minute of a new route is no baseline.
    if (!isKnown && ratesIn(onsetMs - 4 * MINUTE_MS, 2 * MINUTE_MS).arriving === 0) return {};
    // Errors without a wait are not those of a queue.
    if (kind === 'Code' && ratesIn(onsetMs, nowMs - onsetMs).failsAtOnce) return {};
    const completed = highest('completed', onsetMs - STEP_MS, onsetMs + 2 * MINUTE_MS, STEP_MS);
    // Three standard deviations of a count in one step.
    const noise = 3 * Math.sqrt((1_000 * before.arriving) / STEP_MS);
    const least = Math.max(RISE.completed * before.completed, before.completed + noise);
    if (!isKnown && completed < least) return {};
    this.#known.set(namespace, uid, { before, onsetMs });
    // A share, because the newest requests may be missing.
    const recent = ratesIn(nowMs - RECENT_MS / 2, RECENT_MS / 2);
    const servesFewer = now * recent.completed < before.completed * recent.arriving;
    return { overload: { before: before.arriving, now, ...(servesFewer && { servesFewer }) } };
  }
}
