// SPDX-License-Identifier: Apache-2.0
/**
 * The facts for a decision about a plan that has a diagnosis: one snapshot, each fact with its source and time, or
 * with the reason why it could not be read.
 */

import type { BoundObjects, BoundTelemetry } from '../../api/binding.ts';
import type { InvariantSpec } from '../../api/invariant-spec.ts';
import type { ApprovalCase } from '../../base/domain/actions/approval-case.ts';
import type { Fact } from '../../base/domain/actions/fact.ts';
import type {
  CorroborationSeries,
  NodeFacts,
  Plan,
  PodFacts,
  PredictedState,
  RequestFacts,
  WorkloadFacts,
} from '../../base/domain/actions/healing.ts';
import type { BlockReason, ManualRemedy } from '../../base/domain/actions/verdict.ts';
import type { GroupStanding } from '../../base/domain/cluster/group-standing.ts';
import type { Cause } from '../../base/domain/diagnosis/cause.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { Livelock } from '../../base/domain/evidence/livelock.ts';
import type { RequestMinute } from '../../base/domain/telemetry/measured.ts';
import type { ChangeFacts } from './change-facts.ts';
import type { Population } from './storm-state.ts';

/** The first of an action's own checks that did not pass. */
export interface Objection {
  readonly reason: BlockReason;
  readonly message: string;
  readonly remedy?: ManualRemedy;
}

/** What an invariant may be evaluated on besides the pods of the workload. */
export interface InvariantFacts {
  /** All nodes. */
  readonly nodes: Fact<readonly NodeFacts[]>;
  /** What the workload served recently. */
  readonly requests: Fact<RequestFacts>;
  /** The workload itself, at the time of the evaluation. */
  readonly workload: Fact<WorkloadFacts>;
  /** Other objects that rules are bound to, as they are now. */
  readonly objects: BoundObjects;
  /** The recent telemetry that rules are bound to. */
  readonly telemetry: BoundTelemetry;
  /** Its requests of the last few minutes, minute by minute; missing: no invariant needs them. */
  readonly requestMinutes?: Fact<readonly RequestMinute[]> | undefined;
  /** The state of its quorum; missing: its pods do not vote. */
  readonly group?: GroupStanding | undefined;
}

/** Those of {@link InvariantFacts} that are read only where an invariant wants them. */
export type InvariantNeed = 'nodes' | 'requests' | 'requestMinutes';

/** The invariants that no action on a workload may make worse, with what they are evaluated on. */
export interface InvariantInputs extends InvariantFacts {
  readonly specs: readonly InvariantSpec[];
}

/** Everything that was read for one decision about one plan. */
export interface GatheredFacts extends Omit<ChangeFacts, 'dryRun'> {
  readonly plan: Plan;
  /** Name of the plan's own HealingAction, when that is evaluated again before its effect. */
  readonly recordName: string | null;
  /** All pods of the workload, the target among them. */
  readonly peers: Fact<readonly PodFacts[]>;
  /** All pods of all workloads that the policy targets; for a rollback or a deadlock, without those that it is to cure. */
  readonly population: Fact<Population>;
  readonly corroboration: Fact<CorroborationSeries>;
  /** The cause of the plan's problem, by the newest diagnosis; a known `null`: none. */
  readonly cause: Fact<Cause | null>;
  /** Of the plan's workload; none also where no trigger watches for them. */
  readonly livelocks: Fact<readonly Livelock[]>;
  /** The fault of the platform that explains the symptoms of the workload, as a clause. */
  readonly platformCause?: string | undefined;
  /** True if a deadlock explains the symptoms of the workload. */
  readonly isDeadlockVictim?: boolean;
  /** For a trial: the check that has last decided whether a restart can help its Incident. */
  readonly restartCheck?: string | undefined;
  /** For a rule: what its trigger has last found in each workload. */
  readonly triggerEvidence?: Fact<readonly Evidence[]>;
  readonly invariantInputs: Fact<InvariantInputs>;
  /** Every state that the action passes through; the first is the present one. */
  readonly predicted: Fact<readonly PredictedState[]>;
  /** The action's own refusal of the plan; a known `null`: none. */
  readonly objection: Fact<Objection | null>;
  /** What `approvalReason` is worded from or, if that is `null`, what the step waives; missing while it is unknown. */
  readonly approvalCase?: ApprovalCase | undefined;
  /** The facts about each plan of `plan.together`. */
  readonly together?: readonly GatheredFacts[];
}
