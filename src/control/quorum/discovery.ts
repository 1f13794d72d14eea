// SPDX-License-Identifier: Apache-2.0
/**
 * `--watch-stores`: claims the recognized stores that no policy names. They get a built-in policy without actions, which
 * only the quorum controller knows, so the guards of other policies see no group.
 */
import { selectsNamespace } from '../../api/cluster-healing-policy.ts';
import { type HealingPolicy, storedPolicySpecSchema } from '../../api/healing-policy.ts';
import { MAX_STORES, MAX_STORES_OF_NAMESPACE } from '../../api/quorum-group.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { type StoreWorkload, storesAmong } from '../../kubernetes/objects/stores/recognize.ts';
import type { GroupClaim } from './claims.ts';

/** Incidents name it as their policy. */
const NAME = 'built-in-watch-stores';

const SPEC = {
  // The schema gives the defaults, but demands a target and an action.
  ...storedPolicySpecSchema.parse({
    mode: 'Observe',
    targets: [{ name: 'any', kind: 'StatefulSet', selector: {}, quorum: { system: 'etcd' } }],
    triggers: [
      { name: 'cut', networkPartition: {} },
      { name: 'loss', quorumLoss: {} },
      { name: 'replication', replicationFailure: {} },
    ],
    actions: [{ name: 'move', moveLeader: {} }],
  }),
  targets: [],
  actions: [],
};

const EVERYWHERE = { spec: { ...SPEC, namespaceSelector: {} } };

const policyIn = (namespace: string): HealingPolicy => ({
  metadata: {
    name: NAME,
    namespace,
    uid: NAME,
    resourceVersion: '0',
    generation: 0,
    creationTimestamp: new Date(0).toISOString(),
  },
  spec: SPEC,
});

const byAge = (a: StoreWorkload, b: StoreWorkload): number =>
  (a.createdAtMs ?? 0) - (b.createdAtMs ?? 0) || a.ref.uid.localeCompare(b.ref.uid);

const oldestFirst = oncePer((workloads: ReturnType<ClusterState['workloads']>) =>
  storesAmong(workloads).toSorted(byAge),
);

/**
 * Lists the claims. Beyond the limit, the namespaces with the most stores give way first.
 * @param isTaken whether a policy claims the store, or has left something unfinished in it
 */
export const discoveredClaims = (
  state: ClusterState,
  operatorNamespace: string,
  isTaken: (store: StoreWorkload) => boolean,
): readonly GroupClaim[] =>
  state
    .namespaces()
    .filter((namespace) => selectsNamespace(EVERYWHERE, namespace, operatorNamespace))
    .flatMap(({ name }) =>
      oldestFirst(state.workloads(name))
        .filter((each) => !isTaken(each))
        .slice(0, MAX_STORES_OF_NAMESPACE)
        .map((workload, rank) => ({ workload, rank })),
    )
    .sort((a, b) => a.rank - b.rank || byAge(a.workload, b.workload))
    .slice(0, MAX_STORES)
    .map(({ workload }) => ({
      policy: policyIn(workload.ref.namespace),
      workload,
      target: workload.store.target,
      step: null,
      rivals: [],
      invalid: null,
      isDiscovered: true,
    }));
