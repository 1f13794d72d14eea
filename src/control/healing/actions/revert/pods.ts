// SPDX-License-Identifier: Apache-2.0
/** What a revert does to the pods of its workload. Pure. */

import {
  MAX_PODS_TO_COME,
  type PodFacts,
  type PredictedState,
} from '../../../../base/domain/healing.ts';
import { claimsOfWorkload } from '../../../../kubernetes/objects/claims.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { serves, unavailable } from '../../execute/shared/rollout/progress.ts';
import { replacementOf } from '../../execute/shared/writes.ts';
import { isRevertibleWorkload } from './adapters.ts';
import type { Edit } from './edits.ts';
import type { RevertParams } from './params.ts';

export type Facts = ActionFacts<RevertParams>;

const mayRestart = (facts: ActionFacts): boolean =>
  at(facts.params, 'restartPods') !== false &&
  facts.isQuorumGroup !== true &&
  isRevertibleWorkload(facts.workload.ref.kind) &&
  facts.workload.update.mode === 'Rolling' &&
  controllerOf(at(facts.read, 'workload')) === null;

/** Restoring a checksum replaces pods, so it is left out where a restart is. It is the last edit. */
export const editsOf = (facts: ActionFacts): readonly Edit[] =>
  (facts.revert?.edits ?? []).filter(
    ({ checksums, fields }) => checksums === undefined || (fields.length > 0 && mayRestart(facts)),
  );

export const restoresTemplate = (facts: Facts): boolean =>
  editsOf(facts).some(({ kinds }) => kinds.includes('Template'));

/** Pods have their times in whole seconds. A container that does not run reads its configuration at every attempt. */
export const hasStartedSince = ({ containers }: PodFacts, ms: number): boolean =>
  containers.some(({ startedAtMs }) => (startedAtMs ?? Infinity) > ms - 1_000);

/** A program that has noticed an edit without a restart also notices its revert. */
export const needsRestart = (facts: Facts): boolean =>
  editsOf(facts).some(({ object, atMs }) => {
    const pods = facts.peers.filter(({ deleting }) => !deleting);
    const started = new Set(
      pods.filter((pod) => hasStartedSince(pod, atMs)).map((pod) => pod.templateHash),
    );
    if (object.kind !== 'ConfigMap' || started.size === 0) return false;
    // A restored template keeps its own pods, also those that have read the edit.
    return (
      !restoresTemplate(facts) ||
      started.size > 1 ||
      pods.some((pod) => pod.createdAtMs <= atMs - 1_000 && started.has(pod.templateHash))
    );
  });

export const restarts = (facts: Facts): boolean => needsRestart(facts) && mayRestart(facts);

export const replacesPods = (facts: Facts): boolean => restarts(facts) || restoresTemplate(facts);

const fieldAt = (facts: Facts, wanted: string) =>
  editsOf(facts)
    .flatMap(({ fields }) => fields)
    .find(({ path }) => path.join('.') === wanted);

/** A restored ConfigMap also lets a container start that cannot at the moment. */
export const claims = (facts: Facts) => {
  const [raw, scaled] = [at(facts.read, 'workload'), fieldAt(facts, 'spec.replicas')];
  if (scaled === undefined && !needsRestart(facts) && !restoresTemplate(facts)) return [];
  const spec = Object.fromEntries(
    ['volumes', 'containers', 'initContainers'].map((name) => {
      const field = fieldAt(facts, `spec.template.spec.${name}`);
      return [name, field ? field.healthy : at(raw, 'spec', 'template', 'spec', name)];
    }),
  );
  return claimsOfWorkload(raw, { spec }, Number(scaled?.healthy ?? facts.workload.desiredReplicas));
};

/** Predicts the current state, the worst state that the update strategy allows, and the final state. */
export const predict = (facts: Facts): readonly PredictedState[] => {
  const { peers, workload, target } = facts;
  const present = { pods: peers, desiredReplicas: workload.desiredReplicas };
  const scaled = fieldAt(facts, 'spec.replicas');
  if (scaled === undefined && !replacesPods(facts)) return [present, present];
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
