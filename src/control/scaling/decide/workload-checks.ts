// SPDX-License-Identifier: Apache-2.0
/** States of a workload in which its replicas stay as they are, whatever the demand says. */
import { isOverTemplate } from '../../../base/domain/evidence/livelock.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import { runningHealingAction } from '../../safety/shared-rules.ts';
import type { AutoscaleFacts } from './change.ts';
import type { ScalingFacts } from './facts.ts';
import { dependencyProblem, sloMissed } from './slo.ts';

/** A pod that waits longer than this to be scheduled or created is stuck. */
const STUCK_MS = 30_000;

/** @param shortForMs how long the workload has had fewer pods than it asks for */
type WorkloadCheck = (facts: ScalingFacts, shortForMs: number) => Why | null;

export const podsPending = ({ pods, nowMs }: ScalingFacts): Why | null => {
  const stuck = pods.find(
    ({ nodeName, createdAtMs }) => nodeName === null && nowMs - createdAtMs > STUCK_MS,
  );
  return stuck === undefined
    ? null
    : { reason: 'PodsPending', message: `pod ${stuck.name} cannot be scheduled` };
};

const podsMissing: WorkloadCheck = ({ pods, workload }, shortForMs) => {
  // A StatefulSet creates a pod only when the previous one is Ready.
  if (shortForMs <= STUCK_MS || pods.some(({ ready }) => !ready)) return null;
  const message = `only ${pods.length} of ${workload.desiredReplicas} pods were created: see \`kubectl get resourcequota,events -n ${workload.ref.namespace}\``;
  return { reason: 'PodsMissing', message };
};

const rollout: WorkloadCheck = ({ workload }) => {
  const { ref, generation, observedGeneration, updatedReplicas, presentReplicas, update } =
    workload;
  if (workload.argo?.analysis)
    return { reason: 'TargetBusy', message: `${workload.argo.analysis} is under way` };
  // Other kinds have no standard status fields for a rollout, so it shows only in their pods.
  if (ref.apiVersion !== 'apps/v1' || update.mode !== 'Rolling') return null;
  const isOver =
    observedGeneration >= generation && updatedReplicas >= presentReplicas - update.partition;
  return isOver ? null : { reason: 'TargetBusy', message: 'a rollout is under way' };
};

const unsettled: WorkloadCheck = ({ pods, workload: { desiredReplicas } }) => {
  const ready = pods.filter((each) => each.ready).length;
  return ready === desiredReplicas && ready === pods.length
    ? null
    : {
        reason: 'TargetBusy',
        message: `the workload requests ${desiredReplicas} pods, has ${pods.length}, and ${ready} are Ready`,
      };
};

const unreliableDemand: WorkloadCheck = ({ demand, step }) => {
  if (step.rule) return null;
  const message = demand.kind === 'known' ? demand.value.doubt : demand.missing;
  return message === null ? null : { reason: 'StaleData', message };
};

/** More replicas add conflicts to a retry storm, every change rebalances consumers, and a fight needs no third party. */
const livelocked: WorkloadCheck = ({ livelocks }) => {
  const found = livelocks?.find((each) => !isOverTemplate(each));
  return found === undefined ? null : { reason: 'Livelock', message: found.summary };
};

type Rule = (facts: AutoscaleFacts) => Why | null;

const onChange =
  (check: WorkloadCheck): Rule =>
  ({ scaling, shortForMs, from, to }) =>
    to === from ? null : check(scaling, shortForMs);

const onScaleDown =
  (check: WorkloadCheck): Rule =>
  (facts) =>
    facts.to < facts.from ? onChange(check)(facts) : null;

/** The pods of a surge must not stay because they did not fit into the cluster, or did not help. */
const unlessSurgeEnds =
  (rule: Rule): Rule =>
  (facts) =>
    facts.endsSurge === true ? null : rule(facts);

/** Refuses every change during a livelock, and while the workload misses its SLO and calls a service that has a problem. */
export const problemElsewhere: Rule = (facts) =>
  onChange(livelocked)(facts) ?? unlessSurgeEnds(onChange(dependencyProblem))(facts);

/** Refuses every change while pods cannot be scheduled or created. */
export const podsStuck = unlessSurgeEnds(
  onChange((facts, shortForMs) => podsPending(facts) ?? podsMissing(facts, shortForMs)),
);

/** Refuses a scale-down while the pods of the workload are changing. */
export const workloadBusy: Rule = (facts) =>
  facts.to < facts.from
    ? (runningHealingAction(facts) ??
      rollout(facts.scaling, 0) ??
      unlessSurgeEnds(onChange(unsettled))(facts))
    : null;

/** Refuses a scale-down while the demand is unknown or in doubt. */
export const demandInDoubt = onScaleDown(unreliableDemand);

/** Refuses a scale-down while the workload misses its SLO. */
export const missesSlo = unlessSurgeEnds(onScaleDown(sloMissed));
