// SPDX-License-Identifier: Apache-2.0
/**
 * The cluster that scenarios run on: with a real node and the operator in pods, or with a process node and the
 * operator beside it. Both get the chart, and both run the same programs.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CHART, mustHelm, NO_POLICY } from '../test/chart/helm.ts';
import type { ControlPlane } from '../test/rig/control-plane/control-plane.ts';
import { startControlPlane } from '../test/rig/control-plane/start-control-plane.ts';
import { bundledProgram } from '../test/rig/images/bundled-program.ts';
import { nodeAppImage } from '../test/rig/images/node-app-image.ts';
import { bundleOperator } from '../test/rig/operator/bundle-operator.ts';
import { apply } from '../test/rig/operator/objects.ts';
import { startOperatorProcess } from '../test/rig/operator/operator-process.ts';
import { startProcessNode } from '../test/rig/process-node/process-node.ts';
import { loopbackServiceRange } from '../test/rig/process-node/service-proxy.ts';
import type { RealNodeCluster } from '../test/rig/real-node/real-node-cluster.ts';
import { startRealNode } from '../test/rig/real-node/start-real-node.ts';
import { ensureBinaries } from '../test/rig/toolchain/ensure-binaries.ts';
import { printProgress } from '../test/rig/toolchain/progress.ts';
import { releasesOf } from '../test/rig/toolchain/releases.ts';
import { packOciArchive } from '../tools/image/oci-archive.ts';
import { operatorImage, operatorTree } from '../tools/image/operator-image.ts';
import { chooseNode } from './node-choice.ts';
import type { NodeChoice } from './options.ts';

/** Namespace of the operator, which enforces restricted Pod Security. */
export const OPERATOR_NAMESPACE = 'homeostat-system';
const RELEASE = 'homeostat';
const PROGRAM_PATH = '/app/program.mjs';

/** A running cluster with Homeostat in it. */
export interface Stage {
  readonly kind: 'real' | 'process';
  readonly cluster: Pick<
    ControlPlane,
    'request' | 'kubectl' | 'audit' | 'waitFor' | 'kubeconfigPath' | 'dir' | 'watchdog'
  >;
  /** Where the pods send OTLP/HTTP. */
  readonly endpoint: string;
  /** What `homeostat why` needs to find an operator that runs in no pod. */
  readonly whyFlags: readonly string[];
  /** The same for `homeostat ui`. */
  readonly uiFlags: readonly string[];
  /** Makes a Node.js program available to pods under the name of an image. */
  addProgram(image: string, main: string): Promise<void>;
  /** Last lines of the operator's logs, for when something went wrong. */
  operatorLogs(): Promise<string>;
  stop(): Promise<void>;
}

/** Configures the cluster. */
export interface StageOptions {
  readonly node: NodeChoice;
  /** True: the packaged etcd, which needs no compiler. */
  readonly isDemo?: boolean;
  /** The chart value `rbac.rollback`; by default only the demo has it. */
  readonly canRollBack?: boolean;
  /** The chart value `revert.enabled`. */
  readonly canRevert?: boolean;
  /** Name of the cluster, unique among the running ones. */
  readonly name?: string;
  /** Archives of images for a real node. */
  readonly images?: readonly string[];
  /** How often the kubelet of a real node measures what containers use, in seconds; 10 by default. */
  readonly statsSeconds?: number;
  /** Fields of the KubeletConfiguration of a real node. */
  readonly kubelet?: Readonly<Record<string, unknown>>;
  /** On a real node: creates what further chart values refer to, and returns them as `name=value`. */
  readonly beforeInstall?: (cluster: RealNodeCluster) => Promise<readonly string[]>;
  readonly onProgress: (line: string) => void;
}

/** The old packaged etcd saves a build, which is of no use beside a Kubernetes that is built anyway. */
const etcdOf = ({ isDemo }: StageOptions) =>
  isDemo && releasesOf().kubernetes !== 'newest' ? ({ etcd: 'packaged' } as const) : {};

/** Installs the chart as a user would. */
const helmInstall = async (
  cluster: Stage['cluster'],
  { isDemo = false, canRollBack = isDemo, canRevert = false }: StageOptions,
  values: readonly string[],
): Promise<void> => {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await apply(cluster, [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: OPERATOR_NAMESPACE, labels } },
  ]);
  const settings = [...values, `rbac.rollback=${canRollBack}`, `revert.enabled=${canRevert}`].map(
    (value) => `--set=${value}`,
  );
  await mustHelm(
    [
      'install',
      RELEASE,
      CHART,
      NO_POLICY,
      '-n',
      OPERATOR_NAMESPACE,
      '--wait',
      '--timeout=5m',
      ...settings,
    ],
    cluster.kubeconfigPath,
  );
};

type RealStage = Omit<Stage, 'cluster'> & { readonly cluster: RealNodeCluster };

