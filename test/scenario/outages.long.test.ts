// SPDX-License-Identifier: Apache-2.0
// The common outages side by side, with a real scheduler, controllers and kubelet, the recommended policy, the
// operator's own permissions and no telemetry. Ordinary changes go on beside them.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { Incident } from '../../src/api/incident.ts';
import type { OutageReason } from '../../src/base/domain/evidence/outage.ts';
import { nodeAppImage } from '../rig/images/node-app-image.ts';
import { bundleOperator } from '../rig/operator/bundle-operator.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  ourObjects,
} from '../rig/operator/objects.ts';
import { startOperatorProcess } from '../rig/operator/operator-process.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';

const [SHOP, OWN, IMAGE] = ['shop', 'homeostat-system', 'outages:1'];
const ROOT = join(import.meta.dirname, '../..');
const PROGRAM = `
const mode = process.argv[2];
if (mode === 'eat') Buffer.alloc(300 * 2 ** 20, 1);
if (mode === 'fill') require('node:fs').writeFileSync('/scratch/file', Buffer.alloc(4 * 2 ** 20, 1));
require('node:http').createServer((_, response) => response.end()).listen(8080);
process.on('SIGTERM', () => process.exit());
`;

const probe = (port: number) => ({ tcpSocket: { port }, periodSeconds: 5 });

const workload = (name: string, pod: object = {}, container: object = {}, kind = 'Deployment') => ({
  apiVersion: 'apps/v1',
  kind,
  metadata: { name, namespace: SHOP },
  spec: {
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name } },
      spec: {
        containers: [
          {
            name: 'app',
            image: IMAGE,
            ports: [{ containerPort: 8080 }],
            readinessProbe: probe(8080),
            ...container,
          },
        ],
        ...pod,
      },
    },
  },
});

const service = (name: string, app: string, targetPort = 8080) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name, namespace: SHOP },
  spec: { selector: { app }, ports: [{ port: 80, targetPort }] },
});

const mounting = (name: string, source: object, container: object = {}) =>
  workload(
    name,
    { volumes: [{ name: 'v', ...source }] },
    { volumeMounts: [{ name: 'v', mountPath: '/scratch' }], ...container },
  );

const OUTAGES: readonly (readonly [OutageReason, words: string, ReturnType<typeof workload>])[] = [
  ['QuotaExceeded', 'exceeded quota', workload('quota', { priorityClassName: 'limited' })],
  [
    'ServiceAccountMissing',
    '"gone" not found',
    workload('account', { serviceAccountName: 'gone' }),
  ],
  [
    'ServiceAccountMissing',
    '"gone" not found',
    workload('set', { serviceAccountName: 'gone' }, {}, 'StatefulSet'),
  ],
  [
    'NodesCordoned',
    'were unschedulable',
    workload('cordon', { nodeSelector: { pool: 'cordoned' } }),
  ],
  [
    'TaintNotTolerated',
    'untolerated taint',
    workload('taint', { nodeSelector: { pool: 'tainted' } }),
  ],
  ['AffinityUnmet', 'affinity/selector', workload('affinity', { nodeSelector: { pool: 'none' } })],
  [
    'NoCapacity',
    'Insufficient cpu',
    workload('capacity', {}, { resources: { requests: { cpu: '500' } } }),
  ],
  [
    'ClaimUnbound',
    'unbound immediate',
    mounting('claim', { persistentVolumeClaim: { claimName: 'data' } }),
  ],
  [
    'ImageUnavailable',
    'ErrImageNeverPull',
    workload('image', {}, { image: 'outages:2', imagePullPolicy: 'Never' }),
  ],
  [
    'ConfigMissing',
    'configmap "settings" not found',
    workload('config', {}, { envFrom: [{ configMapRef: { name: 'settings' } }] }),
  ],
  [
    'ConfigMissing',
    'secret "tls" not found',
    mounting('secret', { secret: { secretName: 'tls' } }),
  ],
  ['ProbePort', 'connection refused', workload('readiness', {}, { readinessProbe: probe(9090) })],
  ['ProbePort', 'livenessProbe', workload('liveness', {}, { livenessProbe: probe(9090) })],
  [
    'OOMKilled',
    'OOMKilled',
    workload('memory', {}, { args: ['eat'], resources: { limits: { memory: '64Mi' } } }),
  ],
  [
    'Evicted',
    'exceeds the limit',
    mounting('evicted', { emptyDir: { sizeLimit: '1Mi' } }, { args: ['fill'] }),
  ],
  ['ServiceSelector', 'app=typo', workload('selector')],
  ['ServicePort', 'targetPort 8081', workload('port')],
];

const SURROUNDINGS = [
  {
    apiVersion: 'scheduling.k8s.io/v1',
    kind: 'PriorityClass',
    metadata: { name: 'limited' },
    value: 0,
  },
  {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { name: 'limited', namespace: SHOP },
    spec: {
      hard: { pods: '0' },
      scopeSelector: {
        matchExpressions: [{ scopeName: 'PriorityClass', operator: 'In', values: ['limited'] }],
      },
    },
  },
  {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'data', namespace: SHOP },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  },
];

const skip = await reasonToSkipRealNode();

