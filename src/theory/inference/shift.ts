// SPDX-License-Identifier: Apache-2.0
/**
 * Has something changed, and since when? Every observation is odd or not: a failure, a missing step, a duration
 * beyond a fence. The evidence is the log-likelihood ratio of "the share of odd ones rose at some time" against
 * "it is as it was", at the likeliest time. Nothing is assumed of the distribution of durations.
 *
 * A few very long durations hardly raise the share beyond the fence where the usual tail reaches it too. So the same test
 * is made at a second fence, far out.
 *
 * What may be part of a change is not learned, so a fault does not become the baseline while it lasts.
 */

/** Observations within this time share their fate: one pause of a process makes all of them odd. */
export const SLOT_MS = 5_000;
/** So one slot proves no more than this, in nats. */
export const SLOT_EVIDENCE = 4;
/** Evidence at which a change is established: chance gives it about once in a million tries. */
export const ESTABLISHED = 14;

const MAX_SLOTS = 24;
/** A smaller change is none, however sure: factors of the odds and of the share, and a difference of shares. */
const LEAST_ODDS = 3;
const LEAST_FACTOR = 1.5;
const LEAST_SHARE = 0.02;
/** It is over when so many slots give this evidence for the former share. */
const CALM = { slots: 3, evidence: 5 };
/** Or when nothing odd has come for this time, and for several of its usual distances. */
const STALE = { ms: 45_000, distances: 4 };
/** The baseline fades beyond so many observations. */
const MEMORY = 5_000;
/** Values that the fence is made of. When all are there one is replaced at a time, so they come to span half an hour. */
const VALUES = { least: 5, most: 90, ofSlot: 8, replaceMs: 20_000 };
/** The values of the first minute are learned whatever they are: a few seconds are no baseline. */
const FIRST_MS = 60_000;
const WITNESSES_OF_SLOT = 3;
/** The far fence, in near ones. */
const FAR = 5;

/** Observations, and the odd ones among them. */
export interface Tally {
  count: number;
  odd: number;
}

interface Slot<Witness> extends Tally {
  readonly index: number;
  firstOddMs: number;
  lastOddMs: number;
  oddSum: number;
  readonly values: number[];
  readonly witnesses: (readonly [Witness, number])[];
}

/** How large the usual values are. */
interface Level {
  readonly median: number;
  readonly highest: number;
  /** By how much the mean lies above the median. */
  readonly swing: number;
}

/** What is watched. */
export interface Nature {
  /** The least rise of a value that matters; missing: values are 1 for odd, else 0. */
  readonly leastRise?: number;
  /** After this time a change is how things are. */
  readonly adoptMs: number;
  /** What one slot may prove, where an observation is a mean over a longer time. */
  readonly slotEvidence?: number;
}

/** A change, established or not. */
export interface Shift<Witness> {
  /** In nats. */
  readonly evidence: number;
  readonly onsetMs: number;
  /** The newest observations speak for the former share. */
  readonly isFading: boolean;
  /** Of odd observations, now and before. */
  readonly share: number;
  readonly usualShare: number;
  /** How many times the least change that matters it is. */
  readonly size: number;
  /** Odd observations per second. */
  readonly perSecond: number;
  /** Mean of the odd values, and the median before. */
  readonly value: number;
  readonly usualValue: number;
  /** Some odd observations that are not of the usual tail, the newest last. */
  readonly witnesses: readonly Witness[];
}

/** What a watch has learned, as plain data. Of a change only the onset is kept: new observations must establish it. */
export interface SavedWatch {
  readonly usual: Readonly<Tally>;
  readonly values: readonly number[];
  readonly distanceMs: number;
  readonly onsetMs?: number | undefined;
}

/** True when what came so many times between two moments has stopped coming. */
export const hasCeased = (
  { fromMs, toMs, times }: { fromMs: number; toMs: number; times: number },
  nowMs: number,
): boolean =>
  nowMs - toMs > STALE.ms + (STALE.distances * (toMs - fromMs)) / Math.max(1, times - 1);

