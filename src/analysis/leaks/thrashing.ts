// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a pod that works worse on its plateau does so because its heap is full. One sign may be a coincidence:
 * a job uses CPU, and a backend makes requests slow. So a proof needs two, and one alone is at most a suspicion.
 */

import { type Strain, strainOf, type Work } from './work.ts';

export interface PlateauWork {
  readonly before: Work;
  readonly now: Work;
  /** The other Ready pods of the workload that hold clearly less memory. */
  readonly emptier: readonly Work[];
  readonly isOnlyPod: boolean;
  /** When the pod began to work worse: as its memory leveled off, while a leak would fill the rest of the heap, or later. */
  readonly onset: 'AtPlateau' | 'Soon' | 'Late';
}

export type Thrashing = 'Proven' | 'Suspected';

export const isStrained = ({ isMuchBusier, isSlower }: Strain): boolean => isMuchBusier || isSlower;

const bySlowRequests = (
  { before, emptier, isOnlyPod, onset }: PlateauWork,
  { isBusier }: Strain,
): Thrashing | null => {
  if (isBusier) return onset === 'Late' ? 'Suspected' : 'Proven';
  const hasFastPeer = emptier.some(
    ({ latencyMs }) => latencyMs !== undefined && !strainOf(before, { latencyMs }).isSlower,
  );
  if (hasFastPeer) return onset === 'Late' ? null : 'Proven';
  return isOnlyPod && onset === 'AtPlateau' ? 'Suspected' : null;
};

export const thrashingOf = (work: PlateauWork): Thrashing | null => {
  const { before, now, emptier, onset } = work;
  const strain = strainOf(before, now);
  if (!isStrained(strain)) return null;
  // What pods with free memory have too does not come from a full heap. A new pod is busy in any case.
  if (strain.isSlower)
    return emptier.some(({ latencyMs }) => strainOf(before, { latencyMs }).isSlower) &&
      !strain.isMuchBusier
      ? null
      : bySlowRequests(work, strain);
  // A program that loads its data and then computes looks the same.
  return onset === 'Late' ? null : 'Suspected';
};
