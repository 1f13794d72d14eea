// SPDX-License-Identifier: Apache-2.0
// The shared console's queries against real operators with the chart's flags and RBAC: two shards, one with a standby.
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { SHARD_LABEL } from '../../../src/base/domain/cluster/shards.ts';
import { NamespaceRoutes } from '../../../src/cli/ui/namespace-routes.ts';
import { listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm, NAMESPACE } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import {
  apply,
  namespaceObject,
  podsOf,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import type { OperatorProcess } from '../../rig/operator/operator-process.ts';
import { resourceOf } from '../../rig/otlp-senders/scripted-requests.ts';
import { ShardedInstallation } from './sharded-installation.ts';

const NAMES = ['shop', 'mail', 'secret'];

let cluster: ControlPlane;
let shards: ShardedInstallation;
let replicas: Record<'a' | 'standby' | 'b', OperatorProcess>;
let token: string;

const kubectl = async (line: string): Promise<string> => {
  const { code, stdout, stderr } = await cluster.kubectl(line.split(' '));
  expect(code, stderr).toBe(0);
  return stdout;
};
const upgrade = (values: string) =>
  mustHelm(
    ['upgrade', 'homeostat', CHART, '-n', NAMESPACE, '--reuse-values', `--set=${values}`],
    cluster.kubeconfigPath,
  );
const ann = async () => ({ authorization: `Bearer ${token}`, 'impersonate-user': 'ann' });

const routesOf = (...operators: readonly OperatorProcess[]): NamespaceRoutes => {
  const urls = operators.map((operator) => {
    const [, port] = /namespace queries (\d+)/.exec(JSON.stringify(operator.log())) ?? [];
    return `https://127.0.0.1:${port}`;
  });
  const routes = new NamespaceRoutes({ urls, caFile: cluster.caFile });
  onTestFinished(() => routes.close());
  return routes;
};

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'console-routes', kwok: true });
  await cluster.addKwokNodes(1);
  shards = new ShardedInstallation(cluster, ['a', 'b']);
  await shards.install({ enabled: false });
  const settings = [
    'enabled=true',
    'url=https://homeostat.example.com',
    'oidc.issuer=https://id.example.com',
    'oidc.clientID=homeostat',
    'impersonation.enabled=true',
    'impersonation.users={ann}',
  ];
  await upgrade(settings.map((each) => `console.${each}`).join());
  await apply(cluster, NAMES.map(namespaceObject));
  await apply(
    cluster,
    NAMES.map((name) => webDeployment(name)),
  );
  await kubectl(`label namespace mail ${SHARD_LABEL}=b`);
  for (const name of ['shop', 'mail'])
    await kubectl(
      `create rolebinding ann -n ${name} --clusterrole=${NAMESPACE}-homeostat-viewer --user=ann`,
    );
  token = (await kubectl(`create token homeostat-console -n ${NAMESPACE}`)).trim();
  const tls = await cluster.pki.issue({
    name: 'routes',
    commonName: 'routes',
    addresses: ['127.0.0.1'],
  });
  const start = (shard: string) =>
    shards.start(shard, [
      '--namespace-query-address=127.0.0.1:0',
      `--namespace-query-tls-cert=${tls.certFile}`,
      `--namespace-query-tls-key=${tls.keyFile}`,
    ]);
  const [a, b] = [await start('a'), await start('b')];
  await podsReady(cluster, NAMES, 3);
  await cluster.waitFor('the namespaces are owned', async () => {
    const claims = await shards.claims();
    return NAMES.every((name) => claims[name]?.endsWith('Owned'));
  });
  replicas = { a, b, standby: await start('a') };
}, 20 * 60_000);

afterAll(async () => {
  await shards?.stop();
  await cluster?.stop();
});

it('keeps the generated Secrets across an upgrade', async () => {
  const secrets = () =>
    kubectl(
      `get secrets homeostat-console-cookie homeostat-console-query-tls -n ${NAMESPACE} -o=jsonpath={.items[*].data}`,
    );
  const before = await secrets();
  await upgrade('console.replicas=1');
  expect(await secrets()).toBe(before);
});

it.each(['a', 'standby'] as const)(
  'merges the shards for a tenant, with replica %s',
  async (name) => {
    const routes = routesOf(replicas[name], replicas.b);
    const link = routes.linkFor(ann, null);
    const seen = await cluster.waitFor('both shards have pods', async () => {
      const rows = listAt((await link.query('/telemetry/coverage', undefined)).page, 'workloads');
      return rows.length >= 2 && rows.map((row) => textAt(row, 'workload', 'namespace'));
    });
    expect(seen).toEqual(['shop', 'mail']);
    expect(await routes.namespacesOf(ann)).toMatchObject({ names: ['mail', 'shop'], problem: '' });
    expect(await link.presence()).toMatchObject({ badge: { health: 'ok' }, problems: [] });
    const series = (namespace: string) =>
      link.query(
        `/series?namespace=${namespace}&kind=Deployment&name=web&fromMs=0&stepMs=1000&points=1`,
        undefined,
      );
    expect(await series('mail')).toEqual({ page: expect.objectContaining({ lines: [] }) });
    expect(await series('secret')).not.toHaveProperty('page');
  },
);

it('hides the callee in another namespace', async () => {
  const nowMs = Date.now();
  const sent = async (namespace: string, span: object) => ({
    resource: resourceOf((await podsOf(cluster, namespace))[0]!.metadata),
    scopeSpans: [
      {
        spans: [
          {
            traceId: 'a'.repeat(32),
            name: 'GET /',
            startTimeUnixNano: `${nowMs - 20}000000`,
            endTimeUnixNano: `${nowMs}000000`,
            ...span,
          },
        ],
      },
    ],
  });
  const resourceSpans = [
    await sent('shop', { kind: 3, spanId: '1'.repeat(16) }),
    await sent('secret', { kind: 2, spanId: '2'.repeat(16), parentSpanId: '1'.repeat(16) }),
  ];
  const response = await fetch(`http://127.0.0.1:${replicas.a.ports.http}/v1/traces`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ resourceSpans }),
  });
  expect(response.status).toBe(200);
  const link = routesOf(replicas.a, replicas.b).linkFor(ann, null);
  const graph = await cluster.waitFor('the edge', async () => {
    const { page } = await link.query('/telemetry/graph', undefined);
    return listAt(page, 'edges').length > 0 && listAt(page, 'workloads').length > 0 && page;
  });
  expect(graph).toMatchObject({
    nodes: [{ namespace: 'shop' }, { kind: 'overflow' }],
    workloads: [{ workload: { namespace: 'shop' } }],
  });
  expect(JSON.stringify(graph)).not.toContain('secret');
});
