// SPDX-License-Identifier: Apache-2.0
/**
 * Two steps of pass.ts. `groupSymptoms` puts each firing symptom into exactly one fault, by the ranking and by the
 * outages that Kubernetes reports. `doubtSlightDelay` then withdraws a delay that cannot explain failures.
 */

import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import {
  type Disturbance,
  disturbanceOf,
  isRootOf,
  isSure,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import { isConcurrencyDetector } from '../../../../base/domain/evidence/deadlock.ts';
import {
  AFTERMATH_MS,
  beganAtMs,
  type Evidence,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import type { Fault } from '../model.ts';
import { blockersOf, detectsFailures, isFinding } from './cases.ts';
import { isOutage, placeOf, withOutages } from './outages.ts';

/** A slight delay that had lasted without failures does not explain those that begin later. */
const isTooSlight = ({ onsetMs, suspects: [first] }: Disturbance, symptom: Evidence): boolean =>
  first.isSlightDelay === true &&
  !isCausedByChange(first.kind) &&
  detectsFailures(symptom) &&
  beganAtMs(symptom) > onsetMs + AFTERMATH_MS;

/** Returns the ranked fault that explains a symptom, or else a key that it shares with the symptoms of the same fault. */
const groupOf = (symptom: Evidence, ranked: readonly Disturbance[]): Disturbance | string => {
  const { detector, subject } = symptom;
  const isLeak = symptom.symptom === undefined;
  // Leaks and concurrency findings are not ranked. A leak is grouped by its container, and a finding by its blockers.
  if (isLeak) return [detector, subject.workload?.uid, subject.container].join('/');
  if (isConcurrencyDetector(detector))
    return [subject.pod.namespace, detector, ...blockersOf(symptom)].join('/');

  const uid = subjectKey(symptom);
  const sinceMs = beganAtMs(symptom);
  // A victim with a latent fault also has a fault of its own, such as a leak, that has done no harm yet. Its failures
  // belong to the fault of its callee, and not to that latent fault.
  const calleeFaults = ranked.filter(({ victims }) =>
    victims.some(({ party, hasLatentFault }) => hasLatentFault && party.workload?.uid === uid),
  );
  // A workload that was cut off from a callee fails for that reason, even if its errors began earlier.
  const laterCutOff = ranked.find(
    (each) =>
      detector === 'ErrorRate' &&
      each.onsetMs > sinceMs &&
      isSure(each) &&
      each.victims.some(({ party, isCutOff }) => isCutOff && party.workload?.uid === uid),
  );
  const severeEnough = ranked.filter((each) => !isTooSlight(each, symptom));
  // In order of precedence: a lost node or zone, the two special cases above, a fault that is severe enough for the
  // symptom, and any fault that involves the workload. A symptom that nothing explains is grouped with the others of
  // its workload.
  return (
    placeOf(symptom, ranked) ??
    disturbanceOf(calleeFaults, uid, sinceMs) ??
    laterCutOff ??
    disturbanceOf(severeEnough, uid, sinceMs) ??
    disturbanceOf(ranked, uid, sinceMs) ??
    uid
  );
};

/**
 * Probes take their time to kill a container or make it unready. So a fault that the ranking dates by its pods began
 * with the failing requests just before.
 */
const datedByRequests = (fault: Disturbance, symptoms: readonly Evidence[]): Disturbance => {
  const [{ isFact, release }] = fault.suspects;
  if (!isFact || release) return fault;
  const onsets = symptoms
    .filter((each) => each.detector === 'ErrorRate' && isRootOf(fault, subjectKey(each)))
    .map(beganAtMs)
    .filter((ms) => ms < fault.onsetMs && ms >= fault.onsetMs - AFTER_MS.counted);
  return onsets.length === 0 ? fault : { ...fault, onsetMs: Math.min(...onsets) };
};

/** Makes a fault of a group, with the symptoms that are nearest to the root cause first. */
const faultOf = (disturbance: Disturbance | null, symptoms: readonly Evidence[]): Fault => {
  // With a ranking, the root comes first, and then the victims in their order. Without one, blockers come first.
  const distance = (each: Evidence): number => {
    if (disturbance === null) return blockersOf(each).includes(subjectKey(each)) ? 0 : 1;
    if (isRootOf(disturbance, subjectKey(each))) return -1;
    return disturbance.victims.findIndex(({ party }) => party.workload?.uid === subjectKey(each));
  };
  // The sides of a call cycle begin together, so their onsets give no stable order. Without a ranking, the symptoms are
  // therefore sorted by workload first, which keeps the same one in front in each pass.
  const sideOfCycle = (each: Evidence): string => (disturbance === null ? subjectKey(each) : '');
  const sorted = symptoms.toSorted(
    (a, b) =>
      distance(a) - distance(b) ||
      sideOfCycle(a).localeCompare(sideOfCycle(b)) ||
      beganAtMs(a) - beganAtMs(b),
  );
  return {
    disturbance: disturbance && datedByRequests(disturbance, symptoms),
    symptoms: sorted as [Evidence, ...Evidence[]],
  };
};

/** Puts each firing symptom into exactly one fault. Concurrency findings come first, and no outage joins them. */
export const groupSymptoms = (
  firing: readonly Evidence[],
  ranked: readonly Disturbance[],
): readonly Fault[] => {
  // An outage joins a fault afterwards, unless a lost node or zone explains it.
  const { outages = [], others = [] } = Object.groupBy(firing, (each) =>
    isOutage(each) && placeOf(each, ranked) === undefined ? 'outages' : 'others',
  );
  const groups = Map.groupBy(others, (each) => groupOf(each, ranked));
  const faults = [...groups].map(([group, symptoms]) =>
    faultOf(typeof group === 'string' ? null : group, symptoms),
  );
  const findings = faults.filter(isFinding);
  const toDiagnose = faults.filter((each) => !isFinding(each));
  return [...findings, ...withOutages(toDiagnose, outages)];
};

/** Adds a doubt to a fault whose first suspect is only slightly slow, while requests or pods fail. */
export const doubtSlightDelay = (fault: Fault): Fault => {
  const { disturbance, symptoms } = fault;
  if (disturbance === null) return fault;
  const [{ kind, isSlightDelay }] = disturbance.suspects;
  // A few milliseconds in transit fail no request, whenever they began.
  const isJitter = isSlightDelay && kind === 'Network' && symptoms.some(detectsFailures);
  if (!isJitter && !symptoms.some((each) => isTooSlight(disturbance, each))) return fault;
  const doubt = 'the delay is too short to explain the failures';
  return { symptoms, disturbance: { ...disturbance, doubt } };
};
