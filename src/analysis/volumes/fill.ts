// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { Alarm } from '../../theory/series/alarm.ts';
import { amount } from '../core/saved-schemas.ts';
import { evaluatePersistence, isSignificant } from '../symptoms/growth/persistence.ts';
import { estimateTrend } from '../symptoms/growth/trend.ts';
import type { SampleSummary } from '../triggers/symptom.ts';

/** Usage baselines are kept at each of these resolutions: for minutes, hours and days. */
const STEPS_MS = [5_000, 120_000, 3_600_000];
const POINTS = { least: 12, most: 48 } as const;
/** Growth is extrapolated to at most this multiple of the time for which it was observed. */
const REACH = 20;
/** A fall by this share of the capacity is a clean-up. */
const FREED = 0.05;
/** For this long, a clean-up is expected to recur at the same usage. */
const CLEAN_UP_MS = 8 * 86_400_000;

export interface VolumeLimits {
  readonly horizonMs: number;
  readonly fullShare: number;
}

/** Share of the capacity added per ms, and for how long that was observed. */
interface VolumeGrowth {
  readonly perMs: number;
  readonly forMs: number;
}

const pointsSchema = z.array(z.tuple([z.int(), z.number().min(0).max(1)])).max(POINTS.most);

export const fillSchema = z.object({
  share: amount,
  capacity: amount,
  cleaned: z.object({ share: amount, atMs: amount }),
  floors: z.array(pointsSchema).length(STEPS_MS.length),
});

/** The lowest usage in each time step. */
class UsageBaseline {
  readonly #stepMs: number;
  #steps: number[] = [];
  #shares: number[] = [];
  /** `null` unless growth is significant, large and still going on. */
  growth: VolumeGrowth | null = null;

  constructor(stepMs: number) {
    this.#stepMs = stepMs;
  }

  get points(): z.input<typeof pointsSchema> {
    return this.#steps.map((step, at) => [step, this.#shares[at] ?? 0]);
  }

