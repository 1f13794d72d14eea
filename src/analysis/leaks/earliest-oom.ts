// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import type { ContainerFacts } from '../../base/domain/entity.ts';
import { at } from '../../theory/series/element.ts';
import type { GaugeView } from '../core/gauge-view.ts';

/** Growth is measured over these trailing fractions of the window. */
const PARTS = [0.25, 0.5, 1] as const;

/**
 * A cheap lower bound on the time to OOM, from the fastest recent growth. It selects the containers that need a full
 * evaluation.
 */
export const earliestOomMs = (
  { buckets, newestValue }: GaugeView,
  { startedAtMs, memoryLimitBytes }: Pick<ContainerFacts, 'startedAtMs' | 'memoryLimitBytes'>,
  nowMs: UnixMs,
): number => {
  const { count, p30, stepMs, startMs, length } = buckets;
  const born = Math.max(0, Math.floor(((startedAtMs ?? 0) - startMs) / stepMs));
  const left = (memoryLimitBytes ?? Number.POSITIVE_INFINITY) - newestValue;
  let soonest = Number.POSITIVE_INFINITY;
  for (const part of PARTS) {
    let from = Math.floor(length - part * (length - born));
    while (from < length && !(at(count, from) > 0)) from += 1;
    if (from >= length) continue;
    const grown = newestValue - at(p30, from);
    const tookMs = nowMs - (startMs + from * stepMs);
    if (grown > 0 && tookMs > 0) soonest = Math.min(soonest, (left * tookMs) / grown);
  }
  return Math.max(0, soonest);
};
