// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import { REQUEST_STEP_MS, type Values } from '../../base/domain/series.ts';

const MAX_CHANGES = 180;
/** A detector repeats unchanged evidence once a minute. After a longer silence the value is unknown. */
export const VALID_MS = 90_000;

interface ValueChange {
  readonly atMs: UnixMs;
  readonly value: number | null;
}

/** The values that a detector reported for one workload. Older ones are thinned out, so the history covers hours. */
export class MeasureHistory {
  #changes: ValueChange[] = [];
  #validUntilMs: UnixMs = 0;

  /** @param value `null`: unknown */
  add(value: number | null, nowMs: UnixMs): void {
    if (nowMs > this.#validUntilMs) this.#change(null, this.#validUntilMs);
    this.#change(value, nowMs);
    this.#validUntilMs = nowMs + VALID_MS;
  }

  /** The value at each time; `null` for the future. */
  at(timesMs: readonly UnixMs[], nowMs: UnixMs): Values {
    const untilMs = Math.min(nowMs, this.#validUntilMs);
    return timesMs.map((timeMs) =>
      timeMs > untilMs
        ? null
        : (this.#changes.findLast(({ atMs }) => atMs <= timeMs)?.value ?? null),
    );
  }

  #change(value: number | null, atMs: UnixMs): void {
    const stepOf = (ms: UnixMs): number => Math.ceil(ms / REQUEST_STEP_MS);
    if (value === (this.#changes.at(-1)?.value ?? null)) return;
    // Also drops changes that lie in the future because the clock was set back.
    this.#changes = this.#changes.filter((each) => stepOf(each.atMs) < stepOf(atMs));
    this.#changes.push({ atMs, value });
    if (this.#changes.length <= MAX_CHANGES) return;
    const changes = this.#changes;
    const gapAt = (index: number): number =>
      ((changes[index + 1]?.atMs ?? 0) - (changes[index - 1]?.atMs ?? 0)) /
      (atMs - (changes[index]?.atMs ?? 0));
    // Drops the oldest change once it is a day old; otherwise the one that leaves the smallest gap for its age.
    const inner = Array.from({ length: MAX_CHANGES - 1 }, (_, index) => index + 1);
    const isStale = atMs - (changes[1]?.atMs ?? 0) > 86_400_000;
    changes.splice(isStale ? 0 : inner.reduce((a, b) => (gapAt(b) < gapAt(a) ? b : a)), 1);
  }
}
