// SPDX-License-Identifier: Apache-2.0
/** `backtest --prometheus` and `simulate --prometheus`, as a user types them, against a real Prometheus. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Report } from '../../../src/offline/backtest/backtest.ts';
import { growing, histogram, openMetrics, series } from '../../fixtures/prometheus/series.ts';
import { webDeployment } from '../../rig/operator/objects.ts';
import { type Prometheus, startPrometheus } from '../../rig/prometheus.ts';
import { CannedTransport, say } from '../../unit/cli/canned-cluster.ts';
import { DECLARED } from './declared-cases.ts';

const START_MS = Date.parse('2026-03-01T00:00:00Z');
const [MIB, SECONDS, FAULT] = [2 ** 20, 7_200, 6_600];
const POD = { namespace: 'shop', pod: 'web-7d9f8c6b5-x2x9z' };
const POLICY = {
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name: 'all' },
  spec: {
    targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
    triggers: [
      { name: 'errors', errorRate: {} },
      { name: 'leak', memoryLeak: {} },
    ],
    actions: [{ name: 'restart', restart: {} }],
  },
};

const objects = (namespace = 'shop') => {
  const web = webDeployment(namespace);
  const spec = { ...web.spec, replicas: 1 };
  const made = {
    ...web.metadata,
    creationTimestamp: '2026-02-01T00:00:00Z',
    resourceVersion: '1',
    generation: 1,
    annotations: { 'deployment.kubernetes.io/revision': '1' },
  };
  const status = { observedGeneration: 1, replicas: 1, updatedReplicas: 1, availableReplicas: 1 };
  const labels = { app: 'web', 'pod-template-hash': '7d9f8c6b5' };
  const template = { ...spec.template, metadata: { labels } };
  const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'web' };
  const ownerReferences = [{ ...owner, controller: true }];
  const items = [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { ...made, uid: 'service' },
      spec: { selector: { app: 'web' }, ports: [{ port: 80 }] },
    },
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { ...made, uid: 'web' }, spec, status },
    {
      apiVersion: 'apps/v1',
      kind: 'ReplicaSet',
      spec: { ...spec, template },
      metadata: { ...made, name: 'web-7d9f8c6b5', uid: 'set', labels, ownerReferences },
    },
  ];
  return { apiVersion: 'v1', items, kind: 'List' };
};

let prometheus: Prometheus;
let folder = '';
const run = (...args: string[]) =>
  say(new CannedTransport([], [{ path: /./, code: 0, message: 'asked a cluster' }]), [
    ...args,
    '--prometheus',
    prometheus.url,
    '--until',
    '2026-03-01T02:00:00Z',
    '-o',
    'json',
  ]);
const backtest = (...args: string[]) =>
  run('backtest', '--policy', join(folder, 'policy.json'), ...args);

beforeAll(async () => {
  const name = 'http_server_requests_seconds';
  const memory = (at: number) => MIB * (60 + (at % 5_800) / 30 + ((at / 30) % 3) / 4);
  const gateway = { namespace: 'monitoring', pod: 'gateway-0', in: 'quiet', to: 'web' };
  const all = [
    series('gateway_calls_total', { ...gateway, code: '200' }, growing(40)),
    series('gateway_calls_total', { ...gateway, code: '500' }, growing(20, FAULT)),
    series(
      'container_memory_working_set_bytes',
      { ...POD, namespace: 'quiet', container: 'web', id: '/2' },
      () => MIB,
    ),
    ...histogram(name, { ...POD, status: '200' }, growing(40)),
    ...histogram(name, { ...POD, status: '500' }, growing(20, FAULT)),
    series('container_memory_working_set_bytes', { ...POD, container: 'web', id: '/1' }, memory),
  ];
  const history = openMetrics(all, { startMs: START_MS, seconds: SECONDS, every: 30 });
  prometheus = await startPrometheus({ history });
  folder = await mkdtemp(join(tmpdir(), 'past-'));
  await writeFile(join(folder, 'policy.json'), JSON.stringify(POLICY));
  await writeFile(join(folder, 'objects.json'), JSON.stringify(objects()));
});
afterAll(async () => {
  await prometheus?.stop();
  await rm(folder, { recursive: true, force: true });
});

describe('backtest --prometheus', () => {
  it('finds errors when they began, without objects', async () => {
    const { out, complaint } = await backtest('--since', '20m', '-n', 'shop');
    expect(out, complaint).not.toBe('');
    const { incidents }: Report = JSON.parse(out);
    expect(incidents).toMatchObject([{ target: 'shop/deployment/web' }]);
    const afterMs = Date.parse(incidents[0]?.time ?? '') - START_MS - 1_000 * FAULT;
    expect(afterMs).toBeGreaterThan(0);
    expect(afterMs).toBeLessThan(120_000);
  });

  it('finds the errors that only a declared metric of a proxy counts', async () => {
    const [values, listed] = [join(folder, 'values.json'), join(folder, 'quiet.json')];
    await writeFile(values, JSON.stringify({ declaredMetrics: DECLARED }));
    await writeFile(listed, JSON.stringify(objects('quiet')));
    const { out, complaint } = await backtest(
      '--since',
      '20m',
      '--objects',
      listed,
      '--declared-metrics',
      values,
      '--prometheus-trusted-namespaces=monitoring',
    );
    expect(out, complaint).not.toBe('');
    expect(JSON.parse(out).incidents, out).toMatchObject([{ target: 'quiet/deployment/web' }]);
  });

  it('would restart the only replica before it reaches the limit in the objects', async () => {
    const { out, complaint } = await backtest(
      '--since',
      '2d',
      '--objects',
      join(folder, 'objects.json'),
    );
    expect(out, complaint).not.toBe('');
    const { incidents, actions }: Report = JSON.parse(out);
    expect(incidents.map(({ spec }) => spec.trigger)).toContain('leak');
    expect(actions, out).toMatchObject([{ action: 'restart', target: `shop/pod/${POD.pod}` }]);
  });

  it.each([
    [['-n', 'empty'], 'empty'],
    [[], '-n'],
    [['-n', 'shop', '--since', 'last week'], '--since'],
    [['-n', 'shop', '--prometheus-match-labels', 'a=~b'], '--prometheus-match-labels'],
    [['-n', 'shop', '--otlp', '.'], '--otlp'],
    [['-n', 'shop', '--prometheus-match-labels', 'a"=b'], '--prometheus-match-labels'],
    [['-n', 'shop', '--prometheus-match-labels', 'cluster=other'], 'shop'],
    [['-n', 'shop', '--prometheus-access', '/no/such/folder'], '--prometheus-access'],
  ])('refuses %j', async (args, named) => {
    expect(await backtest(...args)).toMatchObject({
      code: 2,
      complaint: expect.stringContaining(named),
    });
  });
});

describe('simulate --prometheus', () => {
  const simulate = (workload: string) =>
    run(
      'simulate',
      '-n',
      'shop',
      '--workload',
      workload,
      '--pod-rate',
      '10',
      '--svg',
      join(folder, 'out.svg'),
    );

  it("replays a workload's requests", async () => {
    const { out, complaint } = await simulate('deployment/web');
    expect(out, complaint).not.toBe('');
    const { column, contestants } = JSON.parse(out);
    expect(column).toBe('web by Micrometer');
    expect(contestants).toHaveLength(3);
  });

  it('takes the spellings of kubectl and PromQL', async () => {
    const flags =
      '-n shop --workload deploy.apps/web --pod-rate 10 --since 1w --prometheus-match-labels';
    const { out, complaint } = await run(
      'simulate',
      ...flags.split(' '),
      '{status="500", namespace="shop"}',
      '--svg',
      join(folder, 'out.svg'),
    );
    expect(out, complaint).not.toBe('');
  });

  it('says when there are none', async () => {
    expect(await simulate('statefulset/web')).toMatchObject({ code: 2 });
  });
});
