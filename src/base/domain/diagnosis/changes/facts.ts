// SPDX-License-Identifier: Apache-2.0
/** What the verdict on a change is made from. None of it is text. */

import type { WorkloadRef } from '../../cluster/entity.ts';
import type { Outage } from '../../evidence/outage.ts';
import type { UnixMs } from '../../runtime/clock.ts';
import type { ObjectName, WorkloadChange } from '../change.ts';
import type { ErrorClass, FaultKind, ReleaseEvidence } from '../fault.ts';
import type { SeenJob } from '../migration.ts';
import type { ExternalWait } from '../pod-wait.ts';
import type { CAUSE_VERDICTS } from '../release.ts';

/** What is known of a fault. A missing field rules nothing out. */
export interface FaultFacts {
  readonly onsetMs: UnixMs;
  /** The latest time at which a change counts as made before it. */
  readonly untilMs: UnixMs;
  /** Whatever ended before this time cannot explain that it goes on. */
  readonly outlastedMs?: UnixMs;
  /** A comparison of pods has dated the onset, so fewer changes are near it. */
  readonly isOnsetExact?: boolean;
  /** What was observed, before any change was blamed. `transit`: calls are only slow on their way. */
  readonly symptom?: FaultKind | ReleaseEvidence['fault'] | 'deadlock' | 'transit';
  /** What the diagnosis says. */
  readonly kind?: FaultKind | undefined;
  /** It is confirmed where the fault is. */
  readonly isConfirmed?: boolean;
  /** What comparing its pods says of the release of its cause, if that is a suspect. */
  readonly release?: (typeof CAUSE_VERDICTS)[number] | undefined;
  /** That release is a suspect, and no previous pod is left. */
  readonly isRolledOut?: boolean;
  /** It shows in one of several replicas. */
  readonly affectsOnePod?: boolean;
  /** A pod of its cause is on a node that is not Ready. */
  readonly hasLostPod?: boolean;
  /** Nothing is wrong with the pods of its cause but that they wait for this. */
  readonly waitsFor?: ExternalWait['for'] | undefined;
  /** Every pod of its cause was OOM-killed, so none is left to compare with. */
  readonly isOutOfMemory?: boolean;
  /** Why Kubernetes says that its cause is unavailable. */
  readonly outage?: Pick<Outage, 'reason' | 'service' | 'object' | 'isUnexplained'> | undefined;
  readonly detectors?: readonly string[];
  readonly errors?: readonly ErrorClass[];
  /** Those of `errors` that only logs show. They clear no change. */
  readonly loggedErrors?: readonly ErrorClass[];
  /** The Services and workloads of the namespace that the affected calls go to. */
  readonly called?: readonly string[];
  /** The key of a flag that changed in the namespace as it began. */
  readonly flag?: string | undefined;
  /** The Jobs of the namespace that ran shortly before it. */
  readonly jobs?: readonly SeenJob[] | undefined;
}

/**
 * Where a workload is in a fault. `caller` and `callee` are next to the cause, `affected` has a symptom further up, and
 * nothing is known to connect `other` with it.
 */
export type Role = 'cause' | 'caller' | 'callee' | 'affected' | 'other';

/** A change that reaches a workload. */
export interface Candidate {
  readonly change: WorkloadChange;
  readonly role: Role;
  /** What sets the failing pods apart from the healthy ones; missing: nothing that is known. */
  readonly pods?:
    | 'FailingLackIt'
    | 'HealthyHaveIt'
    | 'ServedWell'
    | 'FailedAtOnce'
    | 'OnlyFailingHaveIt'
    | undefined;
  /** Traces show who calls the workload, and no workload with the fault is among them. */
  readonly isUnrelated?: boolean;
  /** The settings of the cause name one of its Services, which suggests calls that have no span. */
  readonly isAddressed?: boolean;
  /** A Secret, a Helm release or an error suggests the same, but less surely. */
  readonly isLinked?: boolean;
  /** When the first pod that started with it became Ready. */
  readonly servingMs?: UnixMs | undefined;
  /** It was undone, and that had reached every pod by this time. */
  readonly undoneMs?: UnixMs | undefined;
  /** Only the name is left of a deleted one. */
  readonly workload?: WorkloadRef | (ObjectName & { readonly uid?: undefined });
}

/** The input of one check. */
export interface Question extends Candidate {
  readonly fault: FaultFacts;
  /** Every candidate, this one among them. */
  readonly all: readonly Candidate[];
  /** Those that took effect just before the fault, and were neither replaced nor made by Homeostat. */
  readonly recent: readonly Candidate[];
}
