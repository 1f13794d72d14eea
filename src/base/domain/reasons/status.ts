// SPDX-License-Identifier: Apache-2.0
/** Phases and states, and the reasons of Incidents and conditions, which often repeat the reason of another object. */
import type { ResultReason } from './actions.ts';
import type { ControllerReason, QuorumVerdict } from './controllers.ts';

/** `status.phase` of a HealingAction. */
export const ACTION_PHASES = {
  Planned: 'The HealingAction exists. Nothing was sent yet.',
  AwaitingApproval: 'The action waits for an approval.',
  Admitted: 'The guards passed again, now that the HealingAction exists.',
  Executing: 'A request may have been sent. Its effect is not known yet.',
  Settling: 'A request succeeded and is taking effect; for example, the new pod is not Ready yet.',
  Verifying: 'The change took effect. The operator checks whether it helps.',
  Undoing: 'A later request failed or the change did not take effect, so it is being undone.',
  Succeeded: 'The action helped.',
  Failed: 'The action could not be carried out, or did not help.',
  Inconclusive:
    'The action was carried out, but its effect is not verified. The circuit breaker counts a failure, unless the reason is SignalCleared.',
  Undone: 'The change was undone, for the reason given. The circuit breaker counts a failure.',
  Blocked: 'A guard refused after the HealingAction was created.',
  Rejected: 'An approver rejected the action. It is not requested again for this pod.',
  Expired: 'Nobody approved the action in time. It is requested again while it is needed.',
  Simulated: 'Mode DryRun: the action would have been taken. Nothing was changed.',
} as const;

/** `status.state` of an Incident. */
export const INCIDENT_STATE_MEANINGS = {
  Open: 'A problem was detected and no action is in progress. The reason says why.',
  Mitigating: 'An action is in progress. The reason is its phase, or `AwaitingRevert`.',
  Resolved: 'The problem is over, or no longer observed. `status.outcome` says how it ended.',
  Flapping: 'The problem came back after it had gone away or was cured. Otherwise like Open.',
  Escalated:
    'The operator cannot fix the problem, and a user has to act. It is resolved when the problem ends.',
} as const;

/** Reasons that only Incidents have. */
export const INCIDENT_REASONS = {
  Detected: 'The problem was detected. Nothing was decided yet.',
  Observed: 'The mode is Observe, so no action is taken.',
  NoData: 'No telemetry arrives that would show whether the problem is over.',
  Scaling: 'An `addReplicas` rule responds to the problem; its ReplicaHold has the details.',
  Overloaded:
    'The workload is overloaded, and replicas have been added. It is too early to say whether that is enough.',
  NoRemedy: 'The root cause is known, but no action of the policy fixes it.',
  RecoveryUnconfirmed:
    'The problem does not show now, but no container has run long enough since the last kill or replacement to prove that it is over.',
  Merged: 'The problem is part of the Incident in `status.foldedInto`, which goes on.',
  RoomGiven:
    'The memory limit of a container that neared it was raised in place. It is not known yet whether it leaks.',
  LeveledOff:
    'The memory of a container that was given room has stopped growing. `status.manualStep` makes its limit permanent.',
  TimeGained: 'The container was resized, and still leaks. Only in stored Incidents.',
  AwaitingRevert:
    'The workload is rolled back, and Argo CD or Flux is suspended until Git no longer has the bad template.',
  SuspensionOverdue:
    'Argo CD or Flux is still suspended after `rollback.suspendFor`, and stays so. Revert the release in Git.',
  Resumed: 'An overdue suspension of Argo CD or Flux has ended.',
  SubjectGone:
    'The pod, workload, group or ReplicaHold was deleted by somebody else, or is no longer watched.',
  Deleted: 'Only in notifications: the Incident was deleted.',
  NotWatched: 'The policy, trigger or workload of the Incident was deleted.',
} as const;

/** `status.suspension.reason` of a HealingAction. */
export const RESUME_REASONS = {
  FixedInGit:
    'The revision that Argo CD or Flux would apply has another pod template or other configuration for it, or changes a reverted object.',
  Redeployed: 'The workload has the bad template again, after a manual sync or a Helm upgrade.',
  NotRolledBack: 'The action ended before it restored anything, or was taken back.',
  ChangedByUser:
    "Somebody resumed reconciliation, removed the operator's marker, or deleted the object. Their change stays.",
  RestoredByParent:
    'An ApplicationSet or a parent Application has switched automated sync on again. Revert the release in Git.',
  Uninstalled: 'The operator was uninstalled, and nothing was suspended any more.',
} as const;

