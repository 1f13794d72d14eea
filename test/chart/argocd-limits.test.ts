// SPDX-License-Identifier: Apache-2.0
// What the chart's account may do to Applications, and the connection to a hub, on a real API server. Argo CD does not
// run: its kinds are stand-ins without a schema, and the test writes what a parent would.
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { ClusterPort } from '../../src/base/domain/cluster/cluster.ts';
import { systemClock as clock } from '../../src/base/instrumentation/system-clock.ts';
import { withArgoHub } from '../../src/control/gitops/argo-hub.ts';
import { APPLICATION_SETS, restoredByParent } from '../../src/control/gitops/parent.ts';
import { noteFor, placeOf, suspendPatch } from '../../src/control/gitops/suspension.ts';
import { readApplicationHolds } from '../../src/control/healing/suspension/holds.ts';
import { resume } from '../../src/control/healing/suspension/resume.ts';
import { at } from '../../src/kubernetes/objects/raw-json.ts';
import { refuse } from '../../src/offline/simulate/answers.ts';
import { readConfig } from '../../src/operator/config.ts';
import { HubConnection } from '../../src/operator/hub-connection.ts';
import { seeToSuspensions } from '../../src/operator/uninstall/suspensions.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { applicationPath } from '../rig/gitops/argo-cd.ts';
import {
  applyObjects,
  kubectlOrThrow,
  namespaceNamed,
  runCommandsOf,
} from '../rig/gitops/controller.ts';
import { silentLog } from '../rig/silent-log.ts';
import { NAMESPACE, template } from './helm.ts';
import { operatorPort } from './restart-requests.ts';

const [apiVersion, namespace] = ['argoproj.io/v1alpha1', 'argocd'];
const SUSPENDABLE = ['argocd/shop-*', 'argocd/a.b'];
const AS_PARENT = '?fieldManager=argocd-applicationset-controller';
const ARN = 'arn:aws:eks:eu-west-1:1:cluster/east';
const ON = { spec: { syncPolicy: { automated: { prune: true } } } };
let cluster: ControlPlane;
let port: ClusterPort;

