// SPDX-License-Identifier: Apache-2.0
/**
 * The contract between the planner and the remedies in ../actions. A remedy gets a `PlanInput`, which describes one
 * problem, and proposes candidate plans for it. It reads nothing else and changes nothing. The guards decide later
 * whether a plan may run.
 */

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingPolicy, Mode } from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import type { IncidentChange } from '../../../api/incident-changes.ts';
import type {
  ActionSummary,
  Diagnosis,
  Plan,
  PlanStep,
} from '../../../base/domain/actions/healing.ts';
import type { Versions } from '../../../base/domain/actions/revert.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { Cause } from '../../../base/domain/diagnosis/cause.ts';
import type { WeighedChange } from '../../../base/domain/diagnosis/changes/verdict.ts';
import type { CauseVerdict } from '../../../base/domain/diagnosis/release.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import type { Restart, TrialFacts } from '../diagnose/restart/verdict.ts';

/** A firing leak, with the plan that one step of the policy would make for it. */
export interface PlannedLeak {
  readonly plan: Plan;
  /** The lower end of the 80 % interval for the time until the OOM kill. Always finite. */
  readonly timeToOomMs: number;
  /**
   * The fix is due once the kill is nearer than this. NaN if the evidence has no horizon, so that every comparison is
   * false.
   */
  readonly horizonMs: number;
}

/** How fast the leaking pods of one workload can be replaced. */
export interface Pace {
  /** From the start of one restart until the next can begin. */
  readonly turnMs: number;
  /**
   * Set if the default cooldowns and budget apply: the time until they allow the first restart, and the pause between
   * two.
   */
  readonly limited?: { readonly waitMs: number; readonly pauseMs: number };
  /** An exception from these limits has been requested, or rejected. */
  readonly isAsked: boolean;
}

/** What a remedy needs in order to undo a change. */
export interface ChangeContext {
  readonly state: ClusterState;
  readonly targets: WatchedPolicy['targets'];
  readonly versions: Versions;
  /** False without the chart value `revert.enabled`. `versions` then knows none. */
  readonly storesValues: boolean;
  /** Has the ConfigMaps of a workload read now, unless they were read since `sinceMs`. A later pass sees the result. */
  readonly readConfigMaps: (workload: WorkloadRef, sinceMs: UnixMs) => void;
  /** When the fault of the Incident was detected. */
  readonly detectedMs: UnixMs;
  /** The symptoms that the policy's triggers report, in any workload of the Incident. */
  readonly symptoms: readonly Evidence[];
  /** The recent changes of the namespace, each with the part that its workload has in the fault. */
  readonly weighed: readonly WeighedChange[];
  /** All suspects of the Incident, also those that only an earlier leader has seen. */
  readonly suspectRows: readonly IncidentChange[];
  /** The actionable cause of the Incident; `null` if it has none. */
  readonly cause?: Cause | null;
}

/**
 * One problem as a remedy sees it: the fault of an Incident, or the leaks of a policy. The last five fields are for
 * leaks.
 */
export interface PlanInput {
  readonly nowMs: UnixMs;
  readonly policy: HealingPolicy;
  /** The mode in force, see `effectiveMode`. */
  readonly mode: Mode;
  readonly diagnoses: readonly Diagnosis[];
  /** Diagnoses that are only plausible. What is proposed for them needs approval. */
  readonly unconfirmed?: readonly Diagnosis[];
  readonly incident?: Incident | undefined;
  /** The suspect changes of the Incident, the likeliest first. */
  readonly suspects?: readonly WeighedChange[] | undefined;
  /** Whether the workload's last release caused the fault. Absent if no release is suspected. */
  readonly releaseVerdict?: CauseVerdict['verdict'] | undefined;
  /** Absent for a concurrency finding, or if the Incident is another namespace's. */
  readonly changes?: ChangeContext | undefined;
  /** Earlier HealingActions. They alone decide the next step, so a new leader continues where the previous one stopped. */
  readonly records?: readonly ActionSummary[];
  /** The trials of the Incident, which `records` leaves out. */
  readonly trials?: readonly ActionSummary[];
  /**
   * What a trial needs to know. Absent where no trial fits: for a leak, a deadlock, or a workload that is only watched.
   */
  readonly trial?: TrialFacts | undefined;
  /** The action of a request that waits for approval, and that a better remedy may overtake. */
  readonly pendingAction?: string | undefined;
  /** Returns whether a plan will need approval even in mode Auto. */
  readonly willNeedApproval?: (plan: Plan) => boolean;
  /** Returns whether the pod of a plan may hold data, which is one reason to need approval. */
  readonly risksData?: (plan: Plan) => boolean;
  /** Returns how fast the leaking pods of a plan's workload can be replaced. */
  readonly paceOf?: (plan: Plan) => Pace;
  /** Returns whether the policy resizes the pod of a plan without approval, as far as is known. */
  readonly mayResize?: (plan: Plan) => boolean;
}

/** The steps that one policy would try, in order. */
export interface Offer {
  readonly policy: HealingPolicy;
  readonly plans: readonly Plan[];
  /** Without plans: why the best step is not tried yet. */
  readonly wait?: Refusal;
  readonly restart?: Restart | undefined;
}

/** The steps of a policy that name one remedy, in order. */
export type Steps = readonly [PlanStep, ...PlanStep[]];

/** The part of an action that the planner uses. */
export interface Remedy {
  readonly id: string;
  /** The problems that it is proposed for, as a sentence for the reference. */
  readonly fits: string;
  /** Returns the candidates, the most urgent first. ladder.ts orders the plans of all remedies. */
  propose(problem: PlanInput, steps: Steps): readonly Plan[];
  /**
   * Plans a rule that needs more than the pod of its trigger. That trigger's symptom is the only one in
   * `problem.changes`.
   */
  proposeForRule?(problem: PlanInput, step: PlanStep): readonly Plan[];
}