const smoothedShare = ({ count, odd }: Tally): number => (odd + 0.5) / (count + 1);

const logLikelihood = ({ count, odd }: Tally, share = odd / count): number =>
  (odd > 0 ? odd * Math.log(share) : 0) + (count > odd ? (count - odd) * Math.log(1 - share) : 0);

const sum = (tallies: readonly Tally[]): Tally => {
  const all = { count: 0, odd: 0 };
  for (const { count, odd } of tallies) {
    all.count += count;
    all.odd += odd;
  }
  return all;
};

/** Log-likelihood ratio of two shares against one (half of the G statistic). */
export const evidenceOfChange = (before: Tally, since: Tally): number =>
  logLikelihood(before) + logLikelihood(since) - logLikelihood(sum([before, since]));

/** True for a share that is higher than the usual one by enough to matter. */
export const isRaised = ({ count, odd }: Tally, usual: Tally): boolean => {
  const share = usual.odd / usual.count;
  const least = (LEAST_ODDS * share) / (1 + (LEAST_ODDS - 1) * share);
  return odd / count >= Math.max(least, LEAST_FACTOR * share, share + LEAST_SHARE);
};

/**
 * True when values like that of a change have stayed away for longer than usual, counted in slots. Metrics come at
 * regular times, so one missed turn is enough; requests come at random, and their last slot is still filling.
 */
const hasPaused = (slots: readonly Slot<unknown>[], value: number, isRegular: boolean): boolean => {
  const shows = slots.map(({ odd, oddSum }) => odd > 0 && oddSum / odd >= value / 4);
  const until = shows.lastIndexOf(true) + 1;
  const distance = until / shows.filter(Boolean).length;
  return slots.length - until >= (isRegular ? distance : 2 * distance + 1);
};

/** Watches one stream of observations, in bounded memory. */
export class ShiftWatch<Witness> {
  readonly #nature: Nature;
  #usual: Tally;
  #values: number[] = [];
  #firstMs = Number.POSITIVE_INFINITY;
  #replacedMs = 0;
  #level: Level = { median: 0, highest: 0, swing: 0 };
  #fence: number;
  /** Not learned yet, the oldest first; the last is still filling. */
  #slots: Slot<Witness>[] = [];
  /** Between slots, smoothed. */
  #distanceMs = SLOT_MS;
  /** Observations of one slot, smoothed. */
  #ofSlot = 0;
  /** The established change. */
  #held: { readonly onsetMs: number; readonly share: number } | null = null;
  /** The test at the far fence, from the first value beyond it. It learns no values of its own. */
  #far: ShiftWatch<Witness> | null = null;

  /** The onset of a change that an earlier process saw, until so many slots have gone by without it. */
  #earlier: { readonly onsetMs: number; slotsLeft: number } | null = null;

  /** @param before what was observed before there was a watch */
  constructor(nature: Nature, before: Readonly<Tally> = { count: 0, odd: 0 }) {
    this.#nature = nature;
    this.#usual = { ...before };
    this.#fence = nature.leastRise === undefined ? 0 : Number.POSITIVE_INFINITY;
  }

  /** Continues from what another watch has learned. */
  static from<Witness>(nature: Nature, saved: SavedWatch): ShiftWatch<Witness> {
    const watch = new ShiftWatch<Witness>(nature, saved.usual);
    watch.#distanceMs = saved.distanceMs;
    if (saved.onsetMs !== undefined)
      watch.#earlier = { onsetMs: saved.onsetMs, slotsLeft: CALM.slots };
    if (nature.leastRise === undefined || saved.values.length < VALUES.least) return watch;
    watch.#values = saved.values.slice(-VALUES.most);
    watch.#firstMs = Number.NEGATIVE_INFINITY;
    watch.#fit();
    return watch;
  }

