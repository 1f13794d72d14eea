// SPDX-License-Identifier: Apache-2.0
/** A real API server that holds two crowds, and the programs that watch them. */
import { join } from 'node:path';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { store } from '../../rig/control-plane/stored-objects.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { ensureBinaries } from '../../rig/toolchain/ensure-binaries.ts';
import { printProgress } from '../../rig/toolchain/progress.ts';
import { type Crowd, type CrowdPolicy, type CrowdSize, makeCrowd } from './crowd.ts';
import { type Rival, startRival } from './rival.ts';

/** Where everything happens. */
export interface World {
  readonly cluster: ControlPlane;
  /** Starts an operator that watches one crowd, leads and has everything in memory. */
  startOperator(
    crowd: Crowd,
    flags?: readonly string[],
    program?: string,
  ): Promise<OperatorProcess>;
  /** Starts informers of client-go on the same objects. */
  startRival(crowd: Crowd, contentType: string): Promise<Rival>;
  /** Makes a namespace with its crowd, and lets an operator in. */
  addCrowd(name: string, size: CrowdSize, policy: CrowdPolicy): Promise<Crowd>;
}

const ownNamespace = ({ namespace }: Pick<Crowd, 'namespace'>): string => `${namespace}-operator`;

const informer = async (): Promise<string> =>
  (await ensureBinaries(['informer'], { onProgress: printProgress(process.stderr) })).informer;

/** Starts the API server. The program is the folder of the bundled operator. */
export const startWorld = async (program: string): Promise<World> => {
  const cluster = await startControlPlane({
    name: 'scale',
    // Nobody else may use the processors: the objects are there, and nothing has to become of them.
    components: ['etcd', 'kube-apiserver'],
    extraArgs: { 'kube-apiserver': ['--audit-policy-file='] },
  });
  await installKinds(cluster);
  const kubeconfigOf = (crowd: Crowd): Promise<string> =>
    cluster.kubeconfigFor({
      serviceAccount: { namespace: ownNamespace(crowd), name: OPERATOR },
    });
  return {
    cluster,
    addCrowd: async (name, size, policy) => {
      const namespace = ownNamespace({ namespace: name });
      await apply(cluster, [namespaceObject(name), namespaceObject(namespace)]);
      await apply(cluster, operatorObjects({ namespace, watches: name }));
      const crowd = makeCrowd(name, size, policy);
      await store(cluster.etcdPort, crowd.objects);
      return crowd;
    },
    startOperator: async (crowd, flags = [], folder = program) => {
      const operator = await startOperatorProcess({
        main: join(folder, 'main.mjs'),
        kubeconfig: await kubeconfigOf(crowd),
        namespace: ownNamespace(crowd),
        args: [`--watch-namespaces=${crowd.namespace}`, ...flags],
        logFile: join(cluster.dir, `${crowd.namespace}.log`),
        watchdog: cluster.watchdog,
      });
      await cluster.waitFor('the operator leads and is ready', async () => {
        const { status } = await operator.page('/readyz');
        return (
          status === 200 &&
          operator.log().some(({ message }) => message === 'this replica is now the leader')
        );
      });
      return operator;
    },
    startRival: async (crowd, contentType) =>
      startRival({
        binary: await informer(),
        kubeconfig: await kubeconfigOf(crowd),
        contentType,
        namespace: crowd.namespace,
        watchdog: cluster.watchdog,
      }),
  };
};
