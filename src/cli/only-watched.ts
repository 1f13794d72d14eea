// SPDX-License-Identifier: Apache-2.0
/** Finds a CronJob, a Job, or another owner of pods. Of the last, only what its pods say is read. */
import { isOnlyWatched } from '../base/domain/cluster/workload-kinds.ts';
import { CRON_JOBS, isBatch, JOBS } from '../base/domain/cluster/workloads/batch.ts';
import { BUILT_IN, type KubeObject, type ResourceType } from '../kubernetes/client/resource.ts';
import { controllerOf } from '../kubernetes/objects/pod-facts.ts';
import type { Cluster } from './cluster.ts';

/** A workload with its kind, which objects of a list do not say. */
export interface FoundWorkload {
  readonly type: ResourceType;
  readonly object: KubeObject;
}

/** The names that kubectl has for a kind. */
export const withNames = (type: ResourceType & { readonly shortName?: string }) => ({
  type,
  names: [type.kind.toLowerCase(), type.resource, type.shortName ?? []].flat(),
});

export const BATCH = [CRON_JOBS, JOBS].map(withNames);

/** @param said `name` or `kind/name` */
export const findOnlyWatched = async (
  cluster: Pick<Cluster, 'list' | 'namespace'>,
  said: string,
): Promise<FoundWorkload | undefined> => {
  const [name = '', kind] = said.toLowerCase().split('/').toReversed();
  const { namespace } = cluster;
  for (const { type } of BATCH.filter(({ names }) => kind === undefined || names.includes(kind))) {
    const { items } = await cluster.list({
      type,
      namespace,
      fieldSelector: `metadata.name=${name}`,
    });
    const object = items.find(({ metadata }) => metadata.name === name);
    if (object === undefined) continue;
    const parent = type === JOBS ? controllerOf(object) : null;
    const cronJob =
      parent?.kind === CRON_JOBS.kind && (await findOnlyWatched(cluster, `cj/${parent.name}`));
    return cronJob || { type, object };
  }
  const lists = await Promise.all(
    [BUILT_IN.pods, BUILT_IN.replicaSets].map((type) => cluster.list({ type, namespace })),
  );
  const owner = lists
    .flatMap(({ items }) => items.flatMap((each) => controllerOf(each) ?? []))
    .filter((each) => isOnlyWatched(each) && !isBatch(each) && each.apiVersion !== 'apps/v1')
    .find((each) => each.name === name && (kind === undefined || each.kind.toLowerCase() === kind));
  if (owner === undefined) return undefined;
  const [version = '', group = ''] = owner.apiVersion.split('/').toReversed();
  return {
    type: { group, version, kind: owner.kind, resource: '', namespaced: true },
    object: { metadata: { namespace, name, uid: owner.uid, resourceVersion: '' } },
  };
};
