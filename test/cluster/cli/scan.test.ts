// SPDX-License-Identifier: Apache-2.0
// `scan` on a real API server, scheduler and controllers, as a user who has the role `view` in one namespace.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect } from '../../../src/cli/cluster.ts';
import type { ScanReport } from '../../../src/offline/scan/report.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { apply, namespaceObject } from '../../rig/operator/objects.ts';
import { CannedTransport, say } from '../../unit/cli/canned-cluster.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const namespace = 'scan-shop';
let cluster: ControlPlane;
let kubeconfig: string;

const kubectl = async (line: string): Promise<string> => {
  const { code, stdout, stderr } = await cluster.kubectl([...line.split(' '), '-n', namespace]);
  expect(code, stderr).toBe(0);
  return stdout;
};
const run = (...args: string[]) =>
  say(new CannedTransport([]), ['scan', '--kubeconfig', kubeconfig, ...args], { connect });
const scan = async (...args: string[]): Promise<ScanReport> =>
  JSON.parse((await run('-o', 'json', ...args)).out);

const deployment = (name: string, replicas: number, pod: object = {}) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name, namespace },
  spec: {
    replicas,
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name } },
      spec: {
        nodeSelector: { pool: 'scan' },
        tolerations: [{ key: 'scan', operator: 'Exists' }],
        containers: [{ name: 'app', image: 'web:1', ports: [{ containerPort: 8080 }] }],
        ...pod,
      },
    },
  },
});

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await cluster.addKwokNodes(2, { namePrefix: 'scan', labels: { pool: 'scan' } });
  await kubectl('taint nodes -l pool=scan scan:NoSchedule');
  await apply(cluster, [namespaceObject(namespace)]);
  await apply(cluster, [deployment('web', 6), deployment('cart', 1)]);
  await kubectl('expose deployment/web');
  await kubectl('create serviceaccount viewer');
  await kubectl(
    `create rolebinding viewer --clusterrole=view --serviceaccount=${namespace}:viewer`,
  );
  kubeconfig = await cluster.kubeconfigFor({ serviceAccount: { namespace, name: 'viewer' } });
  await cluster.kubectl([
    'config',
    'set-context',
    '--current',
    `--namespace=${namespace}`,
    `--kubeconfig=${kubeconfig}`,
  ]);
  await kubectl('wait deployments --all --for=condition=Available --timeout=300s');
  await cluster.waitFor('the role is in force', async () => (await run()).code === 0);
}, 20 * 60_000);

afterAll(() => kubectl(`delete namespace/${namespace} node/scan-0 node/scan-1 --wait=false`));

it('reports no problem during a rollout and a drain', async () => {
  let isDone = false;
  const changes = (async () => {
    await kubectl('set image deployment/web app=web:2');
    await kubectl('drain scan-0 --ignore-daemonsets --force');
    await kubectl('rollout status deployment/web');
  })().finally(() => {
    isDone = true;
  });
  while (!isDone) expect((await scan()).problems).toEqual([]);
  await changes;
});

it('names faults, and its commands fix them', async () => {
  await kubectl('set selector service/web app=wbe');
  await kubectl('set serviceaccount deployment/cart gone');
  const { problems, unseen } = await cluster.waitFor('both are found', async () => {
    const report = await scan('--after', '0s');
    return report.problems.length === 2 && report;
  });
  expect(problems).toMatchObject([
    { reason: 'ServiceSelector', impact: { level: 'Outage' } },
    { reason: 'ServiceAccountMissing', impact: { level: 'AtRisk' }, change: { suspect: true } },
  ]);
  expect(unseen.map(({ what }) => what)).toEqual(
    expect.arrayContaining(['other namespaces', 'nodes']),
  );
  for (const command of problems.flatMap(({ fix }) => fix.commands))
    await kubectl(command.replace(/^kubectl | --kubeconfig=.*/g, ''));
  await cluster.waitFor('both are fixed', async () => (await run('--after', '0s')).code === 0);
});

it('fails where the user may not read, and has sent no write', async () => {
  expect([await run('-A'), await run('-n', 'default')]).toMatchObject([
    { code: 3, out: '' },
    { code: 3, out: '' },
  ]);
  const own = (await cluster.audit.read()).filter(({ user }) =>
    user.username.endsWith(`${namespace}:viewer`),
  );
  expect(own.filter(({ verb }) => verb !== 'get' && verb !== 'list')).toEqual([]);
});
