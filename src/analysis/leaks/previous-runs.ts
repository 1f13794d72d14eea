// SPDX-License-Identifier: Apache-2.0
/**
 * Uses previous container runs as evidence. A leak that fills the limit in minutes leaves too few samples for a
 * verdict, but a run that grows as fast as an OOM-killed one of the same program needs little proof.
 */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import { evidenceOfPace, type Pace, type RecentMemory } from './pace.ts';

/** Minimum number of samples for a comparison with a previous run. */
const MIN_POINTS = 4;
/** Rates between these multiples of the previous run's count as the same. */
const SLOWEST = 0.5;
const FASTEST = 2.5;
const STRAIGHT = 0.9;

export interface KilledRun {
  readonly bytesPerMs: number;
  readonly podUid: string;
  readonly killedMs: UnixMs;
}

/** A run's mean growth rate, from the end of its start-up to its newest sample. */
export class RunGrowth {
  #first: Pick<GaugeView, 'newestSampleMs' | 'newestValue'> | null = null;
  #newest = { newestSampleMs: 0, newestValue: 0 };

  add({ newestSampleMs, newestValue }: GaugeView, isStarting = false): void {
    this.#newest = { newestSampleMs, newestValue };
    if (isStarting || this.#first === null) this.#first = this.#newest;
  }

  /** NaN with fewer than two samples. */
  get bytesPerMs(): number {
    const [first, newest] = [this.#first, this.#newest];
    if (first === null || newest.newestSampleMs === first.newestSampleMs) return Number.NaN;
    return (
      (newest.newestValue - first.newestValue) / (newest.newestSampleMs - first.newestSampleMs)
    );
  }
}

/** The latest OOM-killed run of each container of a workload. It applies only to the same pod template. */
export class PreviousRuns {
  readonly #killedRuns = new Map<string, KilledRun & { readonly templateHash: string }>();

  /** Call only for OOM kills. Runs that this operator ended must not count, or a mistake would confirm itself. */
  learn({ ref, templateHash }: ContainerFacts, bytesPerMs: number, killedMs: UnixMs): void {
    if (!(bytesPerMs > 0)) return;
    this.#killedRuns.set(ref.container, {
      bytesPerMs,
      killedMs,
      podUid: ref.pod.uid,
      templateHash,
    });
  }

  of({ ref, templateHash }: ContainerFacts): KilledRun | null {
    const killedRun = this.#killedRuns.get(ref.container);
    return killedRun?.templateHash === templateHash ? killedRun : null;
  }
}

/** Compares a run, from its start, with an OOM-killed one; `null` if it grows differently. */
export const matchingPace = (memory: RecentMemory, killedRun: KilledRun): Pace | null => {
  const { x, y, gauge, limitBytes } = memory;
  if (x.length < MIN_POINTS) return null;
  const { slope, r2 } = fitLine(x, y);
  const ratio = slope / killedRun.bytesPerMs;
  if (!(ratio >= SLOWEST && ratio <= FASTEST && r2 >= STRAIGHT)) return null;
  // A warm-up is fast too, but slows down.
  const [half, last] = [x.length >> 1, x.length - 1];
  if (at(y, last) - at(y, half) < SLOWEST * slope * (at(x, last) - at(x, half))) return null;
  const floorBytes = gauge.newestValue;
  const leftMs = Math.max(0, limitBytes - floorBytes) / slope;
  return { bytesPerMs: slope, fromMs: at(x, 0), floorBytes, points: x.length, leftMs };
};

export const evidenceOfRepeat = (
  known: Evidence,
  found: Pace,
  about: { readonly killedRun: KilledRun; readonly horizonMs: number; readonly nowMs: UnixMs },
): Evidence => {
  const { killedRun, horizonMs, nowMs } = about;
  const wasThisOne = killedRun.podUid === known.subject.pod.uid;
  // The container's own previous OOM kill is part of the evidence.
  const fromMs = wasThisOne ? Math.min(found.fromMs, killedRun.killedMs) : found.fromMs;
  const summary =
    'the memory baseline rises as in a previous run that was OOM-killed; out of memory in ' +
    `about ${humanDuration(found.leftMs)}`;
  const evidence = evidenceOfPace(known, found, { summary, horizonMs, nowMs });
  return { ...evidence, window: { fromMs, toMs: nowMs } };
};
