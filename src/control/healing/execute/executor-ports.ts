// SPDX-License-Identifier: Apache-2.0
/**
 * The executor's dependencies, settings and results. The dependencies are injected, so that the operator and tests on
 * a virtual clock run the same code. A "record" is a HealingAction, and an "epoch" is the number of a leader's term.
 */

import type { ResourceMetrics } from '../../../analysis/windows/resource-metrics.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Mode } from '../../../api/healing-policy.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { Verdict } from '../../../base/domain/actions/verdict.ts';
import type { ApiReply, ClusterPort, Leadership } from '../../../base/domain/cluster/cluster.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { GroupLookup } from '../../../base/domain/cluster/group-standing.ts';
import type { NamespaceSettings } from '../../../base/domain/cluster/marks.ts';
import type { Cause } from '../../../base/domain/diagnosis/cause.ts';
import type { Clue, CluesOf, TroublesOf } from '../../../base/domain/diagnosis/clue.ts';
import type { Evidence, TriggerRef } from '../../../base/domain/evidence/evidence.ts';
import type { Analysis } from '../../../base/domain/messages/analysis.ts';
import type { Clock, UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ClusterState, Neighbours } from '../../../kubernetes/cache/cluster-state.ts';
import type { WaiverPorts } from '../../change/approval/waiver-author.ts';
import type { BudgetLedger } from '../../change/budget-ledger.ts';
import type { LongLists } from '../../gather/long-lists.ts';
import type { GatheredFacts } from '../../safety/gathered-facts.ts';
import type { GuardInput } from '../../safety/guard.ts';
import type { Refusal } from '../../safety/guard-table.ts';
import type { MigrationLogReader } from '../actions/undo/data/migration-logs.ts';
import type { StoreOptions } from '../actions/undo/revert/value-store.ts';
import type { Withholds } from '../detect/investigate/withheld.ts';
import type { FaultRanking } from '../diagnose/causes/ranking.ts';
import type { Findings } from '../diagnose/model.ts';
import type { Action, ActionFacts, ObjectPreconditions } from './action.ts';

/** Callbacks for the progress of execution; they must not block or throw. */
export interface ExecutionObserver {
  /** A record was created, or its phase changed. */
  phaseChanged?(record: HealingAction, previous: string | null): void;
  /** A write to a record was refused for a reason that needs manual intervention (RBAC, schema). */
  writeRefused?(record: HealingAction, status: number, message: string): void;
  /** A record has a higher epoch: this process is no longer the leader and must stop. */
  fenced?(record: HealingAction): void;
}

/** Everything that execution uses to reach the outside. */
export interface ExecutionPorts {
  /** The plain client. The executor adds the check that only the leader writes. */
  readonly cluster: ClusterPort;
  readonly analysis: Pick<Analysis, 'query'>;
  readonly clock: Clock;
  readonly leadership: Leadership;
  readonly metrics: ResourceMetrics;
  readonly ledger: BudgetLedger;
  /** Replaces the evaluation of the guards; see `Change.evaluate`. */
  readonly evaluate?: (action: Action, facts: GuardInput) => Refusal | null;
  readonly observer?: ExecutionObserver;
  /** Whether an annotation or label forbids quoting a runbook's termination message. */
  readonly withholds?: Withholds;
  readonly loadChoices?: NonNullable<WaiverPorts['loadChoices']>;
  /** Set if nothing may be sent, not even a dry run. */
  readonly readOnly?: {
    readonly missingPermission: string;
    /** Called with the facts of a new HealingAction before it is created, because its values are stored nowhere. */
    readonly onSimulated: (record: HealingAction, facts: ActionFacts) => Promise<void>;
  };
  /** Resolves at the next change of a pod of the workload, or when the signal aborts; never rejects. */
  readonly podsChanged?: (workloadUid: string, signal: AbortSignal) => Promise<void>;
  /** Like `podsChanged`, for the approvals of a namespace. */
  readonly approvalsChanged?: (namespace: string, signal: AbortSignal) => Promise<void>;
  /** Cached pods of the other workloads of a namespace; without it they are read from the API server. */
  readonly neighbours?: (namespace: string) => Promise<Neighbours | null>;
  /** Shares the results of long lists; without it every list is read again. */
  readonly longLists?: LongLists;
  /** Without it, only the changes that the analysis knows compete with a release. */
  readonly changes?: Pick<
    ClusterState['changes'],
    'of' | 'in' | 'configMapReads' | 'unknown' | 'jobs' | 'consumers'
  >;
  /** Without it, every log counts as unreadable, so a rollback of pods that have run asks. */
  readonly migrationLogs?: MigrationLogReader;
  /** The chart value `readPodLogs`: the clues include the errors in logs. */
  readonly readsPodLogs?: boolean;
  /** Without it, no workload is treated as a quorum group. */
  readonly group?: GroupLookup;
  /** What an Incident has recorded about its release in Git. Without it, reconciliation is never suspended. */
  readonly inGit?: (namespace: string, incident: string) => ActionFacts['inGit'];
  /** What the diagnosis has found for an Incident. */
  readonly findingsOf?: (namespace: string, incident: string) => Findings | undefined;
  /** What the logs and the backends of a workload show. Without it, no growth of memory is taken for a buffer. */
  readonly cluesOf?: CluesOf;
  /** What the diagnosis has already found in a workload. Unlike `cluesOf`, it reads nothing. */
  readonly knownCluesOf?: (workload: WorkloadRef) => readonly Clue[];
  /** Without it, growth is taken for a buffer only if a clue or a span names the backend. */
  readonly troublesOf?: TroublesOf;
  /** The reported causes of the unresolved Incidents of a namespace. */
  readonly diagnosesIn?: (namespace: string) => readonly NonNullable<Findings['reportedCause']>[];
  /** The uids of the workloads whose problems an Incident lists. */
  readonly failingIn?: (namespace: string, incident: string) => readonly string[];
  /** The fault of the platform that explains the symptoms of a workload. */
  readonly platformCause?: (workloadUid: string) => string | undefined;
  /** Decides the cause of a plan's problem. Without it, the ranking alone does. */
  readonly causeOf?: (ranking: FaultRanking, plan: Plan) => Cause | null;
  /** The latest evidence of a trigger about each workload. Without it, no rule runs. */
  readonly evidenceOf?: (trigger: TriggerRef) => readonly Evidence[];
  /** Whether a deadlock explains the symptoms of a workload. */
  readonly isDeadlockVictim?: (workloadUid: string) => boolean;
}

