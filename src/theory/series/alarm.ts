// SPDX-License-Identifier: Apache-2.0
/**
 * Sequential tests: a cumulative sum of log-likelihood ratios raises an alarm, a second one ends it. For
 * independent observations a false alarm takes e^12, some 160,000, of them or more on average. Real ones come in
 * bursts, so a batch counts for only a part of what is needed, however large it is, unless no burst can explain it.
 *
 * Source: Page, "Continuous inspection schemes" (1954); Lorden (1971) for the bound, and for parallel sums.
 */

const THRESHOLD = 12;
/** Fewest batches that raise an alarm, and that end one. */
const TO_RAISE = 4;
const TO_END = 3;
/** Of batches this long, two do either. */
const LONG_MS = 30_000;
/** A burst in which every observation is bad may last this long. */
const BURST_MS = 10_000;
/** Fewer observations may all lie in one burst, however long the batch. */
const BURST_SAMPLES = 30;
/** Consecutive batches with fewer must be bad for two bursts, and have this many together. */
const STREAK_SAMPLES = 20;
/** Where a fault is expected, an outage that has outlasted a burst needs only this many. */
const EXPECTED_SAMPLES = 8;
/** The share of bad observations in an outage. */
const OUTAGE = 0.9;
/** Observations over which the share of a fault is averaged besides the newest batch; at least two batches. */
const SHARE_MEMORY = 20;

/** When the observations of a batch were made. */
export interface BatchTime {
  readonly fromMs: number;
  readonly lengthMs: number;
  readonly expected?: Expected | undefined;
}

/** The part of a batch in which a fault is far likelier than usual, such as the first requests of a release. */
export interface Expected {
  readonly fromMs: number;
  readonly toMs: number;
}

/** What else a batch shows. */
interface Further {
  /** Its ratio for an outage, which few observations prove and few refute. */
  readonly outageRatio?: number;
  /** True: no burst explains it, so it may decide alone. */
  readonly isLasting?: boolean;
}

/** An alarm with memory: it takes as much proof to end it as to raise it. */
export class Alarm {
  #sum = 0;
  #outageSum = 0;
  #isRaised = false;
  #sinceMs = 0;
  #seenMs = 0;

