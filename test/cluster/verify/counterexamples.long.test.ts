// SPDX-License-Identifier: Apache-2.0
// Counterexamples of `verify --cluster` are replayed with the real controllers and the real operator, and happen.
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Result } from '../../../src/cli/verify/result.ts';
import {
  deployment,
  hpa,
  invariant,
  pdb,
  policy,
  type Raw,
  statefulSet,
  withMetadata,
} from '../../fixtures/verified-objects.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type MetricsApi, registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { type MemoryModel, modelMemory } from '../../rig/operator/modelled-memory.ts';
import {
  apply,
  fastPolicy,
  isReady,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  ourObjects,
  podsOf,
  podsReady,
  type SeenPod,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const [SHOP, SCALED, OWN] = ['verified', 'verified-scalers', 'op-verified'];
const MIB = 2 ** 20;
const PLUGIN = join(import.meta.dirname, '../../../src/cli/main.ts');

const containers = [{ name: 'web', image: 'web', resources: { limits: { memory: '256Mi' } } }];
const db = statefulSet({ name: 'db', replicas: 3, serviceName: 'db', pod: { containers } });
const web = deployment({ replicas: 3, pod: { containers } });
const [apart, overlapping] = [deployment({ name: 'apart' }), deployment({ name: 'overlapping' })];
const dbBudget = (minAvailable: number) =>
  pdb({ minAvailable, selector: { matchLabels: { app: 'db' } } }, 'db');

const evicting = (of: Raw): Raw => {
  const { targets: _, ...spec } = fastPolicy(SHOP).spec;
  const actions = [{ name: 'restart', restart: { order: 'EvictFirst', stateful: 'Allow' } }];
  return policy(of, { ...spec, actions }, of.metadata.name);
};

let cluster: ControlPlane;
let operator: OperatorProcess;
let memory: MemoryModel;
let metrics: MetricsApi;
let result: Result;
/** Since when each pod leaks, by uid. */
const leaks = new Map<string, number>();

const applyIn = (namespace: string, ...objects: readonly Raw[]) =>
  apply(
    cluster,
    objects.map((each) => withMetadata(each, { namespace })),
  );

const findingOn = (workload: string) =>
  result.findings.find(({ workloads }) => workloads.includes(workload));

const read = async <T>(path: string): Promise<T> => (await cluster.request<T>('GET', path)).body;

const conditionIs = (name: string, type: string, reason: string) =>
  cluster.waitFor(
    `${type} of policy ${name} has the reason ${reason}`,
    async () =>
      (await ourObjects(cluster, 'healingpolicies', SHOP))
        .find(({ metadata }) => metadata.name === name)
        ?.status?.conditions?.some((each) => each.type === type && each.reason === reason) === true,
  );

const leak = async (app: string): Promise<SeenPod> => {
  const pod = (await podsOf(cluster, SHOP)).find(({ metadata }) => metadata.labels['app'] === app);
  leaks.set(pod?.metadata.uid ?? '', Date.now());
  return pod as SeenPod;
};

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await apply(cluster, [SHOP, SCALED, OWN].map(namespaceObject));
  await apply(cluster, operatorObjects({ namespace: OWN, watches: SHOP }));
  const watched = invariant(web, { minReady: { replicas: 3 }, enforcement: 'Monitor' });
  await applyIn(SHOP, db, dbBudget(3), evicting(db), web, watched, evicting(web));
  await applyIn(
    SCALED,
    apart,
    hpa(apart, 1, 2),
    withMetadata(hpa(apart, 4, 6), { name: 'apart-2' }),
    overlapping,
    hpa(overlapping, 1, 5),
    withMetadata(hpa(overlapping, 1, 5), { name: 'other' }),
  );
  await podsReady(cluster, [SHOP], 6);
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({ serviceAccount: { namespace: OWN, name: OPERATOR } }),
    namespace: OWN,
    args: [`--watch-namespaces=${SHOP}`, '--resource-metrics-interval=2s'],
    logFile: join(cluster.dir, 'operator-verified.log'),
    watchdog: cluster.watchdog,
  });
  const truth = ({ metadata }: SeenPod, nowMs: number): number =>
    60 * MIB + (Math.max(0, nowMs - (leaks.get(metadata.uid) ?? nowMs)) * 1.5 * MIB) / 1_000;
  memory = modelMemory(cluster, [{ namespace: SHOP, truth, port: () => operator.ports.http }]);
  metrics = await registerMetricsApi(cluster, memory.metrics);
  const args = [
    PLUGIN,
    'verify',
    '--cluster',
    '-A',
    '-ojson',
    `--kubeconfig=${cluster.kubeconfigPath}`,
  ];
  result = JSON.parse((await runCommand(process.execPath, args)).stdout);
}, 20 * 60_000);

