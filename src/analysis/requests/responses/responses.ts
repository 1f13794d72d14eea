// SPDX-License-Identifier: Apache-2.0
/** The recent responses of a route, a workload or a whole proxy, by outcome. */
import { setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { Ring } from '../../core/ring.ts';
import { SAME_EXPORT_MS } from '../metric-counts.ts';
import { CLIENT_CLOSED } from '../status-codes.ts';

export const [GOOD, DENIED, FAILED, LIMITED] = [0, 1, 2, 3] as const;
const [ACCEPTED, NOT_MODIFIED, TOO_MANY_REQUESTS] = [202, 304, 429];
const SHAPE = { stepMs: 10_000, buckets: 48, columns: 4 } as const;
export const STEP_MS = SHAPE.stepMs;
/** Good and all responses, for as long as a fault may wait for its fix. */
const PAST = { stepMs: 60_000, buckets: 72, columns: 2 } as const;
const KEPT_MS = SHAPE.stepMs * (SHAPE.buckets - 1);
/** A route is steady if most parts of this time have good responses. */
export const STEADY = { ms: 120_000, parts: 4, leastParts: 3, responses: 12 } as const;
/** Below this share of their mean, good responses have fallen. */
const FALLEN = 0.3;
const MINUTE_MS = 60_000;
/** A sender that was late for the last time this long ago is no longer waited for. */
const LAG_KEPT_MS = 180_000;
/** The weight of a status falls to 1/e in these times. */
const DECAY_MS = { recent: 45_000, usual: 600_000 } as const;
const MAX_STATUSES = 16;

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

/** Good responses among all. */
export interface GoodCount {
  readonly good: number;
  readonly all: number;
  readonly ms: number;
}

interface Weights {
  recent: number;
  usual: number;
  atMs: UnixMs;
}

const decayed = ({ recent, usual, atMs }: Weights, toMs: UnixMs): Weights => ({
  recent: recent * Math.exp(Math.min(0, atMs - toMs) / DECAY_MS.recent),
  usual: usual * Math.exp(Math.min(0, atMs - toMs) / DECAY_MS.usual),
  atMs: Math.max(atMs, toMs),
});

export class Responses {
  readonly #ring = new Ring(SHAPE);
  readonly #past = new Ring(PAST);
  /** Of the statuses that are neither good nor a server error. */
  #statuses: Map<number, Weights> | undefined;
  /** The responses that accept work for later. Few routes have any. */
  #accepted: Ring | undefined;
  #newestMs: UnixMs = 0;
  #lagMs = 0;
  #laggedMs: UnixMs = 0;
  /** The time that the last report covered; 0 for spans. */
  intervalMs = 0;
  /** The last time in which pods came and went, so that some responses were never reported. */
  gap: { readonly fromMs: UnixMs; readonly toMs: UnixMs } | undefined;
  #firstMs: UnixMs = Number.POSITIVE_INFINITY;
  /** The end of the last complete bucket. */
  untilMs: UnixMs = 0;

  add({ status, count, fromMs, toMs }: Counted): void {
    const outcome = outcomeOf(status);
    if (fromMs < toMs) {
      const row = [0, 0, 0, 0];
      row[outcome] = count;
      this.#ring.spread(fromMs, toMs, row);
    } else this.#ring.add(toMs, count, outcome);
    if (status === ACCEPTED && count > 0) {
      this.#accepted ??= new Ring({ ...SHAPE, columns: 1 });
      if (fromMs < toMs) this.#accepted.spread(fromMs, toMs, [count]);
      else this.#accepted.add(toMs, count, 0);
    }
    // An interval counts at its end, so that no minute before a fault has a part of it.
    const minute = this.#past.open(toMs);
    this.#past.addAt(minute, outcome === GOOD ? count : 0, 0);
    this.#past.addAt(minute, count, 1);
    if (count > 0 && (outcome === DENIED || outcome === LIMITED)) this.#weigh(status, count, toMs);
    this.#noteLag(fromMs, toMs);
    this.#firstMs = Math.min(this.#firstMs, floored(fromMs) + SHAPE.stepMs);
    this.untilMs = Math.max(this.untilMs, floored(toMs));
  }

  /** Notes the first report of a pod. What it served before is lost, and so is the last interval of a pod that it replaces. */
  noteNewSender({ fromMs, toMs }: Pick<Counted, 'fromMs' | 'toMs'>): void {
    const [known, startMs] = [this.gap, fromMs - 2 * (toMs - fromMs)];
    this.gap = { fromMs: known && known.toMs >= startMs ? known.fromMs : startMs, toMs: fromMs };
  }

  /** All senders have reported up to this time. The pods of a workload or proxy are scraped one after the other. */
  get completeMs(): UnixMs {
    return floored(this.#newestMs - this.#lagMs);
  }

  /** The status, other than a good one or a server error, that has risen most; 0: there is none. */
  get risenStatus(): number {
    const ageMs = Math.max(STEP_MS, this.#newestMs - this.#firstMs);
    const rate = (weight: number, ms: number) => weight / (ms * (1 - Math.exp(-ageMs / ms)));
    const rises = [...(this.#statuses ?? [])].map(([status, weights]) => {
      const { recent, usual } = decayed(weights, this.#newestMs);
      return { status, rise: rate(recent, DECAY_MS.recent) - rate(usual, DECAY_MS.usual) };
    });
    return rises.sort((a, b) => b.rise - a.rise)[0]?.status ?? 0;
  }

  /** When a status that is neither good nor a server error was last counted; 0: not lately. */
  lastMsOf(status: number): UnixMs {
    return this.#statuses?.get(status)?.atMs ?? 0;
  }

  count(fromMs: UnixMs, toMs: UnixMs): GoodCount {
    const sum = (outcome: number) => this.sum(outcome, fromMs, toMs);
    const good = sum(GOOD);
    return { good, all: good + sum(DENIED) + sum(FAILED) + sum(LIMITED), ms: toMs - fromMs };
  }

  /** Counts whole minutes before a time, which may be an hour ago. */
  countBefore(beforeMs: UnixMs, ms: number): GoodCount {
    const toMs = Math.floor(beforeMs / MINUTE_MS) * MINUTE_MS;
    const keptMs = this.#past.newestMs - (PAST.buckets - 1) * MINUTE_MS;
    // The first minute is incomplete, and counts only if it is the only one.
    const firstMs = Math.min(Math.ceil(this.#firstMs / MINUTE_MS) * MINUTE_MS, toMs - MINUTE_MS);
    const fromMs = Math.max(toMs - ms, firstMs, keptMs);
    const sum = (column: number) => this.#past.sumOverlapping(fromMs, toMs, column);
    return { good: sum(0), all: sum(1), ms: toMs - fromMs };
  }

  sum(outcome: number, fromMs: UnixMs, toMs: UnixMs = Number.POSITIVE_INFINITY): number {
    return this.#ring.sumOverlapping(fromMs, toMs, outcome);
  }

  accepted(fromMs: UnixMs, toMs: UnixMs): number {
    return this.#accepted?.sumOverlapping(fromMs, toMs, 0) ?? 0;
  }

  /** The time that best divides many good responses from few. While they go on, that is the present. */
  fallMs(earliestMs: UnixMs): UnixMs {
    const fromMs = Math.max(earliestMs, this.oldestMs);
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
    for (let fromMs = this.oldestMs; fromMs + MINUTE_MS < toMs; fromMs += MINUTE_MS)
      least = Math.min(least, this.sum(outcome, fromMs, fromMs + MINUTE_MS));
    return least / MINUTE_MS;
  }

  get oldestMs(): UnixMs {
    return Math.max(this.#firstMs, this.untilMs - KEPT_MS);
  }

  #weigh(status: number, count: number, atMs: UnixMs): void {
    this.#statuses ??= new Map();
    const known = this.#statuses.get(status) ?? { recent: 0, usual: 0, atMs };
    const weights = decayed(known, atMs);
    weights.recent += count;
    weights.usual += count;
    setNewest(this.#statuses, status, weights, MAX_STATUSES);
  }

  /** A report that begins before the end of the newest one shows that this did not have all responses yet. */
  #noteLag(fromMs: UnixMs, toMs: UnixMs): void {
    this.intervalMs = toMs - fromMs;
    const lagMs = Math.min(this.#newestMs - fromMs, Math.max(STEP_MS, this.intervalMs));
    const isOtherReport = Math.abs(toMs - this.#newestMs) > SAME_EXPORT_MS;
    if (isOtherReport && (lagMs >= this.#lagMs || toMs - this.#laggedMs > LAG_KEPT_MS)) {
      this.#lagMs = Math.max(0, lagMs);
      this.#laggedMs = toMs;
    }
    if (toMs > this.#newestMs) this.#newestMs = toMs;
  }
}
