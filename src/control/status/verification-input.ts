// SPDX-License-Identifier: Apache-2.0
/** Gathers the objects of one namespace for the model checker. Nothing of another namespace is read. */

import type { HealingPolicy } from '../../api/healing-policy.ts';
import { API_VERSION } from '../../api/scalars.ts';
import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import { WORKLOAD_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { SCALERS } from '../../kubernetes/objects/replica-owner.ts';
import { type ReadPorts, readObject } from '../gather/reads.ts';
import { claimNamesOf } from '../verify/inventory.ts';
import { type Manifest, manifestOf } from '../verify/manifest.ts';

/** A collection, with the kind of its items. */
interface Listed {
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  readonly kind: string;
}

const v1 = (group: string, resource: string, kind: string): Listed => ({
  group,
  version: 'v1',
  resource,
  kind,
});

/** Where VerticalPodAutoscalers are. */
export const VERTICAL_AUTOSCALERS = v1(
  'autoscaling.k8s.io',
  'verticalpodautoscalers',
  'VerticalPodAutoscaler',
);

/** The operator does not watch these, so only a list shows that they have changed. */
export const UNWATCHED: readonly Listed[] = [
  { ...SCALERS[0].place, kind: 'HorizontalPodAutoscaler' },
  { ...SCALERS[1].place, kind: 'ScaledObject' },
  VERTICAL_AUTOSCALERS,
  v1('policy', 'poddisruptionbudgets', 'PodDisruptionBudget'),
];

/** The watches keep too little of the workloads: the model needs their pod templates. */
const OTHERS: readonly Listed[] = [
  ...WORKLOAD_KINDS,
  v1('', 'services', 'Service'),
  v1('networking.k8s.io', 'networkpolicies', 'NetworkPolicy'),
];

/** The operator may only get claims, one at a time. */
const MAX_CLAIMS = 50;

const withoutStatus = (item: unknown, { group, version, kind }: Listed): Manifest =>
  manifestOf({
    apiVersion: group === '' ? version : `${group}/${version}`,
    kind,
    metadata: at(item, 'metadata'),
    spec: at(item, 'spec'),
  });

/** Lists collections one after the other. A kind that is not installed has no objects. */
export const listManifests = async (
  { cluster, clock }: ReadPorts,
  namespace: string,
  collections: readonly Listed[],
): Promise<Fact<readonly Manifest[]>> => {
  const manifests: Manifest[] = [];
  for (const each of collections) {
    const { group, version, resource } = each;
    const place = { group, version, resource, namespace, isWhole: true };
    const reply = await cluster.send({ verb: 'list', ...place });
    if (reply.kind === 'refused' && reply.status === 404) continue;
    if (reply.kind !== 'ok') return unknown(`cannot list ${resource}: ${reply.message}`);
    for (const item of listAt(reply.body, 'items')) manifests.push(withoutStatus(item, each));
  }
  return known(manifests, clock.wallMs(), `LIST in ${namespace}`);
};

/** Reads the workloads of a namespace, and what decides the order of their restarts. */
export const readWorkloads = async (
  ports: ReadPorts,
  namespace: string,
): Promise<Fact<readonly Manifest[]>> => {
  const listed = await listManifests(ports, namespace, OTHERS);
  if (listed.kind === 'unknown') return listed;
  const { kind, ...place } = v1('', 'persistentvolumeclaims', 'PersistentVolumeClaim');
  const claims: Manifest[] = [];
  for (const name of [...new Set(listed.value.flatMap(claimNamesOf))].slice(0, MAX_CLAIMS)) {
    const claim = await readObject(ports, { ...place, namespace, name });
    if (claim.kind === 'unknown') return claim;
    if (claim.value !== null) claims.push(withoutStatus(claim.value, { ...place, kind }));
  }
  return { ...listed, value: [...listed.value, ...claims] };
};

const own = (kind: string, { metadata, spec }: { metadata: object; spec: unknown }): Manifest =>
  manifestOf({ apiVersion: API_VERSION, kind, metadata, spec });

/** Returns the object that a policy comes from; for a ClusterHealingPolicy, one that selects the namespace. */
export const policyManifest = (policy: HealingPolicy): Manifest =>
  policy.cluster === undefined
    ? own('HealingPolicy', policy)
    : own('ClusterHealingPolicy', { ...policy, spec: { ...policy.spec, namespaceSelector: {} } });

/** Takes the rules of a namespace from the watches. */
export const watchedManifests = (
  state: ClusterState,
  name: string,
  policies: readonly HealingPolicy[],
): readonly Manifest[] => [
  manifestOf({ apiVersion: 'v1', kind: 'Namespace', metadata: { ...state.namespace(name), name } }),
  ...policies.map(policyManifest),
  ...state
    .invariants()
    .filter(({ metadata }) => metadata.namespace === name)
    .map((each) => own('InvariantSpec', each)),
];
