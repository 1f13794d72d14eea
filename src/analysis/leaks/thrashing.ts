// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a pod that degrades on its plateau does so because its heap is full. One clue may be a coincidence:
 * a job uses CPU, a backend slows or fails requests, and any program may exit. So a proof needs two.
 */

import { strainOf, type Work } from './work.ts';

export interface PlateauWork {
  readonly before: Work;
  readonly now: Work;
  /** The requests of the Ready pods of the same template that hold clearly less memory. */
  readonly emptier: readonly Work[];
  /** When the pod began to degrade: as its memory leveled off, while a leak would fill the rest of the heap, or later. */
  readonly onset: 'AtPlateau' | 'Soon' | 'Late';
  /** One clue for an exit, and one for each sign that a full heap was its cause. */
  readonly exitClues?: number;
}

/** `Possible` only refutes a cache, and `Suspected` is enough to ask for a restart. */
export type Thrashing = 'Proven' | 'Suspected' | 'Possible';

/** A replica counts as free of errors once it would have had this many in a minute. */
const EXPECTED_ERRORS = 8;
/** A heap is not full while less than this fraction of it survives a collection. */
const FULL_SHARE = 0.8;

/** How the pod's requests suffer, unless those of an emptier replica do too, and whether one is known to be well. */
const requestsOf = ({ before, now, emptier }: PlateauWork) => {
  const { isSlower, isFailing } = strainOf(before, now);
  const isShared = emptier
    .map(({ latencyMs, errorShare }) => strainOf(before, { latencyMs, errorShare }))
    .some((other) => other.isSlower || other.isFailing);
  if (isShared) return { isSlower: false, isFailing: false, hasContrast: false };
  const isWell = ({ latencyMs, errorShare, requestsPerSecond = 0 }: Work): boolean =>
    isFailing
      ? errorShare !== undefined &&
        60 * requestsPerSecond * (now.errorShare ?? 0) >= EXPECTED_ERRORS
      : isSlower && latencyMs !== undefined;
  return { isSlower, isFailing, hasContrast: emptier.some(isWell) };
};

export const thrashingOf = (work: PlateauWork): Thrashing | null => {
  const { before, now, onset, exitClues = 0 } = work;
  const { isBusier, isMuchBusier, isWaiting } = strainOf(before, now);
  const { isSlower, isFailing, hasContrast } = requestsOf(work);
  const collects = isSlower && isBusier;
  if (onset === 'Late') return collects ? 'Suspected' : null;
  // A backend that is down also causes retries and exits, so errors count only against a replica without them.
  const clues = [isSlower || hasContrast, hasContrast, collects || isMuchBusier].filter(Boolean);
  if (clues.length + exitClues >= 2) return 'Proven';
  if (isMuchBusier) return 'Suspected';
  if (!isSlower && !isFailing) return null;
  const isExplained = isWaiting || (now.heapShare ?? 1) < FULL_SHARE;
  return onset === 'AtPlateau' && !isExplained ? 'Suspected' : 'Possible';
};
