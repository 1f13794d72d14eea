// SPDX-License-Identifier: Apache-2.0
/** Which scenarios test which concern, and where an action is expected to go on in spite of one. */
import type { ActionId } from './fixture.ts';
import type { Scenario } from './scenario.ts';
import * as approval from './scenarios/approval.ts';
import * as leadership from './scenarios/leadership.ts';
import * as limits from './scenarios/limits.ts';
import * as metrics from './scenarios/metrics.ts';
import * as restrictions from './scenarios/restrictions.ts';

/** By the ID of a guard, or the step of the pipeline. */
export const SCENARIOS = {
  leader: {
    'the Lease expires between record and write': leadership.leaseLostBeforeSending,
    'the leader dies right after the write': leadership.killedAfterSending,
  },
  notPaused: {
    'the policy is suspended': restrictions.suspended,
    'the policy has a pause request': restrictions.pauseRequested,
    'the namespace is frozen': restrictions.namespaceFrozen,
    "the operator's namespace is frozen": restrictions.clusterFrozen,
    'a suspension behind a lagging watch': restrictions.suspendedUnseen,
    'a freeze behind a lagging watch': restrictions.frozenUnseen,
  },
  notRejected: { 'the request is rejected': approval.rejected },
  protected: {
    'the workload is protected': restrictions.workloadProtected,
    'the pods are protected': restrictions.podsProtected,
    'healing is disabled in the namespace': restrictions.namespaceDisabled,
  },
  othersWishes: { 'the pods must not be evicted': restrictions.podsNotEvictable },
  maintenanceWindow: { 'the window is closed': restrictions.windowClosed },
  noStorm: { 'the failure is widespread': limits.storm },
  minHealthy: { 'fewer pods than minHealthy would be left': limits.tooFewHealthy },
  breaker: { 'an earlier action has opened the breaker': limits.breakerOpen },
  cooldown: { 'a restart is running on the workload': limits.restartRunning },
  budget: {
    'the budget is exhausted': limits.budgetExhausted,
    'the action is charged to the budget': limits.budgetCharged,
    'the action wins the race for the last unit': limits.budgetRaceWon,
    'the action loses the race for the last unit': limits.budgetRaceLost,
    'maxConcurrent is reached': limits.concurrencyReached,
  },
  ownership: { 'another controller and Flux manage the workload': restrictions.managedByOthers },
  conflict: { 'a second policy has the same priority': restrictions.secondPolicy },
  invariants: {
    'an invariant forbids the change': restrictions.invariantBroken,
    'an invariant is created after the request for approval': restrictions.invariantAfterRequest,
  },
  rehearsalAccepted: { 'the API server refuses the dry run': restrictions.dryRunRefused },
  mode: {
    'mode DryRun': restrictions.dryRunMode,
    'the step has a lower mode': approval.stepModes,
    'the request is approved': approval.approved,
  },
  report: {
    'a request for approval is notified': approval.requestNotified,
    'a finished action is counted': metrics.actionCounted,
    'a refusal is counted': metrics.refusalCounted,
  },
} satisfies Record<string, Record<string, Scenario>>;

type Concern = keyof typeof SCENARIOS;
type Title = { [Each in Concern]: keyof (typeof SCENARIOS)[Each] }[Concern];

/** By scenario: actions, or single fixtures of an action. */
type Cells = Partial<Record<Title, readonly (ActionId | 'autoscale up')[]>>;

const REPAIRS = ['replaceMember', 'recoverQuorum'] as const;
const QUORUM = ['moveLeader', 'steer', 'fence', 'reload', ...REPAIRS] as const;

/**
 * Where a guard applies by the action's table, but its rule does not cover this scenario. Exemptions are not listed:
 * they are taken from the tables.
 */
export const NOT_COVERED: Cells = {
  'the pods are protected': ['autoscale'],
  'the pods must not be evicted': ['autoscale'],
  // An undo that needs approval is still requested.
  'the failure is widespread': ['autoscale', 'revert'],
  'fewer pods than minHealthy would be left': [
    'resize',
    'revert',
    'rollback',
    'autoscale up',
    'steer',
  ],
  'a restart is running on the workload': ['autoscale up', 'steer', 'fence'],
  'maxConcurrent is reached': ['autoscale', ...QUORUM],
  'another controller and Flux manage the workload': ['restart', 'resize', 'revert', 'steer'],
};
