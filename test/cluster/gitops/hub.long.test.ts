// SPDX-License-Identifier: Apache-2.0
// The real Argo CD deploys from one control plane to another, where Homeostat runs, as in the manual.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { readConnection } from '../../rig/control-plane/kubeconfig.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { ARGO_NAMESPACE, startArgoCd } from '../../rig/gitops/argo-cd.ts';
import { applyObjects, kubectlOrThrow } from '../../rig/gitops/controller.ts';
import { startGitea } from '../../rig/gitops/gitea.ts';
import { bundleOperator } from '../../rig/operator/bundle-operator.ts';
import { DeployedShop, type Neighbours } from './deployed-shop.ts';
import { KilledOperator } from './killed-operator.ts';

let cluster: ControlPlane;
let hub: ControlPlane;
let neighbours: Neighbours;
let operator: KilledOperator;

/** @returns the kubeconfig of a new ServiceAccount that has a ClusterRole of the same name */
const accountIn = async (where: ControlPlane, name: string, rule: string): Promise<string> => {
  for (const command of [
    `serviceaccount ${name} -n default`,
    `clusterrole ${name} ${rule}`,
    `clusterrolebinding ${name} --clusterrole=${name} --serviceaccount=default:${name}`,
  ])
    await kubectlOrThrow(where, ['create', ...command.split(' ')]);
  return where.kubeconfigFor({ serviceAccount: { namespace: 'default', name } });
};

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'git-spoke', kwok: true });
  hub = await startControlPlane({ name: 'git-hub', components: ['etcd', 'kube-apiserver'] });
  const install = [
    'install',
    'homeostat',
    CHART,
    NO_POLICY,
    '-n',
    NAMESPACE,
    '--create-namespace',
    '--wait',
  ];
  const [main, gitea, argo] = await Promise.all([
    bundleOperator(cluster),
    startGitea(hub),
    startArgoCd(hub),
    cluster.addKwokNodes(2),
    mustHelm([...install, '--set=replicas=0,rbac.rollback=true'], cluster.kubeconfigPath),
  ]);
  neighbours = { cluster, hub, gitea, argo };
  const { server, token, ca } = await readConnection(
    await accountIn(cluster, 'argocd', '--verb=* --resource=*.*'),
  );
  const config = JSON.stringify({ bearerToken: token, tlsClientConfig: { caData: btoa(ca) } });
  const labels = { 'argocd.argoproj.io/secret-type': 'cluster' };
  await applyObjects(hub, {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace: ARGO_NAMESPACE, name: 'east', labels },
    stringData: { name: 'east', server, config },
  });
  const reader = await accountIn(hub, 'reader', '--verb=get --resource=applications.argoproj.io');
  operator = new KilledOperator(cluster, main);
  await operator.start(
    gitea,
    ['shop'],
    [`--argocd-kubeconfig=${reader}`, '--argocd-destinations=east'],
  );
}, 60 * 60_000);

afterAll(async () => {
  await operator?.stop();
  await Promise.all([hub?.stop(), cluster?.stop()]);
});

it('with Argo CD in another cluster, a bad commit is named and gets its pull request', async () => {
  const spec = { destination: { name: 'east', namespace: 'shop' } };
  const shop = new DeployedShop(neighbours, { name: 'shop', kind: 'Application', spec });
  await shop.deploy();
  const badRevision = await shop.release('bad');
  expect(
    await shop.until(
      'it is left to Git',
      ({ reason, source }) => reason === 'OwnedByGit' && source?.pullRequest?.state === 'Open',
    ),
  ).toMatchObject({
    message: expect.stringContaining('argocd app history shop'),
    source: { application: { name: 'shop' }, goodRevision: shop.goodRevision, badRevision },
  });
  await shop.merge();
  await shop.until('it is resolved', ({ state }) => state === 'Resolved');
  expect(shop.templates(await cluster.audit.read())).toEqual(
    ['good', 'bad', 'good'].map((tag) => `${tag} by argocd`),
  );
});
