// SPDX-License-Identifier: Apache-2.0
/** What the modelled controllers share: the kinds, and how the API server writes times and conditions. */
import type { Clock } from '../../../src/base/domain/runtime/clock.ts';
import type { ModelApiServer, ModelObject } from '../../../src/offline/simulate/api-server.ts';

export const DEPLOYMENTS = { group: 'apps', resource: 'deployments' } as const;
export const STATEFUL_SETS = { group: 'apps', resource: 'statefulsets' } as const;
export const DAEMON_SETS = { group: 'apps', resource: 'daemonsets' } as const;
export const ROLLOUTS = { group: 'argoproj.io', resource: 'rollouts' } as const;
export const REPLICA_SETS = { group: 'apps', resource: 'replicasets' } as const;
export const NODES = { group: '', resource: 'nodes' } as const;
export const BUDGETS = { group: 'policy', resource: 'poddisruptionbudgets' } as const;
export const HASH = 'pod-template-hash';
export const REVISION_HASH = 'controller-revision-hash';
export const REVISION = 'deployment.kubernetes.io/revision';
export const ROLLOUT_HASH = 'rollouts-pod-template-hash';
export const ROLLOUT_REVISION = 'rollout.argoproj.io/revision';
export const SPEC_HASH = 'cnpg.io/podEnvHash';

/** The collection of each kind of workload. */
export const WORKLOADS: Readonly<Record<string, { group: string; resource: string }>> = {
  Deployment: DEPLOYMENTS,
  StatefulSet: STATEFUL_SETS,
  DaemonSet: DAEMON_SETS,
  Rollout: ROLLOUTS,
  Cluster: { group: 'postgresql.cnpg.io', resource: 'clusters' },
};

export const isWorkload = (resource: string): boolean =>
  Object.values(WORKLOADS).some((each) => each.resource === resource);

/** A part of an object, as JSON. */
export type Json = ModelObject['spec'];

/** What a controller works with. */
export interface Api {
  readonly server: ModelApiServer;
  readonly clock: Clock;
}

/** Formats a time in whole seconds, as the API server does. */
export const timestamp = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19)}Z`;

/** Finds a condition by its type. */
export const conditionOf = (object: ModelObject, type: string): Json =>
  object.status?.conditions?.find((each: Json) => each.type === type);

/** Returns whether a pod's condition Ready is True. */
export const isReady = (pod: ModelObject): boolean => conditionOf(pod, 'Ready')?.status === 'True';

export const isActive = (pod: ModelObject): boolean => pod.metadata.deletionTimestamp === undefined;

/** Sets a condition. Its `lastTransitionTime` changes only with its status. */
export const setCondition = (object: ModelObject, condition: Json, nowMs: number): void => {
  object.status ??= {};
  object.status.conditions ??= [];
  const { conditions } = object.status;
  const before = conditionOf(object, condition.type);
  const lastTransitionTime =
    before?.status === condition.status ? before.lastTransitionTime : timestamp(nowMs);
  const index = before === undefined ? conditions.length : conditions.indexOf(before);
  conditions[index] = { ...condition, lastTransitionTime };
};

/** Notes a write in `managedFields`, where the API server keeps the last one of each manager. */
export const noteWrite = (
  object: Pick<ModelObject, 'apiVersion'> & { metadata: object },
  entry: { readonly manager: string; readonly fieldsV1: Json; readonly subresource?: string },
  nowMs: number,
): void => {
  const metadata: Json = object.metadata;
  const others = (metadata.managedFields ?? []).filter(
    (each: Json) => each.manager !== entry.manager || each.subresource !== entry.subresource,
  );
  const { apiVersion } = object;
  const write = { operation: 'Update', apiVersion, time: timestamp(nowMs), fieldsType: 'FieldsV1' };
  metadata.managedFields = [...others, { ...write, ...entry }];
};

/** The reference that makes an object the controller of another. */
export const ownedBy = ({ apiVersion = '', kind = '', metadata: { name, uid } }: ModelObject) => [
  { apiVersion, kind, name, uid, controller: true },
];

/** Returns whether `owner` is the controller of `object`. */
export const isOwnedBy = (object: ModelObject, owner: ModelObject): boolean =>
  object.metadata.ownerReferences?.[0]?.uid === owner.metadata.uid;

/** Begins the graceful deletion of a pod. Its kubelet ends it. */
export const markDeleted = (pod: ModelObject, nowMs: number): void => {
  const seconds = pod.spec.terminationGracePeriodSeconds ?? 30;
  pod.metadata.deletionTimestamp ??= timestamp(nowMs + 1_000 * seconds);
  Object.assign(pod.metadata, { deletionGracePeriodSeconds: seconds });
};

/** Identifies the template of a pod; `undefined`: the pod is detached. */
export const templateHashOf = ({
  metadata: { labels, annotations },
}: ModelObject): string | undefined =>
  labels?.[HASH] ?? labels?.[REVISION_HASH] ?? labels?.[ROLLOUT_HASH] ?? annotations?.[SPEC_HASH];
