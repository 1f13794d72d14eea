// SPDX-License-Identifier: Apache-2.0
/**
 * By what factor has a series risen, and since when? It fits one step to the logarithms of the newest values. There is
 * no threshold: a steady series that rises by a tenth is reported, and so is a noisy one that triples.
 *
 * Source: Hinkley, "Inference about the change-point in a sequence of random variables" (1970).
 */
import { median, robustDeviation } from './quantile.ts';

const SLOT_MS = 15_000;
const MAX_SLOTS = 48;
/** No series is steadier than this, in natural logarithms. */
const MIN_NOISE = 0.01;
/** A step of this many deviations is as likely real as not. */
const DEVIATIONS = 3;
/** After this time a step is how things are. */
const ADOPT_MS = 3_600_000;
/** A step is over when this many slots are below a third of it. */
const CALM_SLOTS = 3;
/** A series has ended if it misses this many of its recent intervals, and this much time. */
const STALE = { intervals: 4, ms: 120_000 };

export interface Step {
  readonly onsetMs: number;
  /** The typical value before and since. */
  readonly usual: number;
  readonly value: number;
  /** The logarithm of their ratio, with the floor added to both. */
  readonly height: number;
  /** From 0 to 1: how far it stands out from the noise before it, and for how long. */
  readonly certainty: number;
  /** The number of slots since the onset, and the sum of their weights. */
  readonly slots: number;
  readonly weight: number;
}

const sum = (values: Iterable<number>): number => {
  let all = 0;
  for (const value of values) all += value;
  return all;
};

/** The index at which a step up explains most of the variance; 0: there is none. */
const splitOf = (logs: Float64Array): number => {
  const mean = sum(logs) / logs.length;
  let [best, most, below] = [0, 0, 0];
  for (let at = 1; at < logs.length; at += 1) {
    below += mean - logs[at - 1]!;
    const score = below / Math.sqrt(at * (logs.length - at));
    if (score > most) [best, most] = [at, score];
  }
  return best;
};

/** The recent means of one series, in bounded memory. */
export class Level {
  readonly #floor: number;
  readonly #times: number[] = [];
  readonly #sums: number[] = [];
  readonly #weights: number[] = [];
  /** The mean logarithm of the slots that were dropped, the newest counting most, and how many it stands for. */
  readonly #former = { log: 0, slots: 0 };
  /** Cached until the next value. */
  #step: Step | null | undefined;

  /** @param floor is added to every value, so that the noise of a tiny one is no large factor */
  constructor(floor: number) {
    this.#floor = floor;
  }

  /** A value that comes late counts in the newest slot. */
  add(timeMs: number, value: number, weight = 1): void {
    if (!(value >= 0 && weight > 0 && Number.isFinite(value * weight))) return;
    const last = this.#times.length - 1;
    if (last >= 0 && Math.floor(timeMs / SLOT_MS) <= Math.floor(this.#times[last]! / SLOT_MS)) {
      this.#sums[last]! += value * weight;
      this.#weights[last]! += weight;
    } else {
      if (last + 1 === MAX_SLOTS) this.#dropOne(timeMs);
      this.#times.push(timeMs);
      this.#sums.push(value * weight);
      this.#weights.push(weight);
    }
    this.#step = undefined;
  }

  /** `null`: it has not risen, has come down again, or has ended. */
  step(nowMs: number): Step | null {
    const recent = this.#times.slice(-STALE.intervals - 1);
    const [firstMs = 0, newestMs = 0] = [recent[0], recent.at(-1)];
    if (nowMs - newestMs > Math.max(STALE.ms, newestMs - firstMs)) return null;
    if (this.#step === undefined) this.#step = this.#fit();
    return this.#step !== null && nowMs - this.#step.onsetMs < ADOPT_MS ? this.#step : null;
  }

  /** The logarithm of the factor by which the weight of a slot has changed at some time; 0: it is not known. */
  growthAt(timeMs: number): number {
    const at = this.#times.findIndex((each) => each >= timeMs);
    if (at < 1) return 0;
    const weights = Float64Array.from(this.#weights);
    return Math.log(median(weights.subarray(at)) / median(weights.subarray(0, at)));
  }

  /** The weighted mean of the slots that began after some time; NaN: there are none. */
  meanAfter(timeMs: number): number {
    const at = this.#times.findLastIndex((each) => each <= timeMs) + 1;
    return sum(this.#sums.slice(at)) / sum(this.#weights.slice(at));
  }

  /** The weight per second of the newest slots. */
  get perSecond(): number {
    const times = this.#times.slice(-2 * CALM_SLOTS - 1);
    const spanMs = (times.at(-1) ?? 0) - (times[0] ?? 0);
    return spanMs > 0 ? (1_000 * sum(this.#weights.slice(1 - times.length))) / spanMs : 0;
  }

  #logAt(at: number): number {
    return Math.log1p(this.#sums[at]! / this.#weights[at]! / this.#floor);
  }

  #fit(): Step | null {
    const logs = new Float64Array(this.#sums.length);
    for (let at = 0; at < logs.length; at += 1) logs[at] = this.#logAt(at);
    const at = splitOf(logs);
    if (at === 0) return null;
    const [before, since] = [logs.subarray(0, at), logs.subarray(at)];
    // The oldest slots may be a dip, and a return from it is no rise.
    const [from, slots] = [Math.max(median(before), this.#former.log), since.length];
    const height = sum(since) / slots - from;
    if (height < MIN_NOISE || Math.max(...since.subarray(-CALM_SLOTS)) < from + height / 3)
      return null;
    // A few values say little about their own noise.
    const noise = Math.hypot(MIN_NOISE, robustDeviation(before), 1 / at ** 2);
    return {
      onsetMs: this.#times[at]!,
      usual: Math.expm1(from) * this.#floor,
      value: Math.expm1(from + height) * this.#floor,
      height,
      certainty: slots / (slots + 1) / (1 + ((DEVIATIONS * noise) / height) ** 2),
      slots,
      weight: sum(this.#weights.slice(at)),
    };
  }

  /** Drops the oldest slot; during a clear step, the second of the step, so that its baseline and onset stay. */
  #dropOne(nowMs: number): void {
    const step = this.step(nowMs);
    const isKept = step !== null && step.slots > MAX_SLOTS / 2 && step.certainty > 0.75;
    if (!isKept) {
      const former = this.#former;
      former.slots = Math.min(MAX_SLOTS, former.slots + 1);
      former.log += (this.#logAt(0) - former.log) / former.slots;
    }
    for (const each of [this.#times, this.#sums, this.#weights])
      each.splice(isKept ? MAX_SLOTS - step.slots + 1 : 0, 1);
  }
}
