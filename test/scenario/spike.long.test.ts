// SPDX-License-Identifier: Apache-2.0
// Three equal Deployments on a real node, scaled by Homeostat alone. Two get the same fourfold spike, one of them with
// `surge`. The third has `surge` and a steady load, and the server that stands for its database becomes four times slower.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ReplicaHold } from '../../src/api/replica-hold.ts';
import { apply } from '../rig/operator/objects.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import type { Outcome } from '../rig/surge/load.ts';
import { addressOf, generateLoad, install, read, SHOP, scalingPolicy } from '../rig/surge/stage.ts';
import { surgeImage, surgeObjects } from '../rig/surge/workload.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const NAMES = ['plain', 'surging', 'waiting'] as const;
type Name = (typeof NAMES)[number];

const [CALM_SECONDS, SECONDS] = [80, 200];
/** Requests a second. Two pods serve twenty. */
const [RATE, REPLICAS] = [10, 2];

const policyOf = (name: Name) =>
  scalingPolicy(name, { minReplicas: REPLICAS, maxReplicas: 14, surge: name !== 'plain' });

let cluster: RealNodeCluster;
let slowFromMs = Number.POSITIVE_INFINITY;
let holds: readonly ReplicaHold[] = [];
let answers: Outcome['answers'] = [];

const database = createServer(({ url = '' }, response) => {
  const [, name, workMs] = url.split('/');
  const factor = name === 'waiting' && Date.now() > slowFromMs ? 4 : 1;
  setTimeout(() => response.end(), factor * Number(workMs));
});

const readyPods = async (name: Name): Promise<number> => {
  type Deployment = { status: { readyReplicas?: number } };
  const { status } = await read<Deployment>(cluster, '/apis/apps/v1', `deployments/${name}`);
  return status.readyReplicas ?? 0;
};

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
  await cluster.waitFor(`${name} has its pods`, async () => (await readyPods(name)) === REPLICAS);
  return addressOf(cluster, name);
};

const send = async (hosts: readonly string[], factor: number): Promise<Outcome['answers']> => {
  const rates = new Float64Array(SECONDS).fill(RATE).fill(factor * RATE, CALM_SECONDS);
  return (await generateLoad(cluster, hosts, rates)).answers;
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
    changes,
    added: changes.filter(({ from, to, second }) => second > 0 && to > from),
  };
};

describe.skipIf(skip !== undefined)('`surge` on a real node', () => {
  beforeAll(async () => {
    cluster = await startRealNode({ name: 'spike', dns: false, images: [await surgeImage()] });
    await once(database.listen(0, cluster.hostIp), 'listening');
    const startOperator = await install(cluster);
    const { ports } = await startOperator('operator');
    const hosts = await Promise.all(
      NAMES.map((name) => deploy(name, `http://${cluster.hostIp}:${ports.http}`)),
    );
    slowFromMs = Date.now() + 1_000 * CALM_SECONDS;
    answers = (await Promise.all([send(hosts.slice(0, 2), 4), send(hosts.slice(2), 1)])).flat();
    holds = (
      await read<{ items: ReplicaHold[] }>(cluster, '/apis/homeostat.dev/v1alpha1', 'replicaholds')
    ).items;
  });
  afterAll(async () => {
    database.close().closeAllConnections();
    await cluster?.stop();
  });

  it('refuses fewer requests of a fourfold spike', () => {
    expect(resultOf('surging').refused).toBeLessThan(resultOf('plain').refused);
  });

  it('gives pods back while the spike lasts, before any stabilization window is over', async () => {
    const { changes } = resultOf('surging');
    const most = Math.max(...changes.map(({ to }) => to));
    const left = await readyPods('surging');
    expect(changes.at(-1)?.to).toBeLessThan(most);
    expect(left).toBeLessThan(most);
    expect(left, 'four are busy all the time').toBeGreaterThan(4);
  });

  it('adds no pod for a slow database', () => {
    const { refused, added, status } = resultOf('waiting');
    expect(refused, 'requests did pile up').toBeGreaterThan(0);
    expect(added).toEqual([]);
    expect(status?.surge?.state).toBe('SlowDependency');
  });
});
