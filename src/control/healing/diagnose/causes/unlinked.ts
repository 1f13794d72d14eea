// SPDX-License-Identifier: Apache-2.0
/**
 * A step of pass.ts. Without traces, the analysis lists all workloads that began to fail together under the one with the
 * largest rise. This step splits off those that nothing but the time links to that suspect.
 */

import type {
  Disturbance,
  Suspect,
  Victim,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { detectsFailures } from '../faults/cases.ts';
import type { RankedFault, Surroundings } from '../model.ts';
import { failsByItself } from './own-errors.ts';
import { areLinked } from './surroundings.ts';

/** A lack of other suspects confirms nothing, so it raises a probability to this at most. */
const MAX_UNCONFIRMED = 0.6;

const uidOf = ({ party }: Suspect | Victim): string => party.workload?.uid ?? '';

const symptomsOf = (firing: readonly Evidence[], member: Suspect | Victim): readonly Evidence[] =>
  firing.filter((each) => subjectKey(each) === uidOf(member));

/**
 * Drops the other suspects that only the time links to the first. A dropped suspect without a symptom gives up its
 * share of the probability, which raises that of the first. One with a symptom still fails, and keeps its share.
 */
const dropUnlinkedSuspects = (
  fault: RankedFault,
  firing: readonly Evidence[],
  around: Surroundings,
): RankedFault => {
  const [first, ...others] = fault.suspects;
  const dropped = others.filter(
    (each) => each.isUnlinked && !areLinked(around, uidOf(first), uidOf(each)),
  );
  if (dropped.length === 0) return fault;
  const freedShare = dropped
    .filter((each) => symptomsOf(firing, each).length === 0)
    .reduce((sum, { probability }) => sum + probability, 0);
  // `|| 0` replaces the NaN of 0 / 0.
  const rescaled = first.probability / (1 - freedShare) || 0;
  const probability = Math.max(first.probability, Math.min(MAX_UNCONFIRMED, rescaled));
  const kept = others.filter((each) => !dropped.includes(each));
  return { ...fault, suspects: [{ ...first, probability }, ...kept] };
};

/** Makes a victim the first suspect of a fault of its own, if it is a suspect and has a symptom. */
const ownFaultOf = (
  victim: Victim,
  { suspects }: Disturbance,
  firing: readonly Evidence[],
): Disturbance | undefined => {
  const suspect = suspects.find((each) => uidOf(each) === uidOf(victim));
  const symptoms = symptomsOf(firing, victim);
  if (suspect === undefined || symptoms.length === 0) return undefined;
  const others = suspects
    .filter((each) => each !== suspect)
    .map((each): Suspect => ({ ...each, isUnlinked: true }));
  return {
    onsetMs: Math.min(...symptoms.map(beganAtMs)),
    suspects: [suspect, ...others],
    doubt: 'no conclusive evidence shows that the fault originates here',
    victims: [],
  };
};

/** Returns the fault without its unlinked victims, followed by a fault of its own for each of those that has one. */
export const separateUnlinked = (
  fault: RankedFault,
  firing: readonly Evidence[],
  around: Surroundings,
): readonly RankedFault[] => {
  const [root] = fault.suspects;
  const isSeparate = (victim: Victim): boolean => {
    if (!victim.isUnlinked) return false;
    if (!areLinked(around, uidOf(root), uidOf(victim))) return true;
    const rootSinceMs = Math.min(...symptomsOf(firing, root).map(beganAtMs));
    if (failsByItself(around, uidOf(victim), uidOf(root), rootSinceMs)) return true;
    // The two are linked. But if the first suspect has no symptom, all that it shows is a rise too small to fire a
    // trigger, which does not explain why the victim's requests fail.
    return (
      symptomsOf(firing, root).length === 0 && symptomsOf(firing, victim).some(detectsFailures)
    );
  };
  const separate = fault.victims.filter(isSeparate);
  const remaining = { ...fault, victims: fault.victims.filter((each) => !separate.includes(each)) };
  const splitOff = separate.flatMap((victim) => ownFaultOf(victim, fault, firing) ?? []);
  return [remaining, ...splitOff].map((each) => dropUnlinkedSuspects(each, firing, around));
};
