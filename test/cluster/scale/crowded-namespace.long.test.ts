// SPDX-License-Identifier: Apache-2.0
// A leaking pod among so many that no answer holds them all, nor all records of earlier terms: every list
// must come in pages. A few huge pods stand for ten thousand usual ones, which `npm run bench:scale` has.
// The short forms: test/unit/kubernetes/client/cluster-port.test.ts and test/cluster/kube/reflector.long.test.ts.
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { healingAction, healingActionStatus } from '../../fixtures/api/records.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type MetricsApi, registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { type Stored, store } from '../../rig/control-plane/stored-objects.ts';
import { type MemoryModel, modelMemory } from '../../rig/operator/modelled-memory.ts';
import {
  apply,
  fastPolicy,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  ourObjects,
  podsOf,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';

const SHOP = 'crowded';
/** Namespace of records that have ended: before a term they are read all the same. */
const ARCHIVE = 'archive';
const OWN = 'op-crowded';
const MIB = 2 ** 20;
/** The most that the operator takes of one answer. */
const LONGEST_ANSWER = 64 * MIB;
/** Just below what the API server lets an object have in annotations. */
const NOTE = 'x'.repeat(250_000);
const TOO_MANY = Math.ceil((1.1 * LONGEST_ANSWER) / NOTE.length);
const LAST_EPOCH = 41;
/** Young enough that nobody clears them up. */
const MADE_AT = new Date().toISOString().replace(/\.\d+Z$/, 'Z');

let cluster: ControlPlane;
let metrics: MetricsApi;
let memory: MemoryModel;
let operator: OperatorProcess;
let leaking = { uid: '', sinceMs: Number.POSITIVE_INFINITY };

const metadata = (namespace: string, name: string) => ({
  namespace,
  name,
  uid: `uid-${name}`,
  creationTimestamp: MADE_AT,
  annotations: { note: NOTE },
});

/** It waits for ever, and nobody writes it again. */
const neighbour = (_: unknown, index: number): Stored => ({
  key: `pods/${SHOP}/neighbour-${index}`,
  object: {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: metadata(SHOP, `neighbour-${index}`),
    spec: { schedulerName: 'nobody', containers: [{ name: 'idle', image: 'idle' }] },
    status: { phase: 'Pending' },
  },
});

/** The last that a list gives has the highest epoch. */
const record = (_: unknown, index: number): Stored => {
  const name = `restart-${String(index).padStart(6, '0')}`;
  const epoch = index === TOO_MANY - 1 ? LAST_EPOCH : 1;
  const fence = { epoch, holder: 'nobody' };
  return {
    key: `homeostat.dev/healingactions/${ARCHIVE}/${name}`,
    object: {
      ...healingAction,
      metadata: metadata(ARCHIVE, name),
      spec: { ...healingAction.spec, fencing: { ...healingAction.spec.fencing, ...fence } },
      status: { ...healingActionStatus, fence, phase: 'Succeeded' },
    },
  };
};

beforeAll(async () => {
  // Its own: the others would have to read all this, too.
  cluster = await startControlPlane({ name: 'crowded', kwok: true });
  await Promise.all([installKinds(cluster), cluster.addKwokNodes(1)]);
  await apply(cluster, [SHOP, ARCHIVE, OWN].map(namespaceObject));
  await apply(cluster, [
    ...operatorObjects({ namespace: OWN, watches: SHOP }),
    webDeployment(SHOP),
    fastPolicy(SHOP),
  ]);
  await apply(cluster, operatorObjects({ namespace: OWN, watches: ARCHIVE }));
  const many = { length: TOO_MANY };
  const objects = [...Array.from(many, neighbour), ...Array.from(many, record)];
  await Promise.all([podsReady(cluster, [SHOP], 3), store(cluster.etcdPort, objects)]);
  const truth = ({ metadata }: { metadata: { uid: string } }, nowMs: number): number =>
    60 * MIB +
    (metadata.uid === leaking.uid ? Math.max(0, nowMs - leaking.sinceMs) * 0.0025 * MIB : 0);
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: OWN, name: OPERATOR },
    }),
    namespace: OWN,
    // Every list in `deleted` is forbidden, as after its Role went with it. The others must not wait for it.
    args: [`--watch-namespaces=deleted,${SHOP},${ARCHIVE}`, '--resource-metrics-interval=2s'],
    logFile: join(cluster.dir, 'operator.log'),
    watchdog: cluster.watchdog,
  });
  memory = modelMemory(cluster, [{ namespace: SHOP, truth, port: () => operator.ports.http }]);
  metrics = await registerMetricsApi(cluster, memory.metrics);
  await cluster.waitFor('the operator takes figures', () =>
    memory.deliveries(SHOP).some(({ status }) => status === 200),
  );
}, 20 * 60_000);

afterAll(async () => {
  await metrics?.stop();
  await memory?.stop();
  await operator?.stop();
  await cluster?.stop();
});

it('heals a leaking pod although no answer holds all pods or all records', async () => {
  const [pod] = await podsOf(cluster, SHOP);
  if (pod === undefined) throw new Error('there is no pod');
  leaking = { uid: pod.metadata.uid, sinceMs: Date.now() };
  // Whether it helped is judged by figures, not by lists.
  await cluster.waitFor('the pod is evicted', async () =>
    (await podsOf(cluster, SHOP)).every(({ metadata }) => metadata.uid !== pod.metadata.uid),
  );
  const [record] = await ourObjects(cluster, 'healingactions', SHOP);
  expect(record?.spec).toMatchObject({
    target: { uid: pod.metadata.uid },
    fencing: { epoch: LAST_EPOCH + 1 },
  });
});
