// SPDX-License-Identifier: Apache-2.0
// Floors beside the real KEDA operator. Its scaler asks a server of this test how long a queue is.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ReplicaHold } from '../../../src/api/replica-hold.ts';
import { FLOOR } from '../../../src/base/domain/cluster/marks.ts';
import { at } from '../../../src/kubernetes/objects/raw-json.ts';
import { PATIENCE_MS } from '../../patience.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { kubectlOrThrow } from '../../rig/gitops/controller.ts';
import { startKeda } from '../../rig/gitops/keda.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { sixReplicasPolicy } from '../autoscale/deployers.ts';
import { valueChanges } from './value-changes.ts';

const namespace = 'shop';
/** By the name of the workload; 0 by default. */
const queues = new Map<string, number>();
const server = createServer(({ url = '' }, response) =>
  response.end(JSON.stringify({ length: queues.get(url.slice(1)) ?? 0 })),
);
let cluster: ControlPlane;

const get = async <Body>(api: string, path: string) =>
  (await cluster.request<Body>('GET', `/apis/${api}/namespaces/${namespace}/${path}`)).body;
const kubectl = (...args: readonly string[]) => kubectlOrThrow(cluster, [...args, '-n', namespace]);

const stateOf = async (name: string) => {
  const scaled = await get('keda.sh/v1alpha1', `scaledobjects/${name}`);
  const hpa = await get('autoscaling/v2', `horizontalpodautoscalers/keda-hpa-${name}`);
  const holds = await get<{ items: ReplicaHold[] }>('homeostat.dev/v1alpha1', 'replicaholds');
  const status = holds.items.find(({ spec }) => spec.workload.name === name)?.status;
  return {
    minimum: at(scaled, 'spec', 'minReplicaCount'),
    hasFloor: at(scaled, 'metadata', 'annotations', FLOOR) !== undefined,
    hpaMinimum: at(hpa, 'spec', 'minReplicas'),
    ready: at(await get('apps/v1', `deployments/${name}`), 'status', 'readyReplicas') ?? 0,
    phase: status?.phase,
    reason: status?.reason,
  };
};

/** `expect.poll` does not work in concurrent tests. */
const reaches = (name: string, expected: object) =>
  cluster.waitFor(`${name} reaches ${JSON.stringify(expected)}`, async () => {
    expect(await stateOf(name)).toMatchObject(expected);
    return true;
  });
const HELD = { minimum: 6, hasFloor: true, hpaMinimum: 6, ready: 6, phase: 'Holding' };

const deploy = (name: string, spec: object) => {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/${name}`;
  const metadata = { url, valueLocation: 'length', targetValue: '10' };
  const scaledObject = {
    apiVersion: 'keda.sh/v1alpha1',
    kind: 'ScaledObject',
    metadata: { namespace, name },
    spec: {
      scaleTargetRef: { name },
      maxReplicaCount: 10,
      pollingInterval: 1,
      cooldownPeriod: 1,
      triggers: [{ type: 'metrics-api', metadata }],
      ...spec,
    },
  };
  return apply(cluster, [webDeployment(namespace, name), scaledObject]);
};

const changesOf = async (resource: string, name: string, field: string) =>
  valueChanges(await cluster.audit.read(), { resource, namespace, name, field }).slice(1);

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cluster = await startControlPlane({ name: 'keda', kwok: true });
  await Promise.all([cluster.addKwokNodes(2), installKinds(cluster), startKeda(cluster)]);
  await apply(cluster, [namespaceObject(namespace), namespaceObject('op')]);
  await apply(cluster, operatorObjects({ namespace: 'op', watches: namespace }));
  await startOperatorProcess({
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
  await cluster?.stop();
  server.close();
});

it.concurrent.each([
  // Without KEDA's metrics adapter the HPA removes no pod; KEDA itself goes to zero.
  ['set', 2, { hpaMinimum: 2 }],
  ['unset', undefined, { hpaMinimum: 1, ready: 0 }],
])('a floor is raised, honoured and returned: minimum %s', async (name, minimum, after) => {
  await deploy(name, { minReplicaCount: minimum });
  await reaches(name, after);
  await apply(cluster, [sixReplicasPolicy(namespace, name)]);
  await reaches(name, HELD);
  await kubectl('delete', 'healingpolicy', name);
  await reaches(name, { ...after, minimum, hasFloor: false, phase: undefined });
  expect(await changesOf('scaledobjects', name, 'minReplicaCount')).toEqual([
    [OPERATOR, 6],
    [OPERATOR, minimum],
  ]);
  expect(await changesOf('horizontalpodautoscalers', `keda-hpa-${name}`, 'minReplicas')).toEqual([
    ['keda-operator', 6],
    ['keda-operator', after.hpaMinimum],
  ]);
});

it.concurrent('with `idleReplicaCount`, zero replicas are KEDA at work and not a problem', async () => {
  const name = 'idle';
  queues.set(name, 5);
  await deploy(name, { idleReplicaCount: 0, minReplicaCount: 2 });
  await apply(cluster, [sixReplicasPolicy(namespace, name)]);
  await reaches(name, HELD);
  queues.set(name, 0);
  await reaches(name, {
    ready: 0,
    minimum: 2,
    hasFloor: false,
    phase: 'Watching',
    reason: 'Idle',
  });
  await kubectl(
    'wait',
    `healingpolicy/${name}`,
    '--for=condition=Scaling',
    `--timeout=${PATIENCE_MS}ms`,
  );
  queues.set(name, 5);
  await reaches(name, HELD);
});

it.concurrent('a pause takes the floor away until it ends', async () => {
  const name = 'paused';
  await deploy(name, { minReplicaCount: 2 });
  await apply(cluster, [sixReplicasPolicy(namespace, name)]);
  await reaches(name, HELD);
  await kubectl('annotate', 'scaledobject', name, 'autoscaling.keda.sh/paused-replicas=1');
  await reaches(name, { ready: 1, minimum: 2, hasFloor: false, reason: 'Paused' });
  await kubectl('annotate', 'scaledobject', name, 'autoscaling.keda.sh/paused-replicas-');
  await reaches(name, HELD);
});
