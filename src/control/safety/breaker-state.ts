// SPDX-License-Identifier: Apache-2.0
/**
 * The circuit breaker of a policy, recomputed from its records: nothing is kept in memory, so a
 * restart changes nothing.
 *
 * ```
 *            failures within window >= limit
 *   Closed ----------------------------------> Open
 *      ^                                       |  ^
 *      |  the one let through                  |  |  it failed
 *      |  succeeded                 openFor    v  |
 *      +---------------------------------- HalfOpen
 * ```
 *
 * A failure while Open (an action that was already on its way) starts `openFor` again. HalfOpen ends
 * by itself when the last failure is older than `openFor + window`.
 *
 * Source: M. Nygard, Release It!, 2nd ed., section 5.2.
 */
import { verifiedPhase } from '../../base/domain/actions/action-result.ts';
import type { ActionSummary } from '../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** Limits of a breaker. */
export interface BreakerLimits {
  readonly failures: number;
  readonly windowMs: number;
  readonly openForMs: number;
}

/** State of a breaker. */
export interface BreakerState {
  readonly state: 'Closed' | 'Open' | 'HalfOpen';
  /** Failures inside the window that ends now, since the breaker last closed. */
  readonly failures: number;
  /** When Open becomes HalfOpen; `null` unless Open. */
  readonly reopensAtMs: UnixMs | null;
  /** Records without an outcome yet. */
  readonly unproven: number;
  /**
   * No more may begin before one of those has its outcome: HalfOpen lets one through, and after a
   * failure no more are in progress than would open the breaker, until one that began later has succeeded. So a burst
   * of actions cannot outrun the breaker.
   */
  readonly awaiting: boolean;
}

type Outcome = { readonly atMs: UnixMs; readonly actedAtMs: UnixMs; readonly failed: boolean };

const FAILING: ReadonlySet<string> = new Set(['Failed', 'Inconclusive']);

/** A scale-down deletes the newest pod, and a rollout every pod. If the action cost nothing, that is no warning. */
const wasInterrupted = ({ reason, disrupts }: ActionSummary): boolean =>
  reason === 'ReplacementLost' && !disrupts;

/** Inconclusive counts as failure; Blocked, Simulated and Undone say nothing about whether acting helps. */
const outcomesOf = (records: readonly ActionSummary[]): readonly Outcome[] =>
  records
    .flatMap((record): Outcome[] => {
      const phase = verifiedPhase(record);
      const failed = FAILING.has(phase) && !wasInterrupted(record);
      if (record.finishedAtMs === null || !(failed || phase === 'Succeeded')) return [];
      const actedAtMs = record.actedAtMs ?? record.createdAtMs;
      return [{ atMs: record.finishedAtMs, actedAtMs, failed }];
    })
    .toSorted((a, b) => a.atMs - b.atMs || Number(b.failed) - Number(a.failed));

interface Replay {
  /** Failures since the breaker last closed, oldest first. */
  readonly failedAtMs: readonly UnixMs[];
  /** Last time it opened; `null`: closed. */
  readonly trippedAtMs: UnixMs | null;
}

const afterFailure = (replay: Replay, atMs: UnixMs, limits: BreakerLimits): Replay => {
  const failedAtMs = [...replay.failedAtMs.filter((at) => atMs - at < limits.windowMs), atMs];
  const trips = replay.trippedAtMs !== null || failedAtMs.length >= limits.failures;
  return { failedAtMs, trippedAtMs: trips ? atMs : null };
};

const forgotten = (replay: Replay, nowMs: UnixMs, limits: BreakerLimits): boolean =>
  replay.trippedAtMs !== null && nowMs - replay.trippedAtMs >= limits.openForMs + limits.windowMs;

const CLOSED: Replay = { failedAtMs: [], trippedAtMs: null };

const replayed = (outcomes: readonly Outcome[], limits: BreakerLimits, nowMs: UnixMs): Replay => {
  let replay = CLOSED;
  for (const outcome of outcomes) {
    if (forgotten(replay, outcome.atMs, limits)) replay = CLOSED;
    const halfOpenAtMs = replay.trippedAtMs === null ? null : replay.trippedAtMs + limits.openForMs;
    if (outcome.failed) replay = afterFailure(replay, outcome.atMs, limits);
    else if (halfOpenAtMs !== null && outcome.actedAtMs >= halfOpenAtMs) replay = CLOSED;
  }
  return forgotten(replay, nowMs, limits) ? CLOSED : replay;
};

/**
 * Computes the state of a breaker at `nowMs`.
 * @param records those of the policy that the plan is checked against, without the plan's own
 */
export const breakerState = (
  records: readonly ActionSummary[],
  limits: BreakerLimits,
  nowMs: UnixMs,
): BreakerState => {
  const outcomes = outcomesOf(records);
  const replay = replayed(outcomes, limits, nowMs);
  const failures = replay.failedAtMs.filter((at) => nowMs - at < limits.windowMs).length;
  const unproven = records.filter((record) => record.open).length;
  const counts = { failures, unproven };
  if (replay.trippedAtMs === null) {
    const failedAtMs = replay.failedAtMs.at(-1) ?? 0;
    const hasHelpedSince = outcomes.some((each) => !each.failed && each.actedAtMs >= failedAtMs);
    const awaiting =
      failures > 0 && !hasHelpedSince && unproven > 0 && failures + unproven >= limits.failures;
    return { state: 'Closed', ...counts, reopensAtMs: null, awaiting };
  }
  const reopensAtMs = replay.trippedAtMs + limits.openForMs;
  if (nowMs < reopensAtMs) return { state: 'Open', ...counts, reopensAtMs, awaiting: false };
  return { state: 'HalfOpen', ...counts, reopensAtMs: null, awaiting: unproven > 0 };
};
