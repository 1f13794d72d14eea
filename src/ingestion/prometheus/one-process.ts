// SPDX-License-Identifier: Apache-2.0
/**
 * Checks that the request counters of a target are those of one process. If workers share a port, each scrape reaches
 * any of them: the totals fall and leap, a leap counts old requests again, and any other growth is one worker's share.
 *
 * A fall alone is a restart or an expired series, and a leap alone is a surge. But a surge lasts, and only another
 * worker brings back at once what the totals had lost.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type Part, type Series, someCounter, type Totals } from './growth.ts';

/** Leaps are suspect for this many scrapes after a fall, or after the first scrape of a process that is not new. */
const PROBATION = 10;
/** A count leaps if it grows by this factor faster than lately, and by this many requests more. */
const LEAP = { factor: 3, requests: 10 } as const;
/** The weight of the earlier rate at each scrape. */
const DECAY = 0.9;
/** At first or after a fall, a leap by this share of the total is typical of another worker, and must last for two scrapes. */
const LARGE_SHARE = 0.05;
/** How long a target is ignored after its totals came back: twice as long each time. Some workers are rarely reached. */
const SHARED_MS = { least: 300_000, most: 3_600_000 } as const;
/** The labels in which the sources keep the outcome of a request. */
const STATUS = /status|code|error/;

/** What a target counted between two scrapes. */
export interface Interval {
  readonly fromMs: UnixMs;
  readonly timeMs: UnixMs;
  readonly grown: ReadonlyMap<string, Series>;
  readonly before: Totals;
  readonly after: Totals;
}

const valueIn = (totals: Totals, key: string, part: Part): number =>
  totals.get(key)?.values.get(part) ?? 0;

const requestsIn = (values: Series['values']): number =>
  values.get('count') ?? values.get('timed') ?? 0;

/** The requests of all series. */
export const countOf = (totals: Totals): number =>
  [...totals.values()].reduce((sum, { values }) => sum + requestsIn(values), 0);

const lengthOf = ({ fromMs, timeMs }: Interval): number => timeMs - fromMs;

/** The requests of an interval by their status. Single routes leap all the time. */
const byStatus = ({ grown }: Interval): ReadonlyMap<string, number> => {
  const counts = new Map<string, number>();
  for (const { labels, values } of grown.values()) {
    const status = Object.keys(labels).flatMap((name) => (STATUS.test(name) ? labels[name] : []));
    counts.set(`${status}`, (counts.get(`${status}`) ?? 0) + requestsIn(values));
  }
  return counts;
};

const exceeds = (requests: number, perMs: number, interval: Interval): boolean =>
  requests > LEAP.factor * perMs * lengthOf(interval) + LEAP.requests;

/** Returns whether a counter has regained in one interval all that it lost in a fall. */
const regains = ({ before, after }: Interval, fall: Interval): boolean =>
  someCounter(fall.grown, (change, key, part) => {
    const [top = 0, from = 0, to = 0] = [fall.before, before, after].map((each) =>
      valueIn(each, key, part),
    );
    return change < 0 && from < top && to >= top && to - from >= -change;
  });

export class OneProcess {
  /** The highest recent requests a millisecond with each status. */
  #usual: ReadonlyMap<string, number> = new Map();
  #probation: number;
  /** The last fall, during the probation that it began. */
  #fall: (Interval & { readonly mayBeRestart: boolean }) | null = null;
  /** A leap and the intervals after it, until they show whether it lasts. */
  #held: Interval[] = [];
  #isJustFound: boolean;
  #returns = { count: 0, lastMs: Number.NEGATIVE_INFINITY };
  #sharedUntilMs: UnixMs = Number.NEGATIVE_INFINITY;

  /**
   * @param first the totals of the first scrape
   * @param hasJustAppeared the target was not there when others were
   */
  constructor(first: Totals, hasJustAppeared: boolean) {
    this.#probation = countOf(first) > 0 ? PROBATION : 0;
    this.#isJustFound = hasJustAppeared;
  }

  /** Returns whether several processes were lately seen to answer. */
  isShared(atMs: UnixMs): boolean {
    return atMs < this.#sharedUntilMs;
  }

