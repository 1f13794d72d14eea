// SPDX-License-Identifier: Apache-2.0
/**
 * The action contract: everything that is specific to one action. The protocol, the executor and the record use
 * only this contract and know no action by name.
 *
 * - All functions are pure: no I/O, no clock. The executor sends, reads and waits.
 * - `intents` lists all writes in order, and is stored in the record (the HealingAction) before the first is sent.
 *   The guards run before the first write. After it, neither a guard nor a refusal ends the record: it completes
 *   or is undone, and each write is retried until it succeeds.
 * - A write whose target is not known in advance is requested while the effect settles (`unblock`), and recorded
 *   in the status before it is sent.
 * - Only the first write has to pass a dry run, because the later ones depend on its result.
 * - After a lost response, a write is repeated only once `probe` has checked whether it took effect.
 *
 * To add an action, see docs/howto/add-an-action.md.
 */

import type { z } from 'zod';
import type {
  HealingAction,
  HealingActionStatus,
  intentSchema,
} from '../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../api/incident.ts';
import type { ManualStep } from '../../../api/replication.ts';
import type { Suspension } from '../../../api/suspension.ts';
import type { Clauses } from '../../../base/domain/actions/approval-case.ts';
import type { Fact } from '../../../base/domain/actions/fact.ts';
import type {
  ActionSummary,
  PodFacts,
  PodSurroundings,
  PredictedState,
  WorkloadFacts,
} from '../../../base/domain/actions/healing.ts';
import type { TrialSpec } from '../../../base/domain/actions/trial.ts';
import type { BlockReason } from '../../../base/domain/actions/verdict.ts';
import type { ApiRequest } from '../../../base/domain/cluster/cluster.ts';
import type {
  ObjectName,
  ObservedChange,
  WorkloadChange,
} from '../../../base/domain/diagnosis/change.ts';
import type { ErrorClue } from '../../../base/domain/diagnosis/clue.ts';
import type {
  ErrorClass,
  FaultKind,
  ReleaseEvidence,
} from '../../../base/domain/diagnosis/fault.ts';
import type { SeenJob } from '../../../base/domain/diagnosis/migration.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import type { AnalysisAnswer, AnalysisQuery } from '../../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { MigrationResult } from '../../../base/domain/telemetry/logs/migrations.ts';
import type { CpuReading } from '../../../base/domain/telemetry/telemetry.ts';
import type { ClaimUse } from '../../../kubernetes/objects/claims.ts';
import type { JobEnd } from '../../../kubernetes/objects/job-facts.ts';
import type { Place } from '../../gather/reads.ts';
import type { SeenWorkload } from '../../gather/workloads.ts';
import type { Hold } from '../../gitops/suspension.ts';
import type { Objection } from '../../safety/gathered-facts.ts';
import type { GuardInput } from '../../safety/guard.ts';
import type { GuardedAction, Refusal } from '../../safety/guard-table.ts';
import type { TrustFacts } from '../../safety/signal-trust.ts';
import type { MigrationLogs } from '../actions/undo/data/migration-logs.ts';
import type { Reversal, RevertFacts } from '../actions/undo/revert/edits.ts';
import type { OomKill } from '../diagnose/limits/oom-kills.ts';
import type { DeployFacts } from '../diagnose/release/undo.ts';
import type { Remedy } from '../plan/remedy.ts';
import type { TrialRemedy } from './trial/remedy.ts';

/** One rule of a (Cluster)Role. */
export interface RbacRule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
}

/** A request that may be sent, with its preconditions; the record stores it before it is sent. */
export type Intent = z.output<typeof intentSchema>;

/** The uid in the preconditions of an object that the action creates. */
export const NEW_OBJECT = 'new';

/** A Job or a single pod that mounts a volume claim. */
interface ClaimUser extends JobEnd {
  /** Its kind and name. */
  readonly user: string;
  readonly claim: string;
  readonly writes: boolean;
  /** It runs to completion. */
  readonly isTask: boolean;
  /** A hook or a scheduled run with the workload's own program, which is not named as a backup or a restore. */
  readonly isRoutine?: boolean;
}

