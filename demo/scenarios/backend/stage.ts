// SPDX-License-Identifier: Apache-2.0
// A real node with Gitea and its PostgreSQL. They send no telemetry, and the database's address is in a Secret.
import { programImages } from '../../../test/bench/heal/backends/images.ts';
import { apply, namespaceObject } from '../../../test/rig/operator/objects.ts';
import type { RealNodeCluster } from '../../../test/rig/real-node/real-node-cluster.ts';
import { chooseNode } from '../../node-choice.ts';
import { type StageOptions, setRealStage } from '../../stage.ts';

export const NAMESPACE = 'forge';
export const LOGIN = {
  DB_TYPE: 'postgres',
  DB_HOST: 'postgres',
  DB_PORT: '5432',
  DB_NAME: 'shop',
  DB_USER: 'app',
  PASSWORD: 'correct-horse',
};

/** The node has a /run of its own. */
const VOLUME = '/run/volumes/forge';

const object = (apiVersion: string, kind: string, name: string, rest: object) => ({
  apiVersion,
  kind,
  metadata: { name, namespace: NAMESPACE },
  ...rest,
});

const container = (name: string, path: string) => ({
  name,
  image: `${name}:stable`,
  envFrom: [{ secretRef: { name: 'database' } }],
  volumeMounts: [{ name: 'files', mountPath: path }],
});

const workload = (kind: string, name: string, port: number, pod: object) => [
  object('apps/v1', kind, name, {
    spec: {
      ...(kind === 'StatefulSet' && { serviceName: name }),
      selector: { matchLabels: { app: name } },
      template: {
        metadata: { labels: { app: name } },
        spec: { terminationGracePeriodSeconds: 5, enableServiceLinks: false, ...pod },
      },
    },
  }),
  object('v1', 'Service', name, { spec: { selector: { app: name }, ports: [{ port }] } }),
];

const SIZE = { storage: '256Mi' };
const accessModes = ['ReadWriteOnce'];

const OBJECTS = [
  object('v1', 'Secret', 'database', { stringData: LOGIN }),
  object('v1', 'PersistentVolumeClaim', 'postgres', {
    spec: { accessModes, volumeName: NAMESPACE, resources: { requests: SIZE } },
  }),
  ...workload('StatefulSet', 'postgres', 5432, {
    volumes: [{ name: 'files', persistentVolumeClaim: { claimName: 'postgres' } }],
    containers: [
      {
        ...container('postgres', '/data'),
        args: ['--max_connections=20', '--shared_buffers=16MB'],
        readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 2 },
      },
    ],
  }),
  ...workload('Deployment', 'gitea', 8080, {
    volumes: [{ name: 'files', emptyDir: {} }],
    initContainers: [{ ...container('gitea', '/work'), name: 'setup', args: ['setup'] }],
    containers: [
      {
        ...container('gitea', '/work'),
        readinessProbe: {
          httpGet: { path: '/api/healthz', port: 8080 },
          periodSeconds: 2,
          timeoutSeconds: 2,
        },
      },
    ],
  }),
];

export const installForge = async (cluster: RealNodeCluster): Promise<void> => {
  await cluster.exec(['mkdir', '-p', '-m', '777', VOLUME]);
  await cluster.request('POST', '/api/v1/persistentvolumes', {
    metadata: { name: NAMESPACE },
    spec: { accessModes, capacity: SIZE, hostPath: { path: VOLUME } },
  });
  await apply(cluster, [namespaceObject(NAMESPACE), ...OBJECTS]);
};

export const setBackendStage = async (options: StageOptions) => {
  await chooseNode('real', options.onProgress);
  options.onProgress("this scenario also needs Debian 12's PostgreSQL, and Gitea from conda-forge");
  return setRealStage({
    ...options,
    images: await programImages('postgres', 'gitea'),
    beforeInstall: async (cluster) => {
      await installForge(cluster);
      return ['readPodLogs=true'];
    },
  });
};
