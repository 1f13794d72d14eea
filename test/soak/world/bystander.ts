// SPDX-License-Identifier: Apache-2.0
import { type ModelApiServer, PODS } from '../../../src/offline/simulate/api-server.ts';
import {
  DEPLOYMENTS,
  HASH,
  ownedBy,
  REPLICA_SETS,
  REVISION,
  timestamp,
} from '../cluster/objects.ts';
import { START_MS } from '../episode.ts';

/** Creates a namespace with a Deployment of one pod to which nothing ever happens, and returns the pod's name. */
export const addBystander = (server: ModelApiServer, namespace: string, name: string): string => {
  const since = timestamp(START_MS - 86_400_000);
  const [hash, labels] = ['7d4b9c6f58', { 'app.kubernetes.io/name': name }];
  const metadata = {
    namespace,
    labels,
    creationTimestamp: since,
    annotations: { [REVISION]: '1' },
  };
  const hashed = { ...metadata, labels: { ...labels, [HASH]: hash } };
  const podSpec = { containers: [{ name, image: `registry.example.com/${name}:1.0.0` }] };
  const workload = {
    apiVersion: 'apps/v1',
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: podSpec },
    },
    status: {
      observedGeneration: 1,
      replicas: 1,
      updatedReplicas: 1,
      readyReplicas: 1,
      availableReplicas: 1,
    },
  };
  server.put({ group: '', resource: 'namespaces' }, { metadata: { name: namespace } });
  const deployment = server.put(DEPLOYMENTS, {
    ...workload,
    kind: 'Deployment',
    metadata: { ...metadata, name },
  });
  const set = server.put(REPLICA_SETS, {
    ...workload,
    kind: 'ReplicaSet',
    metadata: { ...hashed, name: `${name}-${hash}`, ownerReferences: ownedBy(deployment) },
  });
  return server.put(PODS, {
    apiVersion: 'v1',
    kind: 'Pod',
    spec: { ...podSpec, nodeName: 'system-node' },
    metadata: { ...hashed, name: `${name}-${hash}-x7k2p`, ownerReferences: ownedBy(set) },
    status: {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: since }],
      containerStatuses: [
        { name, ready: true, restartCount: 0, state: { running: { startedAt: since } } },
      ],
    },
  }).metadata.name;
};
