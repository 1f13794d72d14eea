// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it, onTestFinished } from 'vitest';
import { SHARD_LABEL } from '../../../src/base/domain/cluster/shards.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { collector } from '../../../src/cli/doctor/collector.ts';
import { installationOf } from '../../../src/cli/doctor/installation.ts';
import { leader as leaderCheck } from '../../../src/cli/doctor/leader.ts';
import { shards } from '../../../src/cli/doctor/shards.ts';
import { grantsOf, resourceNames } from '../../../src/cli/manifests/permissions.ts';
import { mergePages } from '../../../src/cli/merge-pages.ts';
import { askOneReplica, askOperator } from '../../../src/cli/operator-pages.ts';
import { operatorState } from '../../../src/cli/operator-state.ts';
import { liveBackend } from '../../../src/cli/ui/live.ts';
import { readView } from '../../../src/console/screens.ts';
import { ApiError } from '../../../src/kubernetes/client/api-error.ts';
import type { ForwardedRequest } from '../../../src/kubernetes/client/transport/port-forward.ts';
import { SETTINGS } from '../../fixtures/console/fixed-reader.ts';
import { type Canned, CannedTransport, say } from './canned-cluster.ts';

const OPERATOR = 'homeostat-system';

const replica = (
  shard: string,
  name: string,
  { all = 'a,b,c', year = 2026, status = {} } = {},
): readonly Canned[] => {
  const lease = shard === '' ? 'blue' : `blue-shard-${shard}`;
  const flags = { 'lease-name': lease, shard, shards: all, 'query-address': '127.0.0.1:8081' };
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const pod = { spec: { containers: [{ args }] }, status: { phase: 'Running', ...status } };
  const creationTimestamp = `${year}-01-01T00:00:00Z`;
  const annotations = { 'homeostat.dev/epoch': '1' };
  const spec = {
    holderIdentity: name,
    leaseDurationSeconds: 3_600,
    renewTime: new Date().toISOString(),
  };
  return [
    { in: 'pods', object: { metadata: { name, namespace: OPERATOR, creationTimestamp }, ...pod } },
    { in: 'leases', object: { metadata: { name: lease, namespace: OPERATOR, annotations }, spec } },
  ];
};

const labelled = (name: string, shard: string): Canned => ({
  in: 'namespaces',
  object: { metadata: { name, labels: { [SHARD_LABEL]: shard } } },
});

/** Shard `c` has no pod. Each pod answers with its own name. */
const clusterOf = (claims: Readonly<Record<string, string>>, ...others: readonly Canned[]) => {
  const stored = { metadata: { name: 'blue-shards', namespace: OPERATOR }, data: claims };
  const objects = [
    ...replica('a', 'a-1'),
    ...replica('b', 'b-1'),
    ...replica('b', 'b-2'),
    ...others,
  ];
  const transport = Object.assign(
    new CannedTransport([...objects, { in: 'configmaps', object: stored }]),
    {
      watch: () => Promise.reject(new Error('nothing is watched')),
      forward: async ({ path }: ForwardedRequest) => ({
        status: 200,
        body: JSON.stringify({ workloads: [path.split('/').at(-2)], omitted: 1 }),
      }),
    },
  );
  return new Cluster(transport, { namespace: 'shop', server: '' });
};

