// SPDX-License-Identifier: Apache-2.0
/**
 * Why an action was refused, and how it ended. The descriptions are published in docs/reference/events-and-reasons.md.
 * A reason may be added. None may be removed, because stored HealingActions have it.
 */

/** Why a guard refused an action. */
export const GUARD_REASONS = {
  NotLeader: 'This replica does not hold the Lease, or may be about to lose it.',
  Paused: 'The policy is suspended or paused, the namespace is frozen, or the mode has changed.',
  Protected:
    "The target is in a system namespace or the operator's own, or has a label or annotation that protects it.",
  Rejected: 'An approver rejected this action.',
  OutsideWindow: 'The maintenance windows of the policy do not allow the action at this time.',
  TargetChanged: 'The pod, its container or the policy changed after the evidence was collected.',
  SignalCleared:
    'The problem went away without an action. In phase Inconclusive: the recovery did not follow the action. In phase Undone: the memory leveled off, so the pod stayed.',
  StaleData: 'The newest sample is missing, too old, or has a timestamp in the future.',
  WarmingUp:
    'Only new pods are slow, and no slower than is allowed while they warm up. Or a pod that leaks is still starting.',
  NotCorroborated:
    'No second source confirms the telemetry: metrics.k8s.io, the rollout history, or a probe of the quorum group.',
  Inhibited: 'The root cause is in another workload, which the message names.',
  NotConfident: 'The root cause is not certain enough, or this action does not fix it.',
  StormActive:
    'Many target pods have newly become unhealthy, or several quorum groups are partitioned.',
  MinHealthy:
    'Too few replicas would stay ready. For a quorum group: it is not Healthy, would lose its majority or its last synchronous standby, or must transfer leadership first.',
  BreakerOpen: 'The circuit breaker is open, because recent actions of this policy did not help.',
  Recurrence: 'The problem came back after too many replacements. The Incident is Escalated.',
  Cooldown: 'The cooldown after the previous action has not ended.',
  BudgetExhausted: 'A budget is used up, or the limit of concurrent actions is reached.',
  UnsupportedOwner: 'The pod has no owner, or one of a kind that is not healed.',
  NotResizable: 'The limit of this container cannot be raised, or not again.',
  NoWayBack: 'There is no previous pod template that is safe to roll back to.',
  OwnedByGit:
    'Argo CD, Flux or Config Sync would undo the rollback or the revert. Revert the change in Git.',
  OwnedByController:
    'Another controller owns the workload or its limits, and would undo the change, or has just done so. Make it in the owner that the message names.',
  TargetBusy:
    'A rollout, another action or a membership change is in progress, or `OnDelete` would give the new pod a newer template.',
  Conflict:
    'Another policy of the same or a higher priority, or another controller, manages the workload.',
  InvariantViolated: 'An InvariantSpec is violated, or the action would violate it (further).',
  InvariantUnknown: 'Data is missing to evaluate an InvariantSpec whose `onUnknown` is Block.',
  RBACDenied: 'The operator lacks a permission that it needs.',
  PDBBlocked:
    'A PodDisruptionBudget does not allow the eviction, or two of them select the pod: remove one.',
  DryRunRefused: 'The API server refused the server-side dry run for another reason.',
  FactMissing: 'Something that is needed for the decision could not be read or recorded.',
} as const;

/** How an action ended that no guard refused. */
export const RESULT_REASONS = {
  Effective:
    'The action helped: the symptom is over, or the new pod stayed Ready with as much free memory as the old one started with.',
  Ineffective:
    'The action did not help: the symptom continues, or the new pod has clearly less free memory than the old one started with.',
  PartlyRecovered:
    'The alarms have ended, but good responses are not back at their previous share, or a workload of the deploy still logs the error. See `status.harm.remaining` of the Incident.',
  OOMKilled: 'The new pod was killed for exceeding its memory limit.',
  PDBBlocked:
    'A PodDisruptionBudget did not allow the eviction within `timeout`, or two of them select the pod.',
  RBACDenied: 'The operator lacks the permission for the request.',
  Deferred:
    'The kubelet has put off a resize, or has failed to apply it and tries again. The action waits for it as long as the container runs.',
  Refused: 'The API server, the kubelet or etcd refused the request for another reason.',
  ReplacementLost: 'The new pod was deleted before it could be verified.',
  ReplacementNotReady: 'The new pod did not stay Ready.',
  SettleTimeout:
    'The change did not take effect within `settle`, as when no new pod is Ready, or a new pod did not start within `timeout`.',
  Timeout: 'The action was not completed within `timeout`.',
  TooFewSamples: 'Fewer samples than `verify.minSamples` arrived, so the effect is not verified.',
  NotApproved:
    'The action has no approval. A HealingAction ends so when nobody approved it, or the guards did not pass, before the deadline.',
  DryRunPassed:
    'The guards passed, and so did the server-side dry run unless `spec.missingPermission` is set. Nothing was changed.',
} as const;

/** A key of {@link GUARD_REASONS}. */
export type GuardReason = keyof typeof GUARD_REASONS;
/** A key of {@link RESULT_REASONS}. */
export type ResultReason = keyof typeof RESULT_REASONS;

/** Lists the names in a table of reasons, in its order. */
export const namesOf = <R extends string>(table: Readonly<Record<R, string>>): readonly R[] =>
  Object.keys(table) as R[];
