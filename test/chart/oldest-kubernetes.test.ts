// SPDX-License-Identifier: Apache-2.0
// A smoke test on the oldest Kubernetes that the chart accepts: install, the examples, one heal, and the
// status of what needs a newer server. Nodes are simulated, so the operator runs beside the cluster with
// the chart's ServiceAccount.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { applicableExamples } from '../cluster/api/applicable-examples.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import type { ShopPod } from '../rig/leaky-shop/leak.ts';
import { shopPolicy } from '../rig/leaky-shop/manifests.ts';
import { openShop, type Shop } from '../rig/leaky-shop/shop.ts';
import { apply, namespaceObject, OPERATOR, ourObjects } from '../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../rig/operator/operator-process.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from './helm.ts';

const RESIZE = { name: 'resize', resize: {} };
/** A namespace with a leak for each: a policy that can also restart, and one that can only resize. */
const STEPS = { healed: [RESIZE, { name: 'restart', restart: {} }], stuck: [RESIZE] };

let cluster: ControlPlane;
let shop: Shop;
let operator: OperatorProcess;
let leaking: ShopPod | undefined;

const startLeak = async (namespace: string, actions: readonly object[]): Promise<ShopPod> => {
  const policy = shopPolicy(namespace, 'web');
  await apply(cluster, [
    namespaceObject(namespace),
    { ...policy, spec: { ...policy.spec, actions } },
  ]);
  const pod = await shop.stock(namespace, 'web');
  const feed = shop.feed(namespace);
  feed.show('web');
  feed.tell({ port: operator.ports.http, sinceMs: Date.now() });
  return pod;
};

beforeAll(async () => {
  cluster = await startControlPlane({
    name: 'oldest',
    kubernetes: 'oldest',
    etcd: 'packaged',
    kwok: true,
  });
  await cluster.addKwokNodes(1);
  const install = [
    'install',
    OPERATOR,
    CHART,
    NO_POLICY,
    '-n',
    NAMESPACE,
    '--create-namespace',
    '--wait',
  ];
  [shop] = await Promise.all([openShop(cluster), mustHelm(install, cluster.kubeconfigPath)]);
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: NAMESPACE, name: OPERATOR },
    }),
    namespace: NAMESPACE,
    args: ['--resource-metrics-interval=1s'],
    logFile: join(cluster.dir, 'operator.log'),
    watchdog: cluster.watchdog,
  });
  await cluster.waitFor(
    'the operator is ready',
    async () => (await operator.page('/readyz')).status === 200,
  );
  [leaking] = await Promise.all(
    Object.entries(STEPS).map(([name, steps]) => startLeak(name, steps)),
  );
});

afterAll(async () => {
  await shop?.close();
  await operator?.stop();
  await cluster?.stop();
});

it('runs on the version that the chart names as its oldest', async () => {
  const { body } = await cluster.request<{ major: string; minor: string }>('GET', '/version');
  const chart = await readFile(join(CHART, 'Chart.yaml'), 'utf8');
  expect(chart).toContain(`kubeVersion: ">=${body.major}.${body.minor}.0-0"`);
});

it('accepts every example', async () => {
  const files = applicableExamples.filter(({ where }) => where.startsWith('examples/'));
  const objects = files.flatMap((each) => each.objects);
  const namespaces = new Set(objects.flatMap(({ metadata }) => metadata.namespace ?? []));
  // Helm has created it.
  namespaces.delete(NAMESPACE);
  const first = [...namespaces].map((name) => JSON.stringify(namespaceObject(name)));
  const input = ['# examples', ...first, ...files.map(({ text }) => text)].join('\n---\n');
  const { code, stdout, stderr } = await cluster.kubectl(['apply', '-f', '-'], { input });
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  expect(stdout.trim().split('\n')).toHaveLength(namespaces.size + objects.length);
});

it("says in the policy's status that a resize needs a newer server", async () => {
  const conditions = await cluster.waitFor('the policy has a status', async () => {
    const [policy] = await ourObjects(cluster, 'healingpolicies', 'healed');
    return policy?.status?.conditions;
  });
  expect(
    conditions.filter(({ type }) => ['Ready', 'ActionsSupported'].includes(type)),
  ).toMatchObject([
    { type: 'Ready', status: 'True' },
    { type: 'ActionsSupported', status: 'False', reason: 'KubernetesTooOld' },
  ]);
});

it('heals a leak by the step that the server supports', async () => {
  const { spec } = await cluster.waitFor('an action has succeeded', async () =>
    (await ourObjects(cluster, 'healingactions', 'healed')).find(
      ({ status }) => status?.phase === 'Succeeded',
    ),
  );
  expect(spec).toMatchObject({ step: { name: 'restart' }, target: { uid: leaking?.uid } });
});

it('refuses a resize that is due, and sends none, not even as a dry run', async () => {
  await cluster.waitFor('the resize is refused', async () => {
    const path = '/api/v1/namespaces/stuck/events?fieldSelector=reason%3DNotResizable';
    const { body } = await cluster.request<{ items: readonly unknown[] }>('GET', path);
    return body.items.length > 0;
  });
  const audit = await cluster.audit.read();
  expect(audit.filter(({ requestURI }) => /\/pods\/[^/]+\/resize/.test(requestURI))).toEqual([]);
});

it('logs no warning', () => {
  expect(operator.log().filter(({ level }) => level !== 'info')).toEqual([]);
});
