// SPDX-License-Identifier: Apache-2.0
/**
 * The range in which a figure usually lies: the middle half of its last values, widened by what comes back at
 * this time of the day or week. One bad night teaches nothing; a nightly job does.
 */

const RECENT = 240;
const LEAST = 3;
/** But for the first ones, a value counts only after so many more: a slight fault must be found before it is learned. */
const DELAY = { values: 8, first: 6 } as const;
const SLOT_MS = 1_800_000;
const DAY_MS = 86_400_000;
const SLOTS = DAY_MS / SLOT_MS;
/** What recurs may come so much sooner or later. */
const SLACK_MS = 600_000;
const LAST_WEEK = [1, 2, 3, 4, 5, 6, 7];
/** On so many of them a value must have been reached; or both one and two weeks ago. */
const RECURRENCES = 3;
const KEPT_DAYS = 15;

/** Both ends belong to it. */
export interface UsualRange {
  readonly low: number;
  readonly high: number;
}

/** What a baseline has learned, as plain data. */
export interface SavedBaseline {
  readonly timeMs: number;
  readonly recent: readonly number[];
  /** By the number of the day; `null`: nothing was seen in that slot. */
  readonly days: readonly (readonly [number, readonly (number | null)[]])[];
}

/** Learns one figure, in about 8 kB. */
export class SeasonalBaseline {
  readonly #recent: number[] = [];
  #last: readonly number[] = [];
  /** For each slot of a day the highest value, and the highest negated one. */
  readonly #days = new Map<number, Float32Array>();
  #usual: UsualRange | null = null;
  #newestMs = 0;

  /** As of the newest value; `null`: too few are known. */
  get usual(): UsualRange | null {
    return this.#usual;
  }

  /** @param isOrdinary false: it counts only if it recurs */
  add(timeMs: number, value: number, isOrdinary: boolean): void {
    if (isOrdinary && this.#recent.push(value) > RECENT) this.#recent.shift();
    this.#last = [...this.#last.slice(-2), value];
    // The median of three: some stray value is in every half hour.
    if (this.#last.length === 3) this.#remember(timeMs, this.#last.toSorted((a, b) => a - b)[1]!);
    this.#fit(timeMs);
  }

  /** Forgets the recent values, which have turned out to be those of a fault. */
  forgetRecent(): void {
    this.#recent.length = 0;
    this.#usual = null;
  }

  /**
   * The days are most of a checkpoint, so they have two digits.
   * @param ends `high`: the low end is of no use, and its days are left out
   */
  save(ends: 'both' | 'high' = 'both'): SavedBaseline {
    const short = (value: number, at: number): number | null =>
      value > -Infinity && (ends === 'both' || at % 2 === 0) ? Number(value.toPrecision(2)) : null;
    const days = [...this.#days].map(([number, day]) => [number, Array.from(day, short)] as const);
    return { timeMs: this.#newestMs, recent: this.#recent, days };
  }

  /** Adds what another one has learned. Its recent values replace the own ones, unless they are fewer. */
  restore({ timeMs, recent, days }: SavedBaseline): void {
    if (recent.length >= this.#recent.length)
      this.#recent.splice(0, Infinity, ...recent.slice(-RECENT));
    for (const [number, slots] of days) {
      if (Math.abs(number - Math.floor(timeMs / DAY_MS)) > KEPT_DAYS) continue;
      const day = this.#days.get(number) ?? new Float32Array(2 * SLOTS).fill(-Infinity);
      this.#days.set(
        number,
        day.map((own, at) => Math.max(own, slots[at] ?? -Infinity)),
      );
    }
    this.#fit(Math.max(timeMs, this.#newestMs));
  }

  #fit(timeMs: number): void {
    this.#newestMs = timeMs;
    if (this.#recent.length < LEAST) return;
    const counted = Math.max(DELAY.first, this.#recent.length - DELAY.values);
    const sorted = Float64Array.from(this.#recent.slice(0, counted)).sort();
    const quarter = Math.ceil(sorted.length / 4);
    this.#usual = {
      low: Math.min(sorted[quarter]!, -this.#recurring(timeMs, 1)),
      high: Math.max(sorted[sorted.length - 1 - quarter]!, this.#recurring(timeMs, 0)),
    };
  }

  #remember(timeMs: number, value: number): void {
    const number = Math.floor(timeMs / DAY_MS);
    const day = this.#days.getOrInsertComputed(number, () =>
      new Float32Array(2 * SLOTS).fill(-Infinity),
    );
    for (const each of this.#days.keys()) {
      if (Math.abs(number - each) > KEPT_DAYS) this.#days.delete(each);
    }
    const at = 2 * (Math.floor(timeMs / SLOT_MS) % SLOTS);
    day[at] = Math.max(day[at]!, value);
    day[at + 1] = Math.max(day[at + 1]!, -value);
  }

  #recurring(timeMs: number, side: 0 | 1): number {
    const at = (ms: number): number =>
      this.#days.get(Math.floor(ms / DAY_MS))?.[2 * (Math.floor(ms / SLOT_MS) % SLOTS) + side] ??
      -Infinity;
    const ago = (days: number): number =>
      Math.max(at(timeMs - days * DAY_MS - SLACK_MS), at(timeMs - days * DAY_MS + SLACK_MS));
    const daily = Float64Array.from(LAST_WEEK.map(ago)).sort().at(-RECURRENCES)!;
    return Math.max(daily, Math.min(ago(7), ago(14)));
  }
}