  get state(): 'fine' | 'suspect' | 'firing' {
    if (this.#isRaised) return 'firing';
    // One bad observation alone is no reason to suspect an outage.
    return this.#sum >= THRESHOLD / TO_RAISE || this.#outageSum >= THRESHOLD / 2
      ? 'suspect'
      : 'fine';
  }

  /** True when not even the newest observations point to a fault. */
  get isCalm(): boolean {
    return this.state === 'fine' && this.#outageSum === 0;
  }

  /** Start of the batch with which it ceased to be calm. */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  /** End of the last batch that pointed to the fault. */
  get seenMs(): number {
    return this.#seenMs;
  }

  /** True when it fires, and not even the newest observations point to an end. */
  protected get isUndoubted(): boolean {
    return this.#isRaised && this.#sum === 0;
  }

  /** Raises it without proof, for a fault that is known from elsewhere. */
  protected raise(): void {
    this.#isRaised = true;
  }

  /** Returns an alarm that observations must end. */
  static raised(): Alarm {
    const alarm = new Alarm();
    alarm.raise();
    return alarm;
  }

  /** @param ratio ln of how much likelier the batch is with the fault than without; may be infinite */
  add(ratio: number, { fromMs, lengthMs }: BatchTime, further: Further = {}): void {
    const { outageRatio = 0, isLasting = false } = further;
    if (this.isCalm) this.#sinceMs = fromMs;
    if (ratio > 0) this.#seenMs = fromMs + lengthMs;
    const batches = this.#isRaised ? TO_END : TO_RAISE;
    const most = THRESHOLD / (isLasting ? 1 : lengthMs >= LONG_MS ? 2 : batches);
    const added = (sum: number, more: number): number =>
      Math.max(0, sum + Math.max(-most, Math.min(most, more)));
    this.#sum = added(this.#sum, this.#isRaised ? -ratio : ratio);
    this.#outageSum = this.#isRaised ? 0 : added(this.#outageSum, outageRatio);
    if (Math.max(this.#sum, this.#outageSum) < THRESHOLD) return;
    this.#isRaised = !this.#isRaised;
    this.#sum = 0;
    this.#outageSum = 0;
  }
}

const withOdds = (share: number, factor: number): number =>
  (factor * share) / (1 - share + factor * share);

/** Returns ln of how much likelier a share of bad observations is, for each of them, with the mean `bad` than with `good`. */
export const shareRatio = (share: number, good: number, bad: number): number =>
  share * Math.log(bad / good) + (1 - share) * Math.log((1 - bad) / (1 - good));

/** Tests whether the share of bad observations lies above a limit: twice its odds, or an outage, against half of them. */
export class ShareAlarm extends Alarm {
  #share = 0;
  #samples = 0;
  #confirmedMs = 0;
  #lastBadMs = 0;
  /** The observations since the last batch that was above the limit. */
  #since = { samples: 0, bad: 0 };
  /** The batches in a row that were above the limit, and for how long their excess stands. */
  #streak: { readonly samples: number; readonly badMs: number } | null = null;
  /** The expected batches in a row that were an outage. */
  #outage: { readonly samples: number; readonly fromMs: number } | null = null;

  /** The recent share, up to the last batch that was above the limit. */
  get share(): number {
    return this.#share;
  }

  /** The fault is known to have lasted until this time. */
  get confirmedMs(): number {
    return this.#confirmedMs;
  }

  /** The likeliest end of the fault, once the alarm has ended: the proof of that end began after this time. */
  get lastBadMs(): number {
    return this.#lastBadMs;
  }

  /** Returns an alarm that observations must end, for a fault with this share. */
  static raisedAt(share: number): ShareAlarm {
    const alarm = new ShareAlarm();
    alarm.raise();
    alarm.#share = share;
    return alarm;
  }

  /** @param limit in (0, 1) */
  observe(share: number, samples: number, limit: number, time: BatchTime): void {
    const { expected } = time;
    const slight = withOdds(limit, 2);
    const ratioFor = (bad: number): number =>
      samples * shareRatio(share, withOdds(limit, 1 / 2), Math.max(slight, bad));
    this.#follow(share, samples, limit);
    const hasLasted = this.#extendStreak(share - limit, samples, time);
    const isOutage = this.#extendOutage(share, samples, expected);
    if (this.state !== 'firing') {
      const enough = expected ? STREAK_SAMPLES : BURST_SAMPLES;
      const isLasting =
        hasLasted || isOutage || (samples >= enough && share >= limit + BURST_MS / time.lengthMs);
      this.add(ratioFor(slight), time, { outageRatio: ratioFor(OUTAGE), isLasting });
    } else if (share > slight) {
      this.add(Math.max(ratioFor(slight), ratioFor(this.#share / 2)), time);
    } else {
      // The end of a gross fault shows in fewer observations than that of a slight one.
      const isLasting = share <= limit && time.lengthMs >= LONG_MS;
      this.add(ratioFor(this.#share / 2), time, { isLasting });
    }
    if (!this.isUndoubted || share <= limit) return;
    // All bad observations may lie at the start of the batch.
    this.#lastBadMs = Math.round(time.fromMs + share * time.lengthMs);
    if (share > slight) this.#confirmedMs = this.#lastBadMs;
  }

  /** Returns whether no burst explains the streak. Otherwise frequent scrapes of a quiet service would prove less than rare ones. */
  #extendStreak(excess: number, samples: number, { lengthMs }: BatchTime): boolean {
    const before = this.#streak;
    this.#streak = null;
    if (excess <= 0 || lengthMs <= BURST_MS || lengthMs >= LONG_MS) return false;
    this.#streak = {
      samples: (before?.samples ?? 0) + samples,
      badMs: (before?.badMs ?? 0) + excess * lengthMs,
    };
    return this.#streak.samples >= STREAK_SAMPLES && this.#streak.badMs >= 2 * BURST_MS;
  }

  /** Returns whether an outage has outlasted one burst, by the clock: the batches of two senders may cover the same time. */
  #extendOutage(share: number, samples: number, expected: Expected | undefined): boolean {
    const before = this.#outage;
    this.#outage = null;
    if (expected === undefined || share < OUTAGE) return false;
    const fromMs = before?.fromMs ?? expected.fromMs;
    this.#outage = { samples: (before?.samples ?? 0) + samples, fromMs };
    return this.#outage.samples >= EXPECTED_SAMPLES && expected.toMs - fromMs > BURST_MS;
  }

  #follow(share: number, samples: number, limit: number): void {
    if (this.isCalm) [this.#samples, this.#since] = [0, { samples: 0, bad: 0 }];
    const since = this.#since;
    since.samples += samples;
    since.bad += share * samples;
    if (share <= limit || since.samples === 0) return;
    const all = this.#samples + since.samples;
    this.#share = (this.#share * this.#samples + since.bad) / all;
    this.#samples = Math.min(Math.max(SHARE_MEMORY, 2 * samples), all);
    this.#since = { samples: 0, bad: 0 };
  }
}

/** Returns ln of how much likelier a Poisson count is with the mean `bad` than with the mean `good`. */
export const countRatio = (count: number, good: number, bad: number): number =>
  count * Math.log(bad / good) - (bad - good);
