// SPDX-License-Identifier: Apache-2.0
// Pods and users of a tenant that ask the operator's query routes on a real node.
import { expect } from 'vitest';
import { textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { apply, namespaceObject, webDeployment } from '../rig/operator/objects.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { NAMESPACE } from './helm.ts';

/** The tenant's namespace. */
export const TENANT = 'shop';

/** A valid query for a time series. */
const SERIES_ROUTE = `/series?namespace=${TENANT}&kind=Deployment&name=web&fromMs=0&stepMs=1000&points=2`;

/** Every route that describes all namespaces. */
export const QUERY_ROUTES = [
  '/history?namespace=default&names=web',
  '/decisions',
  SERIES_ROUTE,
  ...['services', 'graph', 'coverage', 'metrics'].map((name) => `/telemetry/${name}`),
];

const TARGETS = [...QUERY_ROUTES.map((route) => `8080${route}`), '8080/metrics', '8081/decisions'];

/** Runs a pod that asks each address; resolves with the status or the error code, by port and route. */
export const askFromPod = async (
  cluster: RealNodeCluster,
  { image, addresses }: { readonly image: string; readonly addresses: readonly string[] },
): Promise<unknown> => {
  const script = `
    const ask = (url) => fetch(url).then(({ status }) => status, ({ cause }) => cause.code);
    const askAll = async (address) => Object.fromEntries(await Promise.all(
      ${JSON.stringify(TARGETS)}.map(async (each) => [each, await ask('http://' + address + ':' + each)])));
    Promise.all(${JSON.stringify(addresses)}.map(askAll)).then((all) => console.log(JSON.stringify(all)));`;
  await apply(cluster, [namespaceObject(TENANT)]);
  const containers = [{ name: 'ask', image, command: ['/usr/local/bin/node', '-e', script] }];
  const pod = { metadata: { name: 'ask' }, spec: { restartPolicy: 'Never', containers } };
  const pods = `/api/v1/namespaces/${TENANT}/pods`;
  // Refused until the namespace has its default ServiceAccount.
  await cluster.waitFor(
    'the pod is created',
    async () => (await cluster.request('POST', pods, pod)).status === 201,
  );
  return cluster.waitFor('the pod has printed its results', async () => {
    const { body } = await cluster.request('GET', `${pods}/ask`);
    if (textAt(body, 'status', 'phase') === 'Pending') return false;
    const { stdout } = await cluster.kubectl(['logs', 'ask', '-n', TENANT]);
    return stdout !== '' && (JSON.parse(stdout) as object);
  });
};

/**
 * Creates the Deployment `web` and three administrators of its namespace: `tenant` has nothing else, `viewer` may
 * view the whole cluster, and `alice` has the chart's query Role.
 */
export const createQueryUsers = async (cluster: RealNodeCluster): Promise<void> => {
  const web = webDeployment(TENANT);
  // `why` also lists these kinds, which the role `admin` includes only where they are installed.
  const rules = [
    { apiGroups: ['keda.sh', 'autoscaling.k8s.io'], resources: ['*'], verbs: ['list'] },
  ];
  const metadata = { name: 'autoscalers', namespace: TENANT };
  await apply(cluster, [
    { ...web, spec: { ...web.spec, replicas: 0 } },
    { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'Role', metadata, rules },
  ]);
  const bindings = [
    `rolebinding autoscalers -n ${TENANT} --role=autoscalers --group=system:authenticated`,
    `rolebinding admins -n ${TENANT} --clusterrole=admin --user=tenant --user=viewer --user=alice`,
    'clusterrolebinding viewer --clusterrole=view --user=viewer',
    `rolebinding query -n ${NAMESPACE} --role=homeostat-query --user=alice`,
  ];
  for (const binding of bindings) {
    expect(await cluster.kubectl(['create', ...binding.split(' ')])).toMatchObject({ code: 0 });
  }
  const canI = ['auth', 'can-i', 'list', 'pods', '-n', NAMESPACE, '--as=alice'];
  await cluster.waitFor('the bindings are in force', async () => {
    return (await cluster.kubectl(canI)).code === 0;
  });
};
