// SPDX-License-Identifier: Apache-2.0
/**
 * The values that the steps in pass.ts hand to each other, in the order in which they come about:
 *
 *   RankedFault -> Fault -> IncidentCase -> Decision -> Assessment -> AssessedCase
 *
 * A *symptom* is the `Evidence` of a trigger that fires. A `Disturbance` is what the analysis makes of one fault: its
 * suspects, the likeliest first, and its victims.
 */

import type { Incident, IncidentStatus, Violation } from '../../../api/incident.ts';
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { Cause, CauseCheck } from '../../../base/domain/diagnosis/cause.ts';
import type { WeighedChange } from '../../../base/domain/diagnosis/changes/verdict.ts';
import type {
  Clue,
  DependencyClue,
  ErrorClue,
  Investigation,
} from '../../../base/domain/diagnosis/clue.ts';
import type { Disturbance } from '../../../base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../../base/domain/diagnosis/fault.ts';
import type { CauseVerdict } from '../../../base/domain/diagnosis/release.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import type { Outage } from '../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import type { ChangeLead } from './changes/leads.ts';
import type { Weighing } from './changes/weighing.ts';
import type { Limits } from './limits/shortage.ts';

/** The suspects of one fault. `check` is the last check that has changed them, if any has. */
export type RankedFault = Disturbance & { readonly check?: CauseCheck };

/** One fault and the symptoms that it causes, across all policies. */
export interface Fault {
  /** `null` if no suspect explains the symptoms. */
  readonly disturbance: RankedFault | null;
  /** The nearest to the root cause first. */
  readonly symptoms: readonly [Evidence, ...Evidence[]];
}

/** A fault that gets a new or a reopened Incident, for its first symptom. */
export interface Opening extends Fault {
  /**
   * Set if the confirmed cause is another workload, which has no Ready pod. The Incident is then about that workload,
   * and not about the one with the first symptom.
   */
  readonly cause?: WorkloadRef | undefined;
  /** The unresolved Incidents whose faults came before this one. */
  readonly follows?: readonly Incident[];
}

/** A fault with its Incident. The symptoms of that Incident's workload come first. */
export interface IncidentCase extends Fault {
  /** `null` until an Incident is opened. */
  readonly incident: Incident | null;
  /** The Incident of the quorum group or the deadlock that causes the symptoms, which then have none of their own. */
  readonly causedBy?: Incident | Violation;
  /** Set by `checkObjects`, if an outage is the cause that the Incident reports. */
  readonly outage?: Outage;
}

/** What a check may look up besides the telemetry. */
export interface Surroundings {
  readonly state: Pick<ClusterState, 'podsOf' | 'workloads' | 'changes'>;
  /** Empty for a workload in which no symptom fires. */
  readonly investigationOf: (workloadUid: string) => Investigation;
  /** According to traces. */
  readonly calleesOf: (workloadUid: string) => readonly Party[];
  readonly nowMs: UnixMs;
}

/** A dependency that is a workload of the cluster. */
export type Backend = DependencyClue & { readonly server: WorkloadRef };

/** What logs, probes and CPU time show of a failing workload, the client, and of its backends. */
export interface Leads {
  readonly fault: Fault;
  readonly client: WorkloadRef;
  readonly around: Surroundings;
  readonly backends: readonly Backend[];
  readonly clues: readonly Clue[];
  /** The errors of the client and its backends that have lasted as long as the fault. */
  readonly errors: readonly ErrorClue[];
  /** The client's most specific error. */
  readonly own: ErrorClue | undefined;
  /** The client's requests or probes are late or get no response, as opposed to failing at once. */
  readonly hangs: boolean;
  /** The client hangs, and the next sample of CPU time may show where. */
  readonly awaitsCpu: boolean;
  /** A trial has shown that a new pod fails too. */
  readonly wasTried: boolean;
  /** The fault came with a suspect deploy of the client. */
  readonly isJustDeployed?: boolean;
}

/** What the table of checks has decided in this pass, as one namespace may see it. */
export interface Decision {
  readonly check: CauseCheck;
  /** Its first suspect is the cause. `null` if there is no suspect. */
  readonly fault: RankedFault | null;
  readonly release?: IncidentDiagnosis['release'];
  /** Missing if the earlier steps have found why the workload fails. */
  readonly leads?: Leads | undefined;
}

/**
 * How far the response to an Incident has come.
 * - `open`: its diagnosis has led to no action.
 * - `acting`: an action is being recorded on the newest diagnosis.
 * - `settled`: its diagnosis has led to an action.
 * - `refuted`: the harm has outlasted the cause in its diagnosis, or worse harm has begun.
 */
export type Stage = 'open' | 'acting' | 'settled' | 'refuted';

/** The changes that an Incident lists. */
export interface Listing
  extends Readonly<Pick<IncidentStatus, 'changes' | 'deploy' | 'unknownChanges'>> {
  readonly leads: readonly ChangeLead[];
}

/** The part of an assessment that the next pass starts from. A new leader restores it from the status. */
export interface Findings extends Listing {
  /**
   * The first result of a pass, which becomes `status.diagnosis`. It may rest on logs, or be held from an earlier pass.
   * So it can lead to an approval request or rule out a fix, but it never makes an action automatic. A deadlock has none.
   */
  readonly reportedCause: IncidentDiagnosis | undefined;
}

/** All that one pass knows about the fault of an Incident. */
export interface Assessment extends Findings {
  readonly stage: Stage;
  /** Always of this pass, unlike `reportedCause`. Missing while there is no fault to diagnose. */
  readonly decision: Decision | undefined;
  /** What is not confirmed: where the fault is, that the last release caused it, or what the changes suggest. */
  readonly doubt: 'Place' | 'Release' | 'Change' | undefined;
  /** The changes that this process could undo, with their newest verdicts, the likeliest first. */
  readonly suspects: readonly WeighedChange[];
  /** Set while the last release of the cause is a suspect. */
  readonly releaseVerdict: CauseVerdict['verdict'] | undefined;
  /** Missing while there is no fault to diagnose. */
  readonly weighing: Weighing | undefined;
  readonly shortages: Limits;
}

/** The input of the planner. Its `disturbance` is the one behind `actionableCause`. */
export interface AssessedCase extends IncidentCase {
  readonly assessment: Assessment;
  /** The second result of a pass, which remedies and guards rely on. It leaves out the steps `objects` and `leads`. */
  readonly actionableCause: Cause | null;
}
