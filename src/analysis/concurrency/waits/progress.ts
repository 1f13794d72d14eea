// SPDX-License-Identifier: Apache-2.0
/** What one pod recently finished, by its spans. Requests are dated by when they were read, steps by their end. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Ring } from '../../core/ring.ts';
import type { ObservedRequest } from '../observation/observed.ts';
import { recentSums, type TakenStep, type UsualRoute, type UsualStep } from './usual-steps.ts';

const KEPT_MS = 300_000;
/** Statements that end after such a pause begin a new run. */
const PAUSE_MS = 10_000;
/** A call that fails sooner was refused, and did not wait. */
const TIMEOUT_MS = 500;

export class Progress {
  readonly requests = recentSums(KEPT_MS);
  /** Requests that succeeded in their usual time. */
  readonly ordinary = recentSums(KEPT_MS);
  readonly byRoute = new Map<UsualRoute, Ring>();
  /** Requests that succeeded after an unusually long time. */
  readonly released = recentSums(KEPT_MS);
  /** Milliseconds that requests took. */
  readonly succeededMs = recentSums(KEPT_MS);
  readonly failedMs = recentSums(KEPT_MS);
  /** When each step last ended in its usual time, and when it last failed after a wait. */
  readonly answeredMs = new WeakMap<UsualStep, UnixMs>();
  readonly timedOutMs = new WeakMap<UsualStep, UnixMs>();
  /** When the first and the last ordinary request were read; `null`: none yet. */
  firstMs: UnixMs | null = null;
  lastMs: UnixMs | null = null;
  /** When the last SQL statement ended, and since when they have been ending without a pause. */
  statementMs: UnixMs = 0;
  runSinceMs: UnixMs = 0;

  /** Counts a finished request, and returns whether it was an ordinary one. */
  finish(request: ObservedRequest, route: UsualRoute | null, nowMs: UnixMs): boolean {
    const { startMs, endMs, failed, weight } = request;
    const ms = Math.max(0, (endMs ?? startMs) - startMs);
    this.requests.add(nowMs);
    (failed ? this.failedMs : this.succeededMs).add(nowMs, weight * ms);
    if (failed) return false;
    if (route?.duration.add(ms) === false) {
      this.released.add(nowMs, weight);
      return false;
    }
    this.ordinary.add(nowMs);
    this.firstMs ??= nowMs;
    this.lastMs = nowMs;
    if (route === null) return true;
    const counts = this.byRoute.get(route) ?? recentSums(KEPT_MS);
    this.byRoute.set(route, counts);
    counts.add(nowMs);
    return true;
  }

  /** @param weight 0 for an unfinished request, whose steps will be passed again */
  take(taken: readonly TakenStep[], weight: number, nowMs: UnixMs): void {
    for (const { step, usual } of taken) {
      const ms = step.endMs - step.startMs;
      const endMs = Math.min(step.endMs, nowMs);
      if (usual.database !== null && usual.effect !== 'acquire') this.#endStatement(endMs);
      if (step.failed && ms >= TIMEOUT_MS) {
        this.timedOutMs.set(usual, Math.max(endMs, this.timedOutMs.get(usual) ?? 0));
        usual.calls?.timedOut.add(nowMs, weight);
      }
      if (step.failed) continue;
      usual.calls?.answered.add(nowMs, weight);
      if (!usual.duration.add(ms, weight > 0)) continue;
      usual.answeredMs = Math.max(usual.answeredMs, endMs);
      this.answeredMs.set(usual, Math.max(endMs, this.answeredMs.get(usual) ?? 0));
    }
  }

  #endStatement(endMs: UnixMs): void {
    if (endMs - this.statementMs >= PAUSE_MS) this.runSinceMs = endMs;
    this.statementMs = Math.max(this.statementMs, endMs);
  }
}
