// SPDX-License-Identifier: Apache-2.0
/** Which object of the cluster, or which service, a canonical series belongs to. */

import { containerKey } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type IdentityClaim, saidByOf } from '../../base/domain/telemetry/identity-claim.ts';
import type { EntityScope, MetricSeries } from '../../base/domain/telemetry/metrics.ts';
import type { ServiceId } from '../../base/domain/telemetry/service-graph.ts';
import type { DropReason } from '../core/drop-reason.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { runStartMs } from '../core/pod-directory.ts';

export type EntityKey = string;

export const containerEntity = (podUid: string, container: string): EntityKey =>
  `container/${containerKey(podUid, container)}`;
export const podEntity = (podUid: string): EntityKey => `pod/${podUid}`;
export const nodeEntity = (name: string): EntityKey => `node/${name}`;
export const workloadEntity = (namespace: string, kind: string, name: string): EntityKey =>
  `workload/${namespace}/${kind}/${name}`;
/** The entity for all telemetry of a service that names no object of the cluster. */
export const serviceEntity = ({ namespace, name, saidBy }: ServiceName): EntityKey =>
  `service/${JSON.stringify(saidBy === undefined ? [namespace, name] : [namespace, name, saidBy])}`;

/** Returns the pod uid of a container or pod entity; `null` for any other entity. */
export const podUidOfEntity = (key: EntityKey): string | null => {
  const [kind, uid = ''] = key.split('/');
  return kind === 'container' || kind === 'pod' ? uid : null;
};

/** A service as its resource attributes name it. */
export type ServiceName = Omit<ServiceId, 'version'>;

/** The inverse of {@link serviceEntity}. */
export const serviceOfEntity = (key: EntityKey): ServiceName => {
  const [namespace, name, saidBy] = JSON.parse(key.slice('service/'.length)) as [
    string,
    string,
    string?,
  ];
  return { namespace, name, ...(saidBy !== undefined && { saidBy }) };
};

/** `null`: the claim names no service. */
export const serviceEntityOf = (claim: IdentityClaim): EntityKey | null => {
  const { serviceName: name, serviceNamespace: namespace = '' } = claim;
  if (name === undefined) return null;
  const saidBy = saidByOf(claim);
  return serviceEntity({ namespace, name, ...(saidBy !== undefined && { saidBy }) });
};

export interface Entity {
  readonly key: EntityKey;
  readonly kind: EntityScope;
  /** Earlier points are dropped. */
  readonly runStartMs: UnixMs;
}

/** Why a series has no entity. */
export type EntityRefusal = DropReason | 'unknown_node' | 'unknown_workload';

const serviceOf = (claim: IdentityClaim): Entity | null => {
  const key = serviceEntityOf(claim);
  return key === null ? null : { key, kind: 'service', runStartMs: 0 };
};

const containerOf = (claim: IdentityClaim, pods: PodDirectory): Entity | EntityRefusal => {
  const identity = pods.identify(claim);
  if (identity.kind === 'container') {
    return {
      key: `container/${identity.key}`,
      kind: 'container',
      runStartMs: runStartMs(identity.facts),
    };
  }
  switch (identity.reason) {
    case 'ambiguous_container':
      return podOf(claim, pods);
    // A service that runs outside of the cluster, or in a pod that is not known yet.
    case 'no_identity':
    case 'unknown_pod':
      return serviceOf(claim) ?? identity.reason;
    default:
      return identity.reason;
  }
};

const podOf = (claim: IdentityClaim, pods: PodDirectory): Entity | EntityRefusal => {
  const pod = pods.identifyPod(claim);
  if (typeof pod === 'string') return pod;
  return { key: podEntity(pod.uid), kind: 'pod', runStartMs: pod.createdAtMs };
};

const nodeOf = ({ nodeName }: IdentityClaim, pods: PodDirectory): Entity | EntityRefusal =>
  nodeName !== undefined && pods.hasNode(nodeName)
    ? { key: nodeEntity(nodeName), kind: 'node', runStartMs: 0 }
    : 'unknown_node';

const workloadOf = (series: MetricSeries, pods: PodDirectory): Entity | EntityRefusal => {
  const { workload, claim } = series;
  const { namespace, speaksFor } = claim;
  if (workload === undefined || namespace === undefined) return 'no_identity';
  if (speaksFor !== undefined && !speaksFor.includes(namespace)) return 'not_entitled';
  return pods.hasWorkload({ namespace, ...workload })
    ? {
        key: workloadEntity(namespace, workload.kind, workload.name),
        kind: 'workload',
        runStartMs: 0,
      }
    : 'unknown_workload';
};

/** An entity must exist on the API server, whatever the series claims. Only services are known by name alone. */
export const entityOf = (series: MetricSeries, pods: PodDirectory): Entity | EntityRefusal => {
  switch (series.scope) {
    case 'container':
      return containerOf(series.claim, pods);
    case 'pod':
      return podOf(series.claim, pods);
    case 'node':
      return nodeOf(series.claim, pods);
    case 'workload':
      return workloadOf(series, pods);
    case 'service':
      return serviceOf(series.claim) ?? 'no_identity';
  }
};
