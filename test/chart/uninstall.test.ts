// SPDX-License-Identifier: Apache-2.0
// An uninstall in the middle of a restart, with a real API server, real controllers and the real program: pods that
// are out of their ReplicaSets are evicted or given back. This file stands for the kubelet of the hook's pod.
import { dirname } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { textOf } from '../docs/markdown.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { bundleOperator } from '../rig/operator/bundle-operator.ts';
import {
  apply,
  namespaceObject,
  podsOf,
  podsReady,
  webDeployment,
} from '../rig/operator/objects.ts';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from './helm.ts';
import { operatorPort, readPod, release } from './restart-requests.ts';

const OPERATOR = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments/homeostat`;
const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;

interface HookPod {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly serviceAccountName: string;
    readonly containers: readonly { readonly args: readonly string[] }[];
  };
}

let cluster: ControlPlane;
beforeAll(async () => {
  cluster = await startControlPlane({ name: 'uninstall', kwok: true });
  await cluster.addKwokNodes(1);
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  const own = { ...namespaceObject(NAMESPACE), metadata: { name: NAMESPACE, labels } };
  await apply(cluster, [own, ...['early', 'late'].map(namespaceObject)]);
  await apply(
    cluster,
    ['early', 'late'].map((name) => webDeployment(name)),
  );
  await podsReady(cluster, ['early', 'late'], 3);
  // No node is for the pods of the chart: kwok would say of the hook's pod that it has succeeded.
  const install = ['install', 'homeostat', CHART, NO_POLICY, '-n', NAMESPACE];
  await mustHelm([...install, '--set', 'nodeSelector.for=nobody'], cluster.kubeconfigPath);
});
afterAll(() => cluster?.stop());

/** Takes a pod out of its ReplicaSet; returns its name when the other is there. */
const releaseOne = async (namespace: string): Promise<string> => {
  const name = (await podsOf(cluster, namespace))[0]?.metadata.name ?? '';
  const port = await operatorPort(cluster);
  expect(await release(cluster, port, { namespace, name, deployment: 'web' })).toMatchObject({
    kind: 'ok',
  });
  await cluster.waitFor(
    'a replacement',
    async () => (await podsOf(cluster, namespace)).length === 4,
  );
  return name;
};

/** Runs the pod of the hook as its only container says, with the rights of its account. */
const runHook = async (): Promise<void> => {
  const query = '?labelSelector=app.kubernetes.io/name=homeostat-finish';
  const pod = await cluster.waitFor('the pod of the hook', async () => {
    const { body } = await cluster.request<{ items: readonly HookPod[] }>('GET', PODS + query);
    return body.items[0];
  });
  const { serviceAccountName: name, containers } = pod.spec;
  const serviceAccount = { namespace: NAMESPACE, name };
  const kubeconfig = await cluster.kubeconfigFor({ serviceAccount });
  const { code, stderr } = await runCommand(process.execPath, [
    await bundleOperator(cluster),
    ...(containers[0]?.args ?? []),
    `--kubeconfig=${kubeconfig}`,
  ]);
  expect(code, stderr).toBe(0);
  expect((await cluster.request('GET', OPERATOR)).status).toBe(404);
  const status = { phase: 'Succeeded' };
  await cluster.request('PATCH', `${PODS}/${pod.metadata.name}/status`, { status });
};

it('leaves a pod that a person finds by the command of the uninstall page', async () => {
  const replaced = await releaseOne('early');
  const page = textOf('docs/howto/upgrade-and-uninstall.md');
  const command = /^kubectl get pods(?:.|\n)*?(?=\n```)/m.exec(page)?.[0] ?? '';
  const { kubectl } = await ensureBinaries(['kubectl']);
  const env = {
    PATH: `${dirname(kubectl)}:${process.env['PATH']}`,
    KUBECONFIG: cluster.kubeconfigPath,
    HOME: cluster.dir,
  };
  const { stdout, stderr } = await runCommand('sh', ['-c', command], { env });
  expect([stdout, stderr]).toEqual([
    expect.stringMatching(`^pod "${replaced}" deleted[^\\n]*\\n$`),
    '',
  ]);
  await podsReady(cluster, ['early'], 3);
});

it('finishes first: evicts a pod whose replacement is Ready, and gives the other back', async () => {
  const replaced = await releaseOne('early');
  await podsReady(cluster, ['early'], 4);
  // The next replacement waits for a node.
  await cluster.request('PATCH', '/api/v1/nodes/kwok-0', { spec: { unschedulable: true } });
  const kept = await releaseOne('late');

  const uninstalled = mustHelm(['uninstall', 'homeostat', '-n', NAMESPACE], cluster.kubeconfigPath);
  await Promise.all([runHook(), uninstalled]);

  await podsReady(cluster, ['early', 'late'], 3);
  const names = async (namespace: string): Promise<readonly string[]> =>
    (await podsOf(cluster, namespace)).map(({ metadata }) => metadata.name);
  expect(await names('early')).not.toContain(replaced);
  expect(await names('late')).toContain(kept);
  const { controller, annotations } = (await readPod(cluster, 'late', kept)).facts;
  expect([controller?.kind, annotations]).toEqual(['ReplicaSet', {}]);
  // Nothing of the hook stays either.
  const left = await cluster.kubectl([
    'get',
    'jobs,roles,rolebindings',
    '-n',
    NAMESPACE,
    '-o',
    'name',
  ]);
  expect(left.stdout).toBe('');
});
