// SPDX-License-Identifier: Apache-2.0
/** With shards, checks that each namespace is owned by the shard that its label names. */
import { type Claim, SHARD_LABEL, shardFor } from '../../base/domain/cluster/shards.ts';
import { BUILT_IN, type ObjectMeta } from '../../kubernetes/client/resource.ts';
import { OWN_PODS, operatorPods } from '../operator-pages.ts';
import { readClaims, shardNamesOf } from '../shards.ts';
import type { Check, Finding } from './check.ts';
import { nameList } from './name-list.ts';

const named = (namespaces: readonly ObjectMeta[]): string =>
  nameList(namespaces.map(({ name }) => name));

const findingsOf = (
  namespaces: readonly ObjectMeta[],
  claims: ReadonlyMap<string, Claim>,
  { shardNames, operator }: { readonly shardNames: readonly string[]; readonly operator: string },
): readonly Finding[] => {
  const mislabelled = namespaces.filter(({ labels = {} }) => {
    const label = labels[SHARD_LABEL];
    return label !== undefined && !shardNames.includes(label);
  });
  const unowned = namespaces.filter(({ name, labels = {} }) => {
    const claim = claims.get(name);
    return claim?.phase !== 'Owned' || claim.shard !== shardFor(labels, shardNames);
  });
  const unknownShard: Finding = {
    state: 'warning',
    says: `the label ${SHARD_LABEL} names no shard on ${named(mislabelled)}, so shard ${shardNames[0]} is used; the shards are ${shardNames.join(', ')}`,
    mend: [
      `kubectl label namespace ${mislabelled[0]?.name} ${SHARD_LABEL}=${shardNames[0]} --overwrite`,
    ],
  };
  const owners: Finding =
    unowned.length === 0
      ? {
          state: 'fine',
          says: `${shardNames.length} shards own all ${namespaces.length} namespaces`,
        }
      : {
          state: 'problem',
          says: `not yet owned by the shard that gets their telemetry: ${named(unowned)}. A move takes about 20 s; if it takes longer, that shard is down or full`,
          mend: [`kubectl logs -n ${operator} -l ${OWN_PODS} --tail=20`],
        };
  return [owners, ...(mislabelled.length > 0 ? [unknownShard] : [])];
};

export const shards: Check = async ({ cluster, operator }) => {
  const { items: pods } = await operatorPods(cluster, operator);
  const shardNames = shardNamesOf(pods);
  if (shardNames.length === 0) return [];
  const [{ items, missing }, claims] = await Promise.all([
    cluster.list({ type: BUILT_IN.namespaces }),
    readClaims(cluster, operator, pods),
  ]);
  if (missing !== '') return [{ state: 'unknown', says: `cannot check the shards: ${missing}` }];
  const namespaces = items.map(({ metadata }) => metadata);
  return findingsOf(namespaces, claims, { shardNames, operator });
};
