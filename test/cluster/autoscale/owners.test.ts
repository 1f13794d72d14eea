// SPDX-License-Identifier: Apache-2.0
// The files of examples/autoscale/ as they are, with the chart's rights. Pods are simulated, and the test sends
// their spans. Of KEDA, Argo and Flux there is what the operator sees of them: kinds, and managers of fields.
import { randomBytes } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { ReplicaHold } from '../../../src/api/replica-hold.ts';
import { DOWNSCALER_SAVED, FLOOR, HELD } from '../../../src/base/domain/cluster/marks.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY, template } from '../../chart/helm.ts';
import { ROOT, textOf } from '../../docs/markdown.ts';
import { PATIENCE_MS } from '../../patience.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import {
  apply,
  namespaceObject,
  OPERATOR,
  podsOf,
  podsReady,
  type SeenPod,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { helmUpgrade, sixReplicasPolicy } from './deployers.ts';

const SHOP = 'shop';
const EXAMPLES = 'examples/autoscale';
/** Who applies a file, where that is no person. */
const GIT: Readonly<Record<string, readonly string[]>> = {
  'git-hpa.yaml': ['--field-manager=argocd-controller'],
  'git-keda.yaml': ['--field-manager=kustomize-controller', '--server-side'],
};
const DEPLOYMENTS = ['web', 'checkout', 'search', 'catalog', 'cart', 'orders', 'nightly'];
const ORDERS = { namespace: SHOP, name: 'orders' };
const APIS = {
  deployments: 'apps/v1',
  horizontalpodautoscalers: 'autoscaling/v2',
  scaledobjects: 'keda.sh/v1alpha1',
  rollouts: 'argoproj.io/v1alpha1',
  replicaholds: 'homeostat.dev/v1alpha1',
} as const;
/** Each workload begins with three pods, and these are too slow. */
const [PODS, REQUEST_MS, GAP_MS] = [3, 1_000, 40];

interface Seen {
  readonly metadata: Readonly<
    Record<'annotations' | 'labels', Record<string, string> | undefined>
  > & { readonly uid: string };
  readonly spec: Readonly<
    Record<'replicas' | 'minReplicas' | 'minReplicaCount', number | undefined>
  >;
  readonly items: readonly ReplicaHold[];
}

let cluster: ControlPlane;
let operator: OperatorProcess;
let account = '';
let sending: NodeJS.Timeout | undefined;

const pathOf = (plural: keyof typeof APIS, name: string): string =>
  `/apis/${APIS[plural]}/namespaces/${SHOP}/${plural}/${name}`;
const read = async (plural: keyof typeof APIS, name = ''): Promise<Seen> =>
  (await cluster.request<Seen>('GET', pathOf(plural, name))).body;
const statusOf = async (workload: string) =>
  (await read('replicaholds')).items.find(({ spec }) => spec.workload.name === workload)?.status;
const replicasOf = async (name: string) => (await read('deployments', name)).spec.replicas;
const marksOf = ({ metadata }: Seen) =>
  [metadata.annotations?.[FLOOR], metadata.labels?.[HELD]].filter(Boolean);
const soon = <T>(look: () => Promise<T>) =>
  expect.poll(look, { timeout: PATIENCE_MS, interval: 250 });

const kubectl = async (...args: readonly string[]): Promise<void> =>
  expect(await cluster.kubectl(args)).toMatchObject({ code: 0, stderr: '' });

const definition = (group: string, kind: string, subresources: object = {}) => {
  const plural = `${kind.toLowerCase()}s`;
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  const versions = [{ name: 'v1alpha1', served: true, storage: true, schema, subresources }];
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  };
};

const ownedBy = async (plural: keyof typeof APIS, kind: string, name: string) => {
  const { uid } = (await read(plural, name)).metadata;
  return {
    namespace: SHOP,
    ownerReferences: [{ apiVersion: APIS[plural], kind, name, uid, controller: true }],
  };
};

