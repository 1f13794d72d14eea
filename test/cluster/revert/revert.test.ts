// SPDX-License-Identifier: Apache-2.0
// Reverts on a real API server, with the roles, the Secret and the admission policies that the chart renders.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { connect } from '../../../src/cli/cluster.ts';
import { Call } from '../../../src/cli/mcp/call.ts';
import { TOOLS } from '../../../src/cli/mcp/tools.ts';
import { undoCommandOf } from '../../../src/control/healing/diagnose/changes/undo-command.ts';
import { ADAPTERS } from '../../../src/kubernetes/objects/changes/adapters.ts';
import { changesBetween, snapshotOf } from '../../../src/kubernetes/objects/changes/snapshot.ts';
import { CHART, mustHelm } from '../../chart/helm.ts';
import { IS_LONG, ofLength } from '../../length.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import {
  apply,
  fastPolicy,
  namespaceObject,
  ourObjects,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const OWN = 'op-revert';
const [EDITED, DELETED, RECREATED] = ['revert-edited', 'revert-deleted', 'revert-recreated'];
const LARGE = 'revert-large';
const SHOPS = [EDITED, DELETED, RECREATED, ...ofLength([], [LARGE])];
/** With the three objects named `web`, the most that a revert writes. */
const MORE_MAPS = Array.from({ length: 13 }, (_, at) => `more-${at}`);
const PASSWORD = 'hunter2';

let cluster: ControlPlane;
let operator: OperatorProcess;

const kubectl = async (namespace: string, command: string): Promise<string> => {
  const { stdout, stderr, code } = await cluster.kubectl([...command.split(' '), '-n', namespace]);
  expect(code, stderr).toBe(0);
  return stdout;
};

/** Installs or upgrades with Helm, which applies server-side. */
const deploy = (namespace: string, version: string, selector: object = { app: 'web' }) => {
  const web = webDeployment(namespace);
  const maps = ['web', ...(namespace === LARGE ? MORE_MAPS : [])];
  Object.assign(web.spec.template.spec.containers[0]!, {
    envFrom: maps.map((name) => ({ configMapRef: { name } })),
    ...(namespace === LARGE && { args: [version] }),
  });
  const common = { apiVersion: 'v1', metadata: { ...web.metadata, labels: { version } } };
  const objects = [
    web,
    ...maps.map((name) => ({
      ...common,
      metadata: { ...common.metadata, name },
      kind: 'ConfigMap',
      data: { URL: `${PASSWORD}-${version}` },
    })),
    { ...common, kind: 'Service', spec: { selector, ports: [{ port: 80 }] } },
  ];
  const chart = join(cluster.dir, namespace);
  mkdirSync(join(chart, 'templates'), { recursive: true });
  writeFileSync(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: web\nversion: 1.0.0\n');
  for (const each of objects)
    writeFileSync(
      join(chart, `templates/${each.kind}-${each.metadata.name}.yaml`),
      JSON.stringify(each, null, 1),
    );
  return mustHelm(['upgrade', '--install', 'web', chart, '-n', namespace], cluster.kubeconfigPath);
};

const actionIn = (namespace: string, phase: string) =>
  cluster.waitFor(
    `the revert in ${namespace} is ${phase}`,
    async () =>
      (await ourObjects(cluster, 'healingactions', namespace)).find(
        ({ status }) => status?.phase === phase,
      ) ?? false,
    180_000,
  );

const plugin =
  (...words: string[]) =>
  async (namespace: string, user: string, ...groups: string[]) => {
    const { metadata } = await actionIn(namespace, 'AwaitingApproval');
    return runCommand(process.execPath, [
      join(import.meta.dirname, '../../../src/cli/main.ts'),
      ...words,
      metadata.name,
      '-n',
      namespace,
      `--kubeconfig=${await cluster.kubeconfigFor({ user, groups })}`,
    ]);
  };

const [approve, diff] = [plugin('approve'), plugin('diff', `--operator=${OWN}`)];

/** With an administrator's credentials. */
const incidentOverMcp = async (namespace: string): Promise<string> => {
  const [incident] = await ourObjects(cluster, 'incidents', namespace);
  const asked = { program: '', cluster: () => connect({ kubeconfig: cluster.kubeconfigPath }, {}) };
  const call = new Call(
    asked as never,
    { operatorNamespace: OWN, operatorUrl: null },
    new AbortController().signal,
  );
  const { run } = TOOLS.find(({ name }) => name === 'get_incident')!;
  return JSON.stringify(
    await call.resultOf(() => run({ namespace, name: incident?.metadata.name } as never, call)),
  );
};

const start = async () =>
  startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: OWN, name: 'homeostat' },
    }),
    namespace: OWN,
    args: [`--watch-namespaces=${SHOPS}`, '--revert-secret=homeostat-revert', '--log-level=debug'],
    logFile: join(cluster.dir, 'operator-revert.log'),
    watchdog: cluster.watchdog,
  });

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await apply(cluster, [OWN, ...SHOPS].map(namespaceObject));
  const rendered = await mustHelm([
    'template',
    'homeostat',
    CHART,
    '-n',
    OWN,
    '--kube-version=1.33.0',
    `--set=revert.enabled=true,watchNamespaces={${SHOPS}}`,
    ...['serviceaccount', 'lease', 'rbac', 'approvals', 'revert'].map(
      (name) => `--show-only=templates/${name}.yaml`,
    ),
  ]);
  await apply(cluster, [
    ...parseAllDocuments(rendered).flatMap((each) => each.toJS() ?? []),
    ...SHOPS.map((namespace) =>
      fastPolicy(namespace, {
        triggers: [{ name: 'down', unavailable: { after: '10s' } }],
        actions: [{ name: 'undo', revert: { healthyFor: '6s' } }],
      }),
    ),
  ]);
  await Promise.all(SHOPS.map((each) => deploy(each, 'a')));
  await podsReady(cluster, SHOPS, 3);
  operator = await start();
  await cluster.waitFor(
    'the healthy version of every object was read',
    async () =>
      operator.log().filter((line) => JSON.stringify(line).includes('healthy version')).length >=
      3 * SHOPS.length + ofLength(0, MORE_MAPS.length),
  );
}, 20 * 60_000);

