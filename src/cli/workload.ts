// SPDX-License-Identifier: Apache-2.0
/** Finds the workload that a person means. */

import { isOptionalKind, WORKLOAD_KINDS } from '../base/domain/cluster/workload-kinds.ts';
import { ApiError } from '../kubernetes/client/api-error.ts';
import { BUILT_IN } from '../kubernetes/client/resource.ts';
import { controllerOf } from '../kubernetes/objects/pod-facts.ts';
import { textAt } from '../kubernetes/objects/raw-json.ts';
import { type Cluster, expectNamespace } from './cluster.ts';
import { EXIT, Failure, NamespaceFailure } from './exit.ts';
import { BATCH, type FoundWorkload, findOnlyWatched, withNames } from './only-watched.ts';

const WORKLOADS = WORKLOAD_KINDS.map(withNames);
const PODS = { type: BUILT_IN.pods, names: ['pod', 'pods', 'po'] };

/** Where no kind is said, any is meant. */
const isCalled =
  (kind: string | undefined) =>
  ({ names }: { readonly names: readonly string[] }): boolean =>
    kind === undefined || names.includes(kind);

/** Follows a pod to the workload that made it, as written. */
const ownerOfPod = async (cluster: Cluster, name: string): Promise<string | null> => {
  const { namespace } = cluster;
  const owner = controllerOf(await cluster.get(BUILT_IN.pods, { namespace, name }));
  if (owner?.kind !== 'ReplicaSet') return owner && `${owner.kind.toLowerCase()}/${owner.name}`;
  const set = await cluster.get(BUILT_IN.replicaSets, { namespace, name: owner.name });
  const deployment = controllerOf(set);
  return deployment && `${deployment.kind.toLowerCase()}/${deployment.name}`;
};

const found = async (cluster: Cluster, said: string): Promise<readonly FoundWorkload[]> => {
  const [name = '', kind] = said.split('/').toReversed();
  const kinds = WORKLOADS.filter(isCalled(kind));
  const { namespace } = cluster;
  const objects = await Promise.all(
    kinds.map(async ({ type }) => ({
      type,
      object: await cluster.get(type, { namespace, name }).catch((error: unknown) => {
        // Most roles say nothing about custom resources.
        if (
          isOptionalKind(type.kind) &&
          kind === undefined &&
          error instanceof ApiError &&
          error.code === 403
        )
          return null;
        throw error;
      }),
    })),
  );
  const all = objects.flatMap(({ type, object }) => (object === null ? [] : [{ type, object }]));
  // The Deployment of a `workloadRef` often has the Rollout's name, and no pods.
  const referring = all.filter(
    ({ object }) => textAt(object, 'spec', 'workloadRef', 'name') === name,
  );
  if (referring.length > 0) return referring;
  const builtIn = all.filter(({ type }) => type.group === 'apps');
  return builtIn.length > 0 ? builtIn : all;
};

/** Names of the workloads of the namespace, for whoever types or has mistyped one. */
export const workloadNames = async (cluster: Cluster): Promise<readonly string[]> => {
  const lists = await Promise.all(
    WORKLOADS.map(async ({ type, names }) => {
      const { items } = await cluster.list({ type, namespace: cluster.namespace });
      return items.map(({ metadata }) => `${names[0]}/${metadata.name}`);
    }),
  );
  return lists.flat();
};

/**
 * Finds what is said as `web`, `deploy/web` or `pod/web-5d9c-x2x1z`.
 * @throws Failure when there is none, or more than one
 */
export const findWorkload = async (cluster: Cluster, said: string): Promise<FoundWorkload> => {
  const { namespace } = cluster;
  const [name = '', kind] = said.split('/').toReversed();
  const isPod = PODS.names.includes(kind ?? '');
  const all = isPod ? [] : await found(cluster, said);
  const [first, second] = all;
  if (first !== undefined && second === undefined) return first;
  if (second !== undefined) {
    const kinds = all.map(({ type }) => `${type.kind.toLowerCase()}/${name}`).join(' or ');
    throw new Failure(
      EXIT.usage,
      `several workloads are named ${name} in ${namespace}: specify ${kinds}`,
    );
  }
  const owner = isPod || kind === undefined ? await ownerOfPod(cluster, name) : null;
  const [owned] = owner === null ? [] : await found(cluster, owner);
  const other = owned ?? (await findOnlyWatched(cluster, owner ?? said));
  if (other !== undefined) return other;
  await expectNamespace(cluster);
  const names = await workloadNames(cluster);
  const there =
    names.length === 0 ? 'it has no workloads' : `it has ${names.slice(0, 10).join(', ')}`;
  throw new NamespaceFailure(
    EXIT.finding,
    (option) =>
      `${said} not found in namespace ${namespace}: ${there}. Use ${option} to choose another namespace`,
  );
};

/**
 * Gives the cluster as if `-n` had named the namespace that has what is said.
 * @throws Failure when none has, or more than one
 */
export const inNamespaceOf = async (cluster: Cluster, said: string): Promise<Cluster> => {
  const [name = '', kind] = said.split('/').toReversed();
  const fieldSelector = `metadata.name=${name}`;
  const lists = await Promise.all(
    [...WORKLOADS, PODS, ...(kind === undefined ? [] : BATCH)]
      .filter(isCalled(kind))
      .map(({ type }) => cluster.list({ type, fieldSelector })),
  );
  const places = new Set(
    lists.flatMap(({ items }) => items.map(({ metadata }) => metadata.namespace)),
  );
  if (places.size > 1) {
    const flags = [...places].toSorted().slice(0, 10).join(' or -n ');
    throw new Failure(EXIT.usage, `${places.size} namespaces have ${said}: specify -n ${flags}`);
  }
  const [namespace] = places;
  if (namespace !== undefined) return cluster.in(namespace);
  const refusal = lists.find(({ missing }) => missing !== '')?.missing;
  throw new Failure(
    EXIT.finding,
    refusal === undefined
      ? `${said} not found in any namespace`
      : `${refusal}. Choose one namespace with -n`,
  );
};
