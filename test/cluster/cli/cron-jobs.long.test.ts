// SPDX-License-Identifier: Apache-2.0
// The real CronJob and Job controllers under the recommended policy. No node runs the pods: the test reports how they end.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { ClusterIndex } from '../../../src/kubernetes/cache/cluster-index.ts';
import { watchedForm } from '../../../src/kubernetes/objects/trimmed.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { heldBytes } from '../../rig/held-memory.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
} from '../../rig/operator/objects.ts';
import { startOperatorProcess } from '../../rig/operator/operator-process.ts';
import type { Json } from '../../soak/cluster/objects.ts';

const ROOT = join(import.meta.dirname, '../../..');
const POLICY = join(ROOT, 'examples/policies/recommended.yaml');
const SHOPS = ['shop', 'refused', 'old-roles'];
const WAIT_MS = 240_000;

let cluster: ControlPlane;
let operator: Awaited<ReturnType<typeof startOperatorProcess>>;

const kubectl = async (line: string) => (await cluster.kubectl(line.split(' '))).stdout;
const all = async (what: string, namespace = 'shop'): Promise<Json[]> =>
  JSON.parse(await kubectl(`get ${what} -n ${namespace} -o json --show-managed-fields`)).items;
const plugin = (line: string) =>
  execFileSync(process.execPath, [join(ROOT, 'src/cli/main.ts'), ...line.split(' ')], {
    env: { ...process.env, KUBECONFIG: cluster.kubeconfigPath },
    encoding: 'utf8',
  });

const cronJob = (namespace: string, image: string, pod: object = {}) => ({
  apiVersion: 'batch/v1',
  kind: 'CronJob',
  metadata: { name: 'backup', namespace },
  spec: {
    schedule: '* * * * *',
    timeZone: 'Asia/Kathmandu',
    jobTemplate: {
      spec: {
        backoffLimit: 0,
        template: {
          spec: { restartPolicy: 'Never', containers: [{ name: 'app', image }], ...pod },
        },
      },
    },
  },
});

const endPods = async (): Promise<void> => {
  for (const { metadata, spec } of await all('pods --field-selector=status.phase=Pending')) {
    const [phase, exitCode, reason] =
      spec.containers[0].image === 'bad' ? ['Failed', 2, 'Error'] : ['Succeeded', 0, 'Completed'];
    const terminated = { exitCode, reason, finishedAt: new Date().toISOString() };
    const status = { phase, containerStatuses: [{ name: 'app', state: { terminated } }] };
    await kubectl(
      `patch pod ${metadata.name} -n shop --subresource=status -p ${JSON.stringify({ status })}`,
    );
  }
};

const eventually = (read: () => Promise<unknown>) =>
  expect.poll(() => endPods().then(read), { timeout: WAIT_MS, interval: 3_000 });

const start = async (): Promise<void> => {
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: 'op', name: OPERATOR },
    }),
    namespace: 'op',
    args: [`--watch-namespaces=${SHOPS}`],
    logFile: `${cluster.dir}/operator.log`,
    watchdog: cluster.watchdog,
  });
};

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'cron-jobs', kwok: true });
  await installKinds(cluster);
  const policy = parse(readFileSync(POLICY, 'utf8'));
  const roles: Json[] = SHOPS.flatMap((watches) =>
    operatorObjects({ namespace: 'op', watches, rollback: true }),
  );
  const old = roles.find(
    ({ kind, metadata }) => kind === 'Role' && metadata.namespace === 'old-roles',
  );
  old.rules = old.rules
    .map((rule: Json) => ({
      ...rule,
      resources: rule.resources.filter((each: string) => !/jobs|daemonsets|rollouts/.test(each)),
    }))
    .filter(({ resources }: Json) => resources.length > 0);
  await apply(cluster, [
    ...['op', ...SHOPS].map(namespaceObject),
    ...roles,
    ...SHOPS.map((namespace) => ({
      ...policy,
      metadata: { name: 'recommended', namespace },
      spec: { ...policy.spec, mode: 'Auto' },
    })),
    cronJob('shop', 'good'),
    cronJob('refused', 'good', { serviceAccountName: 'missing' }),
  ]);
  await start();
}, 20 * 60_000);

afterAll(async () => {
  await operator?.stop();
  await cluster?.stop();
});

it(
  'gives a failing CronJob one Incident, which its next success ends',
  async () => {
    await eventually(() => all('healingpolicies')).toMatchObject([
      { status: { targets: { workloads: 1 } } },
    ]);
    await apply(cluster, [cronJob('shop', 'bad')]);
    const outage = { reason: 'JobFailed', message: expect.stringContaining('code 2') };
    const failing = [
      { status: { state: 'Open', outage, changes: [{ kind: 'CronJob', suspect: true }] } },
    ];
    await eventually(() => all('incidents')).toMatchObject(failing);
    const [first] = await all('incidents');
    await operator.stop();
    await start();
    await eventually(() => all('incidents')).not.toMatchObject([
      { status: { outage: first.status.outage } },
    ]);
    expect(await all('incidents')).toMatchObject(failing);
    await apply(cluster, [cronJob('shop', 'good')]);
    await kubectl(first.status.diagnosis.advice.split(': kubectl ').at(-1));
    await eventually(() => all('incidents')).toMatchObject([
      { status: { state: 'Resolved', outcome: 'FixedBySomeone', occurrences: { count: 1 } } },
    ]);
    expect(await all('healingactions')).toEqual([]);
  },
  3 * WAIT_MS,
);

it(
  'says why a run cannot start',
  async () => {
    await eventually(() => all('incidents', 'refused')).toMatchObject([
      { status: { outage: { reason: 'ServiceAccountMissing' } } },
    ]);
  },
  WAIT_MS,
);

it('stays Ready without the permissions for the optional kinds', async () => {
  const [policy] = await all('healingpolicies', 'old-roles');
  expect(policy.status.conditions).toContainEqual(
    expect.objectContaining({ type: 'Ready', status: 'True' }),
  );
});

it('lists the runs in why', () => {
  const { deeds } = JSON.parse(plugin('why cj/backup -n shop -o json'));
  expect(deeds).toContainEqual(
    expect.objectContaining({ mark: 'bad', see: expect.stringMatching(/^job\//) }),
  );
});

it('keeps 5,000 finished Jobs in 20 MiB', async () => {
  const [job] = await all('jobs');
  const index = new ClusterIndex();
  const heapMiB = (): number => (heldBytes() + process.memoryUsage().heapUsed) / 2 ** 20;
  const before = heapMiB();
  const cached = Array.from({ length: 5_000 }, (_, number) => {
    const name = `backup-${30_000_000 + number}`;
    const text = JSON.stringify(job)
      .replaceAll(job.metadata.name, name)
      .replaceAll(job.metadata.uid, crypto.randomUUID());
    const object = watchedForm({ group: 'batch', resource: 'jobs' }).trim(JSON.parse(text));
    index.apply({ resource: 'jobs', namespace: 'shop', name, object });
    return object;
  });
  const added = heapMiB() - before;
  console.info(`5,000 Jobs take ${added.toFixed(1)} MiB`);
  expect(added).toBeLessThan(20);
  expect(index.runsOf({ ...job.metadata.ownerReferences[0], namespace: 'shop' })).toHaveLength(
    cached.length,
  );
});
