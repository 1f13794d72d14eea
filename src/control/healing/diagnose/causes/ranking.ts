// SPDX-License-Identifier: Apache-2.0
/**
 * Turns a ranked fault into the actionable cause, the `Cause` that remedies and guards rely on. Guards call this again
 * through pass.ts, with a fresh ranking, just before an action runs.
 */

import type { Plan } from '../../../../base/domain/actions/healing.ts';
import type { Cause } from '../../../../base/domain/diagnosis/cause.ts';
import {
  type Disturbance,
  disturbanceOf,
  isRootOf,
  isSure,
  visibleIn,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { isShared } from '../../../../base/domain/diagnosis/fault.ts';
import { beganAtMs, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { unloggedErrorsIn } from '../changes/fault.ts';
import type { Fault, Surroundings } from '../model.ts';
import { declaredBackendsOf } from './surroundings.ts';

/** Returns what a namespace's remedies and guards may know of a fault. */
export const causeIn = (namespace: string, unredacted: Disturbance): Cause => {
  const fault = visibleIn(namespace, unredacted);
  const [{ party, kind, podUid, release, flag }] = fault.suspects;
  return {
    party,
    kind,
    podUid,
    release,
    isConfirmed: isSure(fault),
    onsetMs: fault.onsetMs,
    followsFlag: flag !== undefined,
    ...(unredacted.suspects[0].signs.some(({ isLogged }) => isLogged) && { hasLoggedSign: true }),
    errors: {
      // `own` leaves out the errors of the callers. For a suspected release, it has the errors of that release.
      own: release ? (release.errors ?? []) : unloggedErrorsIn({ ...fault, victims: [] }),
      withCallers: unloggedErrorsIn(fault),
    },
    victimUids: fault.victims.map((each) => each.party.workload?.uid ?? ''),
  };
};

/** Returns the evidence that a workload still causes a fault, the strongest first, or `undefined` if it causes none. */
export const lastingEvidence = (
  { disturbances }: FaultRanking,
  namespace: string,
  uid: string,
): readonly string[] | undefined => {
  const fault = disturbances.find(
    (each) => each.doubt === null && !each.passedOn && isRootOf(each, uid),
  );
  return fault && visibleIn(namespace, fault).suspects[0].signs.map(({ text }) => text);
};

export interface FaultRanking {
  readonly disturbances: readonly Disturbance[];
}

/** Finds the cause of the problem that a plan is for. */
export const causeFor = (
  { disturbances }: FaultRanking,
  { target: { workload }, diagnosis }: Plan,
): Cause | null => {
  const fault = disturbanceOf(disturbances, workload.uid, beganAtMs(diagnosis.evidence));
  return fault && causeIn(workload.namespace, fault);
};

/**
 * Finds a node, a zone or a backend that the last pass has blamed for the symptoms of a plan. Objects show these causes,
 * so a fresh ranking does not have them.
 */
export const causeOutsideWorkload = (
  { target: { workload }, trial, rule }: Plan,
  rankedCause: Cause | null,
  lastFaults: readonly Fault[],
  around: Surroundings,
): Cause | undefined => {
  // A trial may restart a workload for the symptoms of its caller. The fault is then found under that caller.
  const uid = trial?.callerUid ?? workload.uid;
  const liesOutside = (fault: Disturbance): boolean => {
    const [{ kind, isFact }] = fault.suspects;
    // A node or a zone counts only against a trial or a plan from a rule.
    if (isShared(kind)) return Boolean(trial ?? rule);
    // A backend counts only if Kubernetes shows its outage, and the fresh ranking does not suspect a release instead.
    if (!isFact || !isSure(fault) || rankedCause?.release) return false;
    return declaredBackendsOf(around, uid).some(({ server }) => isRootOf(fault, server.uid));
  };
  const outside = lastFaults
    .filter(({ symptoms }) => symptoms.some((each) => subjectKey(each) === uid))
    .flatMap(({ disturbance }) => disturbance ?? [])
    .find(liesOutside);
  return outside && causeIn(workload.namespace, outside);
};
