// SPDX-License-Identifier: Apache-2.0
/** Reads the ranking of the analysis, which knows neither the present objects nor any link but traces. Pure. */

import type { Cause } from '../../../../base/domain/cause.ts';
import {
  type Disturbance,
  disturbanceOf,
  isRootOf,
  isSure,
  type Suspect,
  type Victim,
  visibleIn,
} from '../../../../base/domain/disturbance.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence.ts';
import type { Party } from '../../../../base/domain/fault.ts';
import type { Plan } from '../../../../base/domain/healing.ts';
import { unloggedErrorsIn } from '../changes/fault.ts';
import { isOfFailures } from '../faults/cases.ts';
import { areLinked, type Surroundings } from './surroundings.ts';

const uidOf = ({ party }: { readonly party: Party }): string => party.workload?.uid ?? '';

/** Drops the rivals that only the time connects with the first suspect. Those without a symptom give up their share. */
const withLinkedRivals = (
  found: Disturbance,
  firing: readonly Evidence[],
  around: Surroundings,
): Disturbance => {
  const [first, ...others] = found.suspects;
  const dropped = others.filter(
    (each) => each.isUnlinked && !areLinked(around, uidOf(first), uidOf(each)),
  );
  if (dropped.length === 0) return found;
  const freed = dropped
    .filter((each) => !firing.some((one) => subjectKey(one) === uidOf(each)))
    .reduce((sum, { probability }) => sum + probability, 0);
  // The lack of rivals confirms nothing.
  const probability = Math.max(
    first.probability,
    Math.min(UNCONFIRMED, first.probability / (1 - freed) || 0),
  );
  return {
    ...found,
    suspects: [{ ...first, probability }, ...others.filter((each) => !dropped.includes(each))],
  };
};

const UNCONFIRMED = 0.6;

/**
 * Without traces, the analysis lists whatever began to suffer together under the largest rise. That needs a link, and
 * a rise in a workload without a symptom explains no failed request.
 */
export const separated = (
  found: Disturbance,
  firing: readonly Evidence[],
  around: Surroundings,
): readonly Disturbance[] => {
  const [root] = found.suspects;
  const symptomsOf = (uid: string) => firing.filter((each) => subjectKey(each) === uid);
  const isApart = (each: Victim): boolean =>
    !areLinked(around, uidOf(root), uidOf(each)) ||
    (symptomsOf(uidOf(root)).length === 0 && symptomsOf(uidOf(each)).some(isOfFailures));
  const apart = found.victims.filter((each) => each.isUnlinked && isApart(each));
  const own = apart.flatMap((victim): Disturbance | [] => {
    const [suspect, symptoms] = [
      found.suspects.find((each) => uidOf(each) === uidOf(victim)),
      symptomsOf(uidOf(victim)),
    ];
    if (suspect === undefined || symptoms.length === 0) return [];
    const rivals = found.suspects
      .filter((each) => each !== suspect)
      .map((each): Suspect => ({ ...each, isUnlinked: true }));
    return {
      onsetMs: Math.min(...symptoms.map(beganAtMs)),
      suspects: [suspect, ...rivals],
      doubt: 'no conclusive evidence shows that the fault originates here',
      victims: [],
    };
  });
  return [{ ...found, victims: found.victims.filter((each) => !apart.includes(each)) }, ...own].map(
    (each) => withLinkedRivals(each, firing, around),
  );
};

/** Returns what a namespace's remedies and guards may know of a fault. */
export const causeIn = (namespace: string, whole: Disturbance): Cause => {
  const found = visibleIn(namespace, whole);
  const [{ party, kind, podUid, release, flag }] = found.suspects;
  return {
    party,
    kind,
    podUid,
    release,
    isConfirmed: isSure(found),
    onsetMs: found.onsetMs,
    followsFlag: flag !== undefined,
    errors: {
      own: release ? (release.errors ?? []) : unloggedErrorsIn({ ...found, victims: [] }),
      withCallers: unloggedErrorsIn(found),
    },
    victimUids: found.victims.map(uidOf),
  };
};

/** Returns the evidence that a workload still causes a fault, the strongest first; `undefined`: it causes none. */
export const lastingEvidence = (
  { disturbances }: Ranking,
  namespace: string,
  uid: string,
): readonly string[] | undefined => {
  const found = disturbances.find(
    (each) => each.doubt === null && !each.passedOn && isRootOf(each, uid),
  );
  return found && visibleIn(namespace, found).suspects[0].signs.map(({ text }) => text);
};

export interface Ranking {
  readonly disturbances: readonly Disturbance[];
}

/** Finds the cause of the problem that a plan is for. */
export const causeFor = (
  { disturbances }: Ranking,
  { target: { workload }, diagnosis }: Plan,
): Cause | null => {
  const found = disturbanceOf(disturbances, workload.uid, beganAtMs(diagnosis.evidence));
  return found && causeIn(workload.namespace, found);
};
