// SPDX-License-Identifier: Apache-2.0
// Changes that kubectl makes on a real API server, as the operator with the chart's roles names them.

import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { incidentStatusSchema } from '../../../src/api/incident.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { mcpClient } from '../../rig/mcp-client.ts';
import { bundleOperator } from '../../rig/operator/bundle-operator.ts';
import {
  apply,
  fastPolicy,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  ourObjects,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';

const PASSWORD = 'hunter2-planted';
const SHOPS = ['selector', 'quota', 'template', 'taint'];

let cluster: ControlPlane;
let operator: OperatorProcess;

const kubectl = async (namespace: string, ...commands: readonly string[]): Promise<string> => {
  let output = '';
  for (const command of commands) {
    const { code, stdout, stderr } = await cluster.kubectl([
      ...command.split(' '),
      '-n',
      namespace,
    ]);
    if (code !== 0) throw new Error(stderr);
    output += stdout;
  }
  return output;
};

const shopObjects = (namespace: string) => {
  const web = webDeployment(namespace);
  Object.assign(web.spec.template.spec.containers[0]!, {
    envFrom: [{ configMapRef: { name: 'web' } }],
  });
  const { metadata } = web;
  return [
    web,
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { URL: PASSWORD, MODE: 'a' } },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: { app: 'web' }, ports: [{ port: 80 }] },
    },
    fastPolicy(namespace, { triggers: [{ name: 'down', unavailable: { after: '10s' } }] }),
  ];
};

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'changes', kwok: true });
  const [main] = await Promise.all([
    bundleOperator(cluster),
    installKinds(cluster),
    cluster.addKwokNodes(1),
  ]);
  await apply(cluster, [
    ...['new', ...SHOPS].map(namespaceObject),
    ...SHOPS.flatMap((watches) => operatorObjects({ namespace: 'new', watches, configMaps: true })),
    ...SHOPS.flatMap(shopObjects),
  ]);
  await podsReady(cluster, SHOPS, 3);
  const serviceAccount = { namespace: 'new', name: OPERATOR };
  operator = await startOperatorProcess({
    main,
    namespace: 'new',
    kubeconfig: await cluster.kubeconfigFor({ serviceAccount }),
    args: [`--watch-namespaces=${SHOPS}`],
    logFile: join(cluster.dir, 'operator.log'),
    watchdog: cluster.watchdog,
  });
  await cluster.waitFor('the last watches were opened', async () => {
    const { body } = await operator.page('/metrics');
    return (
      Number(/verb="WATCH",resource="networkpolicies",code="200"\} (\d+)/.exec(body)?.[1]) >=
      SHOPS.length
    );
  });
  // For three minutes, every kind is unknown.
  await new Promise((resolve) => setTimeout(resolve, 200_000));
}, 900_000);

afterAll(async () => {
  await operator?.stop();
  await cluster?.stop();
});

const statusIn = (namespace: string) =>
  cluster.waitFor(`an Incident in ${namespace} has its changes`, async () => {
    const [incident] = await ourObjects(cluster, 'incidents', namespace);
    const { data } = incidentStatusSchema.safeParse(incident?.status);
    return data?.changes !== undefined && data;
  });

it('marks a selector among harmless changes', async () => {
  await kubectl(
    'selector',
    `patch configmap web -p {"data":{"URL":"${PASSWORD}-2"}}`,
    'annotate service web note=harmless',
    'scale deployment web --replicas=2',
    'set selector service web app=wbe',
  );
  const { changes = [], unknownChanges } = await statusIn('selector');
  expect(changes.filter(({ suspect }) => suspect)).toMatchObject([
    { kind: 'Service', manager: 'kubectl-set', fields: ['spec.selector.app from web to wbe'] },
  ]);
  expect(Object.fromEntries(changes.map((each) => [each.type, each]))).toMatchObject({
    Replicas: { manager: 'kubectl', fields: ['spec.replicas from 3 to 2'] },
    ConfigMap: { manager: 'kubectl-patch', fields: ['data.URL'] },
  });
  expect(unknownChanges).toBeUndefined();
});

it('marks a quota', async () => {
  await kubectl(
    'quota',
    'create ingress web --rule=shop.example/=web:80',
    'create quota tight --hard=pods=0',
    'delete pods --all --wait=false',
  );
  expect((await statusIn('quota')).changes).toMatchObject([
    { kind: 'ResourceQuota', name: 'tight', operation: 'Created', suspect: true },
    { kind: 'Ingress' },
  ]);
});

it('marks the template of a recreated workload', async () => {
  const web = webDeployment('template');
  Object.assign(web.spec.template.spec, {
    serviceAccountName: 'missing',
    nodeSelector: { a: 'b' },
  });
  Object.assign(web.spec.template.spec.containers[0]!, { env: [{ name: 'KEY', value: PASSWORD }] });
  await kubectl('template', 'delete deployment web');
  await apply(cluster, [web]);
  expect((await statusIn('template')).changes?.[0]).toMatchObject({
    operation: 'Recreated',
    suspect: true,
    fields: expect.arrayContaining(['containers[web].env.KEY added']),
  });
});

it('tells an assistant what changed, and takes no field manager for a command', async () => {
  const kubeconfig = await cluster.kubeconfigFor({ user: 'assistant', groups: ['system:masters'] });
  const plugin = join(import.meta.dirname, '../../../src/cli/main.ts');
  const { call } = await mcpClient([plugin, 'mcp', `--kubeconfig=${kubeconfig}`]);
  const [incident] = await ourObjects(cluster, 'incidents', 'template');
  const { changes, advice } = await call('get_incident', {
    namespace: 'template',
    name: incident?.metadata.name,
  });
  expect(changes.rows[0]).toMatchObject({ workload: 'web', isSuspect: true });
  expect(advice.commands).toEqual(['kubectl get serviceaccounts --context=changes -n template']);
  const why = await call('why', { namespace: 'selector', workload: 'web' });
  expect(why.changes).toContainEqual(expect.objectContaining({ who: 'kubectl set', mark: 'bad' }));
});

it('marks a taint', async () => {
  await kubectl(
    'taint',
    'taint nodes --all repair=yes:NoSchedule',
    'delete pods --all --wait=false',
  );
  expect((await statusIn('taint')).changes).toMatchObject([
    { kind: 'Node', manager: 'kubectl-taint', suspect: true },
  ]);
});

it('writes and logs no value of a ConfigMap or variable', async () => {
  const written = await kubectl(
    'new',
    'get incidents,healingpolicies,releaseverdicts,events -A -o json',
  );
  expect(written + JSON.stringify(operator.log())).not.toContain(PASSWORD);
});
