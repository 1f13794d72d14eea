// SPDX-License-Identifier: Apache-2.0
/**
 * Reads from the newest samples whether a container nears its limit, and whether it has passed an earlier one. Room
 * disrupts nothing, so two samples are enough for it, and nothing here asks why the memory grows.
 */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { MemorySource } from '../windows/memory-source.ts';
import { type Pace, samplesSince } from './pace.ts';

/** Above this fraction of the limit, any rise is enough. */
export const NEAR_SHARE = 0.8;
/** Below this fraction, no rise is. */
export const LEAST_SHARE = 0.4;
/** In between, the kill must be this near: one sample to see it, one that may be late, and the time of a resize. */
const NEAR_KILL = { samples: 2, ms: 30_000 } as const;
/** A resize that needs approval is requested this much earlier. */
const APPROVAL_MS = 300_000;
/** Two samples show no interval yet. */
const USUAL_INTERVAL_MS = 30_000;
/** Memory rises if it is this fraction of the limit above everything that is older than one of the spans. */
const RISE = { share: 0.01, spansMs: [20_000, 120_000, 600_000] } as const;
/** A program loads at its start, faster than it grows later. */
const LOADING_MS = 20_000;
/** The growth after the proof is measured over this time. */
const GROWTH_MS = 300_000;
/** A slope counts from this many standard errors on. */
const SIGNIFICANT = 2;

/** The memory of one run of a container, with fresh samples. */
export interface RunMemory extends MemorySource {
  readonly startedAtMs: UnixMs;
  readonly limitBytes: number;
  readonly nowMs: UnixMs;
}

/**
 * How much of the template's limit a container is known to need. Page cache fills any room that is given, so with room
 * only resident memory shows that.
 */
export const shareOfLimit = (memory: MemorySource, facts: ContainerFacts, limitBytes: number) =>
  ((facts.originalLimitBytes ? memory.resident : memory.gauge)?.newestValue ?? 0) / limitBytes;

/** Continues the growth of `bytesPerMs` from the newest sample to the limit. */
export const paceAt = (memory: RunMemory, bytesPerMs: number): Pace => {
  const { gauge, limitBytes, startedAtMs, nowMs } = memory;
  // The kernel reclaims page cache before it kills.
  const { newestValue, newestSampleMs } = memory.resident ?? gauge;
  return {
    bytesPerMs,
    fromMs: Math.max(startedAtMs, samplesSince(gauge.buckets, startedAtMs).x[0] ?? nowMs),
    floorBytes: gauge.newestValue,
    points: gauge.samples,
    leftMs: Math.max(0, (limitBytes - newestValue) / bytesPerMs - (nowMs - newestSampleMs)),
  };
};

/** Returns the rate at which memory rises to a new high, in bytes per ms; `null` if it does not. */
const riseOf = ({ buckets, newestValue }: GaugeView, memory: RunMemory): number | null => {
  const { x, y } = samplesSince(buckets, memory.startedAtMs + LOADING_MS);
  const lastMs = x.at(-1) ?? 0;
  for (const spanMs of RISE.spansMs) {
    const from = x.findLastIndex((timeMs) => timeMs <= lastMs - spanMs);
    if (from < 0) break;
    if (newestValue > Math.max(...y.subarray(0, from + 1)) + RISE.share * memory.limitBytes)
      return (newestValue - at(y, from)) / (lastMs - at(x, from));
  }
  return null;
};

/**
 * Returns the rate of a rise for which the container needs room; `null` if it needs none. Page cache fills any limit,
 * so it must be resident memory that rises, or memory that may be.
 */
export const riseToLimit = (memory: RunMemory, asks: boolean): number | null => {
  const { gauge, resident, omits, limitBytes } = memory;
  const rateOf = (own: GaugeView) =>
    own.newestValue < LEAST_SHARE * limitBytes ? null : riseOf(own, memory);
  const bytesPerMs = rateOf(resident ?? gauge) ?? (omits === 'Unknown' ? rateOf(gauge) : null);
  if (bytesPerMs === null) return null;
  if (gauge.newestValue > NEAR_SHARE * limitBytes) return bytesPerMs;
  const nearMs = NEAR_KILL.samples * (gauge.sampleIntervalMs || USUAL_INTERVAL_MS) + NEAR_KILL.ms;
  return paceAt(memory, bytesPerMs).leftMs < nearMs + (asks ? APPROVAL_MS : 0) ? bytesPerMs : null;
};

/** Returns the rate of the last minutes in bytes per ms, or 0 if it may be noise, and the lowest sample of the run. */
export const recentGrowth = (memory: RunMemory) => {
  const { buckets, newestValue } = memory.resident ?? memory.gauge;
  const { x, y } = samplesSince(buckets, memory.startedAtMs);
  const lowestBytes = Math.min(newestValue, ...y);
  const from = x.findIndex((timeMs) => timeMs >= memory.nowMs - GROWTH_MS);
  if (from < 0 || x.length - from < 3) return { bytesPerMs: 0, lowestBytes };
  const { slope, slopeError } = fitLine(x, y, from);
  return { bytesPerMs: slope > SIGNIFICANT * slopeError ? slope : 0, lowestBytes };
};
