// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../domain/clock.ts';
import type { Alarm } from '../../../theory/series/alarm.ts';
import { Tally } from '../../histograms/tally.ts';
import type { Slice } from '../../requests/traffic/slices.ts';

/** Fewer requests, or those of a shorter time, say nothing of what is usual. */
const LEAST = { samples: 10, ms: 45_000 } as const;

/** Stands in for the baseline, which a quiet service needs half an hour for, and a metric three exports. */
export class FirstRequests {
  readonly #learned = new Tally();
  /** Requests that may be the beginning of a fault. */
  #held = new Tally();
  #firstMs: UnixMs | undefined;
  #coveredMs = 0;

  /** `null`: there are too few. */
  get requests(): Tally | null {
    return this.#learned.samples >= LEAST.samples && this.#coveredMs >= LEAST.ms
      ? this.#learned
      : null;
  }

  /** What to add to a limit on the share of slow requests: one in n + 1 is slower than all of n before it. */
  get margin(): number {
    return 2 / (this.#learned.samples + 1);
  }

  /** Learns a slice once the alarms are calm again, and nothing that made one fire. */
  add({ whole, openedMs, lengthMs }: Slice, alarms: readonly Alarm[]): void {
    if (alarms.some(({ state }) => state === 'firing')) this.#held = new Tally();
    // Failing is quick: after an outage, real work must not look slow.
    else if (whole.errorShare <= 0.5) this.#held.merge(whole);
    if (!alarms.every(({ isCalm }) => isCalm)) return;
    this.#firstMs = Math.min(this.#firstMs ?? openedMs - lengthMs, openedMs - lengthMs);
    this.#coveredMs = Math.max(this.#coveredMs, openedMs - this.#firstMs);
    this.#learned.merge(this.#held);
    this.#held = new Tally();
  }
}
