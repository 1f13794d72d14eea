// SPDX-License-Identifier: Apache-2.0
// A real node with the program's image, on which a test runs operators, workloads and their load.
import { join } from 'node:path';
import { bundleOperator } from '../operator/bundle-operator.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
} from '../operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../operator/operator-process.ts';
import { weighNodeGroup } from '../real-node/cgroups.ts';
import type { RealNodeCluster } from '../real-node/real-node-cluster.ts';
import { arrivalsOf, isServed, type Outcome } from './load.ts';
import { POD } from './pod.ts';

export const [SHOP, HOME] = ['shop', 'homeostat-system'];

export const scalingPolicy = (name: string, autoscale: object) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name, namespace: SHOP },
  spec: {
    mode: 'Auto',
    targets: [{ name: 'web', kind: 'Deployment', resourceName: name }],
    actions: [
      {
        name: 'scale',
        autoscale: { slo: { latency: '2s', concurrency: POD.workers }, ...autoscale },
      },
    ],
  },
});

/** @returns a function that starts an operator */
export const install = async (cluster: RealNodeCluster) => {
  // Pods and generator need half a core. Starved of it, more pods would serve no more.
  await weighNodeGroup(cluster.netnsName, 20);
  const [main] = await Promise.all([bundleOperator(cluster), installKinds(cluster)]);
  const roles = operatorObjects({ namespace: HOME, watches: SHOP });
  await apply(cluster, [...[SHOP, HOME].map(namespaceObject), ...roles]);
  return async (identity: string, args: readonly string[] = []): Promise<OperatorProcess> =>
    startOperatorProcess({
      main,
      namespace: HOME,
      watchdog: cluster.watchdog,
      kubeconfig: await cluster.kubeconfigFor({
        serviceAccount: { namespace: HOME, name: OPERATOR },
      }),
      logFile: join(cluster.dir, `${identity}.log`),
      args: [
        `--identity=${identity}`,
        `--watch-namespaces=${SHOP}`,
        `--otlp-http-address=${cluster.hostIp}:0`,
        ...args,
      ],
    });
};

export const read = async <T>(cluster: RealNodeCluster, api: string, path: string): Promise<T> =>
  (await cluster.request<T>('GET', `${api}/namespaces/${SHOP}/${path}`)).body;

/** @returns the address of a Service, when it answers */
export const addressOf = async (cluster: RealNodeCluster, name: string): Promise<string> => {
  const { spec } = await read<{ spec: { clusterIP: string } }>(
    cluster,
    '/api/v1',
    `services/${name}`,
  );
  await cluster.waitFor(`${name} answers`, () => isServed(spec.clusterIP, POD.serviceMs));
  return spec.clusterIP;
};

/** Sends the same requests to each host. @param rates requests that are expected in each second */
export const generateLoad = async (
  cluster: RealNodeCluster,
  hosts: readonly string[],
  rates: Float64Array,
): Promise<Outcome> => {
  const command = [process.execPath, join(import.meta.dirname, 'generator.ts'), ...hosts];
  const sent = await cluster.exec(command, { input: JSON.stringify(arrivalsOf(rates, 1)) });
  if (sent.code !== 0) throw new Error(`the load generator failed: ${sent.stderr}`);
  return JSON.parse(sent.stdout);
};
