// SPDX-License-Identifier: Apache-2.0
/** The progress of a rollback: predicted beforehand, and observed while it settles. */

import {
  MAX_PODS_TO_COME,
  type PredictedState,
  readyReplicasIn,
  serves,
} from '../../../../../base/domain/actions/healing.ts';
import { percent } from '../../../../../base/domain/text/format.ts';
import { claimsOfWorkload } from '../../../../../kubernetes/objects/claims.ts';
import { unavailable } from '../../../../../kubernetes/objects/max-unavailable.ts';
import { servesBadly, WORTH_A_GAP } from '../../../../safety/failing-pods.ts';
import { healthyFloor } from '../../../../safety/healthy-floor.ts';
import type { ActionFacts, SettleInput, SettleResult } from '../../../execute/action.ts';
import { settleRollout } from '../../../execute/shared/rollout/progress.ts';
import { replacementOf } from '../../../execute/shared/writes.ts';
import { settleBeforePromotion } from './argo.ts';
import { writtenPlan } from './partial.ts';
import { settleSuspension } from './suspend.ts';

/** Predicts the current state, the worst state that the strategy allows, and the final state. */
export const predict = (facts: ActionFacts): readonly PredictedState[] => {
  const { peers, workload, target } = facts;
  const { desiredReplicas } = workload;
  const plan = writtenPlan(facts);
  // With `OnDelete`, only pods that are not Ready are replaced.
  if (typeof plan === 'string' || workload.update.mode === 'OnDelete')
    return [peers, peers].map((pods) => ({ pods, desiredReplicas }));
  const staying = peers.filter(
    ({ templateHash, deleting }) => templateHash === plan.to.hash && !deleting,
  );
  const serving = peers.filter(serves);
  // The strategy keeps the desired replicas less `maxUnavailable` serving, so any serving pod beyond that may stop at
  // once.
  const mayStopCount = Math.max(
    0,
    serving.length - desiredReplicas + unavailable(workload, plan.raw),
  );
  const stoppedFirst = serving.filter((pod) => !staying.includes(pod)).slice(0, mayStopCount);
  const coming = Array.from(
    { length: Math.min(desiredReplicas - staying.length, MAX_PODS_TO_COME) },
    () => ({
      ...replacementOf(target),
      phase: 'Running',
      templateHash: plan.to.hash,
    }),
  );
  return [peers, peers.filter((pod) => !stoppedFirst.includes(pod)), [...staying, ...coming]].map(
    (pods) => ({ pods, desiredReplicas }),
  );
};

/** Decides whether the next write is due, or, after the last write, whether the rollout has finished. */
export const settle = (input: SettleInput): SettleResult => {
  // If the workload is gone, `next` is not looked up, and `settleRollout` handles that case.
  const next = input.workload && input.record.spec.intents[input.done];
  if (next?.verb === 'promote') return settleBeforePromotion(next, input);
  // The write of the template has the verb `revert`, and is still to come only after a suspension.
  if (next?.verb === 'revert') return settleSuspension(input.record, input.nowMs);
  return settleRollout(input);
};

/** Returns the volume claims of the pods that would start. None starts if all previous pods still serve. */
export const claims = (facts: ActionFacts) => {
  const plan = writtenPlan(facts);
  const { desiredReplicas } = facts.workload;
  if (typeof plan === 'string') return [];
  const staying = facts.peers.filter((pod) => pod.templateHash === plan.to.hash && serves(pod));
  return staying.length >= desiredReplicas
    ? []
    : claimsOfWorkload(plan.raw, plan.to.template, desiredReplicas);
};

/** Says that the rollback stops more Ready pods than `minHealthy` allows, where an approver may accept that. */
export const interruption = (facts: ActionFacts): string | null => {
  const { evidence, peers, workload, minHealthy = 0 } = facts;
  if (!evidence || !servesBadly(evidence, peers, minHealthy, WORTH_A_GAP)) return null;
  const [readyNow = 0, readyAtWorst = 0] = predict(facts).map(readyReplicasIn);
  return readyAtWorst < Math.min(readyNow, healthyFloor(minHealthy, workload.desiredReplicas))
    ? `${workload.ref.name} has to stop pods first, which leaves ${readyAtWorst} of ${workload.desiredReplicas} Ready meanwhile, but ${percent(evidence.measures['errorShare'] ?? 1)} of their requests fail already`
    : null;
};
