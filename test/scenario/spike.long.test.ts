// SPDX-License-Identifier: Apache-2.0
// Three equal Deployments on a real node, scaled by Homeostat alone. Two get the same fourfold spike, one of them with
// `surge`. The third has `surge` and a steady load, and the server that stands for its database becomes four times slower.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ReplicaHold } from '../../src/api/replica-hold.ts';
import { bundleOperator } from '../rig/operator/bundle-operator.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
} from '../rig/operator/objects.ts';
import { startOperatorProcess } from '../rig/operator/operator-process.ts';
import { weighNodeGroup } from '../rig/real-node/cgroups.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { arrivalsOf, isServed, type Outcome } from '../rig/surge/load.ts';
import { POD } from '../rig/surge/pod.ts';
import { surgeImage, surgeObjects } from '../rig/surge/workload.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const [SHOP, HOME] = ['shop', 'homeostat-system'];
const NAMES = ['plain', 'surging', 'waiting'] as const;
type Name = (typeof NAMES)[number];
const GENERATOR = join(import.meta.dirname, '../rig/surge/generator.ts');
const [CALM_SECONDS, SECONDS] = [80, 170];
/** Requests a second. Two pods serve twenty. */
const [RATE, REPLICAS] = [10, 2];

const policyOf = (name: Name) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name, namespace: SHOP },
  spec: {
    mode: 'Auto',
    targets: [{ name: 'web', kind: 'Deployment', resourceName: name }],
    actions: [
      {
        name: 'scale',
        autoscale: {
          slo: { latency: '2s', concurrency: POD.workers },
          minReplicas: REPLICAS,
          maxReplicas: 8,
          surge: name !== 'plain',
        },
      },
    ],
  },
});

let cluster: RealNodeCluster;
let slowFromMs = Number.POSITIVE_INFINITY;
let holds: readonly ReplicaHold[] = [];
let answers: Outcome['answers'] = [];

const database = createServer(({ url = '' }, response) => {
  const [, name, workMs] = url.split('/');
  const factor = name === 'waiting' && Date.now() > slowFromMs ? 4 : 1;
  setTimeout(() => response.end(), factor * Number(workMs));
});

const read = async <T>(api: string, path: string): Promise<T> =>
  (await cluster.request<T>('GET', `${api}/namespaces/${SHOP}/${path}`)).body;

/** @returns the address of its Service, when all its pods are Ready */
const deploy = async (name: Name, endpoint: string): Promise<string> => {
  const databaseUrl = `http://${cluster.hostIp}:${(database.address() as AddressInfo).port}/${name}`;
  const [deployment, service] = surgeObjects({
    namespace: SHOP,
    name,
    endpoint,
    databaseUrl,
    startSeconds: 10,
  });
  await apply(cluster, [deployment, service, policyOf(name)]);
  await cluster.waitFor(`${name} has its pods`, async () => {
    const { status } = await read<{ status: { readyReplicas?: number } }>(
      '/apis/apps/v1',
      `deployments/${name}`,
    );
    return status.readyReplicas === REPLICAS;
  });
  const { spec } = await read<{ spec: { clusterIP: string } }>('/api/v1', `services/${name}`);
  await cluster.waitFor(`${name} answers`, () => isServed(spec.clusterIP, POD.serviceMs));
  return spec.clusterIP;
};

const send = async (hosts: readonly string[], factor: number): Promise<Outcome['answers']> => {
  const rates = new Float64Array(SECONDS).fill(RATE).fill(factor * RATE, CALM_SECONDS);
  const input = JSON.stringify(arrivalsOf(rates, 1));
  const sent = await cluster.exec([process.execPath, GENERATOR, ...hosts], { input });
  expect(sent.code, sent.stderr).toBe(0);
  return (JSON.parse(sent.stdout) as Outcome).answers;
};

const resultOf = (name: Name) => {
  const status = holds.find(({ spec }) => spec.workload.name === name)?.status;
  const changes = (status?.changes ?? []).map((each) => ({
    ...each,
    second: Math.round((Date.parse(each.time) - slowFromMs) / 1_000),
  }));
  const own = answers[NAMES.indexOf(name)] ?? [];
  const refused = own.filter(({ latencyMs }) => latencyMs === null).length;
  const course = changes.map(({ to, second, because }) => `\n  ${to} at ${second} s: ${because}`);
  console.log(
    `${name}: ${refused} of ${own.length} requests refused; ${status?.message}${course.join('')}`,
  );
  return {
    status,
    refused,
    added: changes.filter(({ from, to, second }) => second > 0 && to > from),
  };
};

describe.skipIf(skip !== undefined)('`surge` on a real node', () => {
  beforeAll(async () => {
    cluster = await startRealNode({ name: 'spike', dns: false, images: [await surgeImage()] });
    // Starved of CPU, more pods would serve no more.
    await weighNodeGroup(cluster.netnsName, 20);
    await once(database.listen(0, cluster.hostIp), 'listening');
    const [main] = await Promise.all([bundleOperator(cluster), installKinds(cluster)]);
    const rights = operatorObjects({ namespace: HOME, watches: SHOP });
    await apply(cluster, [...[SHOP, HOME].map(namespaceObject), ...rights]);
    const { ports } = await startOperatorProcess({
      main,
      namespace: HOME,
      watchdog: cluster.watchdog,
      kubeconfig: await cluster.kubeconfigFor({
        serviceAccount: { namespace: HOME, name: OPERATOR },
      }),
      logFile: join(cluster.dir, 'operator.log'),
      args: [`--watch-namespaces=${SHOP}`, `--otlp-http-address=${cluster.hostIp}:0`],
    });
    const hosts = await Promise.all(
      NAMES.map((name) => deploy(name, `http://${cluster.hostIp}:${ports.http}`)),
    );
    slowFromMs = Date.now() + 1_000 * CALM_SECONDS;
    answers = (await Promise.all([send(hosts.slice(0, 2), 4), send(hosts.slice(2), 1)])).flat();
    holds = (await read<{ items: ReplicaHold[] }>('/apis/homeostat.dev/v1alpha1', 'replicaholds'))
      .items;
  });
  afterAll(async () => {
    database.close().closeAllConnections();
    await cluster?.stop();
  });

  it('refuses fewer requests of a fourfold spike', () => {
    expect(resultOf('surging').refused).toBeLessThan(resultOf('plain').refused);
  });

  it('adds no pod for a slow database', () => {
    const { refused, added, status } = resultOf('waiting');
    expect(refused, 'requests did pile up').toBeGreaterThan(0);
    expect(added).toEqual([]);
    expect(status?.surge?.state).toBe('SlowDependency');
  });
});
