// SPDX-License-Identifier: Apache-2.0
/** States of a workload in which its replicas stay as they are, whatever the demand says. */
import type { ScalingFacts, Why } from './facts.ts';
import { errorShareOf } from './rules.ts';

/** A pod that waits longer for a node, or to be made, is not merely new. */
const STUCK_MS = 30_000;

/** @param shortForMs how long the workload has had fewer pods than it asks for */
type Restraint = (facts: ScalingFacts, shortForMs: number) => Why | null;

/** Tells whether more requests fail than may. */
export const isFailing = ({ demand, step }: ScalingFacts): boolean =>
  demand.kind === 'known' && demand.value.errorShare > errorShareOf(step.params);

const sloMissed = (facts: ScalingFacts): Why | null => {
  const { demand, step } = facts;
  if (isFailing(facts))
    return { reason: 'SLOMissed', message: 'more requests fail than `slo.errorRate` allows' };
  return demand.kind === 'known' && demand.value.isSlow
    ? {
        reason: 'SLOMissed',
        message: `too many requests take longer than ${step.params.slo.latency}`,
      }
    : null;
};

/** More callers only add to the load of who is in trouble. */
export const troubleElsewhere = (facts: ScalingFacts): Why | null => {
  const callee = facts.demand.kind === 'known' ? facts.demand.value.troubledCallee : null;
  return callee !== null && sloMissed(facts) !== null
    ? { reason: 'TroubleElsewhere', message: `it misses its SLO and calls ${callee}` }
    : null;
};

const podsPending: Restraint = ({ pods, nowMs }) => {
  const stuck = pods.find(
    ({ nodeName, createdAtMs }) => nodeName === null && nowMs - createdAtMs > STUCK_MS,
  );
  return stuck === undefined
    ? null
    : { reason: 'PodsPending', message: `pod ${stuck.name} finds no node` };
};

const podsMissing: Restraint = ({ pods, workload }, shortForMs) => {
  // A StatefulSet makes a pod only when the one before is Ready.
  if (shortForMs <= STUCK_MS || pods.some(({ ready }) => !ready)) return null;
  const message = `only ${pods.length} of ${workload.desiredReplicas} pods are made: see \`kubectl get resourcequota,events -n ${workload.ref.namespace}\``;
  return { reason: 'PodsMissing', message };
};

const healing: Restraint = (facts) =>
  facts.healing === null
    ? null
    : { reason: 'TargetBusy', message: `HealingAction ${facts.healing} is under way` };

const rollout: Restraint = ({ workload }) => {
  const { ref, generation, observedGeneration, updatedReplicas, presentReplicas, update } =
    workload;
  // Other kinds have no common words for it: there a rollout shows in the pods.
  if (ref.apiVersion !== 'apps/v1' || update.mode !== 'Rolling') return null;
  const isOver =
    observedGeneration >= generation && updatedReplicas >= presentReplicas - update.partition;
  return isOver ? null : { reason: 'TargetBusy', message: 'a rollout is under way' };
};

const unsettled: Restraint = ({ pods, workload: { desiredReplicas } }) => {
  const ready = pods.filter((each) => each.ready).length;
  return ready === desiredReplicas && ready === pods.length
    ? null
    : {
        reason: 'TargetBusy',
        message: `it asks for ${desiredReplicas} pods, has ${pods.length}, and ${ready} are Ready`,
      };
};

const doubted: Restraint = ({ demand }) => {
  const message = demand.kind === 'known' ? demand.value.doubt : demand.missing;
  return message === null ? null : { reason: 'StaleData', message };
};

const AGAINST_MORE: readonly Restraint[] = [troubleElsewhere, podsPending, podsMissing];
const AGAINST_FEWER = [...AGAINST_MORE, healing, rollout, unsettled, doubted, sloMissed];

/** Finds what speaks against a change in one direction; `null`: nothing. */
export const restraintOn = (
  direction: 'up' | 'down',
  facts: ScalingFacts,
  shortForMs: number,
): Why | null =>
  (direction === 'up' ? AGAINST_MORE : AGAINST_FEWER)
    .map((each) => each(facts, shortForMs))
    .find((why) => why !== null) ?? null;
