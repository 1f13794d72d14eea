// SPDX-License-Identifier: Apache-2.0
/** What a revert does to the pods of its workload. Pure. */
import {
  MAX_PODS_TO_COME,
  type PodFacts,
  type PredictedState,
} from '../../../../base/domain/healing.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from '../../action.ts';
import { serves, unavailable } from '../../rollout/progress.ts';
import { replacementOf } from '../../writes.ts';
import { isRevertibleWorkload } from './adapters.ts';
import type { Edit } from './edits.ts';
import type { RevertParams } from './params.ts';

export type Facts = ActionFacts<RevertParams>;

export const editsOf = ({ revert }: Facts): readonly Edit[] => revert?.edits ?? [];

export const restoresTemplate = (facts: Facts): boolean =>
  editsOf(facts).some(({ kinds }) => kinds.includes('Template'));

/** Pods have their times in whole seconds. A container that does not run reads its configuration at every attempt. */
export const hasStartedSince = ({ containers }: PodFacts, ms: number): boolean =>
  containers.some(({ startedAtMs }) => (startedAtMs ?? Infinity) > ms - 1_000);

/** A program that has noticed an edit without a restart also notices its revert. */
export const needsRestart = (facts: Facts): boolean =>
  !restoresTemplate(facts) &&
  editsOf(facts).some(
    ({ object, atMs }) =>
      object.kind === 'ConfigMap' &&
      facts.peers.some((pod) => !pod.deleting && hasStartedSince(pod, atMs)),
  );

export const restarts = (facts: Facts): boolean =>
  needsRestart(facts) &&
  facts.params.restartPods !== false &&
  facts.isQuorumGroup !== true &&
  isRevertibleWorkload(facts.workload.ref.kind) &&
  facts.workload.update.mode === 'Rolling' &&
  controllerOf(at(facts.read, 'workload')) === null;

/** Predicts the current state, the worst state that the update strategy allows, and the final state. */
export const predict = (facts: Facts): readonly PredictedState[] => {
  const { peers, workload, target } = facts;
  const present = { pods: peers, desiredReplicas: workload.desiredReplicas };
  const scaled = editsOf(facts)
    .flatMap(({ fields }) => fields)
    .find(({ path }) => path.join('.') === 'spec.replicas');
  if (scaled === undefined && !restarts(facts) && !restoresTemplate(facts))
    return [present, present];
  const desiredReplicas = Number(scaled?.healthy ?? workload.desiredReplicas);
  const serving = peers.filter(serves);
  const allowed = unavailable(workload, at(facts.read, 'workload'));
  const first = serving.slice(0, Math.max(0, serving.length - desiredReplicas + allowed));
  const coming = Array.from({ length: Math.min(desiredReplicas, MAX_PODS_TO_COME) }, () => ({
    ...replacementOf(target),
    phase: 'Running',
  }));
  return [
    present,
    { ...present, pods: peers.filter((pod) => !first.includes(pod)) },
    { pods: coming, desiredReplicas },
  ];
};
