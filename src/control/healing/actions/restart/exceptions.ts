// SPDX-License-Identifier: Apache-2.0
/**
 * Two rules can delay the restart of a leaking pod beyond its OOM kill: the cooldown, and the wait for a rollout. The
 * restart then asks an approver for an exception from that rule. This file decides when, and words the request.
 */
import type { RestartException } from '../../../../base/domain/actions/healing.ts';
import { isLiving } from '../../../gather/population.ts';
import { isExcepted } from '../../../safety/leak-exceptions.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { blockingRollout } from '../../execute/shared/replacement/preconditions.ts';
import { type RestartParams, resolveOrder } from './order.ts';

type Facts = ActionFacts<RestartParams>;

/** A rollout counts as stuck or slow only after this time. */
const STUCK_MS = 180_000;

/** True if a pod of another template has had its time to start, and is still not Ready. */
const isRolloutStuck = ({ target, peers, nowMs }: Facts): boolean =>
  peers.some(
    (pod) =>
      isLiving(pod) &&
      !pod.ready &&
      pod.templateHash !== target.templateHash &&
      nowMs >= Math.max(pod.createdAtMs + STUCK_MS, pod.startsUntilMs ?? 0),
  );

/**
 * True if the rollout, at its pace so far, may reach the leaking pod only after the OOM kill. It may take that pod
 * last.
 */
const isRolloutTooSlow = ({ evidence, workload, target, peers, nowMs }: Facts): boolean => {
  const living = peers.filter((pod) => isLiving(pod) && pod.templateHash);
  const oldPods = living.filter(({ templateHash }) => templateHash === target.templateHash);
  const updatedPods = living.filter(({ templateHash }) => templateHash !== target.templateHash);
  const beganMs = Math.min(...updatedPods.map(({ createdAtMs }) => createdAtMs));
  // So far it is only assumed that the other pods are the updated ones. Age alone cannot confirm that, because a
  // restart gives the old template a young pod. So their number must also match the workload's `updatedReplicas`.
  const targetHasOldTemplate =
    updatedPods.length === workload.updatedReplicas &&
    oldPods.some(({ createdAtMs }) => createdAtMs < beganMs);
  const elapsedMs = nowMs - beganMs;
  if (!targetHasOldTemplate || elapsedMs < STUCK_MS) return false;
  const msPerPod = elapsedMs / Math.max(1, updatedPods.filter(({ ready }) => ready).length);
  const timeToOomMs = evidence?.measures['lower80TimeToOomMs'] ?? Infinity;
  return oldPods.length * msPerPod > timeToOomMs;
};

/** Most rollouts are over after this time, and nobody needs to be asked about them. */
const QUICK_MS = 60_000;

/** True if the restart is due, and the rollout has not ended quickly or leaves no time to see whether it does. */
const isKillNear = ({ evidence, peers, nowMs }: Facts): boolean => {
  const {
    lower80TimeToOomMs = Infinity,
    horizonMs = 0,
    replacementMs = 0,
  } = evidence?.measures ?? {};
  const byTemplate = Map.groupBy(
    peers.filter((pod) => isLiving(pod) && pod.templateHash),
    ({ templateHash }) => templateHash,
  );
  // With one template, it is a scale-down or the end of a rollout.
  if (byTemplate.size < 2 || lower80TimeToOomMs >= horizonMs) return false;
  const beganMs = Math.max(
    ...[...byTemplate.values()].map((pods) => Math.min(...pods.map((pod) => pod.createdAtMs))),
  );
  return nowMs - beganMs >= QUICK_MS || lower80TimeToOomMs < replacementMs;
};

/** True if the target leaks, and a rollout that is stuck or too slow blocks its restart. */
export const leaksInStuckRollout = (facts: Facts): boolean => {
  const { evidence, rule, workload } = facts;
  // Evidence with a `symptom` is about the whole workload, and not about one leaking container.
  const isLeak = evidence?.detector === 'MemoryLeak' && evidence.symptom === undefined;
  if (!isLeak || rule !== undefined) return false;
  // Only a ReplicaSet of a Deployment is sure to replace a pod from that pod's own template.
  const isRollingDeployment =
    workload.rollout?.strategy === 'RollingUpdate' && workload.argo === undefined;
  const isStatusCurrent = workload.observedGeneration >= workload.generation;
  if (!isRollingDeployment || !isStatusCurrent || blockingRollout(facts) === null) return false;
  return isRolloutStuck(facts) || isRolloutTooSlow(facts) || isKillNear(facts);
};

/**
 * Says why a rollout blocks the restart; `null` if it does not. A stuck or slow rollout does not block a leaking pod,
 * which asks for an exception instead. But one such request covers all pods, so no further action is created while it
 * waits for a decision.
 */
export const rolloutObjection = (facts: Facts): string | null => {
  if (!leaksInStuckRollout(facts)) return blockingRollout(facts);
  const pendingRequest = facts.history.find(
    ({ exceptions, live, actedAtMs, finishedAtMs }) =>
      live && exceptions?.includes('Rollout') && (actedAtMs ?? finishedAtMs) === null,
  );
  // An action that exists already may be that request itself.
  const isNewAction = facts.record.spec === undefined;
  return pendingRequest && isNewAction
    ? `the rollout of ${facts.workload.ref.name} is stuck or slow, and HealingAction ${pendingRequest.name} asks to replace its leaking pods anyway`
    : null;
};

const evictsFirst = (facts: Facts): boolean => {
  const variant = resolveOrder(facts, null);
  return 'params' in variant && variant.params.order === 'EvictFirst';
};

/**
 * The exceptions that this restart has to ask for. The cooldown needs one only if the pod has to stop first, and the
 * rollout only if no earlier approval covers this pod.
 */
export const exceptionsOf = (facts: Facts): RestartException[] => {
  const { skipsCooldown, history, target, nowMs } = facts;
  const exceptions: RestartException[] = [];
  if (skipsCooldown && evictsFirst(facts)) exceptions.push('Cooldown');
  if (leaksInStuckRollout(facts) && !isExcepted('Rollout', history, target, nowMs))
    exceptions.push('Rollout');
  return exceptions;
};

const EXCEPTION_TEXTS: Readonly<Record<RestartException, string>> = {
  Cooldown:
    'its pods have to stop before they are replaced, and the default cooldown or budget would last beyond the OOM kill',
  Rollout:
    'its rollout is stuck or too slow, so the replacement gets the template of the pod that it replaces',
};

export const exceptionReason = (facts: Facts): string | null => {
  const { kind, name } = facts.workload.ref;
  const reasons = exceptionsOf(facts).map((exception) => EXCEPTION_TEXTS[exception]);
  return reasons.length === 0
    ? null
    : `${kind} ${name} needs an exception: ${reasons.join(', and ')}. It applies to each of its present pods that leaks, one at a time, and ends if a restart fails`;
};
