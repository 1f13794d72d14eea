// SPDX-License-Identifier: Apache-2.0
/** Reasons in the status of a ReplicaHold and a QuorumGroup, besides those that they share with a HealingAction. */
import type { GuardReason, ResultReason } from './actions.ts';

/** What decided the number of replicas, or keeps `autoscale` from changing it. */
export const SCALING_REASONS = {
  Steady: 'The current number of replicas matches the demand.',
  DemandExpected: 'The current or forecast demand needs more replicas.',
  DemandFallen: 'The demand stayed lower for the whole stabilization window.',
  RequestsQueued: 'Requests queue because more arrive, so `surge` adds replicas.',
  SurgeEnded:
    'The queue is gone, or more replicas did not shorten it, so those of the surge are removed.',
  Triggered: 'A trigger of an `addReplicas` rule fires, or is not known to have ended.',
  NotTriggered:
    'No trigger of the `addReplicas` rule fires, so the replicas that it added are removed.',
  Stabilizing: 'The demand has changed, but the stabilization window has not ended.',
  Paced: '`behavior` does not allow a larger change.',
  CostLimited:
    'The forecast needs more replicas, but scaling ahead has recently cost too much more than an HPA at 70 % would.',
  Bounded: 'The minimum or maximum number of replicas is reached.',
  Idle: 'The autoscaler keeps the idle workload at 0 replicas.',
  ScaledToZero: 'The replicas were set to 0. Scaling resumes when they are set again.',
  NoMaximum: 'No HPA or ScaledObject sets a maximum. Set `autoscale.maxReplicas`.',
  Overruled: 'Somebody else changed the field. Their value is kept for a while.',
  Contested:
    'Somebody else reverted the field twice. Nothing is written until the policy changes or the ReplicaHold is deleted.',
  SLOMissed: 'The workload misses its latency or error SLO, so it is not scaled down.',
  TroubleElsewhere:
    'The workload misses its SLO while a service that it calls has a problem, so more replicas would not help.',
  Livelock:
    'The `livelock` trigger sees a retry storm, a repeated message, or two controllers that keep reverting the replicas. The replicas stay as they are.',
  PodsPending: 'A pod of the workload cannot be scheduled, so more replicas would not help.',
  PodsMissing: 'The workload has fewer pods than replicas; for example, a quota refuses them.',
  PolicyInvalid: 'The policy is invalid. The work continues when it is corrected.',
} as const;

/** What keeps a leader transfer, `steer` or a repair from continuing. */
export const QUORUM_REASONS = {
  Unsettled: 'The group changed a moment ago, and may recover by itself.',
  NoAuthority: 'No leader proves its majority, or the survivor does not have the newest log.',
  NoSuccessor: 'No serving voter reaches all the others, so there is nobody to transfer to.',
  NotSteerable: 'The serving label is missing or misused, or the API server refuses to change it.',
  NotEvictable:
    'An isolated member keeps its clients, because it might not survive an eviction or the API server refuses one. `manualSteps` has the client settings that help.',
  NotRepairable: 'The StatefulSet lacks something that the repair needs; the message names it.',
  UnsupportedVersion: 'This version of etcd has a known defect that could break the repair.',
  NotFenced:
    'The old member may still run, or its replacement would join the wrong cluster. The message says what to do.',
  CatchingUp:
    'The new member, or the successor of a primary, has not been seen to catch up with the leader.',
  DatabaseBusy: "The database's own failover is running or scheduled, or it is paused.",
  FailoverNotReady: 'No handover is requested while the condition `FailoverReady` is False.',
  NoSafeHandover:
    'The database cannot hand over without losing writes. `manualSteps` has the command.',
  PolicyInvalid: SCALING_REASONS.PolicyInvalid,
  NotAllowed: 'No policy selects the group any more, or its policy no longer has the action.',
  RecordDeleted: 'The QuorumGroup was deleted during the repair.',
  Uninstalled: 'The operator was uninstalled during the repair. A new installation continues it.',
} as const;

/** `status.verdict` of a QuorumGroup. Incidents and conditions use it as their reason. */
export const QUORUM_VERDICTS = {
  Healthy: 'Every voter serves and reaches every other.',
  Crashed: 'A voter is down, and a majority serves.',
  Isolated:
    'A minority of the voters, or a primary alone, is cut off from the others, frozen, stalled or gone.',
  Partial:
    'Some voters cannot reach each other or the store of their lease, but still reach others.',
  Asymmetric: 'A link between two voters works in one direction only.',
  NoMajority: 'No majority of the voters is connected, so the group cannot serve.',
  Stalled: 'All links are up, but no read is confirmed. Check disks and CPU.',
  TwoPrimaries:
    'A member accepts writes although the lease or the majority names another. Those writes will be lost.',
  NoPrimary: 'No member is the primary, and the database has not replaced it by itself.',
  WritesRefused: 'The primary runs, but refuses writes or new connections.',
  DataLost: 'In the last 15 minutes, the primary came back without most of its data.',
  NotReplicating: 'A replica has no connection to the primary, and serves old data.',
  Lagging: 'A replica stays more than ten seconds behind the primary, or is still being copied.',
  CannotFailOver: 'The group serves, but could not replace its primary if that were lost.',
  ObserverPartition: 'The operator cannot reach a voter that its peers reach.',
  ObserverSuspect: 'The operator reaches no voter, so its own network may be at fault.',
  MinorityView: 'The operator reaches only a minority, so the state of the group is not known.',
  Unknown: 'The observations are incomplete or contradict each other.',
} as const;

/** A key of {@link QUORUM_VERDICTS}. */
export type QuorumVerdict = keyof typeof QUORUM_VERDICTS;

/** The reason in the status of a ReplicaHold, a QuorumGroup or a repair. */
export type ControllerReason =
  | GuardReason
  | Extract<ResultReason, 'NotApproved' | 'Refused'>
  | keyof typeof SCALING_REASONS
  | keyof typeof QUORUM_REASONS;

/** Explains a status: a reason for programs, and a message for users. */
export interface Why {
  readonly reason: ControllerReason;
  readonly message: string;
}
