// SPDX-License-Identifier: Apache-2.0
// What the operator may do to pods with the account and the admission policy of the chart, on a real API server
// with the real controllers: a pod leaves its ReplicaSet and comes back, and nothing else of it can be changed.
// The API server checks who changes an owner, as OpenShift's does.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ApiReply, ClusterPort } from '../../src/base/domain/cluster/cluster.ts';
import { RELEASED, SERVING, WITHDRAWN } from '../../src/base/domain/cluster/marks.ts';
import { refusalText } from '../../src/base/domain/cluster/refusal-cause.ts';
import { FORCE } from '../../src/base/domain/cluster/repair-site.ts';
import { systemClock } from '../../src/base/instrumentation/system-clock.ts';
import { actions } from '../../src/control/healing/actions/index.ts';
import { recoverPod } from '../../src/control/healing/execute/recover.ts';
import { PEER_ANNOTATION } from '../../src/operator/manager/peer-view.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import {
  apply,
  namespaceObject,
  podsOf,
  podsReady,
  webDeployment,
} from '../rig/operator/objects.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY, template } from './helm.ts';
import { operatorPort, readPod, release } from './restart-requests.ts';

const SHOP = 'shop';
let cluster: ControlPlane;
let port: ClusterPort;

beforeAll(async () => {
  cluster = await startControlPlane({
    name: 'pod-limits',
    kwok: true,
    extraArgs: {
      'kube-apiserver': ['--enable-admission-plugins=OwnerReferencesPermissionEnforcement'],
    },
  });
  const install = ['install', 'homeostat', CHART, NO_POLICY, '-n', NAMESPACE, '--create-namespace'];
  await Promise.all([
    cluster.addKwokNodes(1),
    mustHelm([...install, '--set', 'replicas=0,rbac.podOwners=true'], cluster.kubeconfigPath),
    apply(cluster, [namespaceObject(SHOP)]),
  ]);
  await apply(cluster, [webDeployment(SHOP)]);
  await podsReady(cluster, [SHOP], 3);
  port = await operatorPort(cluster);
  // The API server looks for new policies now and then.
  await cluster.waitFor('the policy is in force', async () => {
    const reply = await patch(
      await aPod(),
      [{ op: 'add', path: '/metadata/labels/probe', value: '' }],
      true,
    );
    return reply.kind === 'refused';
  });
});
afterAll(() => cluster?.stop());

const aPod = async (): Promise<string> => (await podsOf(cluster, SHOP))[0]?.metadata.name ?? '';

const patch = (
  name: string,
  body: readonly object[],
  dryRun = false,
  namespace = SHOP,
): Promise<ApiReply> =>
  port.send({
    verb: 'patch',
    group: '',
    version: 'v1',
    resource: 'pods',
    namespace,
    name,
    patchType: 'json',
    body,
    dryRun,
  });

const cordon = async (unschedulable: boolean): Promise<void> => {
  await cluster.request('PATCH', '/api/v1/nodes/kwok-0', { spec: { unschedulable } });
};

