// SPDX-License-Identifier: Apache-2.0
// Real Helm 4 and kubectl against a real API server, during and after a floor. No load is needed: the policies
// have a minimum of their own. owners.test.ts has the short form.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ReplicaHold } from '../../../src/api/replica-hold.ts';
import { FLOOR, HELD } from '../../../src/base/domain/cluster/marks.ts';
import { at, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { managersOf } from '../../../src/kubernetes/objects/replica-owner.ts';
import { PATIENCE_MS } from '../../patience.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { applyServerSide, helmUpgrade, sixReplicasPolicy } from './deployers.ts';

const namespace = 'shop';
let cluster: ControlPlane;
let operator: OperatorProcess;

const soon = <T>(look: () => Promise<T>) =>
  expect.poll(look, { timeout: PATIENCE_MS, interval: 250 });

const kubectl = async (...args: readonly string[]): Promise<void> => {
  const { code, stderr } = await cluster.kubectl([...args, '-n', namespace]);
  expect(code, stderr).toBe(0);
};

const stateOf = async (name: string) => {
  const path = `/apis/autoscaling/v2/namespaces/${namespace}/horizontalpodautoscalers/${name}`;
  const { body } = await cluster.request('GET', path);
  return {
    minimum: at(body, 'spec', 'minReplicas'),
    isMarked:
      (at(body, 'metadata', 'annotations', FLOOR) ?? at(body, 'metadata', 'labels', HELD)) !==
      undefined,
    managers: managersOf(body, 'minReplicas').map((each) => textAt(each, 'manager')),
  };
};

const statusOf = async (name: string) => {
  const path = `/apis/homeostat.dev/v1alpha1/namespaces/${namespace}/replicaholds`;
  const { body } = await cluster.request<{ items: ReplicaHold[] }>('GET', path);
  return body.items.find(({ spec }) => spec.workload.name === name)?.status;
};

const scaled = (name: string) =>
  apply(cluster, [webDeployment(namespace, name), sixReplicasPolicy(namespace, name)]);

/** Runs the command of a hold as a shell would split it. */
const undo = async (name: string): Promise<void> => {
  const words = (await statusOf(name))?.undo?.replaceAll("'", '').split(' ') ?? [];
  await kubectl(...words.slice(1));
};

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'deploys', kwok: true });
  // Without pods no floor is raised after half a minute.
  await cluster.addKwokNodes(2);
  await installKinds(cluster);
  await apply(cluster, [namespaceObject(namespace), namespaceObject('op')]);
  await apply(cluster, operatorObjects({ namespace: 'op', watches: namespace }));
  // As an earlier version left it: the floor is returned, and the field is still ours.
  await helmUpgrade(cluster, { namespace, name: 'earlier', minReplicas: 2 });
  for (const minReplicas of [8, 2]) {
    const patch = JSON.stringify({ spec: { minReplicas } });
    await kubectl('patch', 'hpa', 'earlier', '--field-manager=homeostat', '-p', patch);
  }
  await expect(
    helmUpgrade(cluster, { namespace, name: 'earlier', minReplicas: 3 }),
  ).rejects.toThrow('conflict');
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: 'op', name: OPERATOR },
    }),
    namespace: 'op',
    args: [`--watch-namespaces=${namespace}`],
    watchdog: cluster.watchdog,
    logFile: join(cluster.dir, 'operator.log'),
  });
});
afterAll(async () => {
  await operator?.stop();
  await cluster?.stop();
});

describe.each([
  ['helm', helmUpgrade],
  ['kubectl', applyServerSide],
])('%s', (manager, deploy) => {
  const held = { minimum: 6, isMarked: true, managers: [manager] };
  const plain = (minimum: number) => ({ minimum, isMarked: false, managers: [manager] });

  it('deploys during and after a floor, and its value wins', async () => {
    const name = `${manager}-often`;
    await deploy(cluster, { namespace, name, minReplicas: 2 });
    await scaled(name);
    for (const minReplicas of [2, 2, 3]) {
      await soon(() => stateOf(name)).toEqual(held);
      await deploy(cluster, { namespace, name, minReplicas });
    }
    await soon(() => statusOf(name)).toMatchObject({ phase: 'Holding', held: { before: 3 } });
    await kubectl('delete', 'healingpolicy', name);
    await soon(() => stateOf(name)).toEqual(plain(3));
    await deploy(cluster, { namespace, name, minReplicas: 4 });
    expect(await stateOf(name)).toEqual(plain(4));
  });

  it.each([
    ['same', { minReplicas: 2 }, held.managers],
    ['unset', {}, []],
  ])('deploys the very value of the floor, which stays: %s', async (suffix, first, managers) => {
    const name = `${manager}-${suffix}`;
    await deploy(cluster, { namespace, name, ...first });
    await scaled(name);
    await soon(() => stateOf(name)).toEqual({ ...held, managers });
    await deploy(cluster, { namespace, name, minReplicas: 6 });
    await kubectl('delete', 'healingpolicy', name);
    await soon(() => statusOf(name)).toBeUndefined();
    expect(await stateOf(name)).toEqual(plain(6));
  });
});

it('hands back a field that an earlier version took, without a policy', async () => {
  await soon(() => stateOf('earlier')).toMatchObject({ managers: [] });
  await helmUpgrade(cluster, { namespace, name: 'earlier', minReplicas: 3 });
});

it('only advises on replicas that are applied server-side', async () => {
  await scaled('applied');
  await soon(() => statusOf('applied')).toMatchObject({ phase: 'Advising', wanted: 6 });
  await apply(cluster, [webDeployment(namespace, 'applied')]);
});

it('leaves commands that undo its changes once it is gone', async () => {
  await helmUpgrade(cluster, { namespace, name: 'floor', minReplicas: 2 });
  await scaled('floor');
  await kubectl('create', 'deployment', 'alone', '--image=web', '--replicas=2');
  await apply(cluster, [sixReplicasPolicy(namespace, 'alone')]);
  for (const name of ['floor', 'alone']) await soon(() => statusOf(name)).toHaveProperty('undo');
  await operator.stop();
  for (const name of ['floor', 'alone']) await undo(name);
  expect(await stateOf('floor')).toMatchObject({ minimum: 2, isMarked: false });
  const { body } = await cluster.request(
    'GET',
    `/apis/apps/v1/namespaces/${namespace}/deployments/alone`,
  );
  expect(at(body, 'spec', 'replicas')).toBe(2);
});
