// SPDX-License-Identifier: Apache-2.0
/** The recent responses of a route or a whole proxy, by outcome. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { Ring } from '../../core/ring.ts';
import { CLIENT_CLOSED } from '../../requests/status-codes.ts';

export const [GOOD, DENIED, FAILED, LIMITED] = [0, 1, 2, 3] as const;
const [NOT_MODIFIED, TOO_MANY_REQUESTS] = [304, 429];
const SHAPE = { stepMs: 10_000, buckets: 48, columns: 4 } as const;
const KEPT_MS = SHAPE.stepMs * (SHAPE.buckets - 1);
/** A route is steady if most parts of this time have good responses. */
export const STEADY = { ms: 120_000, parts: 4, leastParts: 3, responses: 12 } as const;
/** Below this share of their mean, good responses have fallen. */
const FALLEN = 0.3;
const MINUTE_MS = 60_000;

/** A redirect is no success: a loop of them is a common mistake in a route. */
export const outcomeOf = (status: number): number => {
  if (status < 300 || status === NOT_MODIFIED) return GOOD;
  if (status === TOO_MANY_REQUESTS) return LIMITED;
  return status < CLIENT_CLOSED ? DENIED : FAILED;
};

const floored = (ms: UnixMs): UnixMs => Math.floor(ms / SHAPE.stepMs) * SHAPE.stepMs;

export interface Counted {
  readonly status: number;
  readonly count: number;
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
}

export class Responses {
  readonly #ring = new Ring(SHAPE);
  #firstMs: UnixMs = Number.POSITIVE_INFINITY;
  /** The end of the last complete bucket. */
  untilMs: UnixMs = 0;

  add({ status, count, fromMs, toMs }: Counted): void {
    const row = [0, 0, 0, 0];
    row[outcomeOf(status)] = count;
    this.#ring.spread(fromMs, toMs, row);
    this.#firstMs = Math.min(this.#firstMs, floored(fromMs) + SHAPE.stepMs);
    this.untilMs = Math.max(this.untilMs, floored(toMs));
  }

  sum(outcome: number, fromMs: UnixMs, toMs: UnixMs = Number.POSITIVE_INFINITY): number {
    return this.#ring.sumOverlapping(fromMs, toMs, outcome);
  }

  /** The time that best divides many good responses from few. While they go on, that is the present. */
  fallMs(earliestMs: UnixMs): UnixMs {
    const fromMs = Math.max(earliestMs, this.#oldestMs);
    const least = (FALLEN * this.sum(GOOD, fromMs)) / (1 + (this.untilMs - fromMs) / SHAPE.stepMs);
    let [excess, most, fallMs] = [0, 0, fromMs];
    for (let atMs = fromMs; atMs <= this.untilMs; atMs += SHAPE.stepMs) {
      excess += this.#ring.get(atMs, GOOD) - least;
      if (excess > most) [most, fallMs] = [excess, atMs + SHAPE.stepMs];
    }
    return fallMs;
  }

  /** Good responses a millisecond before a time; 0: they were not steady. */
  steadyRate(toMs: UnixMs): number {
    const partMs = STEADY.ms / STEADY.parts;
    const parts = Array.from({ length: STEADY.parts }, (_, at) =>
      this.sum(GOOD, toMs - (at + 1) * partMs, toMs - at * partMs),
    );
    const all = this.sum(GOOD, toMs - STEADY.ms, toMs);
    const isSteady = parts.filter((each) => each >= 1).length >= STEADY.leastParts;
    return isSteady && all >= STEADY.responses ? all / STEADY.ms : 0;
  }

  /** The rate in the calmest minute before a time, since a rollout or another fault may have raised it already. */
  calmRate(outcome: number, toMs: UnixMs): number {
    let least = this.sum(outcome, toMs - MINUTE_MS, toMs);
    for (let fromMs = this.#oldestMs; fromMs + MINUTE_MS < toMs; fromMs += MINUTE_MS)
      least = Math.min(least, this.sum(outcome, fromMs, fromMs + MINUTE_MS));
    return least / MINUTE_MS;
  }

  get #oldestMs(): UnixMs {
    return Math.max(this.#firstMs, this.untilMs - KEPT_MS);
  }
}
