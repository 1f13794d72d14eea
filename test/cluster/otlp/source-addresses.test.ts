// SPDX-License-Identifier: Apache-2.0
// A running operator with the rights of the chart knows senders by the addresses of their pods in a real API server.
import { Agent } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { point, WORKING_SET } from '../../fixtures/otlp/feed.ts';
import { send } from '../../fixtures/otlp/http-client.ts';
import { encode, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { gauge, metricsRequest } from '../../fixtures/otlp/samples.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { apply, namespaceObject, OPERATOR, operatorObjects } from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const [SHOP, HOME] = ['addressed-shop', 'addressed-op'];
const PODS = [
  { namespace: SHOP, name: 'web', address: '127.0.0.2' },
  { namespace: HOME, name: 'collector', address: '127.0.0.3' },
] as const;

let cluster: ControlPlane;
let operator: OperatorProcess;

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await apply(cluster, [SHOP, HOME].map(namespaceObject));
  await apply(cluster, operatorObjects({ namespace: HOME, watches: SHOP }));
  for (const { namespace, name, address } of PODS) {
    const metadata = { namespace, name };
    const spec = {
      serviceAccountName: name,
      schedulerName: 'none',
      containers: [{ name, image: name }],
    };
    await apply(cluster, [{ apiVersion: 'v1', kind: 'ServiceAccount', metadata }]);
    await apply(cluster, [{ apiVersion: 'v1', kind: 'Pod', metadata, spec }]);
    const patch = JSON.stringify({ status: { podIP: address, podIPs: [{ ip: address }] } });
    await cluster.kubectl([
      '-n',
      namespace,
      'patch',
      'pod',
      name,
      '--subresource=status',
      '--type=merge',
      '-p',
      patch,
    ]);
  }
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: HOME, name: OPERATOR },
    }),
    namespace: HOME,
    args: [`--watch-namespaces=${SHOP}`, `--otlp-trusted-senders=${HOME}/collector`],
    logFile: join(cluster.dir, 'addressed-operator.log'),
    watchdog: cluster.watchdog,
  });
  await cluster.waitFor(
    'the operator is ready',
    async () => (await operator.page('/readyz')).status === 200,
  );
}, 20 * 60_000);

afterAll(() => operator?.stop());

const counter = async (name: string): Promise<number> => {
  const { body } = await operator.page('/metrics');
  return Number(
    new RegExp(`counter="analysis.normaliser.${name}"\\} (\\d+)$`, 'm').exec(body)?.[1] ?? 0,
  );
};

/** Whether the claims of a resource are dropped when it comes from an address. */
const isCutOff = async (
  localAddress: string,
  resource: Record<string, string>,
): Promise<boolean> => {
  const [points, cutOff] = [await counter('dataPoints'), await counter('cutOff')];
  const body = encode(
    REQUEST_TYPES.metrics,
    metricsRequest([gauge(WORKING_SET, [point(Date.now())])], resource),
  );
  const agent = new Agent({ localAddress });
  await cluster.waitFor(
    'it is accepted',
    async () => (await send(operator.ports.http, { body, agent })).status === 200,
  );
  await cluster.waitFor('it is counted', async () => (await counter('dataPoints')) > points);
  return (await counter('cutOff')) > cutOff;
};

const podIn = (namespace: string) => ({ 'k8s.namespace.name': namespace, 'k8s.pod.name': 'web' });

it('lets a pod speak only for its own namespace', async () => {
  await cluster.waitFor('the pod is known', () => isCutOff(PODS[0].address, podIn('bank')));
  expect(await isCutOff(PODS[0].address, podIn(SHOP))).toBe(false);
});

it('trusts a listed ServiceAccount in a namespace that it does not otherwise watch', async () => {
  // An unattributed sender could claim this, but a namespace's resource cannot speak for a node.
  const node = { 'k8s.namespace.name': SHOP, 'k8s.node.name': 'node-1' };
  await cluster.waitFor('the Collector is known', () => isCutOff(PODS[1].address, node));
  expect(await isCutOff(PODS[1].address, podIn(SHOP))).toBe(false);
  expect(await isCutOff('127.0.0.4', node)).toBe(false);
});
