// SPDX-License-Identifier: Apache-2.0
// Three equal gunicorn Deployments on a real node get the same fourfold spike. Their spans leave out the wait for a
// worker. One has no `surge`, one has it and reports alone, and one has it behind a caller that sends spans too.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ReplicaHold } from '../../src/api/replica-hold.ts';
import { apply } from '../rig/operator/objects.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { gunicorn, gunicornImage } from '../rig/surge/gunicorn.ts';
import { type Outcome, secondsAbove } from '../rig/surge/load.ts';
import { addressOf, generateLoad, install, read, SHOP, scalingPolicy } from '../rig/surge/stage.ts';
import { surgeObjects } from '../rig/surge/workload.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const NAMES = ['plain', 'alone', 'called'] as const;
type Name = (typeof NAMES)[number];

const [CALM_SECONDS, SECONDS] = [75, 225];
/** Requests a second. Two pods serve twenty. */
const [RATE, REPLICAS] = [10, 2];
const GOAL = { seconds: 2, percentile: 0.95 };

let cluster: RealNodeCluster;
let holds: readonly ReplicaHold[] = [];
let load: Outcome;

/** @returns the address of its Service, when that answers */
const deploy = async (name: string, endpoint: string, upstream?: string): Promise<string> => {
  const program = gunicorn(upstream);
  const [deployment, service] = surgeObjects({
    namespace: SHOP,
    name,
    endpoint,
    program,
    startSeconds: 10,
  });
  await apply(cluster, [deployment, service]);
  return addressOf(cluster, name);
};

/** @returns the address that gets the load */
const deployScaled = async (name: Name, endpoint: string): Promise<string> => {
  await apply(cluster, [
    scalingPolicy(name, {
      minReplicas: REPLICAS,
      maxReplicas: 10,
      surge: name !== 'plain',
    }),
  ]);
  const address = await deploy(name, endpoint);
  await cluster.waitFor(`${name} has its pods`, async () => {
    type Deployment = { status: { readyReplicas?: number } };
    const { status } = await read<Deployment>(cluster, '/apis/apps/v1', `deployments/${name}`);
    return status.readyReplicas === REPLICAS;
  });
  return name === 'called' ? deploy('caller', endpoint, address) : address;
};

const statusOf = (name: Name) => holds.find(({ spec }) => spec.workload.name === name)?.status;
const lateSeconds = (name: Name): number =>
  secondsAbove(load.answers[NAMES.indexOf(name)] ?? [], GOAL);

describe.skipIf(skip !== undefined)('gunicorn under a fourfold spike', () => {
  beforeAll(async () => {
    cluster = await startRealNode({ name: 'pool', dns: false, images: [await gunicornImage()] });
    const startOperator = await install(cluster);
    const { ports } = await startOperator('operator');
    const hosts = await Promise.all(
      NAMES.map((name) => deployScaled(name, `http://${cluster.hostIp}:${ports.http}`)),
    );
    load = await generateLoad(
      cluster,
      hosts,
      new Float64Array(SECONDS).fill(RATE).fill(4 * RATE, CALM_SECONDS),
    );
    holds = (
      await read<{ items: ReplicaHold[] }>(cluster, '/apis/homeostat.dev/v1alpha1', 'replicaholds')
    ).items;
    for (const name of NAMES) {
      const course = (statusOf(name)?.changes ?? []).map(({ to, time, because }) => {
        const second = Math.round((Date.parse(time) - load.beganMs) / 1_000) - CALM_SECONDS;
        return `\n  ${to} at ${second} s: ${because}`;
      });
      console.log(`${name}: late for ${lateSeconds(name)} s${course.join('')}`);
    }
  });
  afterAll(() => cluster?.stop());

  it.each([
    ['alone', 'None'],
    ['called', 'Callers'],
  ] as const)('is late for less time with `surge`: %s', (name, queueSource) => {
    expect(lateSeconds(name)).toBeLessThan(lateSeconds('plain'));
    expect(statusOf(name)?.surge).toMatchObject({ queueSource });
  });
});
