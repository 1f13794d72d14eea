// SPDX-License-Identifier: Apache-2.0
/**
 * A policy can waive the approval of an action. These checks then stand in for what the approver would have weighed.
 */
import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import {
  type ActionSummary,
  type PredictedState,
  readyReplicasIn,
} from '../../../../base/domain/actions/healing.ts';
import { healthyFloor } from '../../../safety/healthy-floor.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import type { ActionFacts } from '../action.ts';
import { nodeAtRisk } from './node-at-risk.ts';

const RECENT_MS = 24 * 3_600_000;

/** The other actions that have changed the workload within a day. */
export const actedRecently = ({ history, record, nowMs }: ActionFacts): readonly ActionSummary[] =>
  history.filter(
    ({ name, live, actedAtMs }) =>
      name !== record.name && live && actedAtMs !== null && nowMs - actedAtMs < RECENT_MS,
  );

/** The risks of an action that replaces all pods. `states` begins with the present state and the worst one. */
export const rolloutRisks = (facts: ActionFacts, states: readonly PredictedState[]): Clauses => {
  const { workload, target, peers, minHealthy = 1 } = facts;
  const [readyNow = 0, readyAtWorst = 0] = states.map(readyReplicasIn);
  const minReady = Math.max(1, healthyFloor(minHealthy, workload.desiredReplicas));
  // A workload that is below its minimum already must only not lose further Ready pods.
  const keepsEnoughReady = readyAtWorst >= Math.min(readyNow, minReady);
  return [
    because(
      'ServiceGap',
      !keepsEnoughReady &&
        `${readyAtWorst} of ${workload.desiredReplicas} pods stay Ready meanwhile`,
    ),
    because(
      'DataAtRisk',
      (peers.some(whyStateful) || target.runsStore) && 'the pods may hold data',
    ),
    because(
      'NodeAgent',
      // Nobody approves this action, so a critical DaemonSet counts as a risk whatever the policy says about it.
      nodeAtRisk({ ...facts, policyParams: {} }),
    ),
  ];
};
