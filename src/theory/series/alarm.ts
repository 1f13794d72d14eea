// SPDX-License-Identifier: Apache-2.0
/**
 * Sequential tests: a cumulative sum of log-likelihood ratios raises an alarm, a second one ends it. For
 * independent observations a false alarm takes e^12, some 160,000, of them or more on average. Real ones come in
 * bursts, so no batch counts for more than a part of what is needed, however large it is.
 *
 * Source: Page, "Continuous inspection schemes" (1954); Lorden (1971) for the bound.
 */

const THRESHOLD = 12;
/** Fewest batches that raise an alarm, and that end one. */
const TO_RAISE = 4;
const TO_END = 3;
/** Of batches this long, two do either. */
const LONG_MS = 30_000;

/** When the observations of a batch were made. */
export interface BatchTime {
  readonly fromMs: number;
  readonly lengthMs: number;
}

/** An alarm with memory: it takes as much proof to end it as to raise it. */
export class Alarm {
  #sum = 0;
  #isRaised = false;
  #sinceMs = 0;

  get state(): 'fine' | 'suspect' | 'firing' {
    if (this.#isRaised) return 'firing';
    return this.#sum >= THRESHOLD / TO_RAISE ? 'suspect' : 'fine';
  }

  /** Start of the batch with which it ceased to be fine. */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  /** @param ratio ln of how much likelier the batch is with the fault than without; may be infinite */
  add(ratio: number, { fromMs, lengthMs }: BatchTime): void {
    if (this.state === 'fine') this.#sinceMs = fromMs;
    const batches = this.#isRaised ? TO_END : TO_RAISE;
    const most = THRESHOLD / (lengthMs >= LONG_MS ? 2 : batches);
    const forChange = this.#isRaised ? -ratio : ratio;
    this.#sum = Math.max(0, this.#sum + Math.max(-most, Math.min(most, forChange)));
    if (this.#sum < THRESHOLD) return;
    this.#isRaised = !this.#isRaised;
    this.#sum = 0;
  }
}

const withOdds = (share: number, factor: number): number =>
  (factor * share) / (1 - share + factor * share);

/** Tests whether the share of bad observations lies above a limit: twice its odds against half of them. */
export class ShareAlarm extends Alarm {
  #share = 0;

  /** The share of late, in the batches that spoke for the fault. */
  get share(): number {
    return this.#share;
  }

  /** @param limit in (0, 1) */
  observe(share: number, samples: number, limit: number, time: BatchTime): void {
    const good = withOdds(limit, 1 / 2);
    // The end of a gross fault shows in fewer observations than that of a slight one.
    const gross = this.state === 'firing' ? Math.min(this.#share / 2, withOdds(limit, 6)) : 0;
    const bad = Math.max(withOdds(limit, 2), gross);
    const each = share * Math.log(bad / good) + (1 - share) * Math.log((1 - bad) / (1 - good));
    if (share > limit) this.#share = this.state === 'fine' ? share : (this.#share + share) / 2;
    this.add(samples * each, time);
  }
}

/** Returns ln of how much likelier a Poisson count is with the mean `bad` than with the mean `good`. */
export const countRatio = (count: number, good: number, bad: number): number =>
  count * Math.log(bad / good) - (bad - good);
