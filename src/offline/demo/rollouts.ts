// SPDX-License-Identifier: Apache-2.0
/** As much of the Deployment controller and the kubelet as the demo needs: new pods are Ready at once, and replace all old ones. */
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { type ModelApiServer, type ModelObject, PODS } from '../simulate/api-server.ts';
import { DEPLOYMENTS, SHOP } from './shop.ts';

const REPLICA_SETS = { group: 'apps', resource: 'replicasets' } as const;
const REVISION = 'deployment.kubernetes.io/revision';

const ownedBy = ({ kind = '', metadata: { name, uid } }: ModelObject) => [
  { apiVersion: 'apps/v1', kind, name, uid, controller: true },
];

const allReady = (replicas: number) => ({
  replicas,
  readyReplicas: replicas,
  availableReplicas: replicas,
});

const startPod = (server: ModelApiServer, set: ModelObject, index: number, time: string): void => {
  const { metadata, spec } = set.spec.template;
  const name = `${set.metadata.name}-${hashName('pod', [set.metadata.name, time, String(index)]).slice(-5)}`;
  server.put(PODS, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...metadata, namespace: SHOP, name, ownerReferences: ownedBy(set) },
    spec: { ...spec, nodeName: `node-${index}` },
    status: {
      phase: 'Running',
      startTime: time,
      conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: time }],
      containerStatuses: [
        {
          name: 'app',
          ready: true,
          started: true,
          restartCount: 0,
          state: { running: { startedAt: time } },
        },
      ],
    },
  });
};

const rollOut = (server: ModelApiServer, deployment: ModelObject): void => {
  const {
    metadata,
    spec: { template, replicas },
  } = deployment;
  const time = new Date(server.nowMs()).toISOString();
  const isOwn = (each: ModelObject) => each.metadata.labels?.['app'] === metadata.name;
  const oldPods = server.peek(PODS).filter(isOwn);
  const hash = hashName('template', [JSON.stringify(template)]).slice(-10);
  const labels = { ...template.metadata.labels, 'pod-template-hash': hash };
  const place = { namespace: SHOP, name: `${metadata.name}-${hash}` };
  const revision = { [REVISION]: String(Number(metadata.annotations?.[REVISION] ?? 0) + 1) };
  const reused = server.find(REPLICA_SETS, place)?.metadata;
  const history = reused && { [`${REVISION}-history`]: reused.annotations?.[REVISION] ?? '' };
  const set = server.put(REPLICA_SETS, {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: {
      ...reused,
      ...place,
      labels,
      annotations: { ...revision, ...history },
      ownerReferences: ownedBy(deployment),
    },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { ...template, metadata: { ...template.metadata, labels } },
    },
    status: allReady(replicas),
  });
  for (let index = 0; index < replicas; index += 1) startPod(server, set, index, time);
  for (const old of server.peek(REPLICA_SETS).filter((each) => isOwn(each) && each !== set))
    server.put(REPLICA_SETS, { ...old, spec: { ...old.spec, replicas: 0 }, status: allReady(0) });
  for (const pod of oldPods) server.remove(PODS, pod.metadata);
  const since = {
    status: 'True',
    lastUpdateTime: time,
    lastTransitionTime: metadata.creationTimestamp,
  };
  server.put(DEPLOYMENTS, {
    ...deployment,
    metadata: { ...metadata, annotations: { ...metadata.annotations, ...revision } },
    status: {
      ...allReady(replicas),
      updatedReplicas: replicas,
      observedGeneration: metadata.generation,
      conditions: [
        { type: 'Available', reason: 'MinimumReplicasAvailable', ...since },
        { type: 'Progressing', reason: 'NewReplicaSetAvailable', ...since },
      ],
    },
  });
};

export const syncDeployments = (server: ModelApiServer): void => {
  for (const each of server.peek(DEPLOYMENTS))
    if (each.status?.observedGeneration !== each.metadata.generation) rollOut(server, each);
};