/** What the pods of a Job show. */
export interface JobRun extends Pick<SeenJob, 'name' | 'createdMs'> {
  /** An attempt has failed or cannot start, and none has succeeded. */
  readonly isFailing: boolean;
  readonly log: MigrationResult | undefined;
}

/** The live facts an action is computed from. */
export interface ActionFacts<Params = unknown> extends TrustFacts {
  readonly nowMs: UnixMs;
  readonly target: PodFacts;
  /** The same pod as the API server returned it, for fields that only one action reads. */
  readonly rawTarget: unknown;
  /** The last readings of its containers from metrics.k8s.io, if it is not Ready or they have a CPU limit. */
  readonly cpu?: readonly CpuReading[];
  /** The recent OOM kills of the affected container, in any pod of the workload. */
  readonly oomKills?: readonly OomKill[];
  /** For the restart of a growing pod: why its memory may be a buffer, as in "grows while …". */
  readonly signOfBuffer?: string | undefined;
  /** For an action that may start pods: the errors that the workload has logged since the onset. */
  readonly loggedErrors?: readonly ErrorClue[];
  /** Name of the affected container. */
  readonly container: string;
  readonly workload: WorkloadFacts;
  /** All pods of the workload, the target among them. */
  readonly peers: readonly PodFacts[];
  /** The pod among `peers` that the diagnosis names as the cause. */
  readonly faultyPod?: PodFacts | undefined;
  /** Related objects in the namespace: what selects pods, and the target's volume claims. */
  readonly surroundings: Fact<PodSurroundings>;
  /** Earlier records about the workload. */
  readonly history: readonly ActionSummary[];
  /** The action's parameters from the policy, or, for an existing record, the result of {@link Action.resolve}. */
  readonly params: Params;
  /** The parameters that the policy's step has now, which may have been edited since the record was written. */
  readonly policyParams?: unknown;
  /** True if {@link Action.resolve} could not choose the preferred variant. Set only before there is a record. */
  readonly isFallback?: boolean;
  /** The policy's `safety.minHealthy`. */
  readonly minHealthy?: number | string;
  /** True if a policy names the workload as a `quorum` target. */
  readonly isQuorumGroup?: boolean;
  /** Results of {@link Action.reads} by name: an object, `null` if it does not exist, or the items of a list. */
  readonly read?: Readonly<Record<string, unknown>>;
  /** Results of {@link Action.dependencies} by name: an object, `null` if it does not exist, absent if forbidden. */
  readonly dependencies?: Readonly<Record<string, unknown>>;
  /** What the logs since {@link Action.migrationLogsSince} show; missing if the action needs none. */
  readonly migrationLogs?: MigrationLogs;
  /** The last successful read of each ConfigMap of the workload's pods. */
  readonly configMapReads?:
    | readonly { readonly name: string; readonly readMs: UnixMs | null }[]
    | undefined;
  /** Other users of {@link Action.claims}. A user is left out if both it and the workload only read the claim. */
  readonly claimUsers?: readonly ClaimUser[];
  /** For a rollback or a revert: the recent Jobs of the namespace. */
  readonly jobRuns?: readonly JobRun[];
  /** For a rollback or a revert: no pod of its first workload serves, or nearly all requests fail. */
  readonly isTotalOutage?: boolean;
  /** For a rollback or a revert: its first workload serves only with pods from before the release. */
  readonly previousServes?: boolean;
  /** For a rollback or a revert: what else may belong to the deploy that it undoes. */
  readonly deploy?: DeployFacts | undefined;
  /** When the failure began, if known. */
  readonly sinceMs?: UnixMs;
  /** The finding that the action responds to. */
  readonly evidence?: Pick<Evidence, 'deadlock' | 'measures'> &
    Partial<Pick<Evidence, 'quantity' | 'symptom' | 'detector' | 'outage' | 'subject'>>;
  /** The evidence for and against the workload's last release as the cause; missing if the release is not suspected. */
  readonly release?: ReleaseEvidence | undefined;
  /** The kind of the likeliest cause, and the classes of its errors. */
  readonly diagnosed?:
    | { readonly kind: FaultKind; readonly errors: readonly ErrorClass[] }
    | undefined;
  /** True while the diagnosis confirms no root cause. */
  readonly isUnconfirmed?: boolean;
  /** Recent changes of the workload and of its dependencies, from the change log. */
  readonly changes?:
    | Readonly<Record<'own' | 'ofDependencies', readonly WorkloadChange[]>>
    | undefined;
  /** Where Argo CD runs, and the Applications that may be suspended, as `NAMESPACE/NAME`. */
  readonly argocd?:
    | { readonly namespace: string; readonly suspendable: readonly string[] }
    | undefined;
  /** What the Incident has recorded about the release in Git, and the holds on its sync that an Application may not show. */
  readonly inGit?:
    | (Pick<IncidentStatus, 'source' | 'gitBaseline'> & { readonly holds?: readonly Hold[] })
    | undefined;
  /** For a revert: its values, and its objects as they are now. */
  readonly revert?: RevertFacts;
  /** For a revert: the facts of its further workloads. Its preconditions cover them all, and the guards run for each. */
  readonly others?: readonly ActionFacts[];
  /** Set if the action is tried on one pod first. */
  readonly trial?: TrialSpec | undefined;
  /** Set if the step is a rule: it names its triggers, and needs no diagnosis. */
  readonly rule?: HealingAction['spec']['rule'];
  /** True if the policy has mode Auto and the step sets no mode. A rule then asks for approval. */
  readonly asksByDefault?: boolean;
  /** The other pods of a call cycle. */
  readonly together?: readonly PodFacts[];
  /** True if the restart requests an exception from the cooldowns or the budget; false once it needs none. */
  readonly skipsCooldown?: boolean;
  /** The reasons that the policy's step waives now. */
  readonly waive?: readonly string[] | undefined;
  /** Whether the action waits for approval. */
  readonly needsApproval?: boolean;
  /** A model has chosen the plan. */
  readonly isProposed?: boolean;
  /** The name of the action's record, its deadline for settling, and its spec if it exists already. */
  readonly record: {
    readonly name: string;
    readonly untilMs: UnixMs;
    readonly spec?: HealingAction['spec'] | undefined;
  };
}