  set points(saved: z.output<typeof pointsSchema>) {
    [this.#steps, this.#shares] = [saved.map(([step]) => step), saved.map(([, share]) => share)];
    this.growth = this.#fit(POINTS.most) ?? this.#fit(POINTS.least);
  }

  add(timeMs: UnixMs, share: number): void {
    const step = Math.floor(timeMs / this.#stepMs);
    if (step === this.#steps.at(-1)) {
      this.#shares.push(Math.min(share, this.#shares.pop() ?? share));
      return;
    }
    this.#steps = [...this.#steps.slice(1 - POINTS.most), step];
    this.#shares = [...this.#shares.slice(1 - POINTS.most), share];
    this.growth = this.#fit(POINTS.most) ?? this.#fit(POINTS.least);
  }

  #fit(points: number): VolumeGrowth | null {
    const shares = this.#shares.slice(-points);
    // Most volumes are idle, and need no fit.
    if (shares.length < POINTS.least || Math.max(...shares) - Math.min(...shares) < 0.01)
      return null;
    const steps = this.#steps.slice(-points);
    const x = Float64Array.from(steps, (step) => step - (steps[0] ?? 0));
    const y = Float64Array.from(shares);
    const trend = estimateTrend(x, y, null);
    if (trend === null || !isSignificant(trend, 1) || !evaluatePersistence(x, y).goesOn)
      return null;
    return { perMs: trend.slope / this.#stepMs, forMs: (x.at(-1) ?? 0) * this.#stepMs };
  }
}

const emptyBaselines = (): readonly UsageBaseline[] =>
  STEPS_MS.map((stepMs) => new UsageBaseline(stepMs));

/** Tracks the usage of one volume's bytes or inodes. */
export class Fill {
  readonly alarm = new Alarm();
  readonly #limits: VolumeLimits;
  #floors = emptyBaselines();
  /** The usage just before the last clean-up. */
  #cleaned = { share: 0, atMs: 0 };
  #capacity = 0;
  share = 0;
  /** `Infinity` if the volume is not filling. */
  fullInMs = Infinity;
  seen: SampleSummary = { fromMs: 0, toMs: 0, samples: 0, intervalMs: 0 };

  constructor(limits: VolumeLimits) {
    this.#limits = limits;
  }

  save(): z.input<typeof fillSchema> {
    // The finest resolution refills within minutes, so it is not saved.
    const floors = this.#floors.map((each, at) => (at === 0 ? [] : each.points));
    return { share: this.share, capacity: this.#capacity, cleaned: this.#cleaned, floors };
  }

  /** Call on a new instance. The alarm is not restored and needs new samples. */
  restore({ share, capacity, cleaned, floors }: z.output<typeof fillSchema>): this {
    [this.share, this.#capacity, this.#cleaned] = [share, capacity, cleaned];
    for (const [at, floor] of this.#floors.entries()) floor.points = floors[at] ?? [];
    return this;
  }

  get isFull(): boolean {
    return this.share >= this.#limits.fullShare;
  }

  /** There are enough samples to detect growth. */
  get isKnown(): boolean {
    return this.seen.samples >= POINTS.least;
  }

  /** Adds the used share of the capacity. A repeated timestamp is ignored. */
  add(timeMs: UnixMs, share: number, capacity: number): void {
    const { fromMs, toMs, samples } = this.seen;
    if (timeMs === toMs) return;
    const intervalMs = samples === 0 ? 0 : Math.abs(timeMs - toMs);
    this.seen = { fromMs: fromMs || timeMs, toMs: timeMs, samples: samples + 1, intervalMs };
    this.#resize(capacity);
    if (share < this.share - FREED) this.#cleaned = { share: this.share, atMs: timeMs };
    if (timeMs < toMs) this.#floors = emptyBaselines();
    this.share = share;
    for (const floor of this.#floors) floor.add(timeMs, share);
    // Logs that are rotated and tables that are compacted grow all the time, and never fill anything.
    const isRoutine =
      timeMs - this.#cleaned.atMs < CLEAN_UP_MS && share < this.#cleaned.share + FREED;
    this.fullInMs = isRoutine ? Infinity : this.#predict();
    const isBad = this.isFull || this.fullInMs <= this.#limits.horizonMs;
    this.alarm.add(isBad ? Infinity : -Infinity, { fromMs: timeMs, lengthMs: intervalMs });
  }

  /** A share that falls because the volume was enlarged is no clean-up. Some file systems report a varying size. */
  #resize(capacity: number): void {
    const scale = this.#capacity / capacity;
    this.#capacity = capacity;
    if (Math.abs(1 - scale) < FREED) return;
    this.share *= scale;
    this.#cleaned.share *= scale;
    this.#floors = emptyBaselines();
  }

  #predict(): number {
    const times = this.#floors.map(({ growth }) => {
      const inMs = growth === null ? Infinity : (1 - this.share) / growth.perMs;
      return inMs <= REACH * (growth?.forMs ?? 0) ? inMs : Infinity;
    });
    return Math.min(...times);
  }
}

/**
 * A slow trend takes hours to show again. It has ended when space was freed, or when the volume has grown at less than
 * half the recorded rate for a tenth of the time that it had left.
 */
export const stopsFilling = ({
  usedShare = 0,
  fullInMs = 0,
}: Readonly<Record<string, number>>): ((fill: Fill) => boolean) => {
  let from: { readonly share: number; readonly atMs: UnixMs } | undefined;
  return ({ share, seen: { toMs: atMs } }) => {
    from ??= { share, atMs };
    if (share < Math.max(usedShare, from.share) - FREED) return true;
    const passedMs = atMs - from.atMs;
    if (passedMs < fullInMs / 10) return false;
    if ((share - from.share) * fullInMs <= ((1 - usedShare) * passedMs) / 2) return true;
    from = { share, atMs };
    return false;
  };
};
