// SPDX-License-Identifier: Apache-2.0
// What the real scheduler and node controller write into a pod is read as the right trouble.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { observedPod } from '../../../src/kubernetes/objects/pod-facts.ts';
import { trimmed } from '../../../src/kubernetes/objects/trimmed.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';

const PODS = '/api/v1/namespaces/default/pods';

let cluster: ControlPlane;
beforeAll(async () => {
  cluster = await startControlPlane({
    extraArgs: {
      'kube-controller-manager': ['--node-monitor-grace-period=10s', '--node-monitor-period=1s'],
    },
  });
}, 20 * 60_000);
afterAll(() => cluster?.stop());

const create = (name: string, more: object = {}) =>
  cluster.waitFor(`pod ${name} is created`, async () => {
    const spec = { containers: [{ name: 'main', image: 'none' }], ...more };
    return (await cluster.request('POST', PODS, { metadata: { name }, spec })).status === 201;
  });

const troubleOf = async (name: string) => {
  const { body } = await cluster.request<object>('GET', `${PODS}/${name}`);
  return observedPod(trimmed({ group: '', resource: 'pods' }, body))?.trouble;
};

const reaches = (name: string, state: string) =>
  cluster.waitFor(`pod ${name} is ${state}`, async () => (await troubleOf(name))?.state === state);

it('a pod that no node can take is Unschedulable', async () => {
  await create('homeless');
  await reaches('homeless', 'Unschedulable');
  expect((await troubleOf('homeless'))?.text).toMatch(/^Pending: Unschedulable \(.*nodes/);
});

it('a Ready pod whose node stops reporting is NodeLost, also while it terminates', async () => {
  const conditions = (...types: readonly string[]) =>
    types.map((type) => ({ type, status: 'True' }));
  await cluster.request('POST', '/api/v1/nodes', {
    metadata: { name: 'silent' },
    status: { conditions: conditions('Ready') },
  });
  await create('stranded', { nodeName: 'silent' });
  const status = { phase: 'Running', conditions: conditions('ContainersReady', 'Ready') };
  const patch = ['--subresource=status', '--type=merge', '-p', JSON.stringify({ status })];
  expect((await cluster.kubectl(['patch', 'pod', 'stranded', ...patch])).code).toBe(0);
  await reaches('stranded', 'NodeLost');
  await cluster.request('DELETE', `${PODS}/stranded`);
  expect(await troubleOf('stranded')).toMatchObject({ state: 'NodeLost' });
});
