// SPDX-License-Identifier: Apache-2.0
/**
 * What former lives teach. A leak that fills its limit in minutes leaves too few figures for a verdict of its own;
 * but the next life of the same program that grows as fast as one that ended out of memory needs no long proof.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import { humanDuration } from '../../base/domain/duration.ts';
import type { ContainerFacts } from '../../base/domain/entity.ts';
import type { Evidence } from '../../base/domain/evidence.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import { evidenceOfPace, figuresSince, type Pace } from './pace.ts';

/** Fewest figures that show that a life goes like a former one. */
const LEAST_POINTS = 4;
/** Growth between these parts of the former one is the same. */
const SLOWEST = 0.5;
const FASTEST = 2.5;
const STRAIGHT = 0.9;

/** How a life grew that was killed for memory. */
export interface Lesson {
  readonly bytesPerMs: number;
  readonly podUid: string;
  readonly killedMs: UnixMs;
}

/** How a life has grown so far, by its first and its newest figure. */
export class Growth {
  #first: Pick<GaugeView, 'newestSampleMs' | 'newestValue'> | null = null;
  #newest = { newestSampleMs: 0, newestValue: 0 };

  add({ newestSampleMs, newestValue }: GaugeView): void {
    this.#newest = { newestSampleMs, newestValue };
    this.#first ??= this.#newest;
  }

  /** NaN with fewer than two figures. */
  get bytesPerMs(): number {
    const [first, newest] = [this.#first, this.#newest];
    if (first === null || newest.newestSampleMs === first.newestSampleMs) return Number.NaN;
    return (
      (newest.newestValue - first.newestValue) / (newest.newestSampleMs - first.newestSampleMs)
    );
  }
}

/** The newest lesson about each container of a workload, as long as its pods are made the same way. */
export class FormerLives {
  readonly #lessons = new Map<string, Lesson & { readonly templateHash: string }>();

  /**
   * Remembers a life that the kernel has ended. One that this operator has ended teaches nothing: a mistake must
   * not prove itself.
   */
  learn({ ref, templateHash }: ContainerFacts, bytesPerMs: number, killedMs: UnixMs): void {
    if (!(bytesPerMs > 0)) return;
    this.#lessons.set(ref.container, { bytesPerMs, killedMs, podUid: ref.pod.uid, templateHash });
  }

  /** Returns what is known of containers like this one; `null`: nothing. */
  of({ ref, templateHash }: ContainerFacts): Lesson | null {
    const lesson = this.#lessons.get(ref.container);
    return lesson?.templateHash === templateHash ? lesson : null;
  }
}

/** Compares a life, from its start, with what a former one taught; `null`: it goes another way. */
export const likeness = (
  { buckets, newestValue }: GaugeView,
  { startedAtMs, memoryLimitBytes }: ContainerFacts,
  lesson: Lesson,
): Pace | null => {
  if (startedAtMs === null || memoryLimitBytes === null) return null;
  const { x, y } = figuresSince(buckets, startedAtMs);
  if (x.length < LEAST_POINTS) return null;
  const { slope, r2 } = fitLine(x, y);
  const ratio = slope / lesson.bytesPerMs;
  if (!(ratio >= SLOWEST && ratio <= FASTEST && r2 >= STRAIGHT)) return null;
  // A warm-up is fast too, but slows down.
  const [half, last] = [x.length >> 1, x.length - 1];
  if (at(y, last) - at(y, half) < SLOWEST * slope * (at(x, last) - at(x, half))) return null;
  return {
    bytesPerMs: slope,
    fromMs: at(x, 0),
    floorBytes: newestValue,
    points: x.length,
    leftMs: Math.max(0, memoryLimitBytes - newestValue) / slope,
  };
};

/** Turns a likeness into evidence, by what is known of the container already. */
export const evidenceOf = (
  known: Evidence,
  found: Pace,
  about: { readonly lesson: Lesson; readonly horizonMs: number; readonly nowMs: UnixMs },
): Evidence => {
  const { lesson, horizonMs, nowMs } = about;
  const wasThisOne = lesson.podUid === known.subject.pod.uid;
  // The kill of its own former life is evidence too.
  const fromMs = wasThisOne ? Math.min(found.fromMs, lesson.killedMs) : found.fromMs;
  const summary =
    'the memory baseline rises as in a previous run that was OOM-killed; out of memory in ' +
    `about ${humanDuration(found.leftMs)}`;
  const evidence = evidenceOfPace(known, found, { summary, horizonMs, nowMs });
  return { ...evidence, window: { fromMs, toMs: nowMs } };
};
