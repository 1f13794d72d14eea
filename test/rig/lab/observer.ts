// SPDX-License-Identifier: Apache-2.0
// A lab with etcd, and one more worker for those who watch it: the operator as its chart installs it, and a Collector
// as examples/collector/etcd-pods.yaml configures it.
import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { QuorumGroupStatus } from '../../../src/api/quorum-group.ts';
import { packImageArchive } from '../../../tools/image/build-image.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from '../../chart/helm.ts';
import { COLLECTOR_IMAGE, collectorImage } from '../collector/collector-image.ts';
import { waitFor } from '../control-plane/wait-for.ts';
import { startWatchdog } from '../control-plane/watchdog.ts';
import { apply, namespaceObject } from '../operator/objects.ts';
import { runCommand } from '../toolchain/run-command.ts';
import { createEtcd, DB, etcdImage, type GroupOptions, signallerOf } from './etcd-pods.ts';
import { type Lab, startLab } from './lab.ts';

const CLI = join(import.meta.dirname, '../../../src/cli/main.ts');
const EXAMPLE = join(import.meta.dirname, '../../../examples/collector/etcd-pods.yaml');

/** Member N is on worker N; then comes the observer's, and the spare one if there is any. */
export interface ObservedLab extends Lab {
  /** Addresses of the members. */
  readonly hosts: readonly string[];
  /** Address of the Service for clients. */
  readonly service: string;
}