const createWorkloads = async (): Promise<void> => {
  const scale = {
    specReplicasPath: '.spec.replicas',
    statusReplicasPath: '.status.replicas',
    labelSelectorPath: '.status.selector',
  };
  await apply(cluster, [
    namespaceObject(SHOP),
    definition('keda.sh', 'ScaledObject'),
    definition('argoproj.io', 'Rollout', { scale }),
  ]);
  await kubectl(
    'wait',
    '--for=condition=Established',
    'crd',
    '--all',
    `--timeout=${PATIENCE_MS}ms`,
  );
  const payments = webDeployment(SHOP, 'payments');
  // Not applied server-side: replicas that an applier manages are never written.
  const items = [
    ...DEPLOYMENTS.map((name) => webDeployment(SHOP, name)),
    {
      ...payments,
      apiVersion: APIS.rollouts,
      kind: 'Rollout',
      status: { replicas: PODS, selector: 'app=payments' },
    },
  ];
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  expect(await cluster.kubectl(['create', '-f', '-'], { input })).toMatchObject({ code: 0 });
  const metadata = { name: 'payments-1', ...(await ownedBy('rollouts', 'Rollout', 'payments')) };
  await apply(cluster, [{ ...payments, kind: 'ReplicaSet', metadata }]);
  await podsReady(cluster, [SHOP], PODS * (DEPLOYMENTS.length + 1));
};

const kedasHpa = async (name: string) => ({
  apiVersion: APIS.horizontalpodautoscalers,
  kind: 'HorizontalPodAutoscaler',
  metadata: { name: `keda-hpa-${name}`, ...(await ownedBy('scaledobjects', 'ScaledObject', name)) },
  spec: { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name }, maxReplicas: 40 },
});

/** The server spans of one pod in the last second. */
const spansOf = ({ metadata: { uid, labels } }: SeenPod) => ({
  resource: {
    attributes: Object.entries({ 'service.name': labels['app'], 'k8s.pod.uid': uid }).map(
      ([key, stringValue]) => ({ key, value: { stringValue } }),
    ),
  },
  scopeSpans: [
    {
      spans: Array.from({ length: 1_000 / GAP_MS }, (_, i) => ({
        name: 'GET /',
        kind: 2,
        traceId: randomBytes(16).toString('hex'),
        spanId: randomBytes(8).toString('hex'),
        startTimeUnixNano: `${Date.now() - i * GAP_MS - REQUEST_MS}000000`,
        endTimeUnixNano: `${Date.now() - i * GAP_MS}000000`,
      })),
    },
  ],
});

const sendSpans = (pods: readonly SeenPod[]): Promise<unknown> =>
  fetch(`http://127.0.0.1:${operator.ports.http}/v1/traces`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ resourceSpans: pods.map(spansOf) }),
  })
    .then((reply) => reply.arrayBuffer())
    // The next second brings others.
    .catch(() => undefined);

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'owners', kwok: true });
  const install = [
    'install',
    OPERATOR,
    CHART,
    NO_POLICY,
    '-n',
    NAMESPACE,
    '--create-namespace',
    '--set=replicas=0',
  ];
  await Promise.all([cluster.addKwokNodes(2), mustHelm(install, cluster.kubeconfigPath)]);
  await createWorkloads();
  for (const file of await readdir(join(ROOT, EXAMPLES))) {
    await kubectl('apply', '-f', join(ROOT, EXAMPLES, file), ...(GIT[file] ?? []));
  }
  await apply(cluster, await Promise.all(['checkout', 'catalog'].map(kedasHpa)));
  await helmUpgrade(cluster, { ...ORDERS, minReplicas: 2 });
  await helmUpgrade(cluster, { namespace: SHOP, name: 'nightly', minReplicas: 3 });
  await apply(cluster, [sixReplicasPolicy(SHOP, ORDERS.name), sixReplicasPolicy(SHOP, 'nightly')]);
  account = await cluster.kubeconfigFor({
    serviceAccount: { namespace: NAMESPACE, name: OPERATOR },
  });
  operator = await startOperatorProcess({
    kubeconfig: account,
    namespace: NAMESPACE,
    watchdog: cluster.watchdog,
    logFile: join(cluster.dir, 'operator.log'),
  });
  const pods = await podsOf(cluster, SHOP);
  sending = setInterval(() => void sendSpans(pods), 1_000);
});
afterAll(async () => {
  clearInterval(sending);
  await cluster?.stop();
});