afterAll(async () => {
  await metrics?.stop();
  await memory?.stop();
  await operator?.stop();
  await cluster?.kubectl(['delete', 'hpa', '--all', '-n', SCALED]);
});

it.concurrent('two HPAs whose bounds do not meet scale up and down without end', async () => {
  expect(findingOn(`Deployment ${SCALED}/apart`)).toMatchObject({ rule: 'Oscillation' });
  type Events = { items: { involvedObject: { name: string }; count?: number }[] };
  const path = `/api/v1/namespaces/${SCALED}/events?fieldSelector=reason=SuccessfulRescale`;
  await cluster.waitFor('each HPA has undone the other twice', async () => {
    const repeated = (await read<Events>(path)).items.filter(({ count = 1 }) => count >= 2);
    const names = repeated.map(({ involvedObject }) => involvedObject.name);
    return names.includes('apart') && names.includes('apart-2');
  });
});

it.concurrent('two HPAs whose bounds overlap both stop', async () => {
  expect(findingOn(`Deployment ${SCALED}/overlapping`)).toMatchObject({ rule: 'Conflict' });
  type Hpa = { status?: { conditions?: { reason: string }[] } };
  for (const name of ['overlapping', 'other']) {
    const path = `/apis/autoscaling/v2/namespaces/${SCALED}/horizontalpodautoscalers/${name}`;
    await cluster.waitFor(
      `HPA ${name} has stopped`,
      async () =>
        (await read<Hpa>(path)).status?.conditions?.some(
          (x) => x.reason === 'AmbiguousSelector',
        ) === true,
    );
  }
});

it.concurrent('a budget keeps a leak from being healed, until the fix is applied', async () => {
  const finding = findingOn(`StatefulSet ${SHOP}/db`);
  expect(finding).toMatchObject({
    rule: 'Unhealable',
    fix: { edits: [{ field: 'spec.minAvailable' }] },
  });
  const { metadata } = await leak('db');
  await conditionIs('db', 'Verified', 'CounterexampleFound');
  await conditionIs('db', 'HealingRefused', 'PDBBlocked');
  await applyIn(SHOP, dbBudget(Number(finding?.fix?.edits[0]?.value)));
  await conditionIs('db', 'Verified', 'HoldsWithinBounds');
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: metadata.name } };
  const path = `/api/v1/namespaces/${SHOP}/pods/${metadata.name}/eviction?dryRun=All`;
  await cluster.waitFor('the pod can be evicted', async () => {
    return (await cluster.request('POST', path, eviction)).status < 300;
  });
});

it.concurrent('a restart breaks an invariant that is only monitored', async () => {
  expect(findingOn(`Deployment ${SHOP}/web`)).toMatchObject({ rule: 'InvariantBroken' });
  const pods = `/api/v1/namespaces/${SHOP}/pods?labelSelector=app%3Dweb`;
  const before = await read<{ items: SeenPod[]; metadata: { resourceVersion: string } }>(pods);
  const { metadata } = await leak('web');
  await cluster.waitFor('the leaking pod is evicted', async () =>
    (await podsOf(cluster, SHOP)).every((pod) => pod.metadata.uid !== metadata.uid),
  );
  // A simulated pod is Ready too soon for a poll to see the gap, so the changes are read from a watch.
  const since = `watch=1&timeoutSeconds=2&resourceVersion=${before.metadata.resourceVersion}`;
  const { stdout } = await cluster.kubectl(['get', '--raw', `${pods}&${since}`]);
  const serving = new Set(before.items.map((pod) => pod.metadata.uid));
  const counts = stdout
    .trim()
    .split('\n')
    .map((line) => {
      const { type, object } = JSON.parse(line) as { type: string; object: SeenPod };
      const serves = type !== 'DELETED' && !object.metadata.deletionTimestamp && isReady(object);
      serving[serves ? 'add' : 'delete'](object.metadata.uid);
      return serving.size;
    });
  expect(Math.min(...counts)).toBe(2);
});
