// SPDX-License-Identifier: Apache-2.0
// Trials on a real API server and its controllers, with the chart's roles and its limits on patches of pods.
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { at } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import {
  apply,
  fastPolicy,
  isReady,
  namespaceObject,
  ourObjects,
  podsOf,
  podsReady,
  type SeenPod,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { LiveShops } from '../revert/live-shops.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const OWN = 'op-trial';
const [CURED, RECOVERS, BUDGET] = ['trial-cured', 'trial-recovers', 'trial-budget'];
const SHOPS = [CURED, RECOVERS, BUDGET];

let cluster: ControlPlane;
let operator: OperatorProcess;

/** The nodes are simulated, so the test speaks for their kubelets. */
const setReady = async (pods: readonly SeenPod[], status: 'True' | 'False') => {
  // Times are in whole seconds, and this one must follow the start of the container.
  const lastTransitionTime = new Date(Date.now() + 1_000).toISOString();
  const conditions = ['Ready', 'ContainersReady'].map((type) => ({
    type,
    status,
    reason: 'ContainersNotReady',
    lastTransitionTime,
  }));
  for (const { metadata } of pods) {
    const patch = ['--subresource=status', '-p', JSON.stringify({ status: { conditions } })];
    const { code, stderr } = await cluster.kubectl([
      'patch',
      'pod',
      metadata.name,
      '-n',
      metadata.namespace,
      ...patch,
    ]);
    expect(code, stderr).toBe(0);
  }
  return pods;
};

/** Makes all pods unready, approves the trial, and returns them. */
const failAndApprove = async (namespace: string) => {
  const pods = await setReady(await podsOf(cluster, namespace), 'False');
  await new LiveShops(cluster).agree(namespace);
  return pods;
};

const statusWith = (namespace: string, ...field: string[]) =>
  cluster.waitFor(
    `the trial in ${namespace} has ${field.join('.')}`,
    async () =>
      (await ourObjects(cluster, 'healingactions', namespace)).find(({ status }) =>
        at(status, ...field),
      )?.status ?? false,
    240_000,
  );

const attachedPods = (namespace: string) =>
  cluster.waitFor('three pods are left, all in their ReplicaSet', async () => {
    const pods = await podsOf(cluster, namespace);
    return (
      pods.length === 3 &&
      pods.every(({ metadata }) => metadata.labels['pod-template-hash']) &&
      pods
    );
  });

const budget = (namespace: string, unhealthyPodEvictionPolicy: string) => ({
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name: 'web', namespace },
  spec: {
    maxUnavailable: 1,
    selector: { matchLabels: { app: 'web' } },
    unhealthyPodEvictionPolicy,
  },
});

/** Without it, and without metrics, the pods might be busy workers. */
const service = (namespace: string) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'web', namespace },
  spec: { selector: { app: 'web' }, ports: [{ port: 80 }] },
});

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await apply(cluster, [OWN, ...SHOPS].map(namespaceObject));
  const rendered = await mustHelm([
    'template',
    'homeostat',
    CHART,
    `--namespace=${OWN}`,
    '--kube-version=1.33.0',
    `--set=watchNamespaces={${SHOPS}}`,
    ...['serviceaccount', 'lease', 'rbac', 'pod-limits', 'approvals'].map(
      (name) => `--show-only=templates/${name}.yaml`,
    ),
  ]);
  const policy = {
    triggers: [{ name: 'down', unavailable: { after: '10s' } }],
    actions: [{ name: 'try', restartWorkload: {} }],
  };
  await apply(cluster, [
    ...parseAllDocuments(rendered).flatMap((each) => each.toJS() ?? []),
    ...SHOPS.flatMap((namespace) => [webDeployment(namespace), fastPolicy(namespace, policy)]),
    ...SHOPS.map(service),
    budget(CURED, 'AlwaysAllow'),
    budget(BUDGET, 'IfHealthyBudget'),
  ]);
  await podsReady(cluster, SHOPS, 3);
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: OWN, name: 'homeostat' },
    }),
    namespace: OWN,
    args: [`--watch-namespaces=${SHOPS}`],
    logFile: join(cluster.dir, 'operator-trial.log'),
    watchdog: cluster.watchdog,
  });
}, 20 * 60_000);

afterAll(() => operator?.stop());

it.concurrent('replaces all pods if the new one stays Ready', async () => {
  await failAndApprove(CURED);
  expect(await statusWith(CURED, 'finishedAt')).toMatchObject({
    phase: 'Succeeded',
    trial: { completed: 3 },
  });
  expect((await attachedPods(CURED)).every(isReady)).toBe(true);
});

it.concurrent('gives the pod back if the others recover too', async () => {
  const old = await failAndApprove(RECOVERS);
  await statusWith(RECOVERS, 'trial', 'pod');
  await setReady(old, 'True');
  expect(await statusWith(RECOVERS, 'finishedAt')).toMatchObject({
    phase: 'Undone',
    trial: { verdict: 'OthersRecovered' },
  });
  await attachedPods(RECOVERS);
});

it.concurrent('leaves nothing detached if the budget refuses the eviction', async () => {
  await failAndApprove(BUDGET);
  expect(await statusWith(BUDGET, 'finishedAt')).toMatchObject({ reason: 'PDBBlocked' });
  await attachedPods(BUDGET);
});
