// SPDX-License-Identifier: Apache-2.0
// What is compared between the soak's cluster and a real one: everything that the controllers decide about a
// Deployment, without names and times.
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { conditionOf, isReady, type Json, REVISION } from '../../soak/cluster/objects.ts';

/** The objects of one Deployment, from either cluster. */
export interface Objects {
  readonly deployment: ModelObject;
  readonly replicaSets: readonly ModelObject[];
  readonly pods: readonly ModelObject[];
  /** The node that the script loses, once it is not Ready. */
  readonly lostNode: ModelObject | undefined;
}

/** The image tells the versions of a template apart: their hashes differ between the clusters. */
export const imageOf = ({ spec }: Json): string => spec.containers[0].image;

const countsOf = (status: Json = {}) => {
  const { replicas = 0, readyReplicas = 0, availableReplicas = 0 } = status;
  return { replicas, readyReplicas, availableReplicas };
};

const conditionText = (object: ModelObject, type: string): string | undefined => {
  const condition = conditionOf(object, type);
  return condition && `${condition.status} ${condition.reason}`;
};

/**
 * The real controller notices progress by comparing with the last status that it managed to write. So it depends on
 * a race which of two reasons a rollout begins with, and what Recreate reports until it has new pods.
 */
const progressOf = (deployment: ModelObject): string | undefined =>
  deployment.spec.strategy.type === 'Recreate' && !deployment.status?.updatedReplicas
    ? undefined
    : conditionText(deployment, 'Progressing')?.replace(
        'NewReplicaSetCreated',
        'ReplicaSetUpdated',
      );

const isObserved = ({ metadata, status }: ModelObject): boolean =>
  status?.observedGeneration === metadata.generation;

const podText = (pod: ModelObject, lostNodeName: string | undefined): string =>
  [
    imageOf(pod),
    isReady(pod) ? 'Ready' : 'not Ready',
    pod.metadata.deletionTimestamp !== undefined && 'terminating',
    lostNodeName !== undefined && pod.spec.nodeName === lostNodeName && 'on the lost node',
    conditionText(pod, 'DisruptionTarget'),
  ]
    .filter(Boolean)
    .join(', ');

/** Reduces the objects to what must be equal. Which of two equal pods is deleted is left out: Kubernetes draws lots. */
export const stateOf = ({ deployment, replicaSets, pods, lostNode }: Objects) => ({
  isObserved: [deployment, ...replicaSets].every(isObserved),
  revision: deployment.metadata.annotations?.[REVISION],
  ...countsOf(deployment.status),
  updatedReplicas: deployment.status?.updatedReplicas ?? 0,
  unavailableReplicas: deployment.status?.unavailableReplicas ?? 0,
  available: conditionText(deployment, 'Available'),
  progressing: progressOf(deployment),
  replicaSets: Object.fromEntries(
    replicaSets.map(({ metadata: { annotations }, spec, status }) => [
      imageOf(spec.template),
      {
        revision: annotations?.[REVISION],
        history: annotations?.[`${REVISION}-history`],
        size: spec.replicas,
        ...countsOf(status),
      },
    ]),
  ),
  pods: pods.map((pod) => podText(pod, lostNode?.metadata.name)).toSorted(),
  lostNode: lostNode && {
    ready: conditionText(lostNode, 'Ready'),
    taints: lostNode.spec.taints?.map(({ key, effect }: Json) => `${key}:${effect}`).toSorted(),
  },
});

/** A Deployment at one moment. */
export type State = ReturnType<typeof stateOf>;
