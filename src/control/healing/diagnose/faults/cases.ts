// SPDX-License-Identifier: Apache-2.0
/**
 * Questions about a fault and its symptoms, which several steps ask. "The fault's workload" is the workload of its first
 * symptom, which is the one that its Incident is about.
 */

import type { Incident, Violation } from '../../../../api/incident.ts';
import { isRootOf, isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import {
  blockingWorkloads,
  isConcurrencyDetector,
} from '../../../../base/domain/evidence/deadlock.ts';
import {
  type Evidence,
  isRefusedToCallers,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Fault } from '../model.ts';

/** Affected workloads recover a little later than the root cause does. */
export const RECOVERY_LAG_MS = 120_000;

/** Returns the uid of the fault's workload. */
export const workloadUidOf = ({ symptoms }: Fault): string => subjectKey(symptoms[0]);

/** Moves the first symptom that passes a test to the front, which makes its workload the fault's workload. */
export const withFirstSymptom = (fault: Fault, isFirst: (symptom: Evidence) => boolean): Fault => {
  const first = fault.symptoms.find(isFirst) ?? fault.symptoms[0];
  return { ...fault, symptoms: [first, ...fault.symptoms.filter((each) => each !== first)] };
};

/** Returns whether the fault's workload shows no symptom in its own telemetry. */
export const isOnlyReportedByCallers = (fault: Fault): boolean =>
  fault.symptoms.every(
    (each) => subjectKey(each) !== workloadUidOf(fault) || isReportedByCallers(each),
  );

/** Returns whether a fault is a concurrency finding, such as a deadlock, which needs no root cause analysis. */
export const isFinding = ({ symptoms: [first] }: Fault): boolean =>
  isConcurrencyDetector(first.detector);

/**
 * Returns whether a fault is a leak. The evidence of a leak is about one container run, and is the only kind that lacks
 * the field `symptom`.
 */
export const isLeaking = ({ symptoms: [first] }: Fault): boolean => first.symptom === undefined;

/**
 * Returns whether the fault's workload is known to be the cause. A concurrency finding or a leak always counts, because
 * it is observed directly and not inferred from a ranking.
 */
export const isAtCause = (fault: Fault): boolean => {
  if (isFinding(fault) || isLeaking(fault)) return true;
  const { disturbance } = fault;
  return disturbance !== null && isSure(disturbance) && isRootOf(disturbance, workloadUidOf(fault));
};

export const namespaceOf = ({ symptoms }: Fault): string => symptoms[0].subject.pod.namespace;

/** Returns the symptoms of one namespace. Those of other tenants must not be quoted there. */
export const symptomsIn = (namespace: string, { symptoms }: Fault): readonly Evidence[] =>
  symptoms.filter(({ subject }) => subject.pod.namespace === namespace);

/** Returns when an Incident was closed, or Infinity if it is open. */
export const closedAtMs = ({ status }: Incident | Violation): UnixMs =>
  status?.closedAt === undefined ? Number.POSITIVE_INFINITY : Date.parse(status.closedAt);

/**
 * Returns whether a caller is as likely to be the cause as the fault's workload. That is so if the only sign against the
 * workload is that the calls of a single caller are refused.
 */
export const mayBeCausedByCaller = (fault: Fault): boolean => {
  const { disturbance, symptoms } = fault;
  const ownSymptoms = symptoms.filter((each) => subjectKey(each) === workloadUidOf(fault));
  if (!ownSymptoms.every(isRefusedToCallers)) return false;
  if (disturbance === null) return true;
  // `Silent` means that the suspect does not respond. If several callers see that, the fault is hardly in all of them.
  const [{ party, kind }] = disturbance.suspects;
  const callers = disturbance.victims.filter(({ through }) => through === party.name);
  return kind === 'Silent' && callers.length <= 1;
};

/** Below this probability a suspect has nothing against it but its symptom. */
const MIN_SUPPORTED_PROBABILITY = 0.3;

/** Returns whether a detector finds failing or slow requests, which a callee can cause. */
export const detectsRequestFaults = ({ detector }: { readonly detector: string }): boolean =>
  detector === 'ErrorRate' || detector === 'Latency';

/** Returns whether a detector finds slowness, and no failure. */
export const detectsDelay = ({ detector }: { readonly detector: string }): boolean =>
  detector === 'Latency' || detector === 'SlowQuery';

/** Returns whether a detector finds requests or pods that fail. */
export const detectsFailures = ({ detector }: { readonly detector: string }): boolean =>
  ['ErrorRate', 'CrashLoop', UNAVAILABLE].includes(detector);

/**
 * Returns whether nothing says where the symptoms of a fault come from. Request metrics alone do not say who calls
 * whom, so even a fault with a first suspect can be unexplained.
 */
export const isUnexplained = (fault: Fault): boolean => {
  const { disturbance, symptoms } = fault;
  // When a caller cannot reach anything, every workload that it calls looks as if it did not respond.
  if (disturbance === null) return symptoms.every(isReportedByCallers);
  const [{ probability, kind }] = disturbance.suspects;
  // A change explains the fault. So does a symptom such as a crash loop, which points at its own workload.
  if (isCausedByChange(kind) || !symptoms.every(detectsRequestFaults)) return false;
  // The ranking points to another workload. That is an explanation, unless it is unsure and rests only on refused
  // calls.
  if (!isRootOf(disturbance, workloadUidOf(fault)))
    return !isSure(disturbance) && symptoms.every(isRefusedToCallers);
  // Without spans, a workload that is slow or fails by itself looks the same as one whose callee does.
  const mayWaitForCallee = disturbance.doubt !== null && (kind === 'Slow' || kind === 'Code');
  return probability < MIN_SUPPORTED_PROBABILITY || mayWaitForCallee;
};

/**
 * Returns the uids of the workloads that cause a concurrency finding. The workload in which it was found is not among
 * them if it only waits. If no blocker is known, that workload is returned in their place.
 */
export const blockersOf = (evidence: Evidence): readonly string[] => {
  const blocking = evidence.deadlock === undefined ? [] : blockingWorkloads(evidence.deadlock);
  return blocking.length > 0 ? blocking : [subjectKey(evidence)];
};
