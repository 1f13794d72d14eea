// SPDX-License-Identifier: Apache-2.0
/**
 * The input of the checks in verdict.ts: the facts about a fault, and the changes that may have caused it. "The cause"
 * is the workload in which the diagnosis has located the fault, and "the onset" is when the fault began.
 */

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
  /** The latest time at which a change still counts as made before the fault. */
  readonly untilMs: UnixMs;
  /** Whatever ended before this time cannot explain why the fault goes on. */
  readonly outlastedMs?: UnixMs;
  /** A comparison of pods has dated the onset, so fewer changes are near it. */
  readonly isOnsetExact?: boolean;
  /** What was observed, before any change was blamed. `transit`: calls are only slow on their way. */
  readonly symptom?: FaultKind | ReleaseEvidence['fault'] | 'deadlock' | 'transit';
  /** The kind of fault according to the diagnosis. */
  readonly kind?: FaultKind | undefined;
  /** The workload in which the fault lies is confirmed. */
  readonly isConfirmed?: boolean;
  /** The verdict from comparing old and new pods, if the cause's last release is a suspect. */
  readonly release?: (typeof CAUSE_VERDICTS)[number] | undefined;
  /** That release is a suspect, and no previous pod is left. */
  readonly isRolledOut?: boolean;
  /** The fault shows in only one of several replicas. */
  readonly affectsOnePod?: boolean;
  /** All of the cause's several pods but one are Ready. */
  readonly lacksOnePod?: boolean;
  /** The cause is a workload without a Ready pod. */
  readonly isDown?: boolean;
  /** A pod of the cause is on a node that is not Ready. */
  readonly hasLostPod?: boolean;
  /** Set if the cause's pods only wait for a node or a readiness gate, and have no other problem. */
  readonly waitsFor?: ExternalWait['for'] | undefined;
  /** Every pod of the cause was OOM-killed, so none is left to compare with. */
  readonly isOutOfMemory?: boolean;
  /** Why the cause is unavailable, according to Kubernetes. */
  readonly outage?: Pick<Outage, 'reason' | 'service' | 'object' | 'isUnexplained'> | undefined;
  readonly detectors?: readonly string[];
  readonly errors?: readonly ErrorClass[];
  /** The classes in `errors` that only logs show. They never clear a change. */
  readonly loggedErrors?: readonly ErrorClass[];
  /** The Services and workloads of the namespace that the affected calls go to. */
  readonly called?: readonly string[];
  /** The key of a feature flag that changed in the namespace at the onset. */
  readonly flag?: string | undefined;
  /** The Jobs of the namespace that ran shortly before the onset. */
  readonly jobs?: readonly SeenJob[] | undefined;
}

/**
 * How a workload relates to a fault. `caller` and `callee` are direct neighbors of the cause. `affected` has a symptom
 * further up the call chain. `other` has no known connection to the fault.
 */
export type Role = 'cause' | 'caller' | 'callee' | 'affected' | 'other';

/** A change that reaches a workload, and so is a candidate for having caused the fault. */
export interface Candidate {
  readonly change: WorkloadChange;
  readonly role: Role;
  /**
   * What a comparison of failing and healthy pods says about the change ("it"). Missing if nothing is known.
   * `ServedWell`: the pods with it worked before the fault began. `FailedAtOnce`: they failed from the start.
   */
  readonly pods?:
    | 'FailingLackIt'
    | 'HealthyHaveIt'
    | 'ServedWell'
    | 'FailedAtOnce'
    | 'OnlyFailingHaveIt'
    | undefined;
  /** Traces show who calls the workload, and no workload with the fault is among them. */
  readonly isUnrelated?: boolean;
  /** The cause's settings name one of the workload's Services, which suggests calls that have no span. */
  readonly isAddressed?: boolean;
  /** A Secret, a Helm release or an error suggests the same, but less surely. */
  readonly isLinked?: boolean;
  /** The workload belongs to the same Helm release as the cause. */
  readonly sharesRelease?: boolean;
  /** The analysis has seen the workload's newest pods serve well before the fault. */
  readonly hasStartedWell?: boolean | undefined;
  /** When the first pod that started with the change became Ready. */
  readonly servingMs?: UnixMs | undefined;
  /** Set if the change was undone: the time by which the undo had reached every pod. */
  readonly undoneMs?: UnixMs | undefined;
  /** The workload that the change reaches. A deleted workload has only its name. */
  readonly workload?: WorkloadRef | (ObjectName & { readonly uid?: undefined });
}

/** The input of one check: a candidate, with the fault and the other candidates. */
export interface ChangeCheckInput extends Candidate {
  readonly fault: FaultFacts;
  /** Every candidate, this one among them. */
  readonly all: readonly Candidate[];
  /** The candidates that took effect just before the fault, and were neither replaced nor made by Homeostat. */
  readonly recent: readonly Candidate[];
}
