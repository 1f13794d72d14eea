// SPDX-License-Identifier: Apache-2.0
// DaemonSets with their real controller, in a cluster of their own because they run on every node. It has no Argo Rollouts.
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { LEAK } from '../../rig/leaky-shop/leak.ts';
import { modelMemory } from '../../rig/operator/modelled-memory.ts';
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
  type SeenPod,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { startOperatorProcess } from '../../rig/operator/operator-process.ts';

const [OWN, LEAKING, PRIVILEGED, SURGING, RELEASED] = [
  'op',
  'leaking',
  'privileged',
  'surging',
  'released',
];
const OTHER = 'other';
const SHOPS = [OTHER, LEAKING, PRIVILEGED, SURGING, RELEASED];
const MIB = 2 ** 20;

const stops: (() => unknown)[] = [];
let cluster: ControlPlane;

const agent = (namespace: string, container: object = {}, more: object = {}) => {
  const {
    metadata,
    spec: { selector, template },
  } = webDeployment(namespace);
  Object.assign(template.spec.containers[0]!, container);
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata,
    spec: { selector, template, ...more },
  };
};

const policyIn = (namespace: string) =>
  fastPolicy(namespace, {
    targets: [
      { name: 'others', apiVersion: 'v1', kind: 'Pod', selector: {} },
      { name: 'agents', kind: 'DaemonSet', selector: {} },
      { name: 'rollouts', apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout', selector: {} },
    ],
    ...(namespace === RELEASED && {
      triggers: [{ name: 'release', rolloutRegression: { readyWithin: '5s' } }],
      actions: [{ name: 'back', rollback: { startupGrace: '1s' } }],
    }),
  });

const get = async (namespace: string, what: string, path: string) =>
  (await cluster.kubectl(['get', what, '-n', namespace, `-o=jsonpath={${path}}`])).stdout;

const incidentWith = (namespace: string, reason: string) =>
  cluster.waitFor(
    `the Incident in ${namespace} is ${reason}`,
    async () => {
      const all = await ourObjects(cluster, 'incidents', namespace);
      expect(
        all.map(({ status }) => status?.reason),
        all[0]?.status?.message,
      ).toEqual([reason]);
      return true;
    },
    120_000,
  );

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'daemon-sets', kwok: true });
  stops.push(() => cluster.stop());
  await Promise.all([installKinds(cluster), cluster.addKwokNodes(3)]);
  await apply(cluster, [
    ...[OWN, ...SHOPS].map(namespaceObject),
    ...SHOPS.flatMap((watches) => operatorObjects({ namespace: OWN, watches, rollback: true })),
    ...SHOPS.map(policyIn),
    ...[LEAKING, RELEASED].map((each) => agent(each)),
    {
      ...agent(OTHER, {}, { selector: undefined, replicas: 3 }),
      apiVersion: 'v1',
      kind: 'ReplicationController',
    },
    agent(PRIVILEGED, { securityContext: { capabilities: { add: ['NET_ADMIN'] } } }),
    agent(SURGING, {}, { updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } }),
  ]);
  await podsReady(cluster, SHOPS, 3);
  const operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({ serviceAccount: { namespace: OWN, name: OPERATOR } }),
    namespace: OWN,
    args: [`--watch-namespaces=${SHOPS}`, '--resource-metrics-interval=1s'],
    logFile: `${cluster.dir}/operator.log`,
    watchdog: cluster.watchdog,
  });
  const sinceMs = Date.now();
  const leaks = [OTHER, LEAKING, PRIVILEGED, SURGING].map(async (namespace) => {
    const [leaking] = await podsOf(cluster, namespace);
    const truth = ({ metadata }: SeenPod, nowMs: number): number =>
      metadata.uid === leaking?.metadata.uid
        ? 110 * MIB + ((nowMs - sinceMs) / 1_000) * LEAK.bytesPerSecond
        : 60 * MIB;
    return { namespace, truth, port: () => operator.ports.http };
  });
  const memory = modelMemory(cluster, await Promise.all(leaks));
  const metrics = await registerMetricsApi(cluster, memory.metrics);
  stops.push(
    () => operator.stop(),
    () => memory.stop(),
    () => metrics.stop(),
  );
}, 20 * 60_000);

afterAll(async () => {
  for (const stop of stops.toReversed()) await stop();
});

it.concurrent('replaces a leaking pod on its node', async () => {
  await incidentWith(LEAKING, 'Effective');
  const done = '.items[?(@.status.phase=="Succeeded")]';
  const replacement = await get(LEAKING, 'healingactions', `${done}.status.replacement.name`);
  const node = await get(LEAKING, 'healingactions', `${done}.spec.target.nodeName`);
  expect(node).not.toBe('');
  expect(await get(LEAKING, `pod/${replacement}`, '.spec.nodeName')).toBe(node);
});

it.concurrent('only reports a leak in the pods of another controller', async () => {
  await incidentWith(OTHER, 'UnsupportedOwner');
  expect(await get(OTHER, 'incidents', '..spec.subject.workload.kind')).toBe(
    'ReplicationController',
  );
  expect(await ourObjects(cluster, 'healingactions', OTHER)).toEqual([]);
});

it.concurrent.each([
  [PRIVILEGED, 'AwaitingApproval'],
  [SURGING, 'MinHealthy'],
])('evicts no pod of a %s one: %s', async (namespace, reason) => {
  await incidentWith(namespace, reason);
  expect(await get(namespace, 'healingactions', '..actedAt')).toBe('');
});

it.concurrent('rolls back a release whose pod crashes', async () => {
  await cluster.waitFor(
    'it is watched',
    async () => (await get(RELEASED, 'healingpolicies', '..triggers[0].state')) === 'Inactive',
  );
  const before = await get(RELEASED, 'daemonset/web', '.spec.template');
  const bad = agent(RELEASED, { image: 'web:bad' });
  // No node gets this pod, so the test can speak for its kubelet.
  Object.assign(bad.spec.template.spec, { schedulerName: 'none' });
  await apply(cluster, [bad]);
  const pod = await cluster.waitFor(
    'its first pod exists',
    async () =>
      (await get(RELEASED, 'pods', '.items[?(@.status.phase=="Pending")].metadata.name')) || false,
  );
  // The exit must follow `startupGrace`.
  const finishedAt = new Date(Date.now() + 1_000).toISOString();
  const terminated = { exitCode: 1, reason: 'Error', finishedAt };
  const crashing = {
    name: 'web',
    image: 'web:bad',
    imageID: '',
    ready: false,
    restartCount: 3,
    state: { waiting: { reason: 'CrashLoopBackOff' } },
    lastState: { terminated },
  };
  const status = JSON.stringify({ status: { containerStatuses: [crashing] } });
  await cluster.kubectl([
    'patch',
    'pod',
    pod,
    '-n',
    RELEASED,
    '--subresource=status',
    '-p',
    status,
  ]);
  await incidentWith(RELEASED, 'Effective');
  expect(await get(RELEASED, 'daemonset/web', '.spec.template')).toBe(before);
  await apply(cluster, [agent(RELEASED, { image: 'web:fixed' })]);
});
