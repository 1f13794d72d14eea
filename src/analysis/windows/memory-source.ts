// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type GaugeQuantity, RESOURCE_METRICS } from '../../base/domain/telemetry/telemetry.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { ContainerView } from '../core/view.ts';

/** In order of preference, starting with what the kernel counts against the limit. */
export const MEMORY_PREFERENCE: readonly GaugeQuantity[] = [
  'container.memory.working_set',
  'container.memory.rss',
  'process.memory.usage',
  RESOURCE_METRICS,
];

/** The gauge that is evaluated. */
export interface MemorySource {
  readonly quantity: GaugeQuantity;
  readonly gauge: GaugeView;
  /**
   * The resident set, if the working set is evaluated. The working set includes active page cache, which the kernel can
   * reclaim, so only growth of both is a leak. `null`: not reported.
   */
  readonly resident: GaugeView | null;
}

const FRESH_MS = 60_000;

/** Whether the newest sample is within max(60 s, 3 sampling intervals) of now, in either direction. */
export const isFresh = (gauge: GaugeView, nowMs: UnixMs): boolean => {
  const interval = Number.isFinite(gauge.sampleIntervalMs) ? gauge.sampleIntervalMs : 0;
  const age = nowMs - gauge.newestSampleMs;
  return Math.abs(age) <= Math.max(FRESH_MS, 3 * interval);
};

/** Chooses the preferred gauge that is fresh, else the preferred one; `null`: none has any sample. */
export const chooseMemorySource = (
  container: ContainerView,
  nowMs: UnixMs,
): MemorySource | null => {
  const known = MEMORY_PREFERENCE.flatMap((quantity) => {
    const gauge = container.gauge(quantity);
    return gauge === null ? [] : [{ quantity, gauge }];
  });
  const chosen = known.find((each) => isFresh(each.gauge, nowMs)) ?? known[0];
  if (chosen === undefined) return null;
  // A user whose samples are dropped must see why, so the fallback must not hide it.
  if (chosen.quantity === RESOURCE_METRICS && container.unused !== undefined) return null;
  const resident =
    chosen.quantity === 'container.memory.working_set'
      ? known.find((each) => each.quantity === 'container.memory.rss')?.gauge
      : undefined;
  return {
    ...chosen,
    resident: resident !== undefined && isFresh(resident, nowMs) ? resident : null,
  };
};