const crdOf = (kind: string, plural = `${kind.toLowerCase()}s`) => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `${plural}.argoproj.io` },
  spec: {
    group: 'argoproj.io',
    scope: 'Namespaced',
    names: { kind, plural },
    versions: [
      {
        name: 'v1alpha1',
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
});

const create = (name: string, spec: object, metadata = {}, kind = 'Application') =>
  cluster.waitFor(`${name} is created`, async () => {
    const path = `/apis/${apiVersion}/namespaces/${namespace}/${kind.toLowerCase()}s${AS_PARENT}`;
    const { status, body } = await cluster.request<object>('POST', path, {
      apiVersion,
      kind,
      metadata: { name, ...metadata },
      spec,
    });
    return status === 201 && body;
  });
const place = (name: string) => placeOf({ kind: 'Application', namespace, name });
const patch = (name: string, body: object, dryRun = true) =>
  port.send({ ...place(name), verb: 'patch', patchType: 'merge', body, dryRun });

beforeAll(async () => {
  cluster = await startControlPlane({
    name: 'argocd-limits',
    components: ['etcd', 'kube-apiserver'],
  });
  const account = {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: { namespace: NAMESPACE, name: 'homeostat' },
  };
  await applyObjects(
    cluster,
    crdOf('Application'),
    crdOf('ApplicationSet'),
    ...[namespace, NAMESPACE].map(namespaceNamed),
    account,
  );
  const { stdout } = await template([
    '-s',
    'templates/suspend.yaml',
    '--set',
    `gitops.argocd.suspendable={${SUSPENDABLE}}`,
  ]);
  await kubectlOrThrow(cluster, ['create', '--validate=false', '-f', '-'], stdout);
  port = await operatorPort(cluster);
  await create('shop-manual', { destination: { server: ARN } });
  await cluster.waitFor('the policy is in force', async () =>
    JSON.stringify(await patch('shop-manual', { operation: {} })).includes('may not change'),
  );
});
afterAll(() => cluster?.stop());

it.each([
  ['shop-1', 200],
  ['a.b', 200],
  ['a-b', 403],
  ['my-shop-1', 403],
])('answers the suspension of %s with %i', async (name, status) => {
  expect(await patch(name, suspendPatch(await create(name, ON.spec), 'a', '{}'))).toMatchObject({
    status,
  });
});

const ownedBy = (kind: string) => ({
  ownerReferences: [{ apiVersion, kind, name: 'a', uid: 'a' }],
});

it.each([
  ['shop-alone', {}, {}],
  ['shop-of-operator', {}, ownedBy('Tenant')],
  [
    'shop-of-helm',
    {},
    {
      labels: { 'app.kubernetes.io/instance': 'a' },
      annotations: { 'meta.helm.sh/release-name': 'a' },
    },
  ],
  ['shop-disabled', { syncPolicy: { automated: { enabled: false } } }, ownedBy('ApplicationSet')],
])('does not let the sync of %s be switched on', async (name, spec, metadata) => {
  await create(name, spec, metadata);
  const automated = { enabled: true };
  expect(await patch(name, { spec: { syncPolicy: { automated } } })).toMatchObject({
    status: 403,
    message: expect.stringContaining('spec.syncPolicy.automated'),
  });
});

it('resumes after a parent has erased the annotation, and tells a parent from a user', async () => {
  const parent = { kind: 'ApplicationSet', namespace, name: 'root' } as const;
  const uid = at(await create('root', {}, {}, parent.kind), 'metadata', 'uid');
  expect(
    (await port.send({ ...APPLICATION_SETS, namespace, name: 'root', verb: 'get' })).kind,
  ).toBe('ok');
  const child = await create('shop-2', ON.spec, {
    ownerReferences: [{ apiVersion, kind: parent.kind, name: 'root', uid }],
  });
  const edit = async (body: object, as: string) =>
    (await cluster.request('PATCH', applicationPath('shop-2') + as, body)).body;
  const suspend = () =>
    patch('shop-2', suspendPatch(child, 'a', noteFor(child, 'shop', [])!), false);
  await suspend();
  const ports = { cluster: port, clock };
  const [hold] = (await readApplicationHolds(ports, { argocdSuspendable: SUSPENDABLE })).holds;
  // Argo CD also drops a syncPolicy that is empty.
  const erased = await edit(
    { metadata: { annotations: null }, spec: { syncPolicy: null } },
    AS_PARENT,
  );
  expect(await patch('shop-2', { spec: { ...ON.spec, project: 'other' } })).toMatchObject({
    status: 403,
  });
  expect(await resume(ports, { ...hold!, isRecorded: true }, erased)).toMatchObject({
    kind: 'ok',
    body: ON,
  });
  const suspension = { object: hold!.object, parent, badTemplate: '', escalateAfter: '1h' };
  for (const as of [AS_PARENT, '?fieldManager=argocd-server']) {
    await suspend();
    expect(restoredByParent(suspension, await edit(ON, as)) !== null).toBe(as === AS_PARENT);
  }
});

it('lets an uninstall leave a note, whose command resumes and cleans up', async () => {
  const application = await create('shop-3', ON.spec);
  await patch('shop-3', suspendPatch(application, 'a', noteFor(application, 'shop', [])!), false);
  const scope = { argocdSuspendable: ['argocd/shop-3'] };
  const [note = ''] = (await seeToSuspensions({ cluster: port, clock }, scope)).unfinished;
  const read = async () => (await cluster.request('GET', applicationPath('shop-3'))).body;
  expect(at(await read(), 'metadata', 'annotations', 'homeostat.dev/still-suspended')).toBe(note);
  expect(at(await read(), 'spec', 'syncPolicy', 'automated')).toBeUndefined();
  await runCommandsOf(cluster, note);
  expect([at(await read(), 'metadata', 'annotations'), at(await read(), 'spec')]).toEqual([
    undefined,
    ON.spec,
  ]);
});

it('reads only Applications for this cluster from a hub, also after a forbidden one', async () => {
  const kubeconfig = await cluster.kubeconfigFor({
    serviceAccount: { namespace: NAMESPACE, name: 'homeostat' },
  });
  const hub = new HubConnection(kubeconfig, clock, silentLog);
  onTestFinished(() => hub.close());
  const local = { send: async () => refuse(404, 'NotFound', 'no such kind') };
  const get = { ...place('shop-manual'), verb: 'get' } as const;
  const broken = new HubConnection(`${kubeconfig}.missing`, clock, silentLog);
  expect([
    await withArgoHub(local, [ARN], hub).send({ ...get, namespace: 'other' }),
    await withArgoHub(local, [ARN], hub).send(get),
    await withArgoHub(local, ['west'], hub).send(get),
    await withArgoHub(local, [ARN], broken).send(get),
    await hub.send({ ...get, verb: 'patch', patchType: 'merge', body: {} }),
  ]).toMatchObject([
    { status: 404 },
    { status: 200 },
    { status: 404 },
    { kind: 'notSent' },
    { kind: 'notSent' },
  ]);
});

it('mounts the kubeconfig of a hub, and refuses a pattern that is no name', async () => {
  const values = `--set=gitops.argocd.existingSecret=hub,gitops.argocd.destinations={${ARN}}`;
  const { stdout } = await template(['-s', 'templates/deployment.yaml', values]);
  const [{ args, volumeMounts }] = parse(stdout).spec.template.spec.containers;
  expect(readConfig(args, {})).toMatchObject({
    argocdDestinations: [ARN],
    argocdKubeconfig: `${volumeMounts[0].mountPath}/kubeconfig`,
  });
  expect((await template(['--set=gitops.argocd.suspendable={*/shop}'])).stderr).toContain(
    'NAMESPACE/NAME',
  );
});