describe.skipIf(skip !== undefined)('outages without telemetry', () => {
  let cluster: Awaited<ReturnType<typeof startRealNode>>;
  let brokenMs = 0;

  const kubectl = async (command: string): Promise<void> => {
    const { code, stderr } = await cluster.kubectl([...command.split(' '), '-n', SHOP]);
    expect(code, stderr).toBe(0);
  };
  /** Those of workloads. The claim that stays Pending gets its own, as a fault of the platform. */
  const incidents = async () =>
    ((await ourObjects(cluster, 'incidents', SHOP)) as unknown as readonly Incident[]).filter(
      ({ spec }) => !('objectRef' in spec),
    );
  const about = async (name: string) =>
    (await incidents()).filter(({ spec }) => spec.subject.workload.name === name);

  beforeAll(async () => {
    const files = [{ path: 'app.cjs', content: PROGRAM }];
    const image = await nodeAppImage({ name: IMAGE, files, entrypoint: ['/app.cjs'] });
    cluster = await startRealNode({
      images: [image],
      dns: false,
      kubeProxy: false,
      controlPlane: { kwok: true },
    });
    await installKinds(cluster);
    for (const pool of ['cordoned', 'tainted'])
      await cluster.addKwokNodes(1, { namePrefix: pool, labels: { pool } });
    await kubectl('cordon -l pool=cordoned');
    await kubectl('taint nodes -l pool=tainted dedicated=batch:NoSchedule');
    const policy = parse(readFileSync(join(ROOT, 'examples/policies/recommended.yaml'), 'utf8'));
    await apply(cluster, [SHOP, OWN].map(namespaceObject));
    await apply(cluster, [
      ...operatorObjects({ namespace: OWN, watches: SHOP, rollback: true }),
      ...SURROUNDINGS,
      {
        ...policy,
        metadata: { ...policy.metadata, namespace: SHOP },
        spec: { ...policy.spec, mode: 'Auto' },
      },
      ...['selector', 'port', 'rolled', 'idle'].flatMap((name) => [
        workload(name),
        service(`to-${name}`, name),
      ]),
    ]);
    await startOperatorProcess({
      main: await bundleOperator(cluster),
      kubeconfig: await cluster.kubeconfigFor({
        serviceAccount: { namespace: OWN, name: OPERATOR },
      }),
      namespace: OWN,
      args: [`--watch-namespaces=${SHOP}`],
      logFile: join(cluster.dir, 'operator.log'),
      watchdog: cluster.watchdog,
    });
    await kubectl('wait deployments --all --for=condition=Available --timeout=300s');
    await cluster.waitFor('the operator has seen the Services work', async () =>
      /1 of 1 replicas are Ready/.test(
        JSON.stringify(await ourObjects(cluster, 'healingpolicies', SHOP)),
      ),
    );
    await kubectl('rollout restart deployment/rolled');
    await kubectl('scale deployment/idle --replicas=0');
    await kubectl('rollout status deployment/rolled');
    brokenMs = Date.now();
    await apply(cluster, [
      ...OUTAGES.map(([, , object]) => object),
      service('to-selector', 'typo'),
      service('to-port', 'port', 8081),
    ]);
  });
  afterAll(() => cluster?.stop());

  it.each(OUTAGES)('names %s (%s)', async (reason, words, { metadata: { name } }) => {
    const { metadata, status } = await cluster.waitFor(
      `${name} has an Incident with the reason ${reason}`,
      async () => (await about(name)).find((each) => each.status?.outage?.reason === reason),
      Math.max(0, brokenMs + 360_000 - Date.now()),
    );
    const openedS = Math.round((Date.parse(metadata.creationTimestamp) - brokenMs) / 1_000);
    console.log(
      `${openedS} s: ${status?.title}. ${status?.summary?.cause} ${status?.summary?.todo}`,
    );
    expect(status?.summary?.cause).toContain(words);
    // These are certain only after a start, or after a second eviction.
    const certainS = { ProbePort: 60, Evicted: 240, OOMKilled: 30 }[reason as string] ?? 0;
    expect(openedS).toBeLessThan(certainS + 120);
  });

  it('opens one Incident for each, none for ordinary changes, and takes no action', async () => {
    const names = (await incidents()).map(({ spec }) => spec.subject.workload.name);
    expect(names.sort()).toEqual(OUTAGES.map(([, , { metadata }]) => metadata.name).sort());
    // The workload that is OOM-killed may get a request for a higher limit.
    const actions = await ourObjects(cluster, 'healingactions', SHOP);
    expect(
      actions.filter(
        ({ spec }) => !(spec['mode'] === 'Approve' && 'raiseLimit' in Object(spec['action'])),
      ),
    ).toEqual([]);
  });

  it('shows the reason in `status` and `why`', async () => {
    const plugin = async (...args: readonly string[]) => {
      const place = ['-n', SHOP, '--kubeconfig', cluster.kubeconfigPath];
      const { stdout } = await runCommand(process.execPath, [
        join(ROOT, 'src/cli/main.ts'),
        ...args,
        ...place,
      ]);
      return stdout;
    };
    expect(await plugin('status')).toMatch(/quota +Failing .*QuotaExceeded/);
    expect(await plugin('why', 'deployment/capacity')).toMatch(/Insufficient\s+cpu/);
  });

  it('ends an Incident when its workload is available', async () => {
    await kubectl('create configmap settings');
    await kubectl('create serviceaccount gone');
    await kubectl('rollout restart deployment/account');
    await apply(cluster, [service('to-selector', 'selector')]);
    for (const name of ['config', 'account', 'selector'])
      await cluster.waitFor(
        `the Incident of ${name} is Resolved`,
        async () => (await about(name)).map(({ status }) => status?.state).join() === 'Resolved',
        300_000,
      );
  });
});