/** `status.reason` of an Incident. */
export type IncidentReason =
  | keyof typeof INCIDENT_REASONS
  | keyof typeof ACTION_PHASES
  | keyof typeof RESUME_REASONS
  | ResultReason
  | ControllerReason
  | QuorumVerdict;

/** Reasons that only conditions have, by the kind that has the condition. */
export const CONDITION_REASONS = {
  'HealingPolicy and ClusterHealingPolicy': {
    Watching: '`Ready`: the policy is in effect.',
    Paused: '`Ready` is True: the policy is valid, but paused.',
    RBACDenied: '`Ready`, `Stalled`: the operator lacks a permission.',
    Invalid: '`Ready`, `Stalled`: the spec is invalid; the message names the field.',
    UnknownAction: '`Ready`, `Stalled`: a step names an action that this version does not have.',
    TooManyPolicies: '`Ready`, `Stalled`: the namespace has more policies than the limit allows.',
    NoLeader: '`Ready`: no replica of the operator is the leader.',
    NoNamespace:
      '`Ready` is True: the policy is valid, but `spec.namespaceSelector` selects no namespace, or none that a shard owns yet.',
    Requested: '`Paused`: the policy is suspended or paused, or its namespace is frozen.',
    NotRequested: '`Paused`: nobody has paused the policy.',
    ManyUnhealthy:
      '`StormActive`: more pods have newly become unhealthy than `safety.storm` allows.',
    Starting: '`StormActive`: many pods are starting for the first time.',
    Calm: '`StormActive`: few or no pods have newly become unhealthy.',
    Closed: '`BreakerOpen`: the circuit breaker allows actions.',
    HalfOpen: '`BreakerOpen`: the circuit breaker allows one trial action.',
    Open: '`BreakerOpen`: the circuit breaker refuses actions.',
    SameWorkload: '`Conflicted`: another policy or autoscaler targets the same workload.',
    NoRival: '`Conflicted`: there is no conflict.',
    Forbidden: '`RBACSatisfied`: the operator lacks a permission; the message names it.',
    NothingDenied: '`RBACSatisfied`: the operator lacks no permission that the present mode needs.',
    PermissionNeeded:
      '`PermittedToAct` is False: the policy works in Observe and DryRun, but Approve and Auto will need the permission that the message names.',
    NothingRefused: '`HealingRefused`: no guard refuses an action now.',
    ParentRestoresSync:
      '`Suspendable` is False: `git: Suspend` will be refused, because [the parent of an Application](gitops.md#applications-with-a-parent) would undo it. The message has the lines to add.',
    RevertOnly:
      '`FixRecognizable` is False: `git: Suspend` cannot read a source, so [only a plain revert](gitops.md#without-a-listed-repository) ends a suspension.',
    Fresh: '`DataFresh`: every watched container has recent telemetry.',
    Stale: '`DataFresh`: a watched container has no recent telemetry.',
    NoData: '`DataFresh`: no telemetry of a selected container was evaluated yet.',
    DetectorFailed: '`DataFresh`: the detector of a trigger fails.',
    NoTargets: '`DataFresh`, `Scaling`, `QuorumHealthy`, `Verified`: the policy selects nothing.',
    AtWork: '`Scaling`: every selected workload is being scaled.',
    MembersMismatch:
      '`QuorumHealthy`: every voter serves, but the pods of the StatefulSet are not the members of the database.',
    Complete: '`TelemetryCovered`: every workload sends every signal.',
    Gaps: '`TelemetryCovered`: a workload does not send a signal; the message names both.',
    TracesSampled:
      '`SpanRateExceeded`: the diagnosis follows only some traces; see the [limits](../performance.md#span-rates).',
    PairingFull:
      '`SpanRateExceeded`: spans cannot wait for their counterparts, so the service graph misses calls.',
    OtherCluster:
      '`TelemetryIgnored`: telemetry may be from [another cluster](../howto/use-prometheus.md#several-clusters); the message names the label to match.',
    UnreliableCounters:
      '`TelemetryIgnored`: the [counters](prometheus.md#counters) of a workload in Prometheus do not show what it served; the message says why.',
    NoTargetMatched:
      '`AlertsIgnored`: an alert that a trigger lists is active, but is suppressed or [counts for no target](rules.md#what-an-alert-is-about); the message says why.',
    ShareExceeded:
      '`TelemetryIgnored`: the namespace has exceeded [its share](limits.md#telemetry) of a table; the message says what is lost.',
    SourceNotTrusted:
      '`SourcesUnheard`, only on a ClusterHealingPolicy: a Collector, proxy or exporter reports on other namespaces and [is not heard](../howto/troubleshoot.md#a-source-is-not-heard).',
    NotKnownYet: '`TelemetryCovered` and others: the operator has not run long enough to know.',
    Supported: '`ActionsSupported`: the cluster supports every step.',
    KubernetesTooOld: '`ActionsSupported`: a step needs a newer version of Kubernetes.',
    DiscoveryFailed: '`ActionsSupported`: API discovery failed, so it is not known.',
    HoldsWithinBounds: '`Verified`: the [model checker](../howto/verify.md) found no violation.',
    CounterexampleFound:
      '`Verified`: the model checker has a warning; the message gives the first.',
    ConfigurationPreventsHealing:
      '`Verified`: a workload is configured so that a healing cannot work; the message gives the patch.',
    SearchIncomplete:
      '`Verified`: the model checker reached a limit, or does not know an action of the policy.',
    SelectsNothing:
      '`Verified` is Unknown: a target of the policy, or an InvariantSpec of its namespace, matches no workload.',
    OwnPolicy: '`Overridden`: a HealingPolicy takes precedence for some workloads.',
    NoOwnPolicy: '`Overridden`: no HealingPolicy takes precedence.',
  },
  HealingAction: {
    Pending: 'The action has not reached this step.',
    ApprovedByPerson: '`Approved`: an approver approved the action.',
    GuardsPassed: '`Admitted`: every guard passed.',
    EffectKnown: '`Executed`: every request is known to have succeeded.',
    EffectInDoubt: '`Executed`: a request may have been sent, and its result is not known.',
  },
  HealingApproval: {
    Counted: '`Ready`: the approval decided the action.',
    Ignored: '`Ready`, `Stalled`: the approval had no effect; the message says why.',
  },
  ReplicaHold: {
    AtWork: '`Ready`: the demand is known and nothing blocks scaling.',
    ValueHeld: '`Holding`: a replica floor or replica count that the operator set is in effect.',
    NothingHeld: '`Holding`: no value that the operator set is in effect.',
    NoPendingRequest: '`AwaitingApproval`: no approval request is pending.',
  },
  QuorumGroup: {
    Moving: '`Progressing`: a leader transfer is in progress.',
    Repairing: '`Progressing`: a repair is in progress.',
    NothingInProgress: '`Progressing`: no leader transfer or repair is in progress.',
    NothingRefused: '`Blocked`: no action is blocked.',
    NoObstacleSeen: '`Writable`, `FailoverReady`: the members show nothing that prevents it.',
    Prevented: '`Writable`, `FailoverReady`: the message says what prevents it.',
    NotObserved: '`Writable`, `FailoverReady`: the operator cannot tell.',
    NoPendingRequest: '`AwaitingApproval`: no approval request is pending.',
  },
  InvariantSpec: {
    Holds: '`Holds`: the rule is true of every selected workload.',
    Violated: '`Holds`: the rule is false of a workload.',
    DataMissing: '`Holds`: data is missing to evaluate the rule.',
    WindowIncomplete:
      '`Holds`: a temporal rule has not observed its whole window since it was created, or since a gap or a restart.',
    LimitExceeded: '`Holds`: evaluating the rule exceeded a [limit](limits.md).',
    NoWorkload: '`Holds`: `spec.target` selects no workload.',
    Watching: '`Ready`: the spec is valid, whether or not it holds.',
    Invalid: '`Holds`, `Ready`, `Stalled`: the spec is invalid; the message says where.',
  },
} as const;

type KeysOfEach<T> = T extends unknown ? keyof T : never;

/** The reason of a condition of any kind. */
export type ConditionReason =
  KeysOfEach<(typeof CONDITION_REASONS)[keyof typeof CONDITION_REASONS]> | IncidentReason;