  /** Takes an interval in which a counter fell. */
  fell(interval: Interval): void {
    const { before, after, timeMs } = interval;
    const [leap] = this.#held.splice(0);
    if (leap !== undefined) this.#drop(leap);
    // One worker may be ahead in one counter, and behind in another.
    if (this.isShared(timeMs) || this.#isReturn(interval)) this.#noteReturn(timeMs, false);
    const total = countOf(after);
    const fitsOneInterval = this.#usual.size === 0 || !exceeds(total, this.#usualOfAll, interval);
    this.#fall = { ...interval, mayBeRestart: total < countOf(before) / 2 && fitsOneInterval };
    this.#probation = PROBATION;
  }

  /** Takes an interval in which none fell, and returns those that count now, oldest first. */
  grew(interval: Interval): readonly Interval[] {
    if (this.#isJustFound) this.#noteIfNew(interval);
    this.#isJustFound = false;
    if (this.#isReturn(interval)) this.#noteReturn(interval.timeMs, this.#isLeap(interval));
    else this.#held.push(interval);
    const counted = this.#release();
    this.#probation = Math.max(0, this.#probation - 1);
    if (this.#probation === 0) this.#fall = null;
    return this.isShared(interval.timeMs) ? [] : counted;
  }

  #release(): readonly Interval[] {
    const counted: Interval[] = [];
    for (let [first, ...next] = this.#held; first !== undefined; [first, ...next] = this.#held) {
      const verdict = this.#judge(first, next);
      if (verdict === 'wait') break;
      this.#held = next;
      if (verdict === 'drop') this.#drop(first);
      else counted.push(this.#learn(first));
    }
    return counted;
  }

  #judge(interval: Interval, next: readonly Interval[]): 'count' | 'drop' | 'wait' {
    if (this.#probation === 0 || !this.#isLeap(interval)) return 'count';
    if (!next.every((each) => this.#lasts(interval, each))) return 'drop';
    const isDoubtful = this.#usual.size === 0 || this.#fall !== null;
    const isLarge = countOf(interval.grown) > LARGE_SHARE * countOf(interval.before);
    return next.length >= (isDoubtful && isLarge ? 2 : 1) ? 'count' : 'wait';
  }

  get #usualOfAll(): number {
    return [...this.#usual.values()].reduce((sum, rate) => sum + rate, 0);
  }

  /** The statuses that leap, with their requests. */
  #leaps(interval: Interval): readonly (readonly [string, number])[] {
    return [...byStatus(interval)].filter(([status, requests]) =>
      exceeds(requests, this.#usual.get(status) ?? 0, interval),
    );
  }

  /** A burst of errors is to be expected of a restarted process, so there only the sum of all requests matters. */
  #isLeap(interval: Interval): boolean {
    if (this.#fall?.mayBeRestart)
      return exceeds(countOf(interval.grown), this.#usualOfAll, interval);
    return this.#leaps(interval).length > 0;
  }

  #lasts(leap: Interval, next: Interval): boolean {
    const then = byStatus(next);
    return this.#leaps(leap).every(
      ([status, requests]) => !exceeds(requests, (then.get(status) ?? 0) / lengthOf(next), leap),
    );
  }

  #isReturn(interval: Interval): boolean {
    const fall = this.#fall;
    return (
      fall?.mayBeRestart === false && this.#returns.lastMs <= fall.timeMs && regains(interval, fall)
    );
  }

  /** A leap to the totals from before a restart shows that there was none. */
  #drop({ before, after, timeMs }: Interval): void {
    const top = this.#fall === null ? 0 : countOf(this.#fall.before);
    if (countOf(before) < top && countOf(after) >= top) this.#noteReturn(timeMs, true);
  }

  /** Without a leap, a counter may just have made up for an expired series, so once is not enough. */
  #noteReturn(atMs: UnixMs, isCertain: boolean): void {
    const forMs = (count: number) => Math.min(SHARED_MS.most, SHARED_MS.least * 2 ** (count - 1));
    const { count, lastMs } = this.#returns;
    const isRepeated = atMs - lastMs <= forMs(count + 1);
    this.#returns = { count: isRepeated ? count + 1 : 1, lastMs: atMs };
    if (isCertain || isRepeated) this.#sharedUntilMs = atMs + forMs(this.#returns.count);
  }

  /** The totals of a process that has run for about one interval hold nothing old. */
  #noteIfNew({ before, grown }: Interval): void {
    if (this.#fall === null && countOf(before) <= 1.5 * countOf(grown)) this.#probation = 0;
  }

  #learn(interval: Interval): Interval {
    if (this.#usual.size === 0) this.#noteIfNew(interval);
    const usual = [...byStatus(interval)].map(([status, requests]): [string, number] => [
      status,
      Math.max(requests / lengthOf(interval), DECAY * (this.#usual.get(status) ?? 0)),
    ]);
    this.#usual = new Map(usual);
    return interval;
  }
}
