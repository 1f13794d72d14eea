// SPDX-License-Identifier: Apache-2.0
/**
 * The Kubernetes requests of a repair. Pods are deleted, not evicted, because the PodDisruptionBudget of a degraded
 * group would block the eviction. They are never force-deleted, so each is gone only when its kubelet or the
 * out-of-service taint confirms it.
 */
import type { Repair } from '../../../../api/repair.ts';
import type { ApiRequest } from '../../../../base/domain/cluster/cluster.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { FORCE, joinMapOf, type RepairSite } from '../../../../base/domain/cluster/repair-site.ts';

/** Builds the requests of one step: none for a step that is sent to the database. */
export const requestsOf = (
  { namespace, name: set }: WorkloadRef,
  { members }: Repair,
  { deed, member, peers = [] }: Repair['steps'][number],
  { lodgings }: RepairSite,
): readonly ApiRequest[] => {
  const place = (resource: string, name: string) => ({
    group: '',
    version: 'v1',
    namespace,
    resource,
    name,
  });
  const deletion = (resource: string, name: string, uid: string): ApiRequest => ({
    ...place(resource, name),
    verb: 'delete',
    body: { apiVersion: 'v1', kind: 'DeleteOptions', preconditions: { uid } },
  });
  const { pod = null, claims = [] } = lodgings.find(({ name }) => name === member) ?? {};
  if (deed === 'Announce') {
    const entries = members
      .filter(({ name }) => peers.includes(name))
      .flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`));
    const data = { ETCD_INITIAL_CLUSTER: entries.join(), ETCD_INITIAL_CLUSTER_STATE: 'existing' };
    return [
      { ...place('configmaps', joinMapOf(set)), verb: 'patch', patchType: 'merge', body: { data } },
    ];
  }
  if (deed === 'DeleteClaims') {
    return claims
      .filter(({ uid }) => members.some(({ claimUids }) => claimUids.includes(uid)))
      .map(({ name, uid }) => deletion('persistentvolumeclaims', name, uid));
  }
  if (pod === null) return [];
  if (deed === 'DeletePod' || deed === 'Unforce') return [deletion('pods', member, pod.uid)];
  // Another name for the same image restarts only this container, which then reads its annotations again. The template
  // is unchanged, so no other pod, and no later pod of this name, can start in forced mode.
  const body = [
    { op: 'test', path: '/metadata/resourceVersion', value: pod.resourceVersion },
    { op: 'add', path: '/metadata/annotations', value: { ...pod.annotations, [FORCE]: 'true' } },
    { op: 'replace', path: `/spec/containers/${pod.container}/image`, value: pod.sameImage },
  ];
  return deed === 'Force'
    ? [{ ...place('pods', member), verb: 'patch', patchType: 'json', body }]
    : [];
};
