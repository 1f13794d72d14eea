// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

interface SentSample {
  readonly timeMs: UnixMs;
  readonly value: number;
  readonly sender?: string | undefined;
  readonly isUnattributed?: boolean | undefined;
}

/** The newest accepted sample and the sampling interval; NaN if unknown. */
interface LastSample {
  readonly timeMs: UnixMs;
  readonly value: number;
  intervalMs(): number;
}

/** A sender counts as silent after this many of its intervals. */
const SILENT_INTERVALS = 3;
/** Applies while the sender's interval is unknown. */
const UNKNOWN_INTERVAL_SILENCE_MS = 60_000;
/** Two readings of the same gauge may differ by this fraction. The guard `corroborated` allows the same. */
const TOLERANCE = 0.2;

/**
 * Decides which sender owns one gauge of one container: the first, until it falls silent. If another contradicts an
 * active owner, the gauge is contested and neither is trusted. A known sender always wins against an unattributed one.
 */
export class GaugeOwner {
  #sender: string | undefined;
  #isUnattributed = false;
  #contradictedMs: UnixMs | null = null;
  #contestedMs: UnixMs | null = null;

  /** When both sides of a contradiction last reported; `null`: never. */
  get contestedMs(): UnixMs | null {
    return this.#contestedMs;
  }

  /** False: another sender owns the gauge. */
  admits(sample: SentSample, last: LastSample): boolean {
    const { sender, timeMs, value, isUnattributed = false } = sample;
    if (sender === undefined || this.#sender === undefined || sender === this.#sender) return true;
    const interval = last.intervalMs();
    const silenceMs = Number.isFinite(interval)
      ? SILENT_INTERVALS * interval
      : UNKNOWN_INTERVAL_SILENCE_MS;
    const distance = timeMs - last.timeMs;
    if (distance > silenceMs) return true;
    if (isUnattributed !== this.#isUnattributed) return this.#isUnattributed;
    // A sample from long ago, such as a late retry, does not contradict the current value.
    if (distance < -silenceMs) return false;
    if (Math.abs(value - last.value) > TOLERANCE * Math.max(value, last.value)) {
      this.#contradictedMs = timeMs;
    }
    return false;
  }

  /** Records an accepted sample. Taking over from a silent sender does not contest the gauge. */
  record({ timeMs, sender, isUnattributed = false }: SentSample): void {
    if (sender === undefined) return;
    if (this.#contradictedMs !== null && sender === this.#sender) {
      this.#contestedMs = Math.max(timeMs, this.#contradictedMs, this.#contestedMs ?? timeMs);
    }
    this.#contradictedMs = null;
    this.#sender = sender;
    this.#isUnattributed = isUnattributed;
  }

  /** Resets for a new container run. */
  forget(): void {
    this.#sender = undefined;
    this.#contradictedMs = null;
    this.#contestedMs = null;
  }
}