/** Describes a cluster with a real node in which the chart is installed. */
export const realStage = (cluster: RealNodeCluster): RealStage => ({
  kind: 'real',
  cluster,
  endpoint: `http://${RELEASE}.${OPERATOR_NAMESPACE}:4318`,
  whyFlags: [],
  uiFlags: [],
  addProgram: async (name, main) => {
    const files = [{ path: PROGRAM_PATH, content: await bundledProgram(main) }];
    await cluster.importImage(await nodeAppImage({ name, files, entrypoint: [PROGRAM_PATH] }));
  },
  operatorLogs: async () => {
    const pods = ['-n', OPERATOR_NAMESPACE, '-l', 'app.kubernetes.io/name=homeostat'];
    return (await cluster.kubectl(['logs', ...pods, '--tail=200', '--prefix'])).stdout;
  },
  stop: () => cluster.stop(),
});

export const setRealStage = async (options: StageOptions): Promise<RealStage> => {
  const { name = `demo-${process.pid}`, images = [], statsSeconds = 10, onProgress } = options;
  // Bundled while the node starts. An error is thrown below, where the node is stopped.
  const tree = operatorTree();
  tree.catch(() => undefined);
  const cluster = await startRealNode({
    name,
    statsSeconds,
    kubelet: options.kubelet ?? {},
    // Otherwise the runtime, the kubelet and all pods together get the CPU time of one program beside them.
    weight: 20,
    onProgress,
    images,
    controlPlane: etcdOf(options),
  });
  try {
    const values = (await options.beforeInstall?.(cluster)) ?? [];
    onProgress("packing the operator's image");
    // In the cluster's own folder, because several clusters may start at once.
    const archive = join(cluster.dir, 'operator.oci.tar');
    const operator = await packOciArchive(operatorImage(await tree), archive);
    await cluster.importImage(archive);
    onProgress('installing the Helm chart');
    const [repository, tag] = operator.image.split(/:(?=[^:/]*$)/);
    await helmInstall(cluster, options, [
      `image.repository=${repository}`,
      `image.tag=${tag}`,
      'image.pullPolicy=Never',
      'logLevel=info',
      ...values,
    ]);
    onProgress('both replicas of the operator are Ready');
    return realStage(cluster);
  } catch (error) {
    await cluster.stop();
    throw error;
  }
};

/** Installs the chart without pods, and runs the operator with a token of the chart's ServiceAccount. */
const startOperator = async (cluster: ControlPlane, options: StageOptions) => {
  const [main] = await Promise.all([
    bundleOperator(cluster),
    helmInstall(cluster, options, ['replicas=0']),
  ]);
  return startOperatorProcess({
    main,
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: OPERATOR_NAMESPACE, name: RELEASE },
    }),
    namespace: OPERATOR_NAMESPACE,
    leaseName: RELEASE,
    args: options.canRevert ? [`--revert-secret=${RELEASE}-revert`] : [],
    logFile: join(cluster.dir, 'operator.log'),
    watchdog: cluster.watchdog,
  });
};

const setProcessStage = async (options: StageOptions): Promise<Stage> => {
  const { name = 'demo', onProgress } = options;
  const cluster = await startControlPlane({
    name,
    onProgress,
    serviceClusterIpRange: loopbackServiceRange(),
    ...etcdOf(options),
  });
  try {
    onProgress('installing the Helm chart');
    const [node, operator] = await Promise.all([
      startProcessNode(cluster, { programs: {}, hasServices: true, onProgress }),
      startOperator(cluster, options),
    ]);
    onProgress("the operator runs as a local process, with the chart's ServiceAccount");
    const url = `http://127.0.0.1:${operator.ports.health}`;
    return {
      kind: 'process',
      cluster,
      whyFlags: [`--operator=${url}`],
      uiFlags: [`--operator-url=${url}`],
      endpoint: `http://127.0.0.1:${operator.ports.http}`,
      addProgram: async (image, main) => {
        const file = join(cluster.dir, `${image.replaceAll(/\W/g, '-')}.mjs`);
        await writeFile(file, await bundledProgram(main));
        node.addProgram(image, { command: process.execPath, args: [file] });
      },
      operatorLogs: async () =>
        operator
          .log()
          .map((line) => JSON.stringify(line))
          .join('\n'),
      stop: () => node.stop().finally(() => cluster.stop()),
    };
  } catch (error) {
    await cluster.stop();
    throw error;
  }
};

/** Starts the cluster; downloads or builds its programs first if they are not cached. */
export const setStage = async (options: StageOptions): Promise<Stage> => {
  const { node, onProgress } = options;
  const kind = await chooseNode(node, onProgress);
  // All in one call, so that a build announces its whole cost once.
  await ensureBinaries(
    ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl', 'helm'],
    {
      ...etcdOf(options),
      onProgress: printProgress({ write: (text) => onProgress(text.trimEnd()) }),
    },
  );
  return kind === 'real' ? setRealStage(options) : setProcessStage(options);
};
