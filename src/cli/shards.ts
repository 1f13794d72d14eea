// SPDX-License-Identifier: Apache-2.0
/** The shards of an installation, as its pods and its claims show them. */
import {
  type Claim,
  claimsName,
  installationName,
  parseClaims,
} from '../base/domain/cluster/shards.ts';
import { BUILT_IN } from '../kubernetes/client/resource.ts';
import { textsAt } from '../kubernetes/objects/raw-json.ts';
import type { Cluster } from './cluster.ts';
import { newestOf, settingOf } from './operator-pod.ts';

/** Returns the name of the installation that a pod of the operator belongs to; empty: the pod does not say. */
export const installationOfPod = (pod: unknown): string =>
  installationName(settingOf(pod, 'lease-name'), settingOf(pod, 'shard'));

/** Returns the names of all shards, also of those that have no pod; empty: there are no shards. */
export const shardNamesOf = (pods: readonly unknown[]): readonly string[] =>
  settingOf(newestOf(pods), 'shards').split(',').filter(Boolean);

/** Reads which shard has claimed each namespace. @param pods of the operator @throws ApiError */
export const readClaims = async (
  cluster: Cluster,
  namespace: string,
  pods: readonly unknown[],
): Promise<ReadonlyMap<string, Claim>> => {
  const installation = installationOfPod(newestOf(pods));
  const object = await cluster.get(BUILT_IN.configMaps, {
    namespace,
    name: claimsName(installation),
  });
  return parseClaims(textsAt(object, 'data'));
};
