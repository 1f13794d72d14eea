// SPDX-License-Identifier: Apache-2.0
/**
 * The StatefulSet controller with `OrderedReady` and `RollingUpdate` or `OnDelete`. Source: kubernetes, pkg/controller/statefulset.
 *
 * Left out: scaling down, partitions, `minReadySeconds`, the history limit, and the claims as objects.
 */
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import {
  type Api,
  isActive,
  isOwnedBy,
  isReady,
  type Json,
  markDeleted,
  ownedBy,
  REVISION_HASH,
  STATEFUL_SETS,
  templateHashOf,
} from './objects.ts';

const REVISIONS = { group: 'apps', resource: 'controllerrevisions' } as const;

/** A template that returns keeps its ControllerRevision, which gets the next number. */
export const syncRevision = (
  { server }: Api,
  set: ModelObject,
  name: string,
  ownLabels = {},
): void => {
  const others = server
    .peek(REVISIONS)
    .filter((each) => isOwnedBy(each, set) && each.metadata.name !== name);
  const revision = 1 + Math.max(0, ...others.map((each: Json) => each.revision));
  const { namespace = '', labels = {} } = set.metadata;
  const object = {
    apiVersion: 'apps/v1',
    kind: 'ControllerRevision',
    metadata: {
      name,
      namespace,
      labels: { ...labels, ...ownLabels },
      ownerReferences: ownedBy(set),
    },
    data: { spec: { template: { ...set.spec.template, $patch: 'replace' } } },
    revision,
  };
  if (server.find(REVISIONS, object.metadata) === undefined) server.put(REVISIONS, object);
  else server.update(REVISIONS, object.metadata, (next) => Object.assign(next, { revision }));
};

const podOf = (set: ModelObject, name: string, revision: string) => {
  const { metadata, spec } = set.spec.template;
  const claims = (set.spec.volumeClaimTemplates ?? []).map((claim: Json) => ({
    name: claim.metadata.name,
    persistentVolumeClaim: { claimName: `${claim.metadata.name}-${name}` },
  }));
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...metadata,
      name,
      namespace: set.metadata.namespace,
      labels: { ...metadata.labels, [REVISION_HASH]: revision },
      ownerReferences: ownedBy(set),
    },
    spec: { ...spec, volumes: [...claims, ...spec.volumes] },
    status: { phase: 'Pending' },
  };
};

/**
 * Creates or deletes at most one pod, and writes the status. The caller repeats it while anything changes.
 * @param serial counts the pods that were ever created; `null`: none may be created
 */
export const syncStatefulSet = (
  api: Api,
  set: ModelObject,
  updateRevision: string,
  serial: (() => number) | null,
): void => {
  const { server, clock } = api;
  const { metadata, spec, status } = set;
  if (status?.updateRevision !== updateRevision) syncRevision(api, set, updateRevision);
  const pods = server.peek(PODS).filter((pod) => isOwnedBy(pod, set));
  const slots = Array.from({ length: spec.replicas }, (_, ordinal) => {
    const name = `${metadata.name}-${ordinal}`;
    return { name, pod: pods.find((each) => each.metadata.name === name) };
  });
  const awaited = slots.find(({ pod }) => !pod || !isActive(pod) || !isReady(pod));
  const outdated = slots.findLast(({ pod }) => pod && templateHashOf(pod) !== updateRevision)?.pod;
  if (awaited && !awaited.pod && serial) {
    serial();
    server.put(PODS, podOf(set, awaited.name, updateRevision));
  }
  if (!awaited && outdated && spec.updateStrategy?.type !== 'OnDelete')
    server.update(PODS, outdated.metadata, (pod) => markDeleted(pod, clock.wallMs()));
  const currentRevision =
    awaited || outdated ? (status?.currentRevision ?? updateRevision) : updateRevision;
  const countAt = (revision: string): number =>
    pods.filter((pod) => isActive(pod) && templateHashOf(pod) === revision).length;
  const ready = pods.filter(isReady).length;
  server.update(STATEFUL_SETS, metadata, (next) => {
    next.status = {
      observedGeneration: metadata.generation,
      replicas: pods.length,
      availableReplicas: ready,
      // The API server omits these when they are zero.
      readyReplicas: ready || undefined,
      currentReplicas: countAt(currentRevision) || undefined,
      updatedReplicas: countAt(updateRevision) || undefined,
      currentRevision,
      updateRevision,
    };
  });
};