/** One of the alternatives for carrying out an action, such as the order of a restart. */
export interface ActionVariant<Params = unknown> {
  /** The complete parameters. They are stored in the record, so the choice is made only once. */
  readonly params: Params;
  /** Why the preferred variant is not used, as a clause of a message; `null` if it is used. */
  readonly fallbackReason: string | null;
}

/** A check that only this action needs. The guard `ownership` reports it. */
export interface Precondition<Params = unknown> {
  /** The question that it checks, for the reference pages. */
  readonly title: string;
  /** The reason of the refusal. */
  readonly reason: BlockReason;
  /** Returns why the check fails, in a sentence that names the object; `null` if it passes. */
  objection(facts: ActionFacts<Params>): string | null;
  /** What a user can run instead, when it fails. */
  manualStep?(facts: ActionFacts<Params>): ManualStep | undefined;
}

/** The pod that a record is about, and its workload. */
export interface IntentTarget {
  readonly namespace: string;
  readonly name: string;
  readonly workload: { readonly kind: string; readonly name: string };
  /** As recorded; absent in a dry run. */
  readonly suspension?: Suspension | undefined;
}

/** Identity and version of the object that a request changes, as last read. */
export interface ObjectPreconditions {
  readonly uid: string;
  readonly resourceVersion: string;
}

/**
 * Whether an intent took effect, after its response was lost.
 * - `conflict`: it did not, and another client has changed the object so that it must not be sent any more.
 * - `redeployed`: like `conflict`, but that client has also written the objects of the earlier intents. They now belong
 *   to its deploy, so the earlier intents are not undone.
 */
