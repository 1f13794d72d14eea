// SPDX-License-Identifier: Apache-2.0
/** Watches one container run for growth in bursts (`bursts.ts`), and reports when the next could cause an OOM kill. */

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { GaugeQuantity } from '../../base/domain/telemetry/telemetry.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import type { BucketSeries } from '../core/gauge-view.ts';
import type { MemorySource } from '../windows/memory-source.ts';
import { chooseMemorySource } from '../windows/memory-source.ts';
import { type Bursts, findBursts } from './bursts.ts';
import type { ContainerSnapshot } from './evaluation.ts';
import { evidenceOfPace } from './pace.ts';
import { growsOnlyAsPageCache } from './page-cache.ts';

/** Below this fraction of the limit, three past bursts and a final one do not fit. */
const HIGH_SHARE = 0.5;
/** The history is analysed again when memory has moved by this share of the limit. */
const MOVED_SHARE = 0.01;
/** This many bursts prove a leak without other evidence. */
const PROVING_BURSTS = 4;
/** A margin inherited from earlier runs is capped at this multiple of the run's own growth since its first burst. */
const INHERITED = 2;
/** After many bursts, the next is assumed to be up to this much larger. A few bursts do not justify that margin. */
const LARGER = 1.25;

const windowsOf = ({ fine, coarse }: ContainerSnapshot, quantity: GaugeQuantity): BucketSeries[] =>
  [fine, ...coarse].flatMap((view) => view.gauge(quantity)?.buckets ?? []);

const isPageCache = (subject: ContainerSnapshot, { fromMs, meanBytesPerMs }: Bursts): boolean => {
  if (!subject.source?.resident) return false;
  const windows = [subject.fine, ...subject.coarse].flatMap(
    (view) => chooseMemorySource(view, subject.nowMs)?.resident?.buckets ?? [],
  );
  const resident = windows.find(({ startMs }) => startMs <= fromMs) ?? windows.at(-1);
  const growth = { fromMs, bytesPerMs: meanBytesPerMs };
  return resident !== undefined && growsOnlyAsPageCache(resident, growth);
};

interface BurstContext {
  /** The trend analysis has found a leak. */
  readonly isProven: boolean;
  readonly leastBytesPerMs: number;
  /** The {@link BurstWatch.fastestBytes} of an earlier run of the template that leaked; `null`: none did. */
  readonly previousBytes: number | null;
}

/** The bursts of one container run under one limit. Memory that sets no new high costs one comparison. */
export class BurstWatch {
  #bursts: Bursts | null = null;
  /** Bursts found with the lower thresholds for a template that has leaked before. */
  #expected: Bursts | null = null;
  #analysedBytes = 0;
  #fastestBytes = 0;

  /** Whether memory is known to grow in bursts, so that it must be checked with every sample. */
  get isBursty(): boolean {
    return this.#bursts !== null || this.#expected !== null;
  }

  /** The largest growth within the time that a replacement needs; 0 without bursts. */
  get fastestBytes(): number {
    return this.#fastestBytes;
  }

  /** Returns firing evidence based on `known`; `null` if there is no such leak or still enough time. */
  check(known: Evidence, subject: ContainerSnapshot, context: BurstContext): Evidence | null {
    const { source, nowMs, neededMs } = subject;
    const { memoryLimitBytes: limitBytes } = subject.fine.facts;
    if (source === null || limitBytes === null) return null;
    this.#update(subject, source, { limitBytes, isExpected: context.previousBytes !== null });
    const [found] = [this.#byItself(context), this.#byHistory(context)]
      .filter((each) => each !== null)
      .toSorted((a, b) => b.marginBytes - a.marginBytes);
    if (found === undefined || found.bursts.meanBytesPerMs < context.leastBytesPerMs) return null;
    const { meanBytesPerMs: bytesPerMs, fromMs, points } = found.bursts;
    const bytes = source.gauge.newestValue;
    const leftBytes = Math.max(0, limitBytes - bytes);
    if (!(leftBytes < found.marginBytes)) return null;
    const leftMs = leftBytes / bytesPerMs;
    const summary = `memory grows in bursts and does not fall back${found.reason}; one more like the fastest would reach the limit, and at the mean rate it is out of memory in about ${humanDuration(leftMs)}`;
    const fastestBytesPerMs = found.marginBytes / neededMs;
    const pace = { bytesPerMs, fastestBytesPerMs, fromMs, floorBytes: bytes, points, leftMs };
    return evidenceOfPace(known, pace, { summary, horizonMs: neededMs, nowMs });
  }

  #byItself({ isProven }: BurstContext) {
    const bursts = this.#bursts;
    if (bursts === null) return null;
    const isSelfEvident = bursts.count >= PROVING_BURSTS && bursts.keepsUp;
    if (!(isProven || isSelfEvident)) return null;
    return { bursts, marginBytes: (isSelfEvident ? LARGER : 1) * bursts.fastestBytes, reason: '' };
  }

  /** Earlier runs prove the leak, and show how large a burst can be. The run must still have bursts of its own. */
  #byHistory({ previousBytes }: BurstContext) {
    const bursts = this.#expected;
    if (bursts === null || previousBytes === null || !bursts.keepsUp) return null;
    const marginBytes = Math.min(
      LARGER * Math.max(this.#fastestBytes, previousBytes),
      INHERITED * bursts.repeatedBytes,
    );
    return { bursts, marginBytes, reason: ', and an earlier pod of this template leaked' };
  }

  #update(
    subject: ContainerSnapshot,
    source: MemorySource,
    { limitBytes, isExpected }: { readonly limitBytes: number; readonly isExpected: boolean },
  ): void {
    const { nowMs, neededMs } = subject;
    const bornMs = subject.fine.facts.startedAtMs ?? nowMs;
    const bytes = source.gauge.newestValue;
    const moved = bytes - this.#analysedBytes;
    const isDue = (this.isBursty ? Math.abs(moved) : moved) > MOVED_SHARE * limitBytes;
    if (isDue && (this.isBursty || bytes > HIGH_SHARE * limitBytes)) {
      this.#analysedBytes = bytes;
      const windows = windowsOf(subject, source.quantity);
      const find = (isExpected: boolean): Bursts | null => {
        const found = findBursts(windows, { bornMs, limitBytes, neededMs, isExpected });
        if (found === null || isPageCache(subject, found)) return null;
        this.#fastestBytes = Math.max(this.#fastestBytes, found.fastestBytes);
        return found;
      };
      this.#bursts = find(false);
      this.#expected = isExpected ? find(true) : null;
    }
    if (nowMs > (this.#bursts?.untilMs ?? nowMs)) this.#bursts = null;
    if (nowMs > (this.#expected?.untilMs ?? nowMs)) this.#expected = null;
  }
}
