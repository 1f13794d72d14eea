// SPDX-License-Identifier: Apache-2.0
// Three shards of the chart behind its real Collector, under one ClusterHealingPolicy. The audit log is the oracle.
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SHARD_LABEL } from '../../../src/base/domain/cluster/shards.ts';
import { at, listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { NAMESPACE } from '../../chart/helm.ts';
import { PATIENCE_MS } from '../../patience.ts';
import type { Collector } from '../../rig/collector/collector.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type MetricsApi, registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { type MemoryModel, modelMemory } from '../../rig/operator/modelled-memory.ts';
import {
  apply,
  fastPolicy,
  ourObjects,
  podsOf,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { resourceOf } from '../../rig/otlp-senders/scripted-requests.ts';
import { receivedMs } from '../two-replicas/pair.ts';
import { LEASE_MS, ShardedInstallation, VERIFY } from './sharded-installation.ts';

const MIB = 2 ** 20;
const SHARDS = ['a', 'b', 'c'];
/** The namespaces with their labels. The first has none, so it is the first shard's. */
const LABELS = { killed: undefined, moved: 'b', counted: 'c' } as const;
const NAMES = Object.keys(LABELS);
const REQUESTS = 1_000;
const POLICY = '/apis/homeostat.dev/v1alpha1/clusterhealingpolicies/leaks';

let cluster: ControlPlane;
let shards: ShardedInstallation;
let collector: Collector;
let memory: MemoryModel;
let metrics: MetricsApi;
/** When each leaking pod began, by uid. */
const leaks = new Map<string, number>();

const eventually = <T>(read: () => Promise<T>) =>
  expect.poll(read, { timeout: PATIENCE_MS, interval: 500 });

const sampledFile = (): string => join(cluster.dir, 'sampled.json');
const collectorValues = () => ({
  samplingPercentage: 25,
  config: {
    exporters: { file: { path: sampledFile() } },
    service: { pipelines: { 'traces/shard-c': { exporters: ['otlp_grpc/c', 'file'] } } },
  },
});

const label = (name: string, shard: string | undefined) =>
  apply(cluster, [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels: { [SHARD_LABEL]: shard } } },
  ]);

const owned = (owners: Readonly<Record<string, string>>): Promise<unknown> =>
  cluster.waitFor(`the owners are ${JSON.stringify(owners)}`, async () => {
    const claims = await shards.claims();
    return Object.entries(owners).every(([name, shard]) => claims[name] === `${shard} Owned`);
  });

const query = async (shard: string, path: string): Promise<unknown> =>
  JSON.parse((await shards.first(shard)?.page(path))?.body ?? 'null');

const coveredBy = async (shard: string): Promise<readonly string[]> =>
  listAt(await query(shard, '/telemetry/coverage'), 'workloads')
    .map((each) => textAt(each, 'workload', 'namespace'))
    .filter((name) => name !== NAMESPACE)
    .toSorted();

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'shards', kwok: true });
  const [node = ''] = await cluster.addKwokNodes(1);
  shards = new ShardedInstallation(cluster, SHARDS);
  await shards.install(collectorValues());
  for (const [name, shard] of Object.entries(LABELS)) await label(name, shard);
  const { spec } = fastPolicy('', {
    namespaceSelector: {
      matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'In', values: NAMES }],
    },
    triggers: [{ name: 'leak', memoryLeak: { horizon: '10m', resolution: '1s' } }],
    verify: VERIFY,
  });
  const policy = { apiVersion: 'homeostat.dev/v1alpha1', kind: 'ClusterHealingPolicy', spec };
  await apply(
    cluster,
    NAMES.map((name) => webDeployment(name)),
  );
  await podsReady(cluster, NAMES, 3);
  await apply(cluster, [{ ...policy, metadata: { name: 'leaks' } }]);
  await Promise.all(SHARDS.map((shard) => shards.start(shard)));
  collector = await shards.startCollector(node);
  memory = modelMemory(
    cluster,
    NAMES.map((namespace) => ({
      namespace,
      port: () => collector.ports.http,
      truth: ({ metadata }, nowMs) =>
        40 * MIB + (Math.max(0, nowMs - (leaks.get(metadata.uid) ?? nowMs)) * MIB) / 600,
    })),
  );
  metrics = await registerMetricsApi(cluster, memory.metrics);
  await owned({ killed: 'a', moved: 'b', counted: 'c' });
  await shards.start('a');
});

afterAll(async () => {
  await memory?.stop();
  await shards?.stop();
  await Promise.all([collector?.stop(), metrics?.stop()]);
  await cluster?.stop();
});

/** Each request is a server span with a child, and the two are sent apart. The sender asks for the wrong shard. */
const sendRequests = async (): Promise<void> => {
  const [pod] = await podsOf(cluster, 'counted');
  const { attributes } = resourceOf({ uid: pod?.metadata.uid ?? '' });
  const resource = {
    attributes: [...attributes, { key: 'homeostat.shard', value: { stringValue: 'a' } }],
  };
  const nowMs = Date.now();
  const times = { startTimeUnixNano: `${nowMs - 20}000000`, endTimeUnixNano: `${nowMs}000000` };
  const id = (bytes: number): string => randomBytes(bytes).toString('hex');
  const roots = Array.from({ length: REQUESTS }, (_, index) => ({
    ...times,
    traceId: id(16),
    spanId: id(8),
    kind: 2,
    name: 'GET /cart',
    status: { code: index % 10 === 0 ? 2 : 0 },
  }));
  const children = roots.map(({ traceId, spanId }) => ({
    ...times,
    traceId,
    spanId: id(8),
    parentSpanId: spanId,
    kind: 3,
    name: 'query',
  }));
  for (const spans of [children, roots]) {
    const reply = await fetch(`http://127.0.0.1:${collector.ports.http}/v1/traces`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ resourceSpans: [{ resource, scopeSpans: [{ spans }] }] }),
    });
    expect(reply.status, await reply.text()).toBe(200);
  }
};

