// SPDX-License-Identifier: Apache-2.0

import type { HealingPolicy } from '../../../api/healing-policy.ts';
import { DEFAULT_MIN_HEALTHY } from '../../../api/safety.ts';
import { isUndo } from '../../../base/domain/actions/action-traits.ts';
import {
  isLeakPlan,
  type Plan,
  type PredictedState,
  readyReplicasIn,
} from '../../../base/domain/actions/healing.ts';
import { PASS } from '../../../base/domain/actions/verdict.ts';
import { blocksReplacement, isBlocker } from '../../../base/domain/evidence/deadlock.ts';
import { subjectKey } from '../../../base/domain/evidence/evidence.ts';
import { UNAVAILABLE } from '../../../base/domain/evidence/outage.ts';
import { servesBadly, WORTH_A_GAP } from '../failing-pods.ts';
import type { Guard, GuardInput } from '../guard.ts';
import { healthyFloor } from '../healthy-floor.ts';
import { nameList, workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

const COME_FIRST = ['TargetBusy', 'NoWayBack'];

/** A lock holder or a pod of a call cycle may pass its probe, but it serves nobody and cannot be replaced first. */
const servingIn = (state: PredictedState, { diagnosis }: Plan): number => {
  const { deadlock } = diagnosis.evidence;
  if (!blocksReplacement(deadlock)) return readyReplicasIn(state);
  const pods = state.pods.filter(({ uid }) => !isBlocker(deadlock, uid));
  return readyReplicasIn({ ...state, pods });
};

type Asked = { readonly plan: Plan; readonly approvalReason: GuardInput['approvalReason'] };

/** A pod of a StatefulSet cannot be replaced first, and with the bad deploy it is Ready to no avail. One that leaks is about to stop anyway. */
const mayInterrupt = ({ plan, approvalReason }: Asked): boolean => {
  const isWorthIt = isLeakPlan(plan)
    ? approvalReason?.kind === 'known' && approvalReason.value !== null
    : ['ErrorRate', UNAVAILABLE].includes(plan.diagnosis.cause);
  return isWorthIt && (plan.needsApproval === true || !plan.live);
};

/** Telemetry can be wrong or forged, so only an approver decides that Ready pods are not worth keeping. */
const mayStopAll = (plan: Plan, { spec }: HealingPolicy, pods: PredictedState['pods']): boolean =>
  isUndo(plan.step.action) &&
  (plan.needsApproval === true || !plan.live) &&
  subjectKey(plan.diagnosis.evidence) === plan.target.workload.uid &&
  servesBadly(plan.diagnosis.evidence, pods, spec.safety.minHealthy, WORTH_A_GAP);

const limitFor = (
  asked: Asked,
  policy: HealingPolicy,
  { desiredReplicas, mayStopOne, mayPause, pods }: PredictedState,
) => {
  if (mayStopAll(asked.plan, policy, pods)) return 0;
  const { minHealthy: limit } = policy.spec.safety;
  const isApproved = asked.plan.needsApproval === true || !asked.plan.live;
  if (mayPause && isApproved && limit === DEFAULT_MIN_HEALTHY) return 0;
  return desiredReplicas > 0 && desiredReplicas <= 2 && mayStopOne && mayInterrupt(asked)
    ? Math.min(desiredReplicas - 1, healthyFloor(limit, desiredReplicas))
    : limit;
};

/** Says what ends the refusal: nothing does by itself if every pod is Ready. */
const remedyFor = (
  { pods }: PredictedState,
  { step }: Plan,
  workload: GuardInput['workload'],
): string => {
  const unready = pods.filter(({ ready, deleting }) => !ready && !deleting).map(({ name }) => name);
  const isRecreate = workload.kind === 'known' && workload.value?.rollout?.strategy === 'Recreate';
  // Its rollouts stop all pods, however many are Ready, and no replacement can start first.
  if (isRecreate && (unready.length === 0 || isUndo(step.action)))
    return 'lower that value, or change the strategy from Recreate to RollingUpdate if old and new pods can run side by side';
  return unready.length === 0
    ? 'lower that value, or add replicas if the application can run with several'
    : `these pods are not Ready: ${nameList(unready)}`;
};

/**
 * Refuses when the action would make it worse: a state that it passes through has too few ready
 * replicas, and fewer than now. Where there are too few already, a pod that does not serve may go.
 */
export const minHealthy: Guard<'minHealthy'> = {
  id: 'minHealthy',
  title:
    'Do at least `minHealthy` replicas, or as many as now, stay ready throughout the action, not counting a lock holder, the pods of a call cycle or, for an approved undo under the default value, workers and pods that fail a tenth of their requests?',
  check: ({ plan, policy, predicted, objection, approvalReason, workload }) =>
    withFacts({ policy, predicted }, (known) => {
      const name = workloadText(plan.target.workload);
      const [present, ...later] = known.predicted;
      if (present === undefined || later.length === 0) {
        return { kind: 'Unknown', missing: `the states that ${name} would pass through` };
      }
      const limit = limitFor({ plan, approvalReason }, known.policy, present);
      for (const state of later) {
        const { desiredReplicas } = state;
        const ready = servingIn(state, plan);
        const floor = healthyFloor(limit, desiredReplicas);
        // Written so that NaN is refused.
        if (!(ready >= floor) && ready < servingIn(present, plan)) {
          // During a rollout the surplus pods are taken for the replacement, and the rollout is what to wait for.
          // And a lower value would not help an undo that has no way back.
          if (
            objection.kind === 'known' &&
            objection.value &&
            COME_FIRST.includes(objection.value.reason)
          )
            return { kind: 'Refuse', ...objection.value };
          const message = `${name} would drop to ${ready} of ${desiredReplicas} replicas ready, \`spec.safety.minHealthy\` ${limit} requires ${floor}: ${remedyFor(present, plan, workload)}`;
          return { kind: 'Refuse', reason: 'MinHealthy', message };
        }
      }
      return PASS;
    }),
};