describe('the account of the chart', () => {
  it('takes a pod without annotations out of its ReplicaSet, and gives it back', async () => {
    const name = await aPod();
    const before = await readPod(cluster, SHOP, name);
    expect(before.facts.annotations).toEqual({});
    const others = (await podsOf(cluster, SHOP)).map(({ metadata }) => metadata.name);
    // The replacement is to wait for a node, so that the pod is given back, not evicted.
    await cordon(true);
    expect(
      await release(cluster, port, { namespace: SHOP, name, deployment: 'web' }),
    ).toMatchObject({ kind: 'ok' });
    const fresh = await cluster.waitFor('the ReplicaSet makes another', async () =>
      (await podsOf(cluster, SHOP)).find(({ metadata }) => !others.includes(metadata.name)),
    );
    const released = await readPod(cluster, SHOP, name);
    expect(released.facts.controller).toMatchObject({ kind: 'Deployment', name: 'web' });
    expect(released.facts.annotations).toHaveProperty([RELEASED]);

    const ports = { cluster: port, clock: systemClock };
    const done = await recoverPod(ports, { facts: released.facts, actions, isLast: true });
    expect(done).toBe('giveBack');
    await cluster.waitFor('the ReplicaSet takes it back, and drops the other', async () => {
      const names = (await podsOf(cluster, SHOP)).map(({ metadata }) => metadata.name);
      return names.length === 3 && !names.includes(fresh.metadata.name);
    });
    const after = await readPod(cluster, SHOP, name);
    expect(after.facts).toMatchObject({
      labels: before.facts.labels,
      controller: before.facts.controller,
      annotations: {},
    });
    await cordon(false);
  });

  it('may hand a pod to its Argo Rollout', async () => {
    const type = { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' };
    const value = { ...type, name: 'web', uid: 'a', controller: true };
    const operation = { op: 'replace', path: '/metadata/ownerReferences/0', value };
    expect(await patch(await aPod(), [operation], true)).toMatchObject({ kind: 'ok' });
  });

  it.each([
    ['a label', 'label app', { op: 'replace', path: '/metadata/labels/app', value: 'other' }],
    ['a new label', 'label team', { op: 'add', path: '/metadata/labels/team', value: 'a' }],
    ['a label less', 'label app', { op: 'remove', path: '/metadata/labels/app' }],
    [
      'an annotation',
      'annotation a',
      { op: 'add', path: '/metadata/annotations', value: { a: 'b' } },
    ],
    [
      'how to reach it, in the namespace of others',
      `annotation ${PEER_ANNOTATION}`,
      { op: 'add', path: '/metadata/annotations', value: { [PEER_ANNOTATION]: '' } },
    ],
    ['a finalizer', 'finalizers', { op: 'add', path: '/metadata/finalizers', value: ['a.b/c'] }],
    ['the image', 'spec', { op: 'replace', path: '/spec/containers/0/image', value: 'other' }],
    [
      'an owner of another kind',
      'owner StatefulSet web',
      {
        op: 'replace',
        path: '/metadata/ownerReferences/0',
        value: {
          apiVersion: 'apps/v1',
          kind: 'StatefulSet',
          name: 'web',
          uid: 'a',
          controller: true,
        },
      },
    ],
    [
      'that it has an owner',
      'owner ReplicaSet web-',
      { op: 'remove', path: '/metadata/ownerReferences/0' },
    ],
  ])('may not change %s, and is told so', async (_, what, operation) => {
    const reply = await patch(await aPod(), [operation]);
    expect(reply).toMatchObject({ kind: 'refused', status: 403 });
    expect(reply).toHaveProperty(
      'message',
      expect.stringContaining(`Homeostat may not change these parts of a pod: ${what}`),
    );
  });

  it('tells on its own pods how they are reached, and changes nothing else of them', async () => {
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'own', namespace: NAMESPACE } };
    await apply(cluster, [{ ...pod, spec: { containers: [{ name: 'a', image: 'a' }] } }]);
    const annotate = (key: string) =>
      patch(
        'own',
        [{ op: 'add', path: '/metadata/annotations', value: { [key]: 'x' } }],
        false,
        NAMESPACE,
      );
    expect(await annotate(PEER_ANNOTATION)).toMatchObject({ kind: 'ok' });
    expect(await annotate('a')).toMatchObject({ kind: 'refused', status: 403 });
  });

  it('turns the label of `steer`, and neither adds it nor gives it another value', async () => {
    const name = await aPod();
    const set = async (value: string) =>
      (await patch(name, [{ op: 'add', path: '/metadata/labels/homeostat.dev~1serving', value }]))
        .kind;
    expect(await set('true')).toBe('refused');
    await cluster.kubectl(['label', 'pod', name, '-n', SHOP, `${SERVING}=true`]);
    expect([await set(WITHDRAWN), await set('true'), await set('other')]).toEqual([
      'ok',
      'ok',
      'refused',
    ]);
  });

  it('forces a member only where that is granted, and only with the image that it runs', async () => {
    const imageID = 'etcd@sha256:1';
    const container = { name: 'etcd', image: 'etcd' };
    const metadata = { name: 'etcd-0', namespace: 'db' };
    await apply(cluster, [
      namespaceObject('db'),
      { apiVersion: 'v1', kind: 'Node', metadata: { name: 'mute' } },
    ]);
    await cluster.waitFor('the pod is there', () =>
      apply(cluster, [
        {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata,
          spec: { nodeName: 'mute', containers: [container] },
        },
      ]).then(() => true),
    );
    const force = async (value: string, ...more: readonly object[]) => {
      await cluster.request('PATCH', '/api/v1/namespaces/db/pods/etcd-0/status', {
        status: { containerStatuses: [{ ...container, imageID }] },
      });
      const { body } = await cluster.request<{ metadata: { annotations?: object } }>(
        'GET',
        '/api/v1/namespaces/db/pods/etcd-0',
      );
      const mark = {
        op: 'add',
        path: '/metadata/annotations',
        value: { ...body.metadata.annotations, [FORCE]: 'true' },
      };
      return patch(
        'etcd-0',
        [mark, { op: 'replace', path: '/spec/containers/0/image', value }, ...more],
        true,
        'db',
      );
    };
    expect(await force(imageID)).toHaveProperty(
      'message',
      expect.stringContaining('the verb recover'),
    );
    await cluster.kubectl(['apply', '-f', `${CHART}/../../examples/repair/rights.yaml`]);
    await cluster.waitFor('it is granted', async () => (await force(imageID)).kind === 'ok');
    expect((await force('etcd:forced@sha256:1')).kind).toBe('ok');
    const deadline = { op: 'add', path: '/spec/activeDeadlineSeconds', value: 1 };
    for (const reply of [await force('other'), await force(imageID, deadline)])
      expect(reply).toMatchObject({ kind: 'refused', status: 403 });
  });

  it('is limited by expressions that the API server finds nothing wrong with', async () => {
    const kind = 'validatingadmissionpolicies';
    const path = `/apis/admissionregistration.k8s.io/v1/${kind}/${NAMESPACE}-homeostat`;
    const status = await cluster.waitFor('their types are checked', async () => {
      const { body } = await cluster.request<{ status?: { typeChecking?: object } }>('GET', path);
      return body.status?.typeChecking;
    });
    expect(status).toEqual({});
  });

  it('may evict a pod, and delete only one whose repair is granted', async () => {
    const pods = { group: '', version: 'v1', resource: 'pods', dryRun: true } as const;
    const metadata = { namespace: SHOP, name: await aPod() };
    expect(await port.send({ ...pods, ...metadata, verb: 'delete' })).toMatchObject({
      status: 403,
      message: expect.stringContaining('pod-owners'),
    });
    const body = { apiVersion: 'policy/v1', kind: 'Eviction', metadata };
    expect([
      await port.send({ ...pods, ...metadata, verb: 'create', subresource: 'eviction', body }),
      await port.send({ ...pods, namespace: 'db', name: 'etcd-0', verb: 'delete' }),
    ]).toMatchObject([{ kind: 'ok' }, { kind: 'ok' }]);
  });

  it('gives an owner to a checkpoint that has none (odf-operator#872)', async () => {
    const metadata = { namespace: NAMESPACE, name: 'homeostat-checkpoint-0' };
    await apply(cluster, [{ apiVersion: 'v1', kind: 'ConfigMap', metadata }]);
    const ownerReferences = [
      { apiVersion: 'apps/v1', kind: 'Deployment', name: 'homeostat', uid: 'a' },
    ];
    const place = { group: '', version: 'v1', resource: 'configmaps', ...metadata };
    const body = { metadata: { ownerReferences } };
    expect(await port.send({ ...place, verb: 'patch', patchType: 'merge', body })).toMatchObject({
      kind: 'ok',
    });
  });

  it('names the chart value if it may not change an owner', async () => {
    const path = `/apis/rbac.authorization.k8s.io/v1/clusterroles/${NAMESPACE}-homeostat`;
    const { body } = await cluster.request<{ rules: Record<string, string[]>[] }>('GET', path);
    const rules = body.rules.filter(
      ({ verbs, resources }) => `${verbs} ${resources}` !== 'delete pods',
    );
    await cluster.request('PATCH', path, { rules });
    const operation = {
      op: 'replace',
      path: '/metadata/ownerReferences/0/blockOwnerDeletion',
      value: false,
    };
    const { status, message } = await cluster.waitFor('the role has changed', async () => {
      const reply = await patch(await aPod(), [operation], true);
      return reply.kind === 'refused' ? reply : undefined;
    });
    expect(refusalText(status, message)).toContain('rbac.podOwners');
  });

  it('is the only one that is limited', async () => {
    const path = `/api/v1/namespaces/${SHOP}/pods/${await aPod()}`;
    const { status } = await cluster.request('PATCH', path, {
      metadata: { labels: { team: 'a' } },
    });
    expect(status).toBe(200);
  });
});

it('neither grants nor denies deletions on OpenShift without `rbac.podOwners`', async () => {
  const { stdout } = await template(['--api-versions=security.openshift.io/v1']);
  expect(stdout).toContain('kind: ClusterRole');
  expect(stdout).not.toMatch(/pod-owners|resources: \[pods\]\s+verbs: \[delete\]/);
});
