// SPDX-License-Identifier: Apache-2.0
// A lab with etcd, and one more worker for those who watch it: the operator as its chart installs it, and a Collector
// as examples/collector/etcd-pods.yaml configures it.
import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packImageArchive } from '../../../tools/image/build-image.ts';
import { CHART, mustHelm, NAMESPACE } from '../../chart/helm.ts';
import { COLLECTOR_IMAGE, collectorImage } from '../collector/collector-image.ts';
import { waitFor } from '../control-plane/wait-for.ts';
import { startWatchdog } from '../control-plane/watchdog.ts';
import { apply, namespaceObject } from '../operator/objects.ts';
import { createEtcd, DB, etcdImage, type GroupOptions } from './etcd-pods.ts';
import { type Lab, startLab } from './lab.ts';

const EXAMPLE = join(import.meta.dirname, '../../../examples/collector/etcd-pods.yaml');

/** Member N is on worker N; the last worker is the observer's. */
export interface ObservedLab extends Lab {
  /** Addresses of the members. */
  readonly hosts: readonly string[];
}

const collectorObjects = (nodeName: string, config: string) => {
  const name = 'collector';
  const metadata = { name, namespace: DB };
  const apiGroup = 'rbac.authorization.k8s.io';
  const container = {
    name,
    image: COLLECTOR_IMAGE,
    imagePullPolicy: 'Never',
    args: ['--config=/config/config.yaml'],
    env: [
      { name: 'ETCD_NAMESPACE', value: DB },
      { name: 'ETCD_SELECTOR', value: 'app=etcd' },
    ],
    resources: { requests: { cpu: '100m' } },
    volumeMounts: [{ name, mountPath: '/config' }],
  };
  return [
    namespaceObject(DB),
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { 'config.yaml': config } },
    {
      apiVersion: `${apiGroup}/v1`,
      kind: 'Role',
      metadata,
      rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['list', 'watch'] }],
    },
    {
      apiVersion: `${apiGroup}/v1`,
      kind: 'RoleBinding',
      metadata,
      roleRef: { apiGroup, kind: 'Role', name },
      subjects: [{ kind: 'ServiceAccount', ...metadata }],
    },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: {
        nodeName,
        serviceAccountName: name,
        containers: [container],
        volumes: [{ name, configMap: { name } }],
      },
    },
  ];
};

const installObserver = async ({ cluster, workers }: Lab): Promise<void> => {
  const { nodeName } = workers.at(-1)!;
  await apply(cluster, collectorObjects(nodeName, await readFile(EXAMPLE, 'utf8')));
  const values = `replicas=1,nodeSelector.kubernetes\\.io/hostname=${nodeName}`;
  await mustHelm(
    ['install', 'homeostat', CHART, '-n', NAMESPACE, '--create-namespace', '--set', values],
    cluster.kubeconfigPath,
  );
};

const startWorkers = async (size: number): Promise<Lab> => {
  const scratch = startWatchdog(await mkdtemp(join(tmpdir(), 'homeostat-lab-image-')));
  try {
    const [etcd, collector, operator] = await Promise.all([
      etcdImage(),
      collectorImage(),
      packImageArchive(join(scratch.folder, 'image')),
    ]);
    const members = Array.from({ length: size }, () => ({ images: [etcd] }));
    return await startLab([...members, { images: [collector, operator.path], kubeProxy: true }]);
  } finally {
    await scratch.finish();
  }
};

/** Starts it all, as yet without a policy. */
export const startObservedLab = async (options: GroupOptions): Promise<ObservedLab> => {
  const lab = await startWorkers(options.size);
  try {
    const [hosts] = await Promise.all([createEtcd(lab, options), installObserver(lab)]);
    return { ...lab, hosts };
  } catch (error) {
    await lab.stop();
    throw error;
  }
};

const API = `/apis/homeostat.dev/v1alpha1/namespaces/${DB}`;

/** Puts the group into the operator's care, or takes it out. */
export const setPolicy = async ({ cluster }: Lab, isOn: boolean): Promise<void> => {
  const policy = {
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingPolicy',
    metadata: { name: 'etcd' },
    spec: {
      mode: 'Auto',
      targets: [
        { name: 'db', kind: 'StatefulSet', resourceName: 'etcd', quorum: { system: 'etcd' } },
      ],
      actions: [{ name: 'move', moveLeader: { cooldown: '10s' } }],
    },
  };
  await waitFor('the policy is as wanted', async () => {
    const { status, body } = isOn
      ? await cluster.request('POST', `${API}/healingpolicies`, policy)
      : await cluster.request('DELETE', `${API}/healingpolicies/etcd`);
    if (status < 300 || status === (isOn ? 409 : 404)) return true;
    throw new Error(JSON.stringify(body));
  });
};

/** What the operator says of the group. */
export interface Said {
  readonly verdict?: string;
  readonly about?: readonly string[];
  readonly moves?: readonly {
    readonly from: string;
    readonly to: string;
    readonly outcome: string;
  }[];
}

/** Reads the operator's record; empty while there is none. */
export const saidOf = async ({ cluster }: Lab): Promise<Said> => {
  const { status, body } = await cluster.request<{ status?: Said }>(
    'GET',
    `${API}/quorumgroups/etcd`,
  );
  return status === 200 ? (body.status ?? {}) : {};
};

/** What the operator writes to say what it sees, to stay leader, or to ask for its rights. */
const REPORTS = /^(quorumgroups|incidents|healingpolicies|events|leases|\w+reviews)$/;

/** Lists, from the audit log, all else that the operator has tried to write to the cluster. */
export const clusterWrites = async ({ cluster }: Lab): Promise<readonly string[]> => {
  const own = (await cluster.audit.read()).filter(
    ({ user }) => user.username === `system:serviceaccount:${NAMESPACE}:homeostat`,
  );
  if (own.length === 0) throw new Error('the audit log knows nothing of the operator');
  return own
    .filter(({ objectRef }) => !REPORTS.test(objectRef?.resource ?? ''))
    .map(({ verb, requestURI }) => `${verb} ${requestURI}`);
};
