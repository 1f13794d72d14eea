// SPDX-License-Identifier: Apache-2.0
/** Who leads, and how many replicas there are, from the operator's own objects: it need not answer for that. */
import { shardObjectName } from '../base/domain/cluster/shards.ts';
import { systemClock } from '../base/instrumentation/system-clock.ts';
import { EPOCH_ANNOTATION, readLease } from '../kubernetes/client/lease/lease-record.ts';
import { BUILT_IN, type KubeObject } from '../kubernetes/client/resource.ts';
import { timeAt } from '../kubernetes/objects/raw-json.ts';
import type { Cluster } from './cluster.ts';
import { operatorPods } from './operator-pages.ts';
import { isReady, newestOf } from './operator-pod.ts';
import { installationOfPod, shardNamesOf } from './shards.ts';

/** What is known of the operator. */
export interface OperatorState {
  /** Identity of the leader; empty: nobody leads. With shards: that of the first, or empty if any has none. */
  readonly leader: string;
  /** Time since the leader renewed its Lease, in ms by the clock of this machine; `null`: there is no Lease. */
  readonly renewedMsAgo: number | null;
  readonly replicas: number;
  readonly ready: number;
  /** Why something could not be read; empty: nothing is missing. */
  readonly missing: string;
  /** Only with shards. */
  readonly shards?: readonly { readonly name: string; readonly leader: string }[];
}

const leadershipOf = (lease: KubeObject | undefined) => {
  const renewedMs = timeAt(lease, 'spec', 'renewTime');
  const record = lease === undefined ? null : readLease(lease);
  const renewedMsAgo = renewedMs === null ? null : systemClock.wallMs() - renewedMs;
  const isHeld = renewedMsAgo !== null && renewedMsAgo <= (record?.durationMs ?? 0) * 2;
  return { leader: isHeld ? (record?.holder ?? '') : '', renewedMsAgo };
};

/** Reads it from a namespace. */
export const operatorState = async (
  cluster: Cluster,
  namespace: string,
): Promise<OperatorState> => {
  const [leases, pods] = await Promise.all([
    cluster.list({ type: BUILT_IN.leases, namespace }),
    operatorPods(cluster, namespace),
  ]);
  const used = leases.items.filter(({ metadata }) => metadata.annotations?.[EPOCH_ANNOTATION]);
  const installation = installationOfPod(newestOf(pods.items));
  const leaseNamed = (name: string) => used.find(({ metadata }) => metadata.name === name);
  const shards = shardNamesOf(pods.items).map((name) => ({
    name,
    ...leadershipOf(leaseNamed(shardObjectName(installation, name))),
  }));
  const { leader, renewedMsAgo } =
    shards.find((each) => each.leader === '') ??
    shards[0] ??
    leadershipOf(leaseNamed(installation) ?? used[0]);
  return {
    leader,
    renewedMsAgo,
    replicas: pods.items.length,
    ready: pods.items.filter(isReady).length,
    missing: leases.missing || pods.missing,
    ...(shards.length > 0 && { shards }),
  };
};

/** Returns the shards that are known to have no leader. */
export const leaderlessShards = ({ shards = [], missing }: OperatorState): readonly string[] =>
  missing === '' ? shards.filter(({ leader }) => leader === '').map(({ name }) => name) : [];

const leadersText = (state: OperatorState): string => {
  const { leader, shards } = state;
  if (shards === undefined)
    return leader === ''
      ? 'no leader, so nothing is healed'
      : `${leader.split('_')[0]} is the leader`;
  const without = leaderlessShards(state);
  return without.length === 0
    ? `each of ${shards.length} shards has a leader`
    : `no leader in shard ${without.join(', ')}, so nothing is healed there`;
};

/** Says it in a sentence. */
export const operatorSentence = (state: OperatorState, namespace: string): string => {
  const { ready, replicas, missing } = state;
  if (missing !== '') return `cannot check the operator in ${namespace}: ${missing}`;
  const who = leadersText(state);
  // It may run beside the cluster.
  const pods = replicas === 0 ? '' : `, ${ready} of ${replicas} replicas ready`;
  return `the operator in ${namespace}: ${who}${pods}`;
};
