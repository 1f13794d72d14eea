// SPDX-License-Identifier: Apache-2.0
/** Which action can cure which fault. No action fixes a query, a network or an external service. */
import { isReplacement, restoresTemplate } from '../../base/domain/actions/action-traits.ts';
import {
  type Diagnosis,
  isNotReadyYet,
  type Plan,
  type PodFacts,
} from '../../base/domain/actions/healing.ts';
import type { Cause } from '../../base/domain/diagnosis/cause.ts';
import type { FaultKind } from '../../base/domain/diagnosis/fault.ts';
import { isBlocker } from '../../base/domain/evidence/deadlock.ts';

type DiagnosedFault = NonNullable<Diagnosis['fault']>;

/** Faults that may be the state of one process, and end with it. */
const PROCESS_FAULT_KINDS: ReadonlySet<FaultKind> = new Set([
  'Code',
  'Cpu',
  'Memory',
  'PoolExhausted',
  'Rollout',
  'Silent',
  'Slow',
] as const);

/** Returns whether an action on a pod, or on its workload, can end a fault of that workload. */
export const cures = (action: string, fault: DiagnosedFault, targetUid: string): boolean =>
  restoresTemplate(action)
    ? fault.kind === 'Rollout' || fault.release !== undefined
    : isReplacement(action) &&
      PROCESS_FAULT_KINDS.has(fault.kind) &&
      fault.podUid === targetUid &&
      !fault.isProcessNew;

/** The onset of a fault is estimated from telemetry, which shows the end of a container this much later. */
const ONSET_LAG_MS = 60_000;

/**
 * Returns the fault of the first suspect, and attributes it to the pod of a workload with a single replica. An exhausted
 * pool is the exception: only other replicas that do get connections can show that the database is not the cause.
 * So is a flag that has just changed, which a new pod would get too, unless the process no longer responds at all.
 */
export const located = (
  { onsetMs, kind, release, ...cause }: Cause,
  pods: readonly PodFacts[],
): DiagnosedFault => {
  const [only] = pods.length === 1 ? pods : [];
  const needsContrast = kind === 'PoolExhausted' || (cause.followsFlag && kind !== 'Silent');
  const podUid = only && needsContrast ? null : (cause.podUid ?? only?.uid ?? null);
  const pod = pods.find(({ uid }) => uid === podUid);
  const isProcessNew =
    pod !== undefined &&
    (isNotReadyYet(pod) ||
      pod.containers.some(
        ({ lastTermination: end }) => end !== null && end.finishedAtMs >= onsetMs - ONSET_LAG_MS,
      ));
  return { kind, podUid, ...(release && { release }), ...(isProcessNew && { isProcessNew }) };
};

/**
 * Says why a plan does not end its concurrency finding; `null`: it does. A pod that only waits is never replaced,
 * because the database keeps its queued statements, and its replacement adds more.
 */
export const whyNoCure = ({ diagnosis, step, target, together = [] }: Plan): string | null => {
  const { deadlock, detector } = diagnosis.evidence;
  if (deadlock === undefined) return `a ${step.action} does not fix this ${detector} finding`;
  if (!(deadlock.kind === 'Database' ? restoresTemplate(step.action) : isReplacement(step.action)))
    return `a ${step.action} does not fix this kind of deadlock (${deadlock.kind})`;
  if (deadlock.kind === 'Database') return null;
  const pods = [target, ...together.map((plan) => plan.target)].map(({ pod }) => pod);
  const waiter = pods.find(({ uid }) => !isBlocker(deadlock, uid));
  if (waiter !== undefined) return `pod ${waiter.name} is not known to block the others`;
  if (deadlock.kind !== 'Cycle')
    return together.length === 0 ? null : 'the deadlock is no longer a call cycle';
  return deadlock.blockers.every(({ pod }) => pods.some(({ uid }) => uid === pod.uid))
    ? null
    : 'a call cycle locks again unless all of its stuck pods are replaced together';
};

/** A bad release is diagnosed as one of these once a restart or a second bad release has replaced its pods. */
export const mayHideRelease = ({ kind }: { readonly kind: FaultKind }): boolean =>
  ['Code', 'Slow', 'Crash', 'Unavailable'].includes(kind);
