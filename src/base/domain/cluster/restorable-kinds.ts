// SPDX-License-Identifier: Apache-2.0
/** The kinds that an undo may write, and where the API server keeps them. No other kind is ever restored. */

import { collectionOf, isHealable } from './workload-kinds.ts';

const BESIDE_WORKLOADS = {
  ConfigMap: { group: '', version: 'v1', resource: 'configmaps' },
  Service: { group: '', version: 'v1', resource: 'services' },
  Ingress: { group: 'networking.k8s.io', version: 'v1', resource: 'ingresses' },
  HTTPRoute: { group: 'gateway.networking.k8s.io', version: 'v1', resource: 'httproutes' },
  HorizontalPodAutoscaler: {
    group: 'autoscaling',
    version: 'v2',
    resource: 'horizontalpodautoscalers',
  },
} as const;

const isBesideWorkloads = (kind: string): kind is keyof typeof BESIDE_WORKLOADS =>
  Object.hasOwn(BESIDE_WORKLOADS, kind);

export const isRestorable = (kind: string): boolean => isHealable(kind) || isBesideWorkloads(kind);

/** Whether a kind is a route that can be restored. Traefik's IngressRoute is not. */
export const isRoute = (kind: string): boolean => kind === 'Ingress' || kind === 'HTTPRoute';

export const HPA = 'HorizontalPodAutoscaler';

/** @throws if the kind cannot be restored */
export const restorableCollection = (kind: string) =>
  isBesideWorkloads(kind) ? BESIDE_WORKLOADS[kind] : collectionOf(kind);