/** What the shards wrote to a namespace, in order. */
const writesTo = async (namespace: string) =>
  (await cluster.audit.read())
    .filter(
      ({ objectRef }) => objectRef?.namespace === namespace && objectRef.resource !== 'events',
    )
    .flatMap((event) => {
      const [, writer] = /^homeostat\/\S+ \((\S+);/.exec(event.userAgent ?? '') ?? [];
      return writer === undefined ? [] : [{ ...event, writer, atMs: receivedMs(event) }];
    })
    .toSorted((a, b) => a.atMs - b.atMs);

describe('three shards behind a Collector', () => {
  it('watch only their own namespaces, and add up the status of the policy', async () => {
    await eventually(() => Promise.all(SHARDS.map(coveredBy))).toEqual([
      ['killed'],
      ['moved'],
      ['counted'],
    ]);
    await eventually(async () =>
      at((await cluster.request('GET', POLICY)).body, 'status'),
    ).toMatchObject({
      namespaces: 3,
      targets: { pods: 9 },
      shards: SHARDS.map((name) => ({ name, namespaces: 1 })),
      conditions: expect.arrayContaining([
        expect.objectContaining({ type: 'Ready', status: 'True' }),
      ]),
    });
  });

  it('count every request once, and get a quarter of the traces, each whole', async () => {
    await sendRequests();
    const served = async (shard: string) =>
      listAt(await query(shard, '/telemetry/services?window=10m'), 'workloads');
    await eventually(() => served('c')).toMatchObject([
      { workload: { namespace: 'counted' }, requests: REQUESTS, errors: REQUESTS / 10 },
    ]);
    expect([await served('a'), await served('b')]).toEqual([[], []]);
    const ids = (await readFile(sampledFile(), 'utf8')).match(/"traceId":"\w+"/g) ?? [];
    const sizes = [...Map.groupBy(ids, (id) => id).values()].map(({ length }) => length);
    expect(new Set(sizes)).toEqual(new Set([2]));
    // More than seven standard deviations.
    expect(Math.abs(sizes.length - REQUESTS / 4)).toBeLessThan(100);
  });

  it('finish each restart once, although a leader is killed and a namespace moves in the middle', async () => {
    const healed = ['killed', 'moved'];
    // No replacement starts, so both restarts stay half done.
    cluster.component('kube-scheduler').pause();
    for (const name of healed) {
      const [pod] = await podsOf(cluster, name);
      leaks.set(pod?.metadata.uid ?? '', Date.now());
    }
    for (const name of healed) {
      await cluster.waitFor(
        `${name} has a replacement`,
        async () => (await podsOf(cluster, name)).length === 4,
      );
    }
    shards.first('a')?.signal('SIGKILL');
    await label('moved', 'c');
    const holders = () =>
      Promise.all(
        healed.map(async (name) =>
          (await ourObjects(cluster, 'healingactions', name)).map((each) =>
            at(each, 'status', 'fence', 'holder'),
          ),
        ),
      );
    await eventually(holders).toEqual([['a-2'], ['c-1']]);
    cluster.component('kube-scheduler').resume();
    for (const [name, writers] of [
      ['killed', ['a-1', 'a-2']],
      ['moved', ['b-1', 'c-1']],
    ] as const) {
      const statuses = async () =>
        (await ourObjects(cluster, 'healingactions', name)).map(({ status }) => status);
      await eventually(statuses).toContainEqual(
        expect.objectContaining({ finishedAt: expect.any(String) }),
      );
      const ended = await statuses();
      expect(ended, JSON.stringify(ended)).toMatchObject([{ phase: 'Succeeded' }]);
      await eventually(() => ourObjects(cluster, 'incidents', name)).toMatchObject([
        { status: { state: 'Resolved' } },
      ]);
      const writes = await writesTo(name);
      const turns = writes.filter(({ writer }, index) => writer !== writes[index - 1]?.writer);
      expect(turns.map(({ writer }) => writer)).toEqual(writers);
      const lastOfOld = writes.findLast(({ writer }) => writer === writers[0]);
      expect((turns[1]?.atMs ?? 0) - (lastOfOld?.atMs ?? 0)).toBeGreaterThan(LEASE_MS / 3);
      const evictions = writes.filter(
        ({ objectRef, requestURI, requestObject }) =>
          objectRef?.subresource === 'eviction' &&
          !/dryRun/.test(requestURI + JSON.stringify(requestObject)),
      );
      expect(evictions).toHaveLength(1);
      await podsReady(cluster, [name], 3);
      expect(
        (await podsOf(cluster, name)).filter(({ metadata }) => leaks.has(metadata.uid)),
      ).toEqual([]);
    }
    expect([await coveredBy('b'), await coveredBy('c')]).toEqual([[], ['counted', 'moved']]);
  });

  it('keep their claims through an upgrade, take over from a paused shard, and restore deleted claims', async () => {
    const before = await shards.claims();
    await shards.install({ ...collectorValues(), samplingPercentage: 10 });
    expect(await shards.claims()).toEqual(before);
    shards.first('c')?.signal('SIGSTOP');
    await label('counted', 'b');
    await cluster.request('DELETE', `/api/v1/namespaces/${NAMESPACE}/configmaps/homeostat-shards`);
    await owned({ killed: 'a', counted: 'b' });
    await eventually(() => coveredBy('b')).toEqual(['counted']);
    const errors = shards.processes
      .flatMap((each) => each.log())
      .filter(({ level }) => level === 'error');
    expect(errors).toEqual([]);
  });
});
