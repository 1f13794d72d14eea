// SPDX-License-Identifier: Apache-2.0
// Bad upgrades by the real Helm, on a real API server. The pods are processes that exit on a bad setting.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseAllDocuments, stringify } from 'yaml';
import { at, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { CHART, mustHelm } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import {
  apply,
  fastPolicy,
  installKinds,
  isReady,
  namespaceObject,
  ourObjects,
  podsOf,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { type ProcessNode, startProcessNode } from '../../rig/process-node/process-node.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';

const OWN = 'homeostat-system';
/** The Deployments of the chart in each namespace. */
const SHOPS = { halves: ['web', 'worker'], atomic: ['web'] };
type Shop = keyof typeof SHOPS;
const NAMES = Object.keys(SHOPS) as Shop[];
const [WAIT_MS, TEST_MS] = [240_000, 900_000];
const SERVER = "require('net').createServer((each) => each.destroy()).listen(8080, process.env.IP)";
const PROGRAM = {
  command: '/bin/sh',
  args: ['-c', '[ "$MODE" = good ] && exec "$0" -e "$1"', process.execPath, SERVER],
};

let cluster: ControlPlane;
let node: ProcessNode;
let operator: OperatorProcess;

const deploymentOf = (namespace: Shop, name: string) => {
  const web = webDeployment(namespace, name);
  web.spec.replicas = 1;
  Object.assign(web.spec.template.metadata, {
    annotations: { 'checksum/config': '{{ sha256sum .Values.mode }}' },
  });
  Object.assign(web.spec.template.spec.containers[0]!, {
    image: '{{ .Values.image }}',
    env: [
      { name: 'MODE', valueFrom: { configMapKeyRef: { name: 'settings', key: 'MODE' } } },
      { name: 'IP', valueFrom: { fieldRef: { fieldPath: 'status.podIP' } } },
    ],
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 2, timeoutSeconds: 10 },
  });
  return web;
};

const upgrade = (namespace: Shop, values: string, ...flags: string[]) => {
  const chart = join(cluster.dir, namespace);
  const objects = [
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'settings' },
      data: { MODE: '{{ .Values.mode }}' },
    },
    ...SHOPS[namespace].map((name) => deploymentOf(namespace, name)),
  ];
  mkdirSync(join(chart, 'templates'), { recursive: true });
  writeFileSync(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
  writeFileSync(
    join(chart, 'templates/all.yaml'),
    objects.map((each) => stringify(each)).join('---\n'),
  );
  return mustHelm(
    ['upgrade', '--install', 'shop', chart, '-n', namespace, `--set=${values}`, ...flags],
    cluster.kubeconfigPath,
  );
};

const get = async (namespace: Shop, ...args: string[]) =>
  (await cluster.kubectl(['get', '-n', namespace, ...args])).stdout;
const settingsOf = (namespace: Shop) =>
  get(
    namespace,
    'configmap,deployment',
    '-o=jsonpath={..data.MODE} {..template.metadata.annotations} {..image}',
  );
const servingIn = async (namespace: Shop) =>
  (await podsOf(cluster, namespace)).filter(isReady).map(({ metadata }) => metadata.uid);

const actionIn = (namespace: Shop, phase: string) =>
  cluster.waitFor(
    `an action in ${namespace} is ${phase}`,
    async () =>
      (await ourObjects(cluster, 'healingactions', namespace)).find(
        ({ status }) => status?.phase === phase,
      ) ?? false,
    WAIT_MS,
  );

