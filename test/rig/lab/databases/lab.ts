// SPDX-License-Identifier: Apache-2.0
// One real node for groups of PostgreSQL, Redis and Valkey, and the operator as its chart installs it.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { packImageArchive } from '../../../../tools/image/build-image.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from '../../../chart/helm.ts';
import { requestJson } from '../../control-plane/json-client.ts';
import { readConnection } from '../../control-plane/kubeconfig.ts';
import { createPki } from '../../control-plane/pki.ts';
import { packImage } from '../../images/pack-image.ts';
import { CONTAINERD_SOCKET } from '../../real-node/containerd.ts';
import { startRealNode } from '../../real-node/start-real-node.ts';
import { ensureBinaries } from '../../toolchain/ensure-binaries.ts';
import { runOrThrow } from '../../toolchain/run-command.ts';

/** Has no programs: pods mount them from this machine. */
export const IMAGE = 'databases:lab';
export const USER_ID = 999;
/** The Secret with the credentials of all groups. */
export const ACCESS = `/api/v1/namespaces/${NAMESPACE}/secrets/quorum-access`;

/** All that another process needs to use a running lab. */
export interface LabAddress {
  readonly kubeconfigPath: string;
  readonly auditPath: string;
  /** Removed with the lab. */
  readonly dir: string;
  readonly namespacePid: number;
  readonly apiServiceIp: string;
  readonly clusterCidr: string;
}

const connect = async (address: LabAddress) => {
  const connection = await readConnection(address.kubeconfigPath);
  const request = <Body>(method: string, path: string, body?: unknown) =>
    requestJson<Body>(connection, method, path, body);
  /** Throws unless the API server agrees. */
  const must = async <Body>(method: string, path: string, sent?: unknown): Promise<Body> => {
    const { status, body } = await request<Body>(method, path, sent);
    if (status >= 300) throw new Error(`${method} ${path}: ${JSON.stringify(body)}`);
    return body;
  };
  return {
    address,
    request,
    must,
    pki: await createPki(await mkdtemp(join(address.dir, 'pki-'))),
    programs: await ensureBinaries(['patroni', 'redis-server', 'valkey-server', 'ctr', 'kubectl']),
  };
};

export type DatabaseLab = Awaited<ReturnType<typeof connect>> & { stop(): Promise<void> };

/** Uses the lab that keep.ts has described in a file. `stop` leaves it running. */
export const attachDatabaseLab = async (file: string): Promise<DatabaseLab> => ({
  ...(await connect(JSON.parse(await readFile(file, 'utf8')))),
  stop: () => Promise.resolve(),
});

const emptyImage = () =>
  packImage({
    name: IMAGE,
    tree: [
      ...['bin', 'lib', 'lib64'].map((path) => ({ path, linkTo: `usr/${path}` })),
      { path: 'etc/passwd', content: `postgres:x:${USER_ID}:${USER_ID}::/tmp:/bin/sh\n` },
      { path: 'etc/nsswitch.conf', content: 'passwd: files\nhosts: files dns\n' },
      { path: 'tmp', directory: true, mode: 0o1777 },
    ],
    entrypoint: ['/bin/bash'],
    user: `${USER_ID}:${USER_ID}`,
  });

/** Installs the chart, or upgrades it and replaces the operator's pod. */
export const installOperator = async (
  { address }: DatabaseLab,
  more: readonly string[] = [],
): Promise<void> => {
  const values = `replicas=1,quorum.watchStores=false,quorum.existingSecret=quorum-access,podAnnotations.installed=at-${Date.now()}`;
  await mustHelm(
    [
      'upgrade',
      '--install',
      'homeostat',
      CHART,
      NO_POLICY,
      '-n',
      NAMESPACE,
      '--set',
      [values, ...more].join(),
      '--wait',
    ],
    address.kubeconfigPath,
  );
};

export const uninstallOperator = ({ address }: DatabaseLab): Promise<string> =>
  mustHelm(['uninstall', 'homeostat', '-n', NAMESPACE, '--wait'], address.kubeconfigPath);

export const importImage = async (
  { address, programs }: DatabaseLab,
  archive: string,
): Promise<void> => {
  const socket = `/proc/${address.namespacePid}/root${CONTAINERD_SOCKET}`;
  await runOrThrow(programs.ctr, ['-a', socket, '-n', 'k8s.io', 'images', 'import', archive]);
};

/** Builds the operator's image from the sources as they are now, and runs it. */
export const deployOperator = async (
  lab: DatabaseLab,
  values?: readonly string[],
): Promise<void> => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-lab-image-'));
  try {
    const { path } = await packImageArchive(join(folder, 'image'));
    await importImage(lab, path);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
  await installOperator(lab, values);
};

/** Starts the node, as yet without the operator. */
export const startDatabaseLab = async (): Promise<DatabaseLab> => {
  const cluster = await startRealNode({
    images: [await emptyImage()],
    metricsServer: false,
    statsSeconds: 14,
    // Dozens of servers with timers of a few seconds cannot share the CPU time of one program on a busy machine.
    weight: 20,
  });
  try {
    const lab = await connect({
      kubeconfigPath: cluster.kubeconfigPath,
      auditPath: cluster.audit.path,
      dir: cluster.dir,
      namespacePid: cluster.namespacePid,
      apiServiceIp: cluster.serviceCidr.replace(/0\/\d+$/, '1'),
      clusterCidr: cluster.podCidr.replace(/\d+$/, '16'),
    });
    await lab.must('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE } });
    await lab.must('POST', join(ACCESS, '..'), { metadata: { name: 'quorum-access' } });
    return { ...lab, stop: cluster.stop };
  } catch (error) {
    await cluster.stop();
    throw error;
  }
};
