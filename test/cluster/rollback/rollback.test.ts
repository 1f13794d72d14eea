// SPDX-License-Identifier: Apache-2.0
// A release that never gets Ready, before the real controllers, and an operator with the rights of its chart.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { mustHelm } from '../../chart/helm.ts';
import { startArgoRollouts } from '../../rig/control-plane/argo-rollouts.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import {
  apply,
  fastPolicy,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  ourObjects,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

// The tests only wait, each for a workload of its own.
vi.setConfig({ maxConcurrency: 12 });

const [SHOP, OWN] = ['released', 'op-released'];
const ARGO = { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' };
const NOWHERE = { nodeSelector: { there: 'is-none' } };
const STRATEGIES = {
  canary: { canary: { steps: [{ setWeight: 30 }, { pause: {} }] } },
  'blue-green': { blueGreen: { activeService: 'blue-green' } },
};

let cluster: ControlPlane;
let operator: OperatorProcess;
let removeArgo: (() => Promise<void>) | undefined;

const kubectl = async (...args: readonly string[]): Promise<string> => {
  const { stdout, stderr, code } = await cluster.kubectl([...args, '-n', SHOP]);
  expect(code, stderr).toBe(0);
  return stdout;
};
const field = (object: string, path: string) => kubectl('get', object, `-o=jsonpath={${path}}`);
const patch = (object: string, body: object, ...more: readonly string[]) =>
  kubectl('patch', object, '--type=merge', '-p', JSON.stringify(body), ...more);

const REGRESSION = { rolloutRegression: { readyWithin: '5s' } };
const IMPATIENT = { startupGrace: '1s' };

const policyFor = (name: string, type: object, trigger: object = REGRESSION, rollback = {}) => ({
  ...fastPolicy(SHOP, {
    targets: [{ name, ...type, resourceName: name }],
    triggers: [{ name: 'release', ...trigger }],
    actions: [{ name: 'back', rollback }],
  }),
  metadata: { name, namespace: SHOP },
});

const incidentOf = (workload: string, reason: string) =>
  cluster.waitFor(
    `the Incident of ${workload} is ${reason}`,
    async () =>
      (await ourObjects(cluster, 'incidents', SHOP)).find(
        ({ metadata, status }) => metadata.name.startsWith(workload) && status?.reason === reason,
      ) ?? false,
  );

/** A Deployment with a change cause; `spec` goes over its pod, `container` over its container. */
const release = (name: string, cause: string, container: object, spec: object = {}) => {
  const plain = webDeployment(SHOP, name);
  const containers = [{ name: 'web', image: `web:${cause}`, ...container }];
  return {
    ...plain,
    metadata: { ...plain.metadata, annotations: { 'kubernetes.io/change-cause': cause } },
    spec: {
      ...plain.spec,
      template: {
        ...plain.spec.template,
        spec: { serviceAccountName: 'default', ...spec, containers },
      },
    },
  };
};
type Release = ReturnType<typeof release>;

const good = (name: string) =>
  release(
    name,
    'good',
    {
      args: ['--good'],
      env: [
        { name: 'KEPT', value: 'good' },
        { name: 'DROPPED', value: 'good' },
      ],
      ports: [{ containerPort: 80 }],
      livenessProbe: { httpGet: { port: 80 } },
    },
    { serviceAccountName: 'previous' },
  );
const bad = (name: string) =>
  release(
    name,
    'bad',
    { env: [{ name: 'KEPT', value: 'bad' }], livenessProbe: { tcpSocket: { port: 81 } } },
    // With another ServiceAccount, the rollback would ask.
    { ...NOWHERE, serviceAccountName: 'previous' },
  );
/** Changes some fields that the rollback restored, and leaves out the others. */
const fixed = (name: string) =>
  release(name, 'fixed', {
    args: ['--fixed'],
    env: [{ name: 'KEPT', value: 'fixed' }],
    livenessProbe: { exec: { command: ['true'] } },
  });

/** Each with its deployer, and what that deploys after the rollback. */
const DEPLOYED = [
  ['helm-fixed', 'helm', fixed],
  ['helm-again', 'helm', bad],
  ['applied', 'kubectl', fixed],
] as const;

/** Writes it as a chart. @returns the chart's folder, and the manifest in it */
const written = (manifest: Release): readonly [string, string] => {
  const { name } = manifest.metadata;
  const chart = join(cluster.dir, name);
  const file = join(chart, 'templates', 'deployment.yaml');
  mkdirSync(join(chart, 'templates'), { recursive: true });
  writeFileSync(
    join(chart, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name, version: '1.0.0' }),
  );
  writeFileSync(file, JSON.stringify(manifest, null, 1));
  return [chart, file];
};