describe('an example for each owner of replicas', () => {
  it('raises the minimum of an HPA, which then adds the pods', async () => {
    await soon(() => statusOf('web')).toMatchObject({ phase: 'Holding', owner: 'HPA web' });
    await soon(() => replicasOf('web')).toBeGreaterThan(PODS);
    const hpa = await read('horizontalpodautoscalers', 'web');
    expect(JSON.parse(hpa.metadata.annotations?.[FLOOR] ?? '')).toMatchObject({
      before: 2,
      value: hpa.spec.minReplicas,
    });
  });

  it('lets `helm upgrade` through while it holds a floor', async () => {
    await soon(() => statusOf('orders')).toMatchObject({ held: { before: 2, value: 6 } });
    await helmUpgrade(cluster, { ...ORDERS, minReplicas: 3 });
  });

  it('has conditions that `kubectl wait` understands', async () => {
    const holds = (await read('replicaholds')).items;
    const web = holds.find(({ spec }) => spec.workload.name === 'web');
    for (const condition of ['Ready', 'Holding', 'AwaitingApproval=false']) {
      const hold = `replicahold/${web?.metadata.name}`;
      await kubectl(
        'wait',
        hold,
        '-n',
        SHOP,
        `--for=condition=${condition}`,
        `--timeout=${PATIENCE_MS}ms`,
      );
    }
  });

  it('raises the minimum of a ScaledObject', async () => {
    await soon(() => statusOf('checkout')).toMatchObject({ phase: 'Holding' });
    const scaled = await read('scaledobjects', 'checkout');
    expect(scaled.spec.minReplicaCount).toBeGreaterThan(PODS);
    expect(marksOf(scaled)).toHaveLength(2);
  });

  it('scales another kind with the Role of its example', async () => {
    await soon(() => statusOf('payments')).toMatchObject({ phase: 'Holding' });
    expect((await read('rollouts', 'payments')).spec.replicas).toBeGreaterThan(PODS);
  });

  it.each([
    ['cart', 'git-hpa.yaml', /name: (homeostat_\w+)\s+selector:\s+matchLabels: \{(.*)\}/],
    ['catalog', 'git-keda.yaml', /query: max\((\w+)\{(.*)\}\)/],
  ])('has the series for %s that %s asks for', async (name, file, query) => {
    await soon(() => statusOf(name)).toMatchObject({ phase: 'Advising' });
    const [, metric, selector = ''] = query.exec(textOf(`${EXAMPLES}/${file}`)) ?? [];
    const labels = [...selector.matchAll(/(\w+)\W+(\w+)/g)].map(
      ([, key, value]) => `${key}="${value}"`,
    );
    expect(labels).toContain(`workload="${name}"`);
    await soon(async () => {
      const lines = (await operator.page('/metrics')).body.split('\n');
      const series = lines.find((line) =>
        [`${metric}{`, ...labels].every((part) => line.includes(part)),
      );
      return Number(series?.split(' ').at(-1));
    }).toBeGreaterThan(PODS);
  });

  it('sets replicas that nobody owns, once a person has run the command that it names', async () => {
    await soon(async () => (await statusOf('search'))?.asked?.expected).toBeGreaterThan(PODS);
    const status = await statusOf('search');
    expect([status?.phase, await replicasOf('search')]).toEqual(['AwaitingApproval', PODS]);
    await soon(async () => {
      const columns = 'custom-columns=:.spec.holdRef.name,:.status.message';
      return (await cluster.kubectl(['get', 'incidents', '-A', '-o', columns])).stdout;
    }).toContain(`--request ${status?.approval?.request}`);
    const command = status?.message.split('kubectl homeostat ')[1]?.split(' ') ?? [];
    const args = [
      join(ROOT, 'src/cli/plugin.ts'),
      ...command,
      `--kubeconfig=${cluster.kubeconfigPath}`,
    ];
    expect(await runCommand(process.execPath, args)).toMatchObject({ code: 0, stderr: '' });
    await soon(() => replicasOf('search')).toBeGreaterThan(PODS);
  });

  it.each(['kube-green', 'downscaler'])(
    'keeps the minimum through a downtime of %s',
    async (tool) => {
      const hpa = () => read('horizontalpodautoscalers', 'nightly');
      const write = (minReplicas: number, saved: string | null) => {
        const body = {
          metadata: { annotations: { [DOWNSCALER_SAVED]: saved } },
          spec: { minReplicas },
        };
        return kubectl(
          'patch',
          'hpa',
          'nightly',
          '-n',
          SHOP,
          `--field-manager=${tool}`,
          '-p',
          JSON.stringify(body),
        );
      };
      const holding = { phase: 'Holding', held: { before: 3, value: 6 } };
      await soon(() => statusOf('nightly')).toMatchObject(holding);
      if (tool === 'downscaler') await write(1, '6');
      else {
        const live = await hpa();
        const metadata = { ...live.metadata, managedFields: undefined, resourceVersion: undefined };
        const input = JSON.stringify({ ...live, metadata, spec: { ...live.spec, minReplicas: 1 } });
        const args = [
          'apply',
          '--server-side',
          '--force-conflicts',
          `--field-manager=${tool}`,
          '-f-',
        ];
        expect(await cluster.kubectl(args, { input })).toMatchObject({ code: 0 });
      }
      await soon(() => statusOf('nightly')).toMatchObject({ reason: 'Paused' });
      await soon(async () => marksOf(await hpa())).toEqual([]);
      await write(Number((await hpa()).metadata.annotations?.[DOWNSCALER_SAVED] ?? 6), null);
      await soon(() => statusOf('nightly')).toMatchObject(holding);
    },
  );

  it('leaves the minimum to a person who edits it', async () => {
    await kubectl('patch', 'hpa', 'web', '-n', SHOP, '-p', '{"spec":{"minReplicas":3}}');
    await soon(() => statusOf('web')).toMatchObject({ reason: 'Overruled' });
    await soon(async () => marksOf(await read('horizontalpodautoscalers', 'web'))).toEqual([]);
    expect((await read('horizontalpodautoscalers', 'web')).spec.minReplicas).toBe(3);
  });

  it('gives floors back by the hook of an uninstall, and takes no pods away', async () => {
    await operator.stop();
    expect(marksOf(await read('scaledobjects', 'checkout'))).toHaveLength(2);
    const { stdout } = await template(['--show-only=templates/finish.yaml']);
    const [role, binding, job] = parseAllDocuments(stdout).map((each) => each.toJSON());
    await apply(cluster, [role, binding]);
    const args = [
      join(ROOT, 'src/main.ts'),
      ...job.spec.template.spec.containers[0].args,
      `--kubeconfig=${account}`,
    ];
    expect((await runCommand(process.execPath, args)).stderr).toContain('nothing is left to do');
    const scaled = await read('scaledobjects', 'checkout');
    expect([scaled.spec.minReplicaCount, marksOf(scaled)]).toEqual([2, []]);
    expect((await read('horizontalpodautoscalers', 'web')).spec.minReplicas).toBe(3);
    expect(await replicasOf('search')).toBeGreaterThan(PODS);
    expect((await read('replicaholds')).items).toEqual([]);
    expect((await read('horizontalpodautoscalers', 'orders')).spec.minReplicas).toBe(3);
    await helmUpgrade(cluster, { ...ORDERS, minReplicas: 4 });
  });

  it('has written to the owners only, and to nothing that Git owns', async () => {
    const written = (await cluster.audit.read())
      .filter(({ user }) => user.username === `system:serviceaccount:${NAMESPACE}:${OPERATOR}`)
      .flatMap(({ objectRef }) => objectRef ?? [])
      .filter(
        ({ namespace, apiGroup, resource }) =>
          namespace === SHOP && apiGroup !== 'homeostat.dev' && resource !== 'events',
      )
      .map(({ resource, name = '', subresource = '' }) => join(resource, name, subresource));
    expect([...new Set(written)].toSorted()).toEqual([
      'deployments/search/scale',
      'horizontalpodautoscalers/nightly',
      'horizontalpodautoscalers/orders',
      'horizontalpodautoscalers/web',
      'rollouts/payments/scale',
      'scaledobjects/checkout',
    ]);
  });
});
