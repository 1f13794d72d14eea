// SPDX-License-Identifier: Apache-2.0
// A real node with the operator, the chart and the plugin of a checkout.
import { readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import { packOciArchive } from '../../../tools/image/oci-archive.ts';
import { mustHelm, NAMESPACE } from '../../chart/helm.ts';
import { readConnection } from '../../rig/control-plane/kubeconfig.ts';
import { weighNodeGroup } from '../../rig/real-node/cgroups.ts';
import type { RealNodeCluster } from '../../rig/real-node/real-node-cluster.ts';
import { startRealNode } from '../../rig/real-node/start-real-node.ts';
import { ensureBinaries } from '../../rig/toolchain/ensure-binaries.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { mirror } from './mirror.ts';
import type { SeenAction, SeenIncident } from './observation.ts';
import { type Message, startReceivers } from './receivers.ts';
import { listSenders } from './senders.ts';

const NAME = 'heal';
export const NODE_NAME = `node-${NAME}`;

export interface StageOptions {
  /** Undefined: no operator. */
  readonly checkout: string | undefined;
  readonly images: () => Promise<string[]>;
  /** Of the recommended policy. */
  readonly version: number | 'newest';
  readonly hasTraces: boolean;
  /** The operator accepts traces only with the token of senders.ts. */
  readonly authenticates?: boolean;
  /** With these, `setup` writes the values. */
  readonly setupFlags?: readonly string[];
  /** Further chart values, as for `helm --set`. */
  readonly values: readonly string[];
  /** Gets each notification. Without it, none is sent. */
  readonly onMessage?: (message: Message) => void;
  readonly log: (line: string) => void;
}

interface Counts {
  readonly spec: { readonly replicas?: number };
  readonly status: Readonly<Record<string, number | undefined>>;
}

interface Ingress {
  readonly spec: { rules: { http: { paths: { backend: { service: { name: string } } }[] } }[] };
}

const watchAll = async (cluster: RealNodeCluster, signal: AbortSignal) => {
  const connection = await readConnection(cluster.kubeconfigPath);
  const of = <T>(path: string) => mirror<T>(connection, path, signal);
  return {
    deployments: of<Counts>('/apis/apps/v1/deployments'),
    statefulSets: of<Counts>('/apis/apps/v1/statefulsets'),
    daemonSets: of<Counts>('/apis/apps/v1/daemonsets'),
    jobs: of<Counts>('/apis/batch/v1/jobs'),
    services: of<{ spec: { clusterIP: string } }>('/api/v1/services'),
    ingresses: of<Ingress>('/apis/networking.k8s.io/v1/ingresses'),
    policies: of('/apis/networking.k8s.io/v1/networkpolicies'),
    incidents: of<SeenIncident>('/apis/homeostat.dev/v1alpha1/incidents'),
    actions: of<SeenAction>('/apis/homeostat.dev/v1alpha1/healingactions'),
  };
};

const newestVersion = async (chart: string): Promise<number> =>
  Math.max(
    ...(await readdir(join(chart, 'files'))).map((name) =>
      Number(/^recommended-policy-v(\d+)/.exec(name)?.[1] ?? 1),
    ),
  );

/** An approver has Helm, with which the plugin undoes a release. */
const runPlugin = async (cluster: RealNodeCluster, args: readonly string[]) => {
  const { helm } = await ensureBinaries(['helm']);
  return runCommand(process.execPath, [join(cluster.dir, 'kubectl-homeostat'), ...args], {
    env: { KUBECONFIG: cluster.kubeconfigPath, PATH: dirname(helm), HOME: cluster.dir },
  });
};

/** Turns on whatever the chart of that checkout has, so that releases without `setup` can be compared. */
const allFeatures = async (chart: string, { version }: StageOptions): Promise<string[]> => {
  const { rbac, revert, actOnAllRequestSources, quoteCrashLogs, readPodLogs } = parse(
    await readFile(join(chart, 'values.yaml'), 'utf8'),
  );
  return [
    'recommendedPolicy.enabled=true',
    `recommendedPolicy.version=${version === 'newest' ? await newestVersion(chart) : version}`,
    ...Object.keys(rbac)
      .filter((role) => rbac[role] === false)
      .map((role) => `rbac.${role}=true`),
    ...(revert ? ['revert.enabled=true'] : []),
    ...(actOnAllRequestSources === false ? ['actOnAllRequestSources=true'] : []),
    ...(quoteCrashLogs === false ? ['quoteCrashLogs=true'] : []),
    ...(readPodLogs === false ? ['readPodLogs=true'] : []),
  ];
};

/** @returns the path of the values file */
const runSetup = async (cluster: RealNodeCluster, flags: readonly string[]): Promise<string> => {
  const file = join(cluster.dir, 'homeostat-values.yaml');
  const args = ['setup', '--no-input', `--file=${file}`, ...flags];
  const { code, stderr } = await runPlugin(cluster, args);
  if (code !== 0) throw new Error(`setup failed: ${stderr}`);
  return file;
};

/** @returns the text of the values file, if there is one, and the values that were set */
const install = async (cluster: RealNodeCluster, checkout: string, options: StageOptions) => {
  const { operatorImage, operatorTree } = await import(
    join(checkout, 'tools/image/operator-image.ts')
  );
  const { bundlePlugin } = await import(join(checkout, 'tools/package/plugin.ts'));
  await bundlePlugin(join(cluster.dir, 'kubectl-homeostat'));
  const archive = join(cluster.dir, 'operator.oci.tar');
  const { image } = await packOciArchive(operatorImage(await operatorTree()), archive);
  await cluster.importImage(archive);
  const [repository, tag] = image.split(/:(?=[^:/]*$)/);
  const chart = join(checkout, 'charts/homeostat');
  const file = options.setupFlags && (await runSetup(cluster, options.setupFlags));
  const values = [
    `image.repository=${repository},image.tag=${tag},image.pullPolicy=Never`,
    'replicas=1,resources.requests.cpu=50m,lease.duration=120s,lease.renewDeadline=100s',
    'recommendedPolicy.mode=Auto',
    ...(file ? [] : await allFeatures(chart, options)),
    ...options.values,
  ];
  await mustHelm(
    [
      'install',
      'homeostat',
      chart,
      '-n',
      NAMESPACE,
      '--create-namespace',
      '--wait',
      ...(file ? [`--values=${file}`] : []),
      `--set=${values}`,
    ],
    cluster.kubeconfigPath,
  );
  return file ? [await readFile(file, 'utf8'), ...values] : values;
};

export const startStage = async (options: StageOptions) => {
  const { checkout, hasTraces, images, log, onMessage } = options;
  log('starting the node');
  const cluster = await startRealNode({
    name: NAME,
    statsSeconds: 20,
    images: await images(),
    // Kubernetes' own back-off and grace period, which the rig otherwise changes.
    kubelet: { maxPods: 250, syncFrequency: '30s', crashLoopBackOff: {} },
    controlPlane: { extraArgs: { 'kube-controller-manager': ['--node-monitor-grace-period=50s'] } },
  });
  const ending = new AbortController();
  const stop = (): Promise<void> => {
    ending.abort();
    return cluster.stop();
  };
  const ofOperator = async (field: string): Promise<string> =>
    (
      await cluster.kubectl([
        'get',
        'pods',
        '-n',
        NAMESPACE,
        `-o=jsonpath={.items[*].status.${field}}`,
      ])
    ).stdout;
  try {
    // Serving requests comes before the control plane, and before the runtime's work on other pods.
    await weighNodeGroup(cluster.netnsName, 20);
    await weighNodeGroup(`${cluster.netnsName}/kubepods`, 50);
    if (checkout) log('installing the chart');
    const notices =
      checkout && onMessage ? [await startReceivers(cluster, onMessage, ending.signal)] : [];
    const senders = checkout && options.authenticates ? [await listSenders(cluster)] : [];
    const values = [...notices, ...senders, ...options.values];
    return {
      cluster,
      log,
      stop,
      values: checkout ? await install(cluster, checkout, { ...options, values }) : [],
      // The pod's address, so that traces still arrive while DNS or the only node is down.
      endpoint: checkout && hasTraces ? `http://${await ofOperator('podIP')}:4318` : '',
      seen: await watchAll(cluster, ending.signal),
      operatorRestarts: async () => Number(await ofOperator('containerStatuses[0].restartCount')),
      plugin: (...args: string[]) => runPlugin(cluster, args),
    };
  } catch (error) {
    await stop();
    throw error;
  }
};

export type Stage = Awaited<ReturnType<typeof startStage>>;
