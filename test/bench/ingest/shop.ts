// SPDX-License-Identifier: Apache-2.0
/** The workloads that the requests of the bench come from, and what the API server says of their pods. */
import type { ContainerFacts, ObjectDelta } from '../../../src/base/domain/cluster/entity.ts';

/** Services, one Deployment each. */
export const SERVICES = [
  'frontend',
  'checkout',
  'cart',
  'catalogue',
  'payment',
  'shipping',
  'currency',
  'recommendation',
] as const;
/** Pods of each service. */
export const REPLICAS = 3;
/** Node of each replica. */
export const NODES = ['worker-0.example', 'worker-1.example', 'worker-2.example'] as const;
/** Namespace of them all. */
export const NAMESPACE = 'shop';

/** A pod as telemetry names it. */
export interface ShopPod {
  readonly uid: string;
  readonly name: string;
  readonly container: string;
}

/** The pod of a replica, unless there is an API server that says otherwise. */
export const shopPod = (service: number, replica: number): ShopPod => ({
  uid: `7c9e6679-7425-40de-944b-${String(service * 100 + replica).padStart(12, '0')}`,
  name: `${SERVICES[service]}-6d4cf56db6-x${replica}`,
  container: 'app',
});

/** Address of a pod. */
export const podAddress = (service: number, replica: number): string =>
  `10.42.${service}.${10 + replica}`;

/** What the analysis is told of all pods. */
export const objectDeltas = (nowMs: number): ObjectDelta[] =>
  SERVICES.flatMap((name, service) =>
    NODES.map((nodeName, replica): ObjectDelta => {
      const { uid, name: podName, container } = shopPod(service, replica);
      const facts: ContainerFacts = {
        ref: {
          pod: { namespace: NAMESPACE, name: podName, uid },
          workload: {
            apiVersion: 'apps/v1',
            kind: 'Deployment',
            namespace: NAMESPACE,
            name,
            uid: `workload-${name}`,
          },
          container,
        },
        templateHash: '6d4cf56db6',
        memoryLimitBytes: 256 * 2 ** 20,
        restartCount: 0,
        startedAtMs: nowMs - 3_600_000,
        podCreatedAtMs: nowMs - 3_600_000,
        podReady: true,
        lastTermination: null,
      };
      const placement = { nodeName, ips: [podAddress(service, replica)] };
      return { kind: 'upsert', podUid: uid, containers: [facts], placement };
    }),
  );