const deploy = (deployer: 'helm' | 'kubectl', manifest: Release) => {
  const [chart, file] = written(manifest);
  return deployer === 'kubectl'
    ? kubectl('apply', '--server-side', '-f', file)
    : mustHelm(
        ['upgrade', '--install', manifest.metadata.name, chart, '-n', SHOP],
        cluster.kubeconfigPath,
      );
};

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await apply(cluster, [namespaceObject(SHOP), namespaceObject(OWN)]);
  removeArgo = await startArgoRollouts(cluster, SHOP);
  await kubectl('create', 'service', 'clusterip', 'blue-green', '--tcp=80');
  const types = {
    web: { kind: 'Deployment' },
    synced: { kind: 'Deployment' },
    queue: { kind: 'StatefulSet' },
  };
  await kubectl('create', 'serviceaccount', 'previous');
  const ordered = webDeployment(SHOP, 'ordered');
  await Promise.all(DEPLOYED.map(([name, deployer]) => deploy(deployer, good(name))));
  await apply(cluster, [
    ...operatorObjects({ namespace: OWN, watches: SHOP }),
    ...Object.entries(types).flatMap(([name, type]) => [
      { ...webDeployment(SHOP, name), ...type },
      policyFor(name, type),
    ]),
    ...DEPLOYED.map(([name]) => policyFor(name, { kind: 'Deployment' })),
    {
      ...ordered,
      kind: 'StatefulSet',
      spec: { ...ordered.spec, updateStrategy: { type: 'RollingUpdate' } },
    },
    // The Job of `migrating` starts in the same namespace and second, so it could belong to this release too.
    policyFor(
      'ordered',
      { kind: 'StatefulSet' },
      { crashLoop: {} },
      { ...IMPATIENT, afterMigration: 'Allow' },
    ),
    webDeployment(SHOP, 'migrating'),
    policyFor('migrating', { kind: 'Deployment' }, { crashLoop: {} }, IMPATIENT),
    ...Object.entries(STRATEGIES).flatMap(([name, strategy]) => {
      const { metadata, spec } = webDeployment(SHOP, name);
      return [{ ...ARGO, metadata, spec: { ...spec, strategy } }, policyFor(name, ARGO)];
    }),
  ]);
  await podsReady(cluster, [SHOP], 30);
  await kubectl(
    'wait',
    '--for=jsonpath={.status.phase}=Healthy',
    'rollouts',
    '--all',
    '--timeout=5m',
  );
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({ serviceAccount: { namespace: OWN, name: OPERATOR } }),
    namespace: OWN,
    args: [`--watch-namespaces=${SHOP}`],
    logFile: join(cluster.dir, 'operator-released.log'),
    watchdog: cluster.watchdog,
  });
}, 20 * 60_000);

afterAll(async () => {
  await operator?.stop();
  await removeArgo?.();
});

it('says before any release that the right to roll back is missing', async () => {
  await cluster.waitFor('all is watched', async () =>
    (await ourObjects(cluster, 'healingpolicies', SHOP)).every(
      ({ status }) => status?.triggers?.[0]?.state === 'Inactive',
    ),
  );
  expect(await kubectl('describe', 'healingpolicy/web')).toContain('--set rbac.rollback=true');
  await apply(cluster, operatorObjects({ namespace: OWN, watches: SHOP, rollback: true }));
});

it.concurrent.each(['deployment/web', 'statefulset/queue'])(
  'brings %s back to what it was',
  async (object) => {
    const before = await field(object, '.spec.template');
    await patch(object, { spec: { template: { spec: NOWHERE } } });
    const { metadata } = await incidentOf(object.split('/')[1] ?? '', 'Effective');
    expect(await field(object, '.spec.template')).toBe(before);
    expect(await field(object, '.status.readyReplicas')).toBe('3');
    const { stdout } = await runCommand(process.execPath, [
      join(import.meta.dirname, '../../../src/cli/main.ts'),
      'explain',
      `incident/${metadata.name}`,
      '-n',
      SHOP,
      '--kubeconfig',
      cluster.kubeconfigPath,
    ]);
    expect(stdout).toMatch(/Cause .*release of[\s\S]*Done +Homeostat rolled back [\s\S]*helped/);
  },
);

it.concurrent('takes back a release whose init container keeps failing, once its Job has stopped', async () => {
  const object = 'deployment/migrating';
  const before = await field(object, '.spec.template');
  const migrate = { name: 'migrate', image: 'migrate' };
  const template = { spec: { ...NOWHERE, restartPolicy: 'Never', containers: [migrate] } };
  await apply(cluster, [
    {
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata: { name: 'schema', namespace: SHOP },
      spec: { template },
    },
  ]);
  await patch(object, { spec: { template: { spec: { ...NOWHERE, initContainers: [migrate] } } } });
  const pod = await cluster.waitFor('its first pod exists', async () => {
    const pending = ['-l=app=migrating', '--field-selector=status.phase=Pending', '-o=name'];
    return (await kubectl('get', 'pods', ...pending)).trim() || false;
  });
  // No node has this pod, so the test speaks for its kubelet. The exit must follow `startupGrace`.
  const finishedAt = new Date(Date.now() + 1_000).toISOString();
  const failing = {
    ...migrate,
    imageID: '',
    ready: false,
    restartCount: 3,
    state: { waiting: { reason: 'CrashLoopBackOff' } },
    lastState: { terminated: { exitCode: 1, reason: 'Error', finishedAt } },
  };
  await patch(pod, { status: { initContainerStatuses: [failing] } }, '--subresource=status');
  expect((await incidentOf('migrating', 'NotCorroborated')).status?.message).toContain(
    'Job schema',
  );
  await patch('job/schema', { spec: { suspend: true } });
  const { status } = await incidentOf('migrating', 'Effective');
  expect(JSON.stringify(status)).toMatch(
    /container migrate of migrating-\S+ has terminated 4 times/,
  );
  expect(await field(object, '.spec.template')).toBe(before);
});

