// SPDX-License-Identifier: Apache-2.0
/** The exceptions that the restart of a leaking pod asks for, because the OOM kill would come first. Pure. */
import type { RestartException } from '../../../../base/domain/actions/healing.ts';
import { isLiving } from '../../../gather/population.ts';
import { isExcepted } from '../../../safety/leak-exceptions.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { blockingRollout } from '../../execute/shared/replacement/preconditions.ts';
import { type RestartParams, resolveOrder } from './order.ts';

type Facts = ActionFacts<RestartParams>;

const STUCK_MS = 180_000;

const isStuck = ({ target, peers, nowMs }: Facts): boolean =>
  peers.some(
    (pod) =>
      isLiving(pod) &&
      !pod.ready &&
      pod.templateHash !== target.templateHash &&
      nowMs >= Math.max(pod.createdAtMs + STUCK_MS, pod.startsUntilMs ?? 0),
  );

/** A rollout does not know which pod leaks, so it may take that one last. */
const outlastsKill = ({ evidence, workload, target, peers, nowMs }: Facts): boolean => {
  const living = peers.filter((pod) => isLiving(pod) && pod.templateHash);
  const old = living.filter(({ templateHash }) => templateHash === target.templateHash);
  const updated = living.filter(({ templateHash }) => templateHash !== target.templateHash);
  const beganMs = Math.min(...updated.map(({ createdAtMs }) => createdAtMs));
  // Age alone does not tell the templates apart, because restarts make old pods young.
  const isOld =
    updated.length === workload.updatedReplicas &&
    old.some(({ createdAtMs }) => createdAtMs < beganMs);
  if (!isOld || nowMs - beganMs < STUCK_MS) return false;
  const podMs = (nowMs - beganMs) / Math.max(1, updated.filter(({ ready }) => ready).length);
  return old.length * podMs > (evidence?.measures['lower80TimeToOomMs'] ?? Infinity);
};

/** Only the old ReplicaSet of a Deployment is sure to replace a pod from that pod's own template. */
export const leaksInStuckRollout = (facts: Facts): boolean => {
  const { evidence, rule, workload } = facts;
  return (
    evidence?.detector === 'MemoryLeak' &&
    evidence.symptom === undefined &&
    rule === undefined &&
    workload.rollout?.strategy === 'RollingUpdate' &&
    workload.argo === undefined &&
    workload.observedGeneration >= workload.generation &&
    blockingRollout(facts) !== null &&
    (isStuck(facts) || outlastsKill(facts))
  );
};

/** One request stands for all pods, so the others wait for its answer. */
export const rolloutObjection = (facts: Facts): string | null => {
  if (!leaksInStuckRollout(facts)) return blockingRollout(facts);
  const request = facts.history.find(
    ({ exceptions, live, actedAtMs, finishedAtMs }) =>
      live && exceptions?.includes('Rollout') && (actedAtMs ?? finishedAtMs) === null,
  );
  return request && facts.record.spec === undefined
    ? `the rollout of ${facts.workload.ref.name} is stuck or slow, and HealingAction ${request.name} asks to replace its leaking pods anyway`
    : null;
};

const evictsFirst = (facts: Facts): boolean => {
  const variant = resolveOrder(facts, null);
  return 'params' in variant && variant.params.order === 'EvictFirst';
};

export const exceptionsOf = (facts: Facts): RestartException[] => [
  ...(facts.skipsCooldown && evictsFirst(facts) ? (['Cooldown'] as const) : []),
  ...(leaksInStuckRollout(facts) && !isExcepted('Rollout', facts.history, facts.target, facts.nowMs)
    ? (['Rollout'] as const)
    : []),
];

const WHY: Readonly<Record<RestartException, string>> = {
  Cooldown:
    'its pods have to stop before they are replaced, and the default cooldown or budget would last beyond the OOM kill',
  Rollout: 'its rollout is stuck or too slow, so the replacement gets the previous template',
};

export const exceptionReason = (facts: Facts): string | null => {
  const [reasons, { kind, name }] = [
    exceptionsOf(facts).map((each) => WHY[each]),
    facts.workload.ref,
  ];
  return reasons.length === 0
    ? null
    : `${kind} ${name} needs an exception: ${reasons.join(', and ')}. It applies to each of its present pods that leaks, one at a time, and ends if a restart fails`;
};