afterAll(() => operator?.stop());

it.concurrent('undoes a whole Helm upgrade for an approver whose group may write its objects', async () => {
  await deploy(EDITED, 'b', { app: 'wbe' });
  const roles = {
    approvers: '--verb=get,list,create --resource=healingapprovals,healingactions',
    services: '--verb=patch --resource=services --resource-name=web',
    settings: '--verb=patch --resource=configmaps',
  };
  for (const [name, rule] of Object.entries(roles)) {
    await kubectl(EDITED, `create role ${name} ${rule}`);
    await kubectl(EDITED, `create rolebinding ${name} --role=${name} --group=${name}`);
  }
  expect((await diff(EDITED, 'revert-root', 'system:masters')).stdout).toContain(
    `-  URL: ${PASSWORD}-b\n+  URL: ${PASSWORD}-a`,
  );
  expect(await diff(EDITED, 'revert-eve', 'approvers')).toMatchObject({ code: 1, stdout: '' });
  const told = await incidentOverMcp(EDITED);
  expect([told.includes('"steps"'), told.includes(PASSWORD)]).toEqual([true, false]);
  const refused = await approve(EDITED, 'revert-bob', 'approvers', 'services');
  expect(refused.stderr).toContain('may not patch configmaps/web');
  expect(await approve(EDITED, 'revert-alice', ...Object.keys(roles))).toMatchObject({ code: 0 });
  await actionIn(EDITED, 'Succeeded');
  expect(
    await kubectl(EDITED, 'get cm/web svc/web -o=jsonpath={..data.URL},{..selector.app}'),
  ).toBe(`${PASSWORD}-a,web`);
  await deploy(EDITED, 'c', { app: 'next' });
});

it.concurrent('creates a deleted ConfigMap again, as part of its Helm release', async () => {
  await kubectl(DELETED, 'delete configmap/web');
  await kubectl(DELETED, 'set selector service/web app=wbe');
  await approve(DELETED, 'revert-carol', 'system:masters');
  await actionIn(DELETED, 'Succeeded');
  expect(await kubectl(DELETED, 'get cm/web -o=jsonpath={.data.URL}')).toBe(`${PASSWORD}-a`);
  await deploy(DELETED, 'c', { app: 'next' });
});

it.concurrent('restores the template of a recreated Deployment', async () => {
  const template = () => kubectl(RECREATED, 'get deployment/web -o=jsonpath={.spec.template}');
  const [before, web] = [await template(), webDeployment(RECREATED)];
  Object.assign(web.spec.template.spec, { nodeSelector: { there: 'is-none' } });
  Object.assign(web.spec.template.spec.containers[0]!, { env: [{ name: 'KEY', value: PASSWORD }] });
  await kubectl(RECREATED, 'delete deployment/web');
  await apply(cluster, [web]);
  await approve(RECREATED, 'revert-dave', 'system:masters');
  await actionIn(RECREATED, 'Succeeded');
  expect(await template()).toBe(before);
});

