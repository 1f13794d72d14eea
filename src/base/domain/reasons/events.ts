// SPDX-License-Identifier: Apache-2.0
import type { GuardReason } from './actions.ts';
import type { ACTION_PHASES, INCIDENT_STATE_MEANINGS } from './status.ts';

/** Reasons of Events, besides those for a phase, a state or a refusal. */
export const EVENT_REASONS = {
  Observed: 'On a pod: an action was due, but the mode is Observe.',
  Recurring:
    'On a workload, once: a problem came back after it was healed. Healing continues, but the root cause needs a fix.',
  RevertedChangeReturned:
    'On a workload, once for each revert: a value that it replaced was written again, as by the next deploy.',
  InvariantViolated:
    'On a workload: an InvariantSpec has been violated for as long as its `for` says.',
  ReleaseGood: 'On a workload: a release is no worse than the one before it.',
  ReleaseBad: 'On a workload: a release is worse than the one before it, or was rolled back.',
  ReleaseInconclusive: 'On a workload: a release could not be compared. The note says why.',
  NoticeFailed: 'On an Incident: a notification could not be delivered, and will be retried.',
  PullRequestChanged:
    'On an Incident: the pull request that reverts a release was opened, merged or closed, or will not be opened.',
  ScalingDecided: 'On a workload: `autoscale` made, advised or simulated a change.',
  ScalingBlocked: 'On a workload: `autoscale` is blocked for a new reason.',
  AutoscaleApproval: 'On a workload: its `autoscale` settings wait for an approval.',
  ScalingLeftOver:
    'On a workload or an autoscaler: a change by `autoscale` could not be undone. The note has the command that undoes it.',
  QuorumChanged: 'On a `quorum` target: its verdict has changed.',
  ReplicationFailure: 'On a `quorum` target: an Incident about its replication was opened.',
  NetworkPartition: 'On a `quorum` target: an Incident about a network partition was opened.',
  QuorumLoss: 'On a `quorum` target: an Incident about the loss of its quorum was opened.',
  QuorumAction: 'On a `quorum` target: an action waits for an approval.',
  ClientsSteered: 'On a `quorum` target: a member was taken out of the Service, or put back.',
  MemberChanged: 'On a `quorum` target: a fence, reload or restart of a member has an outcome.',
  RepairChanged: 'On a `quorum` target: a repair was prepared, or its state has changed.',
  RepairUnfinished:
    'On a `quorum` target or its pod: a repair stopped halfway and waits for a user. The note has the next command.',
  ActionUnfinished:
    'On a workload: the HealingAction of a rollback was deleted halfway. The note has the commands that finish it.',
  SuspensionChanged:
    'On a workload: Argo CD or Flux was suspended for a rollback, is overdue, or was resumed.',
  SuspensionLeftOver:
    'On a workload or an Application: it stays suspended, because its HealingAction was deleted. The note has the command that resumes it.',
  LeaderMoveEnded: 'On a `quorum` target: a leader transfer has ended. The note has the outcome.',
  LeaderMoveBlocked:
    'On a `quorum` target: a leader transfer or another action is needed, but blocked.',
  Leading: "On the operator's Deployment: one of its pods became the leader.",
  NoLeader:
    "On the operator's Deployment: no pod is the leader, so nothing is healed. The note says why.",
} as const;

/** The reason of an Event. */
export type EventReason =
  | keyof typeof EVENT_REASONS
  | GuardReason
  | `Healing${keyof typeof ACTION_PHASES}`
  | `Incident${keyof typeof INCIDENT_STATE_MEANINGS}`;