describe('the plugin with shards', () => {
  const cluster = clusterOf({ shop: 'b Owned 1', bank: 'a Moving 2' });
  const ask = (path: string) => askOneReplica(cluster, OPERATOR, { path, leader: '' });

  it('asks only the owner about a namespace, and nobody while it moves', async () => {
    expect(await ask('/series?namespace=shop')).toEqual({
      page: { workloads: ['b-1'], omitted: 1 },
      shard: 'b',
    });
    const { pages } = await askOperator(cluster, OPERATOR, '/history?namespace=shop');
    expect(pages).toMatchObject([{ workloads: ['b-1'] }, { workloads: ['b-2'] }]);
    expect(await ask('/series?namespace=bank')).toEqual({ problem: expect.any(String) });
  });

  it('merges what the shards answer, and names the one that does not', async () => {
    expect(await ask('/telemetry/coverage')).toEqual({
      page: { workloads: ['a-1', 'b-1'], omitted: 2 },
      problem: expect.stringContaining('shard c'),
    });
  });

  it('has one replica of each shard send the samples, and fails if a shard cannot', async () => {
    const posted: string[] = [];
    const forward = async ({ method, path }: ForwardedRequest) => {
      posted.push(`${method} ${path.split('/').at(-2)}`);
      return { status: 200, body: JSON.stringify({ receivers: [{ result: 'Accepted' }] }) };
    };
    const transport = Object.assign(clusterOf({}).transport, { forward });
    const { code, out } = await say(transport, ['notify', '--test', '-o', 'json']);
    expect([code, posted]).toEqual([3, ['POST a-1', 'POST b-1']]);
    expect(JSON.parse(out)).toMatchObject({
      receivers: [{ shard: 'a' }, { shard: 'b' }],
      problems: [expect.stringContaining('shard c')],
    });
  });

  it('asks a replica that is Ready, not one that crashes or starts', async () => {
    const status = { conditions: [{ type: 'Ready', status: 'True' }] };
    const own = clusterOf({ shop: 'b Owned 1' }, ...replica('b', 'b-3', { status }));
    const query = { path: '/series?namespace=shop', leader: 'a-1' };
    expect((await askOneReplica(own, OPERATOR, query)).page).toMatchObject({ workloads: ['b-3'] });
  });

  it('takes the shards and their order from the newest pod', async () => {
    const own = clusterOf({}, ...replica('b', 'b-3', { all: 'b,a', year: 2027 }));
    expect((await operatorState(own, OPERATOR)).shards).toMatchObject([
      { name: 'b' },
      { name: 'a' },
    ]);
  });

  it('does not take the Lease of a shard whose name ends alike', async () => {
    const own = clusterOf({}, ...replica('x-shard-c', 'x-1'));
    expect((await operatorState(own, OPERATOR)).leader).toBe('');
  });

  it('does not take the leftover Lease of a shard once shards are off', async () => {
    const own = clusterOf({}, ...replica('', 'whole-1', { all: '', year: 2027 }));
    expect((await operatorState(own, OPERATOR)).leader).toBe('whole-1');
  });

  it.each([
    [{ desiredNumberScheduled: 3, numberReady: 3 }, ['fine']],
    [{ desiredNumberScheduled: 3, numberReady: 2 }, ['problem']],
    [{}, ['problem']],
    [null, []],
  ])('doctor checks a Collector with the status %j', async (status, states) => {
    const object = { metadata: { name: 'blue-collector', namespace: OPERATOR }, status };
    const own = clusterOf({}, ...(status === null ? [] : [{ in: 'daemonsets', object }]));
    const findings = await collector({ cluster: own, operator: OPERATOR, program: 'homeostat' });
    expect(findings.map(({ state }) => state)).toEqual(states);
  });

  it.each([
    ['linux', ['fine']],
    ['windows', ['fine', 'warning']],
  ])('doctor says whether the Collector serves a node with %s', async (os, states) => {
    const status = { desiredNumberScheduled: 1, numberReady: 1 };
    const object = { metadata: { name: 'blue-collector', namespace: OPERATOR }, status };
    const node = { metadata: { name: 'node', labels: { 'kubernetes.io/os': os } } };
    const own = clusterOf({}, { in: 'daemonsets', object }, { in: 'nodes', object: node });
    const findings = await collector({ cluster: own, operator: OPERATOR, program: 'homeostat' });
    expect(findings.map(({ state }) => state)).toEqual(states);
  });

  it('reports no leader unless every shard has one', async () => {
    const state = await operatorState(cluster, OPERATOR);
    expect([state.leader, state.shards?.map(({ leader }) => leader)]).toEqual([
      '',
      ['a-1', 'b-1', ''],
    ]);
    expect((await operatorState(clusterOf({}, ...replica('c', 'c-1')), OPERATOR)).leader).toBe(
      'a-1',
    );
  });

  it.each([
    ['b', 'b Owned 1', ['fine']],
    ['b', 'a Owned 1', ['problem']],
    ['b', 'b Moving 1', ['problem']],
    ['typo', 'a Owned 1', ['fine', 'warning']],
  ])('doctor compares the label %s with the claim %s', async (label, shop, states) => {
    const own = clusterOf({ shop }, labelled('shop', label));
    const findings = await shards({ cluster: own, operator: OPERATOR, program: 'homeostat' });
    expect(findings.map(({ state }) => state)).toEqual(states);
  });

  it('doctor checks the permissions on the Lease of each shard and on the claims', async () => {
    const installation = await installationOf({
      cluster,
      operator: OPERATOR,
    });
    const names = grantsOf(installation)
      .flatMap(({ grants }) => grants)
      .flatMap((grant) => resourceNames(grant, installation));
    const expected = ['blue-shard-a', 'blue-shard-c', 'blue-shards', `${OPERATOR}-blue-approvals`];
    expect(names).toEqual(expect.arrayContaining(expected));
    expect(names).not.toContain('blue');
  });
});

