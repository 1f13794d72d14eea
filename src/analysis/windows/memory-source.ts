// SPDX-License-Identifier: Apache-2.0
/**
 * Chooses the gauges of a container's memory. The kernel kills for *resident* memory: anonymous pages, and shared ones
 * such as a ZGC heap or files in a memory volume. The working set adds page cache to that, which the kernel reclaims
 * first. RSS has only the anonymous pages.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type GaugeQuantity, RESOURCE_METRICS } from '../../base/domain/telemetry/telemetry.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { ContainerView } from '../core/view.ts';

/** In order of preference, starting with what the kernel counts against the limit. */
export const MEMORY_PREFERENCE: readonly GaugeQuantity[] = [
  'container.memory.working_set',
  'container.memory.unreclaimable',
  'container.memory.rss',
  'process.memory.usage',
  RESOURCE_METRICS,
];

export interface MemorySource {
  readonly quantity: GaugeQuantity;
  /** The gauge whose trend is evaluated. */
  readonly gauge: GaugeView;
  /** The best measure of resident memory; `null`: none rules out page cache. */
  readonly resident: GaugeView | null;
  /** Set if `resident` leaves out shared memory: a database's buffers, or an amount that no source shows. */
  readonly omits?: 'Buffers' | 'Unknown';
}

const FRESH_MS = 60_000;
/** A smaller fraction of the limit is noise, or the program's own files. */
const NOTABLE_SHARE = 0.05;

/** Whether the newest sample is within max(60 s, 3 sampling intervals) of now, in either direction. */
export const isFresh = (gauge: GaugeView, nowMs: UnixMs): boolean => {
  const interval = Number.isFinite(gauge.sampleIntervalMs) ? gauge.sampleIntervalMs : 0;
  const age = nowMs - gauge.newestSampleMs;
  return Math.abs(age) <= Math.max(FRESH_MS, 3 * interval);
};

const grownBytes = ({ buckets, newestValue }: GaugeView): number =>
  newestValue - (buckets.p30.find(Number.isFinite) ?? newestValue);

/** Estimates resident memory from RSS, by what the manifest says about shared memory. */
const byRss = ({ facts }: ContainerView, workingSet: GaugeView, rss: GaugeView) => {
  if (facts.sharedMemory !== 'Data')
    return { resident: rss, omits: facts.sharedMemory ?? 'Unknown' } as const;
  const notableBytes = NOTABLE_SHARE * (facts.originalLimitBytes ?? facts.memoryLimitBytes ?? 0);
  if (workingSet.newestValue - rss.newestValue < notableBytes) return { resident: rss };
  // The rest is taken for shared memory, but its growth may still be page cache.
  const growsInRss = grownBytes(rss) > Math.max(notableBytes, grownBytes(workingSet) / 2);
  return { resident: growsInRss ? workingSet : null };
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
  const [chosen = known[0], second] = known.filter(({ gauge }) => isFresh(gauge, nowMs));
  if (chosen === undefined) return null;
  // A user whose samples are dropped must see why, so the fallback must not hide it.
  if (chosen.quantity === RESOURCE_METRICS && container.unused !== undefined) return null;
  const isResident = (quantity?: GaugeQuantity): boolean =>
    quantity === 'container.memory.unreclaimable' || quantity === 'container.memory.rss';
  if (isResident(chosen.quantity)) return { ...chosen, resident: chosen.gauge };
  if (!second || !isResident(second.quantity)) return { ...chosen, resident: null };
  return second.quantity === 'container.memory.rss'
    ? { ...chosen, ...byRss(container, chosen.gauge, second.gauge) }
    : { ...chosen, resident: second.gauge };
};
