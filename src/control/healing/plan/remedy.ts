// SPDX-License-Identifier: Apache-2.0
/** What the planner knows of a problem, and what a remedy answers. Both are pure: the guards decide later. */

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
import type { Cause } from '../../../base/domain/diagnosis/cause.ts';
import type { WeighedChange } from '../../../base/domain/diagnosis/changes/verdict.ts';
import type { CauseVerdict } from '../../../base/domain/diagnosis/release.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import type { IncidentReason } from '../../../base/domain/reasons/status.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import type { TrialFacts } from '../diagnose/restart/suspicion.ts';

/** The last refusal of the fix for a container run. */
export interface Blocker {
  readonly reason: IncidentReason;
  /** Remaining duration in ms; Infinity if unknown. */
  readonly leftMs: number;
}

/** A firing leak, with the plan that one step of the policy would make for it. */
export interface PlannedLeak {
  readonly plan: Plan;
  /** The lower end of the 80 % interval; finite. */
  readonly timeToOomMs: number;
  /** NaN if the evidence has no horizon, so that every comparison with it is false. */
  readonly horizonMs: number;
}

export interface Pace {
  /** From the start of one restart until the next can begin. */
  readonly turnMs: number;
  /** Set if the default limits apply to its restarts: the time until they allow the first, and between two. */
  readonly limited?: { readonly waitMs: number; readonly pauseMs: number };
  /** An exception from these limits has been requested, or rejected. */
  readonly isAsked: boolean;
}

/** What a remedy needs in order to undo a change. */
export interface ChangeContext {
  readonly state: ClusterState;
  readonly targets: WatchedPolicy['targets'];
  readonly versions: Versions;
  /** Those that the policy's triggers have found, in any workload of the Incident. */
  readonly symptoms: readonly Evidence[];
  /** The recent changes of the namespace, each with the part that its workload has in the fault. */
  readonly weighed: readonly WeighedChange[];
  /** All suspects of the Incident, also those that only an earlier leader has seen. */
  readonly suspectRows: readonly IncidentChange[];
  readonly cause?: Cause | null;
}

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
  readonly releaseVerdict?: CauseVerdict['verdict'] | undefined;
  /** Absent if no healthy versions are kept, or the Incident is another namespace's. */
  readonly changes?: ChangeContext | undefined;
  /** Earlier HealingActions. They alone decide the next step, so a new leader continues where the previous one stopped. */
  readonly records?: readonly ActionSummary[];
  /** The trials of the Incident, which `records` leaves out. */
  readonly trials?: readonly ActionSummary[];
  /** Absent where no trial fits: for a leak, a deadlock, or a workload that is only watched. */
  readonly trial?: TrialFacts | undefined;
  /** The action of a request that waits for approval, and that a better remedy may overtake. */
  readonly pendingAction?: string | undefined;
  /** By the evidence of the diagnosis. */
  readonly blockers?: ReadonlyMap<Evidence, Blocker | null>;
  /** Returns whether a plan will need approval even in mode Auto. */
  readonly willNeedApproval?: (plan: Plan) => boolean;
  /** Returns whether that is because its pod may hold data. */
  readonly risksData?: (plan: Plan) => boolean;
  /** Returns how fast the leaking pods of its workload can be replaced. */
  readonly paceOf?: (plan: Plan) => Pace;
  /** Returns whether the policy resizes its pod without approval, as far as is known. */
  readonly mayResize?: (plan: Plan) => boolean;
}

/** What a remedy says about its place among the others. */
export interface RemedyRank {
  /** It is offered after all others, in case they are refused. */
  readonly isLastResort?: boolean;
  /** It does not wait for the verdict on a release, because no rollback would follow, or only minutes later. */
  readonly needsNoVerdict?: boolean;
  /** It undoes a release too, and more of its deploy than a rollback would. */
  readonly coversRelease?: boolean;
  /** It will be refused, and only adds its reason. */
  readonly isImpossible?: boolean;
  /** No other remedy may run instead. */
  readonly isExclusive?: boolean;
  /** Only telemetry points to its pod, so a trial goes first. */
  readonly isGuess?: boolean;
  /** The pods speak against the suspect change, so it goes before a request to undo that. */
  readonly precedesUndo?: boolean;
}

export interface CandidatePlan extends Plan {
  readonly ranking?: RemedyRank;
}

/** The steps of a policy that name one remedy, in order. */
export type Steps = readonly [PlanStep, ...PlanStep[]];

/** The part of an action that the planner uses. */
export interface Remedy {
  readonly id: string;
  /** The problems that it is proposed for, as a sentence for the reference. */
  readonly fits: string;
  /** What it takes for the cause: the state of a pod, a release, or another change. A trial assumes none. Remedies are ranked by this. */
  readonly treats: 'Pod' | 'Release' | 'Change' | 'Trial';
  /** The most urgent first. It need not consider other remedies. */
  propose(problem: PlanInput, steps: Steps): readonly CandidatePlan[];
  /** For a rule whose plan needs more than its trigger, which is the only symptom in `problem.changes`. */
  proposeForRule?(problem: PlanInput, step: PlanStep): readonly CandidatePlan[];
}
