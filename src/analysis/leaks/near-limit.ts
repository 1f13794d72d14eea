// SPDX-License-Identifier: Apache-2.0
/**
 * Reads from the newest samples whether a container nears its limit, and how fast it grows. Room
 * disrupts nothing, so two samples are enough for it, and nothing here asks why the memory grows.
 */

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { ContainerView } from '../core/view.ts';
import { chooseMemorySource, isFresh, type MemorySource } from '../windows/memory-source.ts';
import type { FactsOfPlateau } from './full-heaps.ts';
import { isContested } from './level.ts';
import { evidenceOfPace, type Pace, samplesSince } from './pace.ts';
import { COUNTDOWN_STEP_MS, neededMs } from './urgency.ts';

/** Above this fraction of the limit, any rise is enough. */
export const NEAR_SHARE = 0.8;
/** Below this fraction, no rise is. */
export const LEAST_SHARE = 0.4;
/** In between, the kill must be this near: one sample to see it, one that may be late, and the time of a resize. */
const NEAR_KILL = { samples: 2, ms: 30_000 } as const;
/** What needs approval is requested this much earlier. */
export const APPROVAL_MS = 300_000;
/** Two samples show no interval yet. */
const USUAL_INTERVAL_MS = 30_000;
/** Memory rises if it is this fraction of the limit above everything that is older than one of the spans. */
const RISE = { share: 0.01, spansMs: [20_000, 120_000, 600_000] } as const;
/** A program loads at its start, faster than it grows later. */
const LOADING_MS = 20_000;
/** The growth in a container's room is measured over this time. */
const GROWTH_MS = 300_000;
/** A slope counts from this many standard errors on. */
const SIGNIFICANT = 2;

/** The memory of one run of a container, with fresh samples. */
interface RunMemory extends MemorySource {
  readonly startedAtMs: UnixMs;
  readonly limitBytes: number;
  readonly nowMs: UnixMs;
}

/** A container with usable samples. */
export interface Step {
  readonly facts: FactsOfPlateau;
  readonly memory: RunMemory;
  /** The newest result of the trend analysis. */
  readonly known: Evidence;
  readonly replacementMs: number;
}

/** `null` while the container starts or leaves, or its samples are stale, contested or those of the previous run. */
export const memoryOf = (container: ContainerView, nowMs: UnixMs): RunMemory | null => {
  const { startedAtMs, podLeaving, podTrouble, memoryLimitBytes: limitBytes } = container.facts;
  if (startedAtMs === null || !limitBytes || podLeaving || podTrouble?.state === 'Starting')
    return null;
  const source = chooseMemorySource(container, nowMs);
  const isUsable = [source?.gauge, source?.resident ?? source?.gauge].every(
    (gauge) =>
      gauge !== undefined &&
      isFresh(gauge, nowMs) &&
      gauge.newestSampleMs > startedAtMs &&
      !isContested(gauge, nowMs, COUNTDOWN_STEP_MS),
  );
  return source && isUsable ? { ...source, startedAtMs, limitBytes, nowMs } : null;
};

/** Continues the growth of `bytesPerMs` from the newest sample to the limit. */
const paceAt = (memory: RunMemory, bytesPerMs: number, heldBytes?: number): Pace => {
  const { gauge, limitBytes, startedAtMs, nowMs } = memory;
  // The kernel reclaims page cache before it kills.
  const { newestValue, newestSampleMs } = memory.resident ?? gauge;
  return {
    bytesPerMs,
    fromMs: Math.max(startedAtMs, samplesSince(gauge.buckets, startedAtMs).x[0] ?? nowMs),
    floorBytes: gauge.newestValue,
    points: gauge.samples,
    leftMs: Math.max(
      0,
      (limitBytes - (heldBytes ?? newestValue)) / bytesPerMs - (nowMs - newestSampleMs),
    ),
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

/** Builds firing evidence from the newest samples alone. */
export const ofGrowth = (
  { facts, memory, known, replacementMs }: Step,
  bytesPerMs: number,
  heldBytes?: number,
): Evidence => {
  const { quantity, gauge, limitBytes, nowMs } = memory;
  const sampleIntervalMs = gauge.sampleIntervalMs || 0;
  const horizonMs = neededMs(replacementMs, sampleIntervalMs);
  const base = {
    ...known,
    quantity,
    sampleIntervalMs,
    newestSampleMs: gauge.newestSampleMs,
    samples: gauge.samples,
    measures: {
      restartCount: facts.restartCount,
      limitBytes,
      replacementMs: horizonMs / 2,
      ...(!memory.resident && quantity === 'container.memory.working_set' && { lacksResident: 1 }),
      lowestFloorBytes: recentGrowth(memory).lowestBytes,
    },
  };
  return evidenceOfPace(base, paceAt(memory, bytesPerMs, heldBytes), {
    summary: '',
    horizonMs,
    nowMs,
  });
};
