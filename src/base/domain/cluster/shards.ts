// SPDX-License-Identifier: Apache-2.0
/**
 * A large installation splits its namespaces among several operators, called shards. This file has the names and
 * formats on which the operator, the kubectl plugin and the chart must agree.
 */

/** Label of a namespace: the shard that should own it. On the operator's own objects: the shard they belong to. */
export const SHARD_LABEL = 'homeostat.dev/shard';

/** The maximum number of namespaces that one shard claims. Each costs about 15 watches. */
export const MAX_SHARD_NAMESPACES = 256;

/** The maximum number of shards in one installation. Each has an entry in the status of every ClusterHealingPolicy. */
export const MAX_SHARDS = 32;

/** One shard of an installation. */
export interface ShardIdentity {
  readonly name: string;
  /** The names of all shards. The first one owns every namespace that is not assigned to another. */
  readonly all: readonly string[];
}

/** The shard that a process belongs to, as the controllers see it. */
export interface Shard extends ShardIdentity {
  /** The namespaces that it owns, and that the watch cache shows. */
  namespaces(): ReadonlySet<string>;
}

/** Returns the shard that should own a namespace: the one that its label names, otherwise the first. */
export const shardFor = (
  labels: Readonly<Record<string, string>>,
  all: readonly string[],
): string => all.find((name) => name === labels[SHARD_LABEL]) ?? all[0] ?? '';

/** Returns the name of a shard's Deployment, Lease and Service. */
export const shardObjectName = (installation: string, shard: string): string =>
  `${installation}-shard-${shard}`;

/**
 * Derives the name of the installation from the name of a Lease.
 * @param shard empty if the installation has no shards
 */
export const installationName = (leaseName: string, shard: string): string =>
  shard === '' ? leaseName : leaseName.slice(0, -shardObjectName('', shard).length);

/** Returns the name of the ConfigMap that says which shard owns which namespace. */
export const claimsName = (installation: string): string => `${installation}-shards`;

/** One entry of that ConfigMap. */
export interface Claim {
  readonly shard: string;
  /** `Moving`: the previous owner may still be acting, so this shard may not yet. */
  readonly phase: 'Moving' | 'Owned';
  /** Differs for every claim, so that a namespace that left and came back is noticed. */
  readonly id: string;
}

/** Formats a claim, for example `a Owned 5f3c9e1b`. */
export const claimText = ({ shard, phase, id }: Claim): string => `${shard} ${phase} ${id}`;

/** Reads the claims by namespace. An entry that is not a claim is left out: nobody owns that namespace. */
export const parseClaims = (data: Readonly<Record<string, string>>): ReadonlyMap<string, Claim> =>
  new Map(
    Object.entries(data).flatMap(([namespace, text]): [string, Claim][] => {
      const [, shard, phase, id] = /^(\S+) (Moving|Owned) (\S+)$/.exec(text) ?? [];
      if (shard === undefined || id === undefined) return [];
      return [[namespace, { shard, phase: phase === 'Owned' ? 'Owned' : 'Moving', id }]];
    }),
  );