/** A Collector for the pods `app=etcd` of a namespace. Its node needs `collectorImage`. */
const collectorObjects = async (namespace: string, nodeName?: string) => {
  const config = await readFile(EXAMPLE, 'utf8');
  const name = 'collector';
  const metadata = { name, namespace };
  const apiGroup = 'rbac.authorization.k8s.io';
  const container = {
    name,
    image: COLLECTOR_IMAGE,
    imagePullPolicy: 'Never',
    args: ['--config=/config/config.yaml'],
    env: [
      { name: 'ETCD_NAMESPACE', value: namespace },
      { name: 'ETCD_SELECTOR', value: 'app=etcd' },
    ],
    resources: { requests: { cpu: '100m' } },
    volumeMounts: [{ name, mountPath: '/config' }],
  };
  return [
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

const installObserver = async ({ cluster, workers }: Lab, worker: number): Promise<void> => {
  const { nodeName } = workers[worker]!;
  await apply(cluster, [namespaceObject(DB), ...(await collectorObjects(DB, nodeName))]);
  const values = `replicas=1,quorum.watchStores=false,nodeSelector.kubernetes\\.io/hostname=${nodeName}`;
  await mustHelm(
    [
      'install',
      'homeostat',
      CHART,
      NO_POLICY,
      '-n',
      NAMESPACE,
      '--create-namespace',
      '--set',
      values,
    ],
    cluster.kubeconfigPath,
  );
};

type LabOptions = GroupOptions & { readonly hasSpare?: boolean };

const startWorkers = async ({ size, hasSpare }: LabOptions): Promise<Lab> => {
  const scratch = startWatchdog(await mkdtemp(join(tmpdir(), 'homeostat-lab-image-')));
  try {
    const [etcd, collector, operator] = await Promise.all([
      etcdImage(),
      collectorImage(),
      packImageArchive(join(scratch.folder, 'image')),
    ]);
    const members = Array.from({ length: size }, () => ({ images: [etcd] }));
    return await startLab([
      ...members,
      { images: [collector, operator.path], kubeProxy: true },
      ...(hasSpare ? [{ images: [etcd] }] : []),
    ]);
  } finally {
    await scratch.finish();
  }
};

/** Starts it all, as yet without a policy. */
export const startObservedLab = async (options: LabOptions): Promise<ObservedLab> => {
  const lab = await startWorkers(options);
  try {
    const [addresses] = await Promise.all([
      createEtcd(lab, options),
      installObserver(lab, options.size),
    ]);
    return { ...lab, ...addresses };
  } catch (error) {
    await lab.stop();
    throw error;
  }
};

/** Ends the operator's process as a crash does; the kubelet starts the next. */
export const killOperator = async ({ workers, hosts }: ObservedLab): Promise<void> => {
  const signal = await signallerOf(workers[hosts.length]!, NAMESPACE);
  await signal('SIGKILL');
};

/** Where the operator's kinds are, beside the group. */
export const API = `/apis/homeostat.dev/v1alpha1/namespaces/${DB}`;

/** Steps of a policy, with times as short as one fault after the other needs. */
export const MOVE = { name: 'move', moveLeader: { cooldown: '10s' } };
const STEER = { name: 'steer', steer: { healthyDelay: '5s' } };

/** Puts the group into the operator's care, with what differs from the usual policy; `null` takes it out. */
export const setPolicy = async ({ cluster }: Lab, change: object | null): Promise<void> => {
  const path = `${API}/healingpolicies/etcd`;
  const spec = {
    mode: 'Auto',
    targets: [
      { name: 'db', kind: 'StatefulSet', resourceName: 'etcd', quorum: { system: 'etcd' } },
    ],
    triggers: [
      { name: 'cut', networkPartition: {} },
      { name: 'loss', quorumLoss: {} },
    ],
    actions: [MOVE, STEER],
    ...change,
  };
  const policy = {
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingPolicy',
    metadata: { name: 'etcd' },
    spec,
  };
  await waitFor('the policy is as wanted', async () => {
    if (change === null) return (await cluster.request('DELETE', path)).status === 404;
    const found = await cluster.request<object>('GET', path);
    const { status, body } =
      found.status === 200
        ? await cluster.request('PUT', path, { ...found.body, spec })
        : await cluster.request('POST', `${API}/healingpolicies`, policy);
    if (status < 300) return true;
    throw new Error(JSON.stringify(body));
  });
};

/** What the operator says of the group. */
export type Said = Partial<QuorumGroupStatus>;

/** Reads the operator's record; empty while there is none. */
export const saidOf = async ({ cluster }: Lab): Promise<Said> => {
  const { status, body } = await cluster.request<{ status?: Said }>(
    'GET',
    `${API}/quorumgroups/etcd`,
  );
  return status === 200 ? (body.status ?? {}) : {};
};

/** Waits until the record is as described. */
export const untilSaid = (lab: Lab, what: string, holds: (said: Said) => unknown): Promise<Said> =>
  waitFor(what, async () => {
    const said = await saidOf(lab);
    if (holds(said)) return said;
    throw new Error(JSON.stringify(said));
  });

/** Says yes to the question that the record asks. */
export const approve = async (lab: Lab): Promise<void> => {
  const { approval } = await untilSaid(
    lab,
    'a person is asked',
    ({ phase }) => phase === 'AwaitingApproval',
  );
  const args = [
    CLI,
    'approve',
    'quorumgroup/etcd',
    `--request=${approval?.request}`,
    '-n',
    DB,
    '--kubeconfig',
    lab.cluster.kubeconfigPath,
  ];
  const { stdout, stderr } = await runCommand(process.execPath, args);
  if (!stdout.includes('approved')) throw new Error(stderr);
};

/** Names the pods that the Service for clients does not select. */
export const withdrawnPods = async ({ cluster }: Lab): Promise<readonly string[]> => {
  const selector = encodeURIComponent('app=etcd,homeostat.dev/serving!=true');
  const { body } = await cluster.request<{ items: { metadata: { name: string } }[] }>(
    'GET',
    `/api/v1/namespaces/${DB}/pods?labelSelector=${selector}`,
  );
  return body.items.map(({ metadata }) => metadata.name);
};

/** What the operator writes to say what it sees, to stay leader, or to ask for its rights. */
const REPORTS =
  /^(quorumgroups|releaseverdicts|trackrecords|incidents|healingpolicies|healingapprovals|invariantspecs|events|leases|\w+reviews)$/;

/** Lists, from the audit log, all else that the operator has tried to write outside its own namespace, but for rehearsals. */
export const clusterWrites = async ({ cluster }: Lab): Promise<readonly string[]> => {
  const own = (await cluster.audit.read()).filter(
    ({ user }) => user.username === `system:serviceaccount:${NAMESPACE}:homeostat`,
  );
  if (own.length === 0) throw new Error('the audit log knows nothing of the operator');
  return own
    .filter(({ objectRef }) => !REPORTS.test(objectRef?.resource ?? ''))
    .filter(
      ({ objectRef, requestURI, requestObject }) =>
        objectRef?.namespace !== NAMESPACE &&
        !JSON.stringify([requestURI, requestObject]).includes('dryRun'),
    )
    .map(({ verb, objectRef }) => `${verb} ${objectRef?.resource}/${objectRef?.name}`);
};