const approve = async (namespace: Shop) => {
  const { metadata, spec } = await actionIn(namespace, 'AwaitingApproval');
  const plugin = join(import.meta.dirname, '../../../src/cli/main.ts');
  const { code, stderr } = await runCommand(process.execPath, [
    plugin,
    'approve',
    metadata.name,
    '-n',
    namespace,
    `--kubeconfig=${cluster.kubeconfigPath}`,
  ]);
  expect(code, stderr).toBe(0);
  return spec;
};

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'helm' });
  node = await startProcessNode(cluster, { programs: { one: PROGRAM, two: PROGRAM } });
  await installKinds(cluster);
  await apply(cluster, [OWN, ...NAMES].map(namespaceObject));
  const rendered = await mustHelm([
    'template',
    'homeostat',
    CHART,
    `--namespace=${OWN}`,
    '--kube-version=1.33.0',
    `--set=revert.enabled=true,rbac.rollback=true,watchNamespaces={${NAMES}}`,
    ...['serviceaccount', 'lease', 'rbac', 'approvals', 'revert'].map(
      (name) => `--show-only=templates/${name}.yaml`,
    ),
  ]);
  const policy = {
    triggers: [
      { name: 'down', unavailable: { after: '10s' } },
      { name: 'crashes', crashLoop: {} },
    ],
    actions: [
      { name: 'back', rollback: {} },
      { name: 'undo', revert: { healthyFor: '6s' } },
    ],
  };
  await apply(cluster, [
    ...parseAllDocuments(rendered).flatMap((each) => each.toJS() ?? []),
    ...NAMES.map((each) => fastPolicy(each, policy)),
  ]);
  await Promise.all(NAMES.map((each) => upgrade(each, 'mode=good,image=one', '--wait')));
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: OWN, name: 'homeostat' },
    }),
    namespace: OWN,
    args: [`--watch-namespaces=${NAMES}`, '--revert-secret=homeostat-revert', '--log-level=debug'],
    logFile: join(cluster.dir, 'operator.log'),
    watchdog: cluster.watchdog,
  });
  await cluster.waitFor(
    'the healthy version of every object was read',
    async () =>
      operator.log().filter((line) => JSON.stringify(line).includes('healthy version')).length >=
      Object.values(SHOPS).flat().length + NAMES.length,
    WAIT_MS,
  );
}, 20 * 60_000);

afterAll(async () => {
  await operator?.stop();
  await node?.stop();
  await cluster?.stop();
});

it.concurrent(
  'offers no half of an upgrade of two Deployments, and prints the command that cures it',
  async () => {
    const before = await settingsOf('halves');
    await upgrade('halves', 'mode=bad,image=two');
    const commands = await cluster.waitFor(
      'every Incident has a request or a manual step',
      async () => {
        const own = (await ourObjects(cluster, 'incidents', 'halves')).filter(
          ({ status }) => !at(status, 'foldedInto'),
        );
        const isDecided =
          own.length > 0 &&
          own.every(({ status }) => at(status, 'manualStep') ?? at(status, 'actions'));
        return (
          isDecided && [
            ...new Set(own.map(({ status }) => textAt(status, 'manualStep', 'command'))),
          ]
        );
      },
      WAIT_MS,
    );
    expect(commands).toEqual(['helm rollback shop -n halves']);
    await mustHelm([...commands[0]!.split(' ').slice(1), '--wait'], cluster.kubeconfigPath);
    await podsReady(cluster, ['halves'], 2);
    expect([
      await settingsOf('halves'),
      await ourObjects(cluster, 'healingactions', 'halves'),
    ]).toEqual([before, []]);
  },
  TEST_MS,
);

it.concurrent(
  'restores the checksum, so that the same values fail again beside the previous pod',
  async () => {
    const state = async () => [await settingsOf('atomic'), await servingIn('atomic')];
    const before = await state();
    const [, request] = await Promise.all([
      upgrade('atomic', 'mode=bad,image=one', '--rollback-on-failure'),
      approve('atomic'),
    ]);
    expect(request['approvalReason']).toMatch(/Helm may be waiting.*helm rollback shop -n atomic/);
    await actionIn('atomic', 'Succeeded');
    expect(await state()).toEqual(before);

    await upgrade('atomic', 'mode=bad,image=one');
    await cluster.waitFor(
      'the return of the value is reported',
      async () =>
        (await get('atomic', 'events', '--field-selector=reason=RevertedChangeReturned')).includes(
          'data.MODE',
        ),
      WAIT_MS,
    );
    await approve('atomic');
    await cluster.waitFor(
      'it is reverted again',
      async () => (await settingsOf('atomic')) === before[0],
    );
    await podsReady(cluster, ['atomic'], 1);
    expect(await state()).toEqual(before);
    await upgrade('atomic', 'mode=good,image=two', '--wait');
  },
  TEST_MS,
);