export type ProbeResult = 'done' | 'notDone' | 'conflict' | 'redeployed' | 'unknown';

/** The state of the workload while an effect settles. */
export interface SettleInput extends SeenWorkload {
  readonly nowMs: UnixMs;
  readonly record: HealingAction;
  /** How many of the intents are done. */
  readonly done: number;
  /** The response to a {@link SettleQuery}; `null`: the analysis is unavailable. */
  readonly answer?: AnalysisAnswer | null;
}

/** A query to the analysis that `settle` returns. `settle` is then called again with the answer. */
export interface SettleQuery {
  readonly kind: 'query';
  readonly query: AnalysisQuery;
}

/** Whether the effect has settled, so that the next write or the verification can start. */
export type SettleResult =
  | ({ readonly kind: 'settled' } & Pick<HealingActionStatus, 'replacement' | 'job'>)
  /** There is nothing to verify or to undo. */
  | {
      readonly kind: 'ended';
      readonly phase: 'Failed' | 'Inconclusive';
      readonly reason: NonNullable<HealingActionStatus['reason']>;
      readonly message: string;
      readonly job?: HealingActionStatus['job'];
    }
  /**
   * `what` becomes the message on a timeout, such as `no replacement`. `keepWaiting` suspends the timeouts,
   * because giving up now would be harmful or premature. `unblock` is an additional write that the effect needs to
   * settle; its `seq` is the number of intents.
   */
  | {
      readonly kind: 'waiting';
      readonly what: string;
      readonly keepWaiting?: boolean;
      /** Is written to the status, with `what` as the message. */
      readonly reason?: 'Deferred';
      /**
       * Pods that are still starting do not extend the wait beyond `limits.settle`, because a faster remedy remains.
       */
      readonly isUrgent?: boolean;
      /** With `keepWaiting`: the time until the next check, if the usual one is too long. */
      readonly againInMs?: number;
      readonly unblock?: Intent;
    }
  /** The change is no longer wanted or cannot work: it is undone if possible. `reason` defaults to TargetChanged. */
  | {
      readonly kind: 'obsolete';
      readonly what: string;
      readonly reason?: 'Refused' | 'OOMKilled' | 'Ineffective' | 'SignalCleared';
    };

/** Data that a verification can request: a live read, or a query to the analysis. */
export type VerifyRequest =
  | { readonly kind: 'read'; readonly request: ApiRequest & { readonly verb: 'get' | 'list' } }
  | { readonly kind: 'query'; readonly query: AnalysisQuery };

/** The response to a {@link VerifyRequest}. */
export type VerifyResponse =
  /** The object that was read; `null` if it does not exist. */
  | { readonly kind: 'object'; readonly object: unknown }
  | AnalysisAnswer
  /** The analysis was unavailable. */
  | { readonly kind: 'none' };

/** Input of one verification check. The check runs again after each response. */
export interface VerifyInput {
  readonly record: HealingAction;
  /** The responses so far, by the name (`as`) of their request. */
  readonly answers: Readonly<Record<string, VerifyResponse>>;
  /** Time since the verification began in ms, by the monotonic clock. */
  readonly elapsedMs: number;
  /** Time in ms since this process began to drive the record; less than `elapsedMs` after a restart. */
  readonly watchedMs: number;
  /** The policy's verification period in ms; a check after that should end the verification. */
  readonly windowMs: number;
  /** The logged changes of the namespace. */
  changes?(): readonly ObservedChange[];
  /** The latest evidence of the record's trigger about the workload that had the symptom. */
  triggerEvidence?(): Evidence | null;
  readonly nowMs: UnixMs;
}

