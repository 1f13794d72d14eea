// SPDX-License-Identifier: Apache-2.0

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { BoundTrigger } from './bound-trigger.ts';

/** The round of one trigger, from when it is due to its end. */
export interface Round {
  readonly trigger: BoundTrigger;
  readonly deadlineMs: UnixMs;
  /** The trigger's position among all, which breaks ties between deadlines. */
  rank: number;
  /** `null`: not begun. */
  steps: Generator<void, readonly Evidence[]> | null;
}

const byUrgency = (a: Round, b: Round): number => a.deadlineMs - b.deadlineMs || a.rank - b.rank;

/**
 * Decides which round gets the next step. Triggers are scanned once for each value of `nowMs`, and a step compares one
 * round per namespace, so that thousands of triggers in one namespace do not slow the steps of the others.
 */
export class DueRounds {
  #triggers: readonly BoundTrigger[] = [];
  readonly #rounds = new Map<BoundTrigger, Round>();
  /** By namespace, the most urgent last. */
  #queues = new Map<string, Round[]>();
  #scannedAtMs: UnixMs | null = null;
  /** Number of the step in which each namespace last had its turn. */
  readonly #turns = new Map<string, number>();
  #steps = 0;
  /** Number of scans that found new rounds. */
  begun = 0;

  /** Replaces the triggers; those that stay keep their round. */
  bind(triggers: readonly BoundTrigger[]): void {
    const kept = new Set(triggers);
    for (const trigger of this.#rounds.keys()) if (!kept.has(trigger)) this.#rounds.delete(trigger);
    this.#triggers = triggers;
    this.#turns.clear();
    this.#scannedAtMs = null;
  }

  /** 0: a round is due now. */
  dueInMs(nowMs: UnixMs): number {
    if (this.#rounds.size > 0) return 0;
    let least = Number.POSITIVE_INFINITY;
    for (const trigger of this.#triggers) least = Math.min(least, trigger.dueInMs(nowMs));
    return least;
  }

  /** Picks the round with the earliest deadline or, at every other step, the namespace that has waited longest. */
  next(nowMs: UnixMs): Round | undefined {
    if (nowMs !== this.#scannedAtMs) this.#scan(nowMs);
    const turnOf = ({ trigger }: Round): number =>
      this.#steps % 2 === 0 ? 0 : (this.#turns.get(trigger.namespace) ?? 0);
    let first: Round | undefined;
    for (const queue of this.#queues.values()) {
      const round = queue.at(-1);
      if (round === undefined) continue;
      if (first === undefined || (turnOf(round) - turnOf(first) || byUrgency(round, first)) < 0)
        first = round;
    }
    if (first === undefined) return undefined;
    this.#steps += 1;
    this.#turns.set(first.trigger.namespace, this.#steps);
    return first;
  }

  /** Ends the round that {@link next} has just returned. */
  end({ trigger }: Round, nowMs: UnixMs): void {
    this.#rounds.delete(trigger);
    this.#queues.get(trigger.namespace)?.pop();
    // A round that took longer than its interval is due again at once.
    if (trigger.dueInMs(nowMs) === 0) this.#scannedAtMs = null;
  }

  #scan(nowMs: UnixMs): void {
    const before = this.#rounds.size;
    for (const [rank, trigger] of this.#triggers.entries()) {
      const round = this.#rounds.get(trigger);
      if (round !== undefined) round.rank = rank;
      else if (trigger.dueInMs(nowMs) === 0)
        this.#rounds.set(trigger, {
          trigger,
          rank,
          deadlineMs: trigger.deadlineMs(nowMs),
          steps: null,
        });
    }
    if (this.#rounds.size > before) this.begun += 1;
    const sorted = [...this.#rounds.values()].sort((a, b) => byUrgency(b, a));
    this.#queues = Map.groupBy(sorted, ({ trigger }) => trigger.namespace);
    this.#scannedAtMs = nowMs;
  }
}