it.concurrent('refuses an approval of 16 objects if its author may not write any one of them', async () => {
  const objects = Array.from({ length: 16 }, (_, at) => ({
    verb: 'patch',
    group: '',
    resource: 'configmaps',
    name: `own-${at}`,
  }));
  for (const [name, rule] of Object.entries({
    approvers: '--verb=get,list,create --resource=healingapprovals,healingactions',
    writers: `--verb=patch --resource=configmaps ${objects.map((each) => `--resource-name=${each.name}`).join(' ')}`,
  })) {
    await kubectl(OWN, `create role ${name} ${rule}`);
    await kubectl(OWN, `create rolebinding ${name} --role=${name} --user=revert-fay`);
  }
  const approvals = objects.map((each, at) => ({
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingApproval',
    metadata: { namespace: OWN, name: `with-${at}` },
    spec: {
      actionRef: { name: 'any', uid: 'any' },
      decision: 'Approve',
      approver: 'revert-fay',
      objects: objects.with(at, { ...each, name: `theirs-${at}` }),
    },
  }));
  const { stderr } = await cluster.kubectl(
    ['create', '--as=revert-fay', '--validate=false', '-f', '-'],
    {
      input: JSON.stringify({ apiVersion: 'v1', kind: 'List', items: approvals }),
    },
  );
  for (const [at, { resource }] of objects.entries())
    expect(stderr).toContain(`may not patch ${resource}/theirs-${at},`);
});

const backend = (name: string) => ({ defaultBackend: { service: { name, port: { number: 80 } } } });

it.concurrent.each([
  [
    'nodes',
    { unschedulable: true },
    { unschedulable: true, taints: [{ key: 'a/b', effect: 'NoSchedule' }] },
  ],
  ['resourcequotas', { hard: { secrets: '40' } }, { hard: { secrets: '10' } }],
  ['ingresses', backend('web'), backend('wbe')],
  ['networkpolicies', { podSelector: {}, ingress: [{}] }, undefined],
])('prints a command with which kubectl undoes a change of %s', async (resource, from, to) => {
  const [kind] = ADAPTERS.get(resource)!;
  const metadata = { namespace: OWN, name: 'undone' };
  const apiVersion = /nodes|quotas/.test(resource) ? 'v1' : 'networking.k8s.io/v1';
  const read = async () =>
    snapshotOf(resource, JSON.parse(await kubectl(OWN, `get ${resource}/undone -o=json`)));
  const changes = (...versions: [string, string | undefined]) =>
    changesBetween(resource, { kind, ...metadata }, versions, { atMs: 0 });
  await apply(cluster, [{ apiVersion, kind, metadata, spec: from }]);
  const before = await read();
  await kubectl(
    OWN,
    to
      ? `patch ${resource}/undone --type=merge -p=${JSON.stringify({ spec: to })}`
      : `delete ${resource}/undone`,
  );
  const command = undoCommandOf(changes(before, to && (await read()))[0]!.change);
  const [line, manifest = ''] = String(command).replaceAll("'", '').split(' <<< ');
  const { code, stderr } = await cluster.kubectl(String(line).split(' ').slice(1), {
    input: manifest,
  });
  const left = changes(before, await read()).flatMap(({ change }) => change.fields);
  await kubectl(OWN, `delete ${resource}/undone`);
  expect([code, left], stderr).toEqual([0, []]);
});

it('writes and logs no password', async () => {
  const kinds = 'incidents,healingactions,healingapprovals,healingpolicies,events,configmaps';
  const written = await Promise.all([
    kubectl(OWN, `get ${kinds} -o=json`),
    ...SHOPS.map((each) => kubectl(each, `get ${kinds.replace(',configmaps', '')} -o=json`)),
  ]);
  expect(JSON.stringify([written, operator.log()])).not.toContain(PASSWORD);
});

it.runIf(IS_LONG)('undoes 16 objects after a restart of the operator', async () => {
  await deploy(LARGE, 'b', { app: 'wbe' });
  await cluster.waitFor('the previous values are saved', async () =>
    (await kubectl(OWN, 'get secret/homeostat-revert -o=jsonpath={.data}')).includes(
      `${LARGE}._deploys`,
    ),
  );
  await operator.stop();
  operator = await start();
  const { spec } = await actionIn(LARGE, 'AwaitingApproval');
  expect(Object(spec).revert.objects).toHaveLength(16);
  expect(await approve(LARGE, 'revert-gus', 'system:masters')).toMatchObject({ code: 0 });
  await actionIn(LARGE, 'Succeeded');
  const values = await kubectl(LARGE, 'get cm -o=jsonpath={..data.URL}');
  expect(values.split(' ')).toEqual(['web', ...MORE_MAPS].map(() => `${PASSWORD}-a`));
});