describe('a shard without a leader', () => {
  const signal = { state: 'Present', pods: 1, newestMs: 1 };
  const id = (namespace = '') => ({ namespace, kind: 'Deployment', name: 'web' });
  const healthy = (namespace = '') => ({
    workload: { ...id(namespace), uid: namespace },
    pods: 1,
    signals: { traces: signal, red: signal, resources: signal, logs: signal },
    triggers: { total: 1, evaluated: 1, findings: [] },
  });
  // Shard `b` has a pod that responds but holds no Lease, and `c` is scaled to zero.
  const stopped = {
    metadata: { name: 'blue-shard-c', namespace: OPERATOR },
    spec: { replicas: 0 },
  };
  const objects = [
    ...replica('a', 'a-1'),
    ...replica('b', 'b-1').slice(0, 1),
    { in: 'deployments', object: stopped },
  ];
  const transport = Object.assign(new CannedTransport(objects), {
    watch: () =>
      Promise.reject(new ApiError({ code: 403, reason: '', message: 'no', sent: 'yes' })),
    forward: async ({ path }: ForwardedRequest) => ({
      status: 200,
      body: JSON.stringify({ workloads: [healthy(path.split('/').at(-2))], omitted: 0 }),
    }),
  });
  const cluster = new Cluster(transport, { namespace: 'shop', server: '' });

  it('has no Healthy workload in `status`', async () => {
    expect(JSON.parse((await say(transport, ['status', '-A', '-o', 'json'])).out)).toMatchObject({
      workloads: [{ namespace: 'a-1', state: 'Healthy' }],
      workloadsMissing: expect.stringMatching(/shard b.*shard c/),
    });
  });

  it('makes only its own workloads and the headline of the console unknown', async () => {
    const backend = liveBackend(cluster, { ...SETTINGS, operatorUrl: null });
    onTestFinished(() => backend.close());
    const source = { reader: backend.reader({}), settings: backend.settings };
    expect((await readView('workload', id('a-1'), source)).row.value?.state).toBe('Healthy');
    expect((await readView('workload', id('b-1'), source)).row.missing?.reason).toBe('NoOperator');
    expect((await readView('overview', {}, source)).headline.health).toBe('unknown');
  });

  it('gets commands from `doctor` that concern that shard', async () => {
    const [finding] = await leaderCheck({ cluster, operator: OPERATOR, program: 'homeostat' });
    expect(finding?.mend).toEqual([
      `kubectl scale deployment blue-shard-c -n ${OPERATOR} --replicas=2`,
      `kubectl get pods -n ${OPERATOR}`,
      expect.stringContaining(`${SHARD_LABEL} in (b,c)`),
    ]);
  });

  it('is started with all others if `doctor` finds no pod at all', async () => {
    const other = { ...stopped, metadata: { name: 'blue-shard-a', namespace: OPERATOR } };
    const empty = new CannedTransport(
      [other, stopped].map((object) => ({ in: 'deployments', object })),
    );
    expect((await say(empty, ['doctor'])).out).toContain('deployment blue-shard-a blue-shard-c -n');
  });
});

it('merges service graphs by the identity of their nodes', () => {
  const graph = (names: readonly string[], requests: number) => ({
    nodes: names.map((name) => ({ kind: 'service', namespace: '', name, system: '' })),
    edges: names.slice(1).map((_, index) => ({
      client: index,
      server: index + 1,
      connection: 'request',
      requests,
      failed: 1,
    })),
    pairing: [{ node: 0 }],
  });
  expect(mergePages([graph(['cart', 'db'], 2), graph(['web', 'cart', 'db'], 3)])).toMatchObject({
    nodes: [{ name: 'cart' }, { name: 'db' }, { name: 'web' }],
    edges: [
      { client: 0, server: 1, requests: 5, failed: 2 },
      { client: 2, server: 0, requests: 3, failed: 1 },
    ],
    pairing: [{ node: 0 }, { node: 2 }],
  });
});