  save(): SavedWatch {
    const far = this.#far === null ? null : this.#far.#held;
    const onsetMs = (this.#held ?? far ?? this.#earlier)?.onsetMs;
    return { usual: this.#usual, values: this.#values, distanceMs: this.#distanceMs, onsetMs };
  }

  /** True while a change is established. */
  get isShifted(): boolean {
    return this.#held !== null;
  }

  /** Observations per second of late. */
  get perSecond(): number {
    return (1_000 * this.#ofSlot) / this.#distanceMs;
  }

  /** Takes in a value, or several equal ones. One that comes late counts in the newest slot. @returns whether it is odd */
  observe(timeMs: number, value: number, witness: Witness, times = 1): boolean {
    const { values } = this.#count(timeMs, value, witness, times);
    if (this.#nature.leastRise === undefined) return value > this.#fence;
    if (values.length < (this.#values.length < VALUES.most ? VALUES.ofSlot : 1)) values.push(value);
    if (this.#far !== null || value > FAR * this.#fence)
      this.#farTest().#count(timeMs, value, witness, times);
    return value > this.#fence;
  }

  #count(timeMs: number, value: number, witness: Witness, times: number): Slot<Witness> {
    const slot = this.#slotAt(timeMs);
    slot.count += times;
    if (value <= this.#fence) return slot;
    slot.firstOddMs = slot.odd === 0 ? timeMs : Math.min(slot.firstOddMs, timeMs);
    slot.lastOddMs = Math.max(slot.lastOddMs, timeMs);
    slot.odd += times;
    slot.oddSum += times * value;
    if (slot.witnesses.length < WITNESSES_OF_SLOT) slot.witnesses.push([witness, value]);
    return slot;
  }

  /** Gives the change that is going on; `null`: none. */
  shift(nowMs: number): Shift<Witness> | null {
    const near = this.#ownShift(nowMs);
    if (near !== null && near.evidence >= ESTABLISHED) return near;
    const far = this.#far?.shift(nowMs) ?? null;
    return far !== null && far.evidence > (near?.evidence ?? 0) ? far : near;
  }

  #farTest(): ShiftWatch<Witness> {
    const far = this.#far ?? new ShiftWatch(this.#nature, { count: this.#usual.count, odd: 0 });
    this.#far = far;
    if (far.isShifted) return far;
    far.#firstMs = this.#firstMs;
    far.#earlier = this.#earlier && { ...this.#earlier };
    far.#fence = FAR * this.#fence;
    far.#level = this.#level;
    return far;
  }

  #ownShift(nowMs: number): Shift<Witness> | null {
    if (this.#slots.every(({ odd }) => odd === 0)) return null;
    const { from, evidence } = this.#likeliest();
    const held = this.#held;
    if (held === null && evidence === 0) return null;
    const slots = this.#slots.slice(from);
    if (this.#isStale(slots, nowMs)) return null;
    const { count, odd } = sum(slots);
    const value = slots.reduce((all, { oddSum }) => all + oddSum, 0) / odd;
    return {
      evidence: held === null ? evidence : Math.max(ESTABLISHED, evidence),
      onsetMs: (held ?? this.#earlier)?.onsetMs ?? slots[0]?.firstOddMs ?? nowMs,
      isFading:
        hasPaused(slots, value, this.#nature.slotEvidence !== undefined) ||
        slots
          .slice(-CALM.slots)
          .some((_, at, last) => this.#isCalm(sum(last.slice(at)), smoothedShare({ count, odd }))),
      size: this.#sizeOf(slots),
      perSecond: (1_000 * odd) / this.#spanMs(slots),
      share: odd / count,
      usualShare: this.#usual.odd / Math.max(1, this.#usual.count),
      value,
      usualValue: this.#level.median,
      witnesses: slots
        .flatMap(({ witnesses }) => witnesses)
        .flatMap(([witness, seen]) => (seen >= value / 2 ? [witness] : [])),
    };
  }

  /** The time that some slots stand for. */
  #spanMs(slots: readonly Slot<Witness>[]): number {
    return ((slots.at(-1)?.index ?? 0) - (slots[0]?.index ?? 0)) * SLOT_MS + this.#distanceMs;
  }

  #isCalm(since: Tally, share: number): boolean {
    const evidence = logLikelihood(since, smoothedShare(this.#usual)) - logLikelihood(since, share);
    return evidence >= CALM.evidence && !isRaised(since, this.#usual);
  }

  #isStale(slots: readonly Slot<Witness>[], nowMs: number): boolean {
    const odd = slots.filter((slot) => slot.odd > 0);
    const [fromMs = 0, toMs = 0] = [odd[0]?.lastOddMs, odd.at(-1)?.lastOddMs];
    // What is seen rarely has not ceased before it was looked at again.
    const waitMs = STALE.distances * this.#distanceMs;
    return hasCeased({ fromMs, toMs, times: odd.length }, nowMs) && nowMs - toMs > waitMs;
  }

  #slotAt(timeMs: number): Slot<Witness> {
    const index = Math.floor(timeMs / SLOT_MS);
    const last = this.#slots.at(-1);
    if (last !== undefined && index <= last.index) return last;
    this.#firstMs = Math.min(this.#firstMs, timeMs);
    const isYoung = (last?.index ?? 0) * SLOT_MS < this.#firstMs + FIRST_MS;
    if (isYoung && this.#nature.leastRise !== undefined) this.#learn(1);
    else if (this.#held === null) this.#judge();
    else this.#follow(this.#held, timeMs);
    const distanceMs = (index - (last?.index ?? index - 1)) * SLOT_MS;
    this.#distanceMs += (Math.min(distanceMs, 4 * this.#distanceMs) - this.#distanceMs) / 4;
    this.#ofSlot += ((last?.count ?? 0) - this.#ofSlot) / 4;
    const slot = {
      index,
      count: 0,
      odd: 0,
      firstOddMs: 0,
      lastOddMs: 0,
      oddSum: 0,
      values: [],
      witnesses: [],
    };
    this.#slots.push(slot);
    return slot;
  }

  #judge(): void {
    const { from, evidence } = this.#likeliest();
    const slots = this.#slots;
    const onsetMs = slots[from]?.firstOddMs;
    if (evidence >= ESTABLISHED && onsetMs !== undefined) {
      this.#learn(from);
      this.#held = { onsetMs: this.#earlier?.onsetMs ?? onsetMs, share: smoothedShare(sum(slots)) };
      this.#earlier = null;
    } else this.#learn(evidence === 0 ? slots.length : Math.max(from, slots.length - MAX_SLOTS));
  }

  #follow(held: { readonly onsetMs: number; readonly share: number }, nowMs: number): void {
    const slots = this.#slots;
    if (slots.length > MAX_SLOTS) slots.shift();
    const isCalm = slots.slice(CALM.slots - 1).some((_, from) => {
      const since = sum(slots.slice(from));
      return this.#isCalm(since, held.share) || (from === 0 && !isRaised(since, this.#usual));
    });
    if (isCalm || this.#isStale(slots, nowMs)) this.#slots = [];
    else if (nowMs - held.onsetMs >= this.#nature.adoptMs) {
      this.#usual = { count: 0, odd: 0 };
      this.#values = [];
      this.#learn(slots.length);
    } else return;
    this.#held = null;
  }

  /** The slot at which the share rose; evidence 0: it did at none. */
  #likeliest(): { readonly from: number; readonly evidence: number } {
    let best = { from: 0, evidence: 0, ratio: 0 };
    for (const [from, slot] of this.#slots.entries()) {
      if (slot.odd === 0) continue;
      const before = sum([this.#usual, ...this.#slots.slice(0, from)]);
      const slots = this.#slots.slice(from);
      const since = sum(slots);
      if (!isRaised(since, before) || this.#sizeOf(slots) < 1) continue;
      const raised = slots.filter((each) => isRaised(each, before));
      const far = raised.reduce((all, each) => all + this.#farness(each), 0);
      const ratio = evidenceOfChange(before, since) + far;
      // Odd ones that crowd into fewer slots than their share would fill are pauses, and prove less.
      const filled = slots.reduce(
        (all, { count }) => all + 1 - (1 - since.odd / since.count) ** count,
        0,
      );
      const bearing = this.#bearing(raised);
      const worth = bearing * Math.min(1, bearing / filled) ** 2;
      const most = worth * (this.#nature.slotEvidence ?? SLOT_EVIDENCE);
      if (ratio > best.ratio) best = { from, ratio, evidence: Math.min(ratio, most) };
    }
    return best;
  }

  /** A tail that is a little longer is no change: the mean must rise by half the median, and by what the tail adds anyway. */
  #sizeOf(slots: readonly Slot<Witness>[]): number {
    const { count, odd } = sum(slots);
    const { leastRise } = this.#nature;
    if (leastRise === undefined)
      return (
        Math.max(0, odd / count - this.#usual.odd / Math.max(1, this.#usual.count)) / LEAST_SHARE
      );
    const excess = slots.reduce(
      (all, { odd, oddSum }) => all + oddSum - odd * this.#level.median,
      0,
    );
    return (
      Math.max(0, excess) /
      count /
      Math.max(this.#level.median / 2, this.#level.swing, leastRise / 2)
    );
  }

  /** How many of some slots bear the change: one that is raised far less than the others is the usual tail. */
  #bearing(raised: readonly Slot<Witness>[]): number {
    const rises = raised.map(
      ({ count, odd, oddSum }) => (oddSum - odd * this.#level.median) / count,
    );
    const mean = rises.reduce((all, rise) => all + rise, 0) / rises.length;
    return rises.filter((rise) => rise >= mean / 4).length;
  }

  /** Even with a tail as heavy as 1/x, ten times the highest value is ten times as rare. */
  #farness({ odd, oddSum }: Slot<Witness>): number {
    if (this.#nature.leastRise === undefined) return 0;
    return Math.max(0, Math.log(oddSum / odd / Math.max(this.#fence, this.#level.highest)));
  }

  #learn(slots: number): void {
    for (const { index, count, odd, values } of this.#slots.splice(0, slots)) {
      if (this.#earlier !== null && --this.#earlier.slotsLeft < 0) this.#earlier = null;
      const usual = this.#usual;
      const kept = Math.min(1, Math.max(MEMORY, MAX_SLOTS * count) / usual.count);
      usual.count = kept * usual.count + count;
      usual.odd = kept * usual.odd + odd;
      if (values.length > 0) this.#learnValues(values, index * SLOT_MS);
    }
  }

  #learnValues(values: readonly number[], timeMs: number): void {
    const isFull = this.#values.length === VALUES.most;
    if (isFull && timeMs - this.#replacedMs < VALUES.replaceMs) return;
    this.#replacedMs = timeMs;
    this.#values = [...this.#values, ...(isFull ? values.slice(-1) : values)].slice(-VALUES.most);
    if (this.#values.length < VALUES.least) return;
    const sorted = this.#fit();
    // The fence moves, and jumps where values have two peaks: what was odd by a former one says too little.
    const share = sorted.filter((value) => value > this.#fence).length / sorted.length;
    const { count, odd } = isFull ? this.#usual : { count: sorted.length, odd: 0 };
    this.#usual = { count, odd: Math.max(odd, share * count) };
  }

  /** Sets the level and the fence. @returns the values in ascending order */
  #fit(): Float64Array {
    const sorted = Float64Array.from(this.#values).sort();
    const at = (part: number): number => sorted[Math.floor(part * (sorted.length - 1))] ?? 0;
    const median = at(0.5);
    const highest = at(0.95);
    const mean = sorted.reduce((all, value) => all + Math.min(value, highest), 0) / sorted.length;
    this.#level = { median, highest, swing: mean - median };
    this.#fence = median + Math.max(median, 3 * (at(0.75) - median), this.#nature.leastRise ?? 0);
    return sorted;
  }
}