/** The result of a check, or a request for more data. */
export type VerifyResult =
  | { readonly kind: 'ask'; readonly as: string; readonly question: VerifyRequest }
  | { readonly kind: 'continue' }
  | {
      readonly kind: 'end';
      readonly phase: 'Succeeded' | 'Failed' | 'Inconclusive';
      readonly reason: NonNullable<HealingActionStatus['reason']>;
      readonly message: string;
      /** The writes are undone before the action ends. */
      readonly undoes?: boolean;
      /** Stored in `status.verification`. */
      readonly measurements?: Partial<NonNullable<HealingActionStatus['verification']>>;
    };

/** Keeps sensitive values out of the record. They are read from other objects of the cluster when a write is sent. */
export interface Masking {
  /** Returns the intent as it is recorded. */
  mask(intent: Intent, facts: ActionFacts): Intent;
  isMasked(intent: Intent): boolean;
  /** The list that has the values. */
  source(workload: WorkloadFacts): Place;
  /** Puts the values back. If the list lacks them, the API server must refuse the result. */
  unmask(intent: Intent, list: readonly unknown[], workloadUid: string): Intent;
}

/** An action as registered. */
export interface Action<Id extends string = string, Params = unknown>
  extends GuardedAction<GuardInput, Refusal>,
    Remedy {
  readonly id: Id;
  /** Schema of its field in a policy's step, with a description; without defaults. */
  readonly params: z.ZodType<Params>;
  /** Exactly the permissions that the action needs; the chart's roles are generated from them. */
  readonly rbac: readonly RbacRule[];
  /** Sensitive permissions, which the chart grants only if `rbac.<id>` is set. */
  readonly rbacOnRequest?: readonly RbacRule[];
  /** The chart values that grant `rbacOnRequest`, if they differ from `rbac.<id>`. */
  readonly grantedBy?: string;
  /**
   * A resource of the core API group that older clusters lack, and the first version that serves it by default.
   * The policy's condition `ActionsSupported` reports it; a guard of the action must refuse there.
   */
  readonly requires?: { readonly resource: string; readonly kubernetes: string };
  /** Objects to read in addition to the common facts; a place without a name is listed. */
  reads?(workload: WorkloadFacts): Readonly<Record<string, Place>>;
  /** Objects to look up once {@link Action.reads} is answered. The permission to read them is optional. */
  dependencies?(facts: ActionFacts<Params>): Readonly<Record<string, Place>>;
  /** The node whose free memory it takes; see node-turns.ts. */
  takesFromNode?(facts: ActionFacts<Params>): string | null;
  /** The logs of pods created since this time are searched for a migration; `null`: no logs are read. */
  migrationLogsSince?(facts: ActionFacts<Params>): UnixMs | null;
  /** The volume claims that the action's new pods would mount, once {@link Action.reads} is answered. */
  claims?(facts: ActionFacts<Params>): readonly ClaimUse[];
  /** Says what a user has to check first. If a clause has a reason, mode Auto asks for approval too. */
  whyAsk?(facts: ActionFacts<Params>): Clauses;
  /** Lists the further risks that an approver would weigh. Used when `whyAsk` has a reason that a step can waive. */
  whyNotAlone?(facts: ActionFacts<Params>): Clauses;
  /** Present if a step that names its triggers can take the action. */
  readonly asRule?: {
    /** What the rule does, for an approver, as in "restarts Deployment web". */
    effect(facts: ActionFacts<Params>): string;
    /** Replaces `whyAsk` for a rule. It lists only risks, because a rule needs no confirmed cause. */
    risks(facts: ActionFacts<Params>): Clauses;
    /** Replaces the default verification, which only checks that the trigger has stopped firing. */
    verify?(check: VerifyInput): VerifyResult;
  };
  /** How the action replaces pods whose images should stay the same; `null` if it replaces no such pods. */
  replaces?(facts: ActionFacts<Params>): 'OneByOne' | 'ByRollout' | null;
  readonly preconditions: readonly Precondition<Params>[];
  /**
   * Chooses a variant, or refuses all of them. An action with only one variant omits it.
   * @param denied why the API server denied the dry run of the previous variant; `null` on the first call
   */
  resolve?(facts: ActionFacts<Params>, denied: string | null): ActionVariant<Params> | Objection;
  /** Every state that the workload passes through, in order; the first is the present one. */
  predict(facts: ActionFacts<Params>): readonly PredictedState[];
  /** Every write in order; `seq` counts them from 0. */
  intents(facts: ActionFacts<Params>): readonly Intent[];
  readonly masking?: Masking;
  /**
   * The object that the first write creates, from the facts that the guards have just passed. `request` gets it as
   * `object`. The write is never repeated after an unknown outcome, since the object may have come and gone.
   */
  creates?(facts: ActionFacts<Params>): unknown;
  /** Lists that are read, one after the other, while the effect settles. `settle` gets them as `followed`. */
  follows?(record: HealingAction): Readonly<Record<string, Place>>;
  /** Returns whether a later write must pass the dry run too, because it does not depend on the earlier ones. */
  isIndependent?(intent: Intent): boolean;
  /** The fields of the record that only this action has. */
  ownSpec?(
    facts: ActionFacts<Params>,
  ): Partial<
    Pick<
      HealingAction['spec'],
      'raisedLimit' | 'revert' | 'trial' | 'job' | 'predicted' | 'exceptions'
    >
  >;
  /** For an action that keeps its values in the operator's Secret: returns these functions, bound to those values. */
  withValues?(values: Reversal): Pick<Action, 'request' | 'probe' | 'deployed' | 'replaced'>;
  /**
   * Returns the object of a write, and a test for whether the replaced values are back. Without this function,
   * an overwrite is detected from the change log.
   */
  replaced?(
    intent: Intent,
  ):
    | { readonly object: ObjectName; readonly place: Place; isBack(live: unknown): boolean }
    | undefined;
  /** The objects that are read while the action settles, each with a test for whether it was deployed again. */
  readonly deployed?: readonly {
    readonly place: Place;
    isRedeployed(object: unknown, sinceMs: UnixMs): boolean;
  }[];
  /** The GitOps reconciliation that the writes suspend. It stays suspended after the record has ended; `null`: none. */
  suspension?(facts: ActionFacts<Params>): Suspension | null;
  /**
   * Builds the request of an intent or an undo intent. The preconditions come from the latest read, not from the
   * intent: the uid never changes, but the resourceVersion may. `object` is that read, and is passed only when a
   * write after the first is really sent.
   */
  request(
    intent: Intent,
    target: IntentTarget,
    options: {
      readonly preconditions: ObjectPreconditions;
      readonly dryRun: boolean;
      readonly object?: unknown;
    },
  ): ApiRequest;
  /**
   * Determines whether an intent took effect.
   * @param object the current state of the object that its request changes; `null` on a 404
   */
  probe(intent: Intent, object: unknown): ProbeResult;
  /** With `trial`, the stages of a trial take over until the verification. */
  settle(
    observation: SettleInput,
  ): SettleResult | SettleQuery | { readonly kind: 'trial'; readonly remedy: TrialRemedy };
  /**
   * Returns the write that cleans up a pod that this action marked and that has no record, because the record was
   * deleted or the operator is being uninstalled. `null` means wait. An action that marks no pods omits it.
   * @param options `isLast`: there is no later attempt, so undo now instead of waiting
   */
  recover?(
    pod: PodFacts,
    seen: SeenWorkload,
    options: { readonly nowMs: UnixMs; readonly isLast: boolean },
  ): Intent | null;
  verify(check: VerifyInput): VerifyResult;
  readonly undo: {
    /** Why the effect, or its last part, cannot be undone. */
    readonly reason: string;
    /** A command with which a user can undo it. */
    command?(facts: ActionFacts<Params>): string | undefined;
    /**
     * The undo writes, computed before anything is sent. Each has the `seq` of the write that it reverses. One more may
     * have the `seq` after the last write: it reverses no single write, and is sent after all the others.
     */
    intents?(facts: ActionFacts<Params>): readonly Intent[];
  };
}