/** Settings of execution. */
export interface ExecutionOptions extends StoreOptions, NamespaceSettings {
  readonly operatorMaxMode: Mode;
  /** True if a rule may act on an alert without approval. */
  readonly areAlertsTrusted?: boolean;
  /** True if a rule may act without approval on an invariant over metrics from Prometheus. */
  readonly isPrometheusTrusted?: boolean;
  /** Absent: no Application is suspended. */
  readonly argocd?: ActionFacts['argocd'];
  /** Deadline of every write in ms: 1/5 of the lease duration. */
  readonly writeDeadlineMs: number;
}

/** The result of submitting a plan. */
export type Submission =
  /** The mode is Observe, or the plan was only checked and has passed: nothing was written. */
  | { readonly kind: 'observed'; readonly facts: GatheredFacts }
  /** No record exists, and nothing was sent except a dry run. */
  | {
      readonly kind: 'refused';
      readonly verdict: Exclude<Verdict, { readonly kind: 'Pass' }>;
      readonly facts: GatheredFacts;
      /** Retry-After of the dry run, if the server sent one. */
      readonly retryAfterMs: number | null;
    }
  /** The record exists now; hand it to `drive`. `adopted`: it existed before. */
  | {
      readonly kind: 'recorded';
      readonly record: HealingAction;
      readonly adopted: boolean;
      readonly facts: GatheredFacts;
    }
  /** It is not known whether the record exists; submitting again finds out. */
  | { readonly kind: 'inDoubt'; readonly message: string; readonly facts: GatheredFacts };

/** How the drive of one record ended. */
export type DriveEnd =
  /** The record is terminal. */
  | { readonly kind: 'terminal'; readonly record: HealingAction }
  /** A newer leader owns the record: this process must never write it again. */
  | { readonly kind: 'fenced'; readonly record: HealingAction }
  /** Another version wrote the record for an action that this one does not have. */
  | { readonly kind: 'foreign'; readonly record: HealingAction }
  /** The record was deleted, or recreated by another client. */
  | { readonly kind: 'gone'; readonly record: HealingAction }
  /** Leadership was lost or the signal aborted; the next leader continues from the record. */
  | { readonly kind: 'stopped'; readonly record: HealingAction };

/** The result of evaluating the guards for an existing record. */
export interface GuardDecision {
  readonly verdict: Verdict;
  /**
   * The uid and version of the first write's object, as the guards saw it; `null` if it was not read. `object` is set
   * if that write creates an object, and is the one to create.
   */
  readonly target: (ObjectPreconditions & { readonly object?: unknown }) | null;
  /** The last moment at which an approval prevents the failure; missing or `null`: there is no estimate. */
  readonly decideByMs?: UnixMs | null;
  /** Response to the status write that admits the record, if one was sent. */
  readonly admission?: ApiReply;
}
