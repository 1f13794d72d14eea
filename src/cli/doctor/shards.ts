// SPDX-License-Identifier: Apache-2.0
import { type Claim, SHARD_LABEL, shardFor } from '../../base/domain/cluster/shards.ts';
import { BUILT_IN, type ObjectMeta } from '../../kubernetes/client/resource.ts';
import { OWN_PODS } from '../operator-pages.ts';
import { readClaims, shardNamesOf } from '../shards.ts';
import type { Check, Finding } from './check.ts';

/** Namespaces that fit into a sentence. */
const MAX_NAMED = 5;

const named = (namespaces: readonly ObjectMeta[]): string => {
  const names = namespaces.slice(0, MAX_NAMED).map(({ name }) => name);
  const more = namespaces.length - names.length;
  return `${names.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
};

const findingsOf = (
  namespaces: readonly ObjectMeta[],
  claims: ReadonlyMap<string, Claim>,
  { all, operator }: { readonly all: readonly string[]; readonly operator: string },
): readonly Finding[] => {
  const mislabelled = namespaces.filter(({ labels = {} }) => {
    const label = labels[SHARD_LABEL];
    return label !== undefined && !all.includes(label);
  });
  const unowned = namespaces.filter(({ name, labels = {} }) => {
    const claim = claims.get(name);
    return claim?.phase !== 'Owned' || claim.shard !== shardFor(labels, all);
  });
  const unknownShard: Finding = {
    state: 'warning',
    says: `the label ${SHARD_LABEL} names no shard on ${named(mislabelled)}, so shard ${all[0]} is used; the shards are ${all.join(', ')}`,
    mend: [`kubectl label namespace ${mislabelled[0]?.name} ${SHARD_LABEL}=${all[0]} --overwrite`],
  };
  const owners: Finding =
    unowned.length === 0
      ? { state: 'fine', says: `${all.length} shards own all ${namespaces.length} namespaces` }
      : {
          state: 'problem',
          says: `not yet owned by the shard that gets their telemetry: ${named(unowned)}. A move takes about 20 s; if it takes longer, that shard is down or full`,
          mend: [`kubectl logs -n ${operator} -l ${OWN_PODS} --tail=20`],
        };
  return [owners, ...(mislabelled.length > 0 ? [unknownShard] : [])];
};

/** With shards: checks that each namespace is owned by the shard that its label names. */
export const shards: Check = async ({ cluster, operator }) => {
  const query = { type: BUILT_IN.pods, namespace: operator, labelSelector: OWN_PODS };
  const { items: pods } = await cluster.list(query);
  const all = shardNamesOf(pods);
  if (all.length === 0) return [];
  const [{ items, missing }, claims] = await Promise.all([
    cluster.list({ type: BUILT_IN.namespaces }),
    readClaims(cluster, operator, pods),
  ]);
  if (missing !== '') return [{ state: 'unknown', says: `cannot check the shards: ${missing}` }];
  const namespaces = items.map(({ metadata }) => metadata);
  return findingsOf(namespaces, claims, { all, operator });
};
