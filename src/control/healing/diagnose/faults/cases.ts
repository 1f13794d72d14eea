// SPDX-License-Identifier: Apache-2.0
/** Questions about a fault and its symptoms, which several steps ask. Pure. */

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

/** Returns the uid of the workload that the Incident of a case is about. */
export const workloadUidOf = ({ symptoms }: Fault): string => subjectKey(symptoms[0]);

/** Returns whether the workload that a case is about shows no symptom in its own telemetry. */
export const isOnlyReportedByCallers = (fault: Fault): boolean =>
  fault.symptoms.every(
    (each) => subjectKey(each) !== workloadUidOf(fault) || isReportedByCallers(each),
  );

/** Returns whether a case is a concurrency finding, which needs no root cause analysis. */
export const isFinding = ({ symptoms: [first] }: Fault): boolean =>
  isConcurrencyDetector(first.detector);

/** Returns whether a fault is a leak, whose symptoms are the container runs in which it shows. */
export const isLeaking = ({ symptoms: [first] }: Fault): boolean => first.symptom === undefined;

/** Returns whether the workload that a case is about is known to be where the fault is. */
export const isAtCause = (fault: Fault): boolean =>
  isFinding(fault) ||
  isLeaking(fault) ||
  (fault.disturbance !== null &&
    isSure(fault.disturbance) &&
    isRootOf(fault.disturbance, workloadUidOf(fault)));

export const namespaceOf = ({ symptoms }: Fault): string => symptoms[0].subject.pod.namespace;

/** Returns the symptoms of one namespace. Those of other tenants must not be quoted there. */
export const symptomsIn = (namespace: string, { symptoms }: Fault): readonly Evidence[] =>
  symptoms.filter(({ subject }) => subject.pod.namespace === namespace);

/** Returns when an Incident was closed, or Infinity if it is open. */
export const closedAtMs = ({ status }: Incident | Violation): UnixMs =>
  status?.closedAt === undefined ? Number.POSITIVE_INFINITY : Date.parse(status.closedAt);

/**
 * Returns whether a caller may be at fault as well as the workload that a case is about: the pods are Ready and report
 * nothing, and no second caller is refused.
 */
export const mayBeOfCaller = (fault: Fault): boolean => {
  const { disturbance, symptoms } = fault;
  const isRefused = symptoms.every(
    (each) => subjectKey(each) !== workloadUidOf(fault) || isRefusedToCallers(each),
  );
  if (!isRefused || disturbance === null) return isRefused;
  const [{ party, kind }] = disturbance.suspects;
  const callers = disturbance.victims.filter(({ through }) => through === party.name);
  return kind === 'Silent' && callers.length <= 1;
};

/** Below this probability a suspect has nothing against it but its symptom. */
const UNSUPPORTED = 0.3;

/** Returns whether a detector finds what a failing callee causes. */
export const detectsRequestFaults = ({ detector }: { readonly detector: string }): boolean =>
  detector === 'ErrorRate' || detector === 'Latency';

/** Returns whether a detector finds slowness, and no failure. */
export const detectsDelay = ({ detector }: { readonly detector: string }): boolean =>
  detector === 'Latency' || detector === 'SlowQuery';

/** Returns whether a detector finds requests or pods that fail. */
export const detectsFailures = ({ detector }: { readonly detector: string }): boolean =>
  ['ErrorRate', 'CrashLoop', UNAVAILABLE].includes(detector);

/** Returns whether nothing says where symptoms come from. Request metrics alone do not say who calls whom. */
export const isUnexplained = (fault: Fault): boolean => {
  const { disturbance, symptoms } = fault;
  // When a caller cannot reach anything, every workload that it calls looks as if it did not respond.
  if (disturbance === null) return symptoms.every(isReportedByCallers);
  const [{ probability, kind }] = disturbance.suspects;
  // Without spans, slow or failing work cannot be told from a call that is.
  const mayWait = disturbance.doubt !== null && (kind === 'Slow' || kind === 'Code');
  const isWeak = isRootOf(disturbance, workloadUidOf(fault))
    ? probability < UNSUPPORTED || mayWait
    : !isSure(disturbance) && symptoms.every(isRefusedToCallers);
  return isWeak && !isCausedByChange(kind) && symptoms.every(detectsRequestFaults);
};

/** The workloads in which a concurrency finding is. They differ from the subject if that only waits. */
export const blockersOf = (evidence: Evidence): readonly string[] => {
  const blocking = evidence.deadlock === undefined ? [] : blockingWorkloads(evidence.deadlock);
  return blocking.length > 0 ? blocking : [subjectKey(evidence)];
};