it.concurrent.each(DEPLOYED)('lets the next deploy of %s win', async (name, deployer, next) => {
  const object = `deployment/${name}`;
  const before = await field(object, '.spec.template');
  await deploy(deployer, bad(name));
  await incidentOf(name, 'Effective');
  expect(await field(object, '.spec.template')).toBe(before);
  const recorded = await field(
    'healingactions',
    `.items[?(@.spec.workload.name=="${name}")].spec.intents[0].body`,
  );
  expect(recorded).not.toContain('--good');
  // The last operation makes the API server refuse the masked patch.
  const [, badFile] = written(bad(`${name}-copy`));
  await kubectl('create', '-f', badFile);
  const applies = async (body: string) =>
    (
      await cluster.kubectl([
        'patch',
        `${object}-copy`,
        '-n',
        SHOP,
        '--dry-run=server',
        '--type=json',
        '-p',
        body,
      ])
    ).code === 0;
  expect([
    await applies(recorded),
    await applies(JSON.stringify(JSON.parse(recorded).slice(0, -1))),
  ]).toEqual([false, true]);
  await kubectl('delete', `${object}-copy`);
  const history = await kubectl('rollout', 'history', object);
  expect(history.trim().split('\n').at(-1)).toMatch(/^3 +good$/);
  await deploy(deployer, next(name));
  // The same manifest on an object without a past.
  const [, file] = written({ ...next(name), metadata: next(`${name}-new`).metadata });
  const expected = await kubectl(
    'create',
    '--dry-run=server',
    '-f',
    file,
    '-o=jsonpath={.spec.template}',
  );
  expect(await field(object, '.spec.template')).toBe(expected);
});

it.concurrent('recreates the first pod of a StatefulSet from the template, though the bad rollout had finished', async () => {
  const object = 'statefulset/ordered';
  const goodRevision = await field(object, '.status.updateRevision');
  await kubectl('set', 'image', object, 'web=web:bad');
  await cluster.waitFor(
    'the bad rollout has finished',
    async () => (await field(object, '.status.currentRevision')) !== goodRevision,
  );
  const finishedAt = new Date().toISOString();
  const crashing = {
    name: 'web',
    image: 'web:bad',
    imageID: '',
    ready: false,
    restartCount: 3,
    state: { waiting: { reason: 'CrashLoopBackOff' } },
    lastState: {
      terminated: { exitCode: 1, reason: 'Error', finishedAt },
    },
  };
  const status = {
    conditions: [{ type: 'Ready', status: 'False' }],
    containerStatuses: [crashing],
  };
  await patch('pod/ordered-0', { status }, '--subresource=status');
  // The other pods have crashed too, and are Ready again for the moment.
  const running = { ...crashing, ready: true, state: { running: { startedAt: finishedAt } } };
  for (const pod of ['pod/ordered-1', 'pod/ordered-2'])
    await patch(pod, { status: { containerStatuses: [running] } }, '--subresource=status');
  await incidentOf('ordered', 'Effective');
  // On a simulated node a pod of the bad revision would get Ready, and be replaced last instead of first.
  const born = JSON.parse(await kubectl('get', 'pods', '-l=app=ordered', '-o=json')).items.map(
    ({ metadata }: { metadata: { resourceVersion: string } }) => Number(metadata.resourceVersion),
  );
  expect(born[0]).toBe(Math.min(...born));
  expect(await field(object, '.status.currentRevision')).toBe(goodRevision);
});

it.concurrent('leaves to Git what comes from Git', async () => {
  await patch(
    'deployment/synced',
    { spec: { template: { spec: NOWHERE } } },
    '--field-manager=argocd-controller',
  );
  await incidentOf('synced', 'OwnedByGit');
  expect(await field('deployment/synced', '.metadata.generation')).toBe('2');
});

it.concurrent.each(Object.keys(STRATEGIES))(
  'aborts the %s update of an Argo Rollout, also one from Git',
  async (name) => {
    const object = `rollout/${name}`;
    const stable = await field(object, '.status.stableRS');
    await patch(
      object,
      { spec: { template: { spec: NOWHERE } } },
      '--field-manager=argocd-controller',
    );
    await incidentOf(name, 'Effective');
    expect(JSON.parse(await field(object, '.status'))).toMatchObject({
      abort: true,
      stableRS: stable,
      availableReplicas: 3,
    });
    expect(await field(object, '.metadata.generation')).toBe('2');
  },
);
