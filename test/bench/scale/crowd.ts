// SPDX-License-Identifier: Apache-2.0
/** The objects of a crowded namespace, as the API server stores them. */
import { createHash } from 'node:crypto';
import type { Stored } from '../../rig/control-plane/stored-objects.ts';

/** How much there is in a namespace. */
export interface CrowdSize {
  readonly pods: number;
  readonly policies: number;
  readonly services: number;
}

/** Gives the spec of the policy for a Deployment. */
export type CrowdPolicy = (deployment: string) => object;

/** A pod of the crowd. */
export interface CrowdPod {
  readonly name: string;
  readonly uid: string;
  /** Number of its workload, and of the policy that watches it. */
  readonly workload: number;
}

/** Everything in one namespace. */
export interface Crowd {
  readonly namespace: string;
  readonly pods: readonly CrowdPod[];
  readonly objects: readonly Stored[];
  /** A pod as it is after so many writes by somebody whom nothing here concerns. */
  readonly podAfter: (index: number, writes: number) => Stored;
}

/** Container of every pod. */
export const CONTAINER = 'app';
/** Older than any window: telemetry of its whole length counts. */
const AGE_MS = 6 * 86_400_000;
const NODE_PODS = 110;

/** The same name has the same uid in every run. */
const uidOf = (text: string): string => {
  const hex = createHash('sha256').update(text).digest('hex');
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20)]
    .concat(hex.slice(20, 32))
    .join('-');
};

/** Names a workload, and its policy. */
export const appOf = (index: number): string => `app-${index}`;

const template = (app: string) => ({
  metadata: { labels: { app } },
  spec: {
    containers: [
      {
        name: CONTAINER,
        image: `registry.example/shop/${app}:1.4.2`,
        resources: { requests: { memory: '128Mi' }, limits: { memory: '256Mi' } },
        env: Array.from({ length: 56 }, (_, index) => ({
          name: `SETTING_${index}`,
          value: `https://${app}.shop.svc.cluster.local/settings/${index}`,
        })),
        readinessProbe: { httpGet: { path: '/ready', port: 8080 } },
      },
    ],
  },
});

/** What every pod of a real cluster carries along: who wrote which of its fields. */
const managers = (time: string) =>
  ['kube-controller-manager', 'kubelet'].map((manager) => ({
    manager,
    operation: 'Update',
    apiVersion: 'v1',
    time,
    fieldsType: 'FieldsV1',
    fieldsV1: Object.fromEntries(
      Array.from({ length: 30 }, (_, index) => [`f:${manager}-field-${index}`, { 'f:name': {} }]),
    ),
  }));

const conditions = (time: string) =>
  ['PodScheduled', 'Initialized', 'ContainersReady', 'Ready'].map((type) => ({
    type,
    status: 'True',
    lastTransitionTime: time,
  }));

/**
 * Makes a namespace full of pods. There are as many Deployments as policies; each policy watches the pods of
 * one.
 */
export const makeCrowd = (
  namespace: string,
  { pods: count, policies, services }: CrowdSize,
  policy: CrowdPolicy,
): Crowd => {
  const time = new Date(Date.now() - AGE_MS).toISOString().replace(/\.\d+Z$/, 'Z');
  const metaOf = (kind: string, name: string, labels: object = {}) => ({
    name,
    namespace,
    uid: uidOf(`${namespace}/${kind}/${name}`),
    labels,
    creationTimestamp: time,
    generation: 1,
  });
  const ownerOf = (kind: string, name: string) => ({
    apiVersion: 'apps/v1',
    kind,
    name,
    uid: metaOf(kind, name).uid,
    controller: true,
    blockOwnerDeletion: true,
  });
  const HASH = '5d9c8b7f6';

  const pods = Array.from({ length: count }, (_, index): CrowdPod => {
    const workload = index % policies;
    const name = `${appOf(workload)}-${HASH}-${index}`;
    return { name, uid: metaOf('Pod', name).uid, workload };
  });

  const podAfter = (index: number, writes: number): Stored => {
    const { name, workload } = pods[index] as CrowdPod;
    const app = appOf(workload);
    const labels = { app, 'pod-template-hash': HASH };
    const { spec } = template(app);
    const ip = `10.${(index >> 16) & 255}.${(index >> 8) & 255}.${index & 255}`;
    return {
      key: `pods/${namespace}/${name}`,
      object: {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: {
          ...metaOf('Pod', name, labels),
          annotations: { 'shop.example/seen': String(writes) },
          ownerReferences: [ownerOf('ReplicaSet', `${app}-${HASH}`)],
          managedFields: managers(time),
        },
        spec: { ...spec, nodeName: `node-${Math.floor(index / NODE_PODS)}` },
        status: {
          phase: 'Running',
          podIP: ip,
          podIPs: [{ ip }],
          startTime: time,
          conditions: conditions(time),
          containerStatuses: [
            {
              name: CONTAINER,
              ready: true,
              started: true,
              restartCount: 0,
              image: spec.containers[0]?.image,
              imageID: 'sha256:0',
              state: { running: { startedAt: time } },
            },
          ],
        },
      },
    };
  };

  const workload = (index: number): readonly Stored[] => {
    const app = appOf(index);
    const replicas = pods.filter((pod) => pod.workload === index).length;
    const set = `${app}-${HASH}`;
    const labels = { app, 'pod-template-hash': HASH };
    const status = {
      replicas,
      readyReplicas: replicas,
      updatedReplicas: replicas,
      availableReplicas: replicas,
    };
    const made = template(app);
    return [
      {
        key: `deployments/${namespace}/${app}`,
        object: {
          apiVersion: 'apps/v1',
          kind: 'Deployment',
          metadata: metaOf('Deployment', app),
          spec: { replicas, selector: { matchLabels: { app } }, template: made },
          status: { ...status, observedGeneration: 1 },
        },
      },
      {
        key: `replicasets/${namespace}/${set}`,
        object: {
          apiVersion: 'apps/v1',
          kind: 'ReplicaSet',
          metadata: {
            ...metaOf('ReplicaSet', set, labels),
            ownerReferences: [ownerOf('Deployment', app)],
          },
          spec: {
            replicas,
            selector: { matchLabels: labels },
            template: { ...made, metadata: { labels } },
          },
          status: { ...status, observedGeneration: 1 },
        },
      },
      {
        key: `homeostat.dev/healingpolicies/${namespace}/${app}`,
        object: {
          apiVersion: 'homeostat.dev/v1alpha1',
          kind: 'HealingPolicy',
          metadata: metaOf('HealingPolicy', app),
          spec: policy(app),
        },
      },
    ];
  };

  const service = (index: number): Stored => {
    const name = `service-${index}`;
    const ports = [{ protocol: 'TCP', port: 80, targetPort: 8080 }];
    return {
      key: `services/specs/${namespace}/${name}`,
      object: {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: metaOf('Service', name),
        spec: {
          clusterIP: 'None',
          clusterIPs: ['None'],
          type: 'ClusterIP',
          ports,
          selector: { app: appOf(index % policies) },
        },
      },
    };
  };

  return {
    namespace,
    pods,
    podAfter,
    objects: [
      ...Array.from({ length: policies }, (_, index) => workload(index)).flat(),
      ...Array.from({ length: services }, (_, index) => service(index)),
      ...pods.map((_, index) => podAfter(index, 0)),
    ],
  };
};
