// SPDX-License-Identifier: Apache-2.0
/** The recent gauge samples of a pod, and how far they are above its baseline. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { SLICE_MS } from '../../requests/traffic/slices.ts';
import type { Level, Sample } from './gauges.ts';

/** A level must stay up for this long. Locks and tables are often held for 10 or 15 seconds. */
export const STUCK_MS = 30_000;
const KEPT_MS = 600_000;
/** Samples before the window only serve the baseline, so fewer are enough. */
const OLD_SPACING_MS = 19_000;

/** A level that has stayed above its baseline. */
export interface Excess {
  /** The lowest value of the window minus the baseline. */
  readonly count: number;
  /** The newest value minus the lowest. */
  readonly growth: number;
  /** When the window began, by the operator's clock. */
  readonly fromMs: UnixMs;
}

export const median = (values: readonly number[]): number | undefined =>
  values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)];

export class Levels {
  #samples: readonly Sample[] = [];
  readonly #stuck = new WeakSet<Sample>();
  /** The baselines at the time when the pod got stuck. */
  #frozen: Map<Level, number | undefined> | null = null;
  readonly #inherited: (level: Level) => number | undefined;

  /** @param inherited the baseline of other replicas, for a pod without history */
  constructor(inherited: (level: Level) => number | undefined) {
    this.#inherited = inherited;
  }

  /** The newest sample, however old. */
  get newest(): Sample | undefined {
    return this.#samples.at(-1);
  }

  get previous(): Sample | undefined {
    return this.#samples.at(-2);
  }

  /** Ignores a sample that is not newer than the last. */
  add(sample: Sample): void {
    if (sample.timeMs <= (this.newest?.timeMs ?? 0)) return;
    let lastMs = sample.timeMs - KEPT_MS;
    const kept = this.#samples.filter(({ timeMs }) => {
      const isOld = sample.timeMs - timeMs > 1.2 * STUCK_MS;
      if (isOld && timeMs - lastMs < OLD_SPACING_MS) return false;
      lastMs = timeMs;
      return true;
    });
    this.#samples = [...kept, sample];
  }

  /** Keeps a stall out of the baseline. @param sinceMs `null` if the pod is not stuck */
  markStuck(sinceMs: UnixMs | null): void {
    if (sinceMs === null) {
      this.#frozen = null;
      return;
    }
    for (const sample of this.#samples) if (sample.seenMs >= sinceMs) this.#stuck.add(sample);
    const levels = Object.keys(this.newest?.levels ?? {}) as Level[];
    this.#frozen ??= new Map(levels.map((level) => [level, this.usual(level)]));
  }

  /** The median before the current window; undefined: the pod has no such samples. */
  own(level: Level): number | undefined {
    const before = this.#samples.slice(0, Math.max(0, this.#start(STUCK_MS)));
    return median(
      before.flatMap((each) => (this.#stuck.has(each) ? [] : (each.levels[level] ?? []))),
    );
  }

  /** The baseline. A new pod can be stuck from its first sample, so the other replicas' baseline counts if lower. */
  usual(level: Level): number | undefined {
    if (this.#frozen !== null) return this.#frozen.get(level);
    const [own, inherited] = [this.own(level), this.#inherited(level)];
    const isYoung = this.#start(STUCK_MS + 60_000) < 0;
    if (own !== undefined) return isYoung ? Math.min(own, inherited ?? own) : own;
    return inherited ?? (level === 'active' || level === 'blocked' ? 0 : undefined);
  }

  /** Compares the lowest value of the last `lengthMs` with the baseline; `null` if there are too few samples. */
  excess(level: Level, lengthMs: number): Excess | null {
    const start = this.#start(lengthMs);
    const [first, newest] = [this.#samples[start], this.newest?.levels[level]];
    if (first === undefined || newest === undefined) return null;
    const lowest = Math.min(...this.#samples.slice(start).map(({ levels }) => levels[level] ?? 0));
    const usual = lowest === 0 ? 0 : this.usual(level);
    if (usual === undefined) return null;
    return { count: lowest - usual, growth: newest - lowest, fromMs: first.seenMs };
  }

  /**
   * Compares the median of the last `STUCK_MS` with the baseline, for a level that dips whenever a wave of requests
   * times out. `growth` is 0 if the median is also the highest value, as it is when all workers are busy.
   */
  typicalExcess(level: Level): Excess | null {
    const start = this.#start(STUCK_MS);
    const [first, usual] = [this.#samples[start], this.usual(level)];
    if (first === undefined || usual === undefined) return null;
    const values = this.#samples.slice(start).map(({ levels }) => levels[level] ?? 0);
    const typical = median(values) ?? 0;
    return { count: typical - usual, growth: Math.max(...values) - typical, fromMs: first.seenMs };
  }

  /** Compares only the newest sample with the baseline; `null` until that sample is `STUCK_MS` old. */
  lastExcess(level: Level, nowMs: UnixMs): Excess | null {
    const { newest } = this;
    if (newest === undefined || nowMs - newest.seenMs < STUCK_MS) return null;
    const excess = this.excess(level, 0);
    // Requests that ended right after the sample may have been read together with it.
    return excess && { ...excess, fromMs: newest.seenMs - SLICE_MS };
  }

  /** Returns since when at least half of a level's present excess has been there, by the pod's clock. */
  halfMs(level: Level): UnixMs {
    const half = ((this.usual(level) ?? 0) + (this.newest?.levels[level] ?? 0)) / 2;
    const below = this.#samples.findLastIndex(({ levels }) => (levels[level] ?? 0) < half);
    return (this.#samples[below + 1] ?? this.newest)?.timeMs ?? 0;
  }

  /** When a level last rose above its baseline, by the operator's clock. */
  roseMs(level: Level): UnixMs {
    const usual = this.usual(level) ?? 0;
    const calm = this.#samples.findLastIndex(({ levels }) => (levels[level] ?? 0) <= usual + 1);
    return (this.#samples[calm + 1] ?? this.newest)?.seenMs ?? 0;
  }

  /** Index of the newest sample that is at least `lengthMs` older than the last; -1 if there is none. */
  #start(lengthMs: number): number {
    // Allows for jitter in the export interval.
    const fromMs = (this.newest?.timeMs ?? 0) - 0.95 * lengthMs;
    return this.#samples.findLastIndex(({ timeMs }) => timeMs <= fromMs);
  }
}
