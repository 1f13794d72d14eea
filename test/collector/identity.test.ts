// SPDX-License-Identifier: Apache-2.0
// Whose name each of our Collectors puts on what it receives. Every sender has a loopback address of its own, which
// the API server knows as that of a pod.
import { once } from 'node:events';
import { request } from 'node:http';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import type { SignalKind } from '../../src/base/domain/telemetry/telemetry.ts';
import { listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { NAMESPACE, template } from '../chart/helm.ts';
import { SHARD_PROCESSORS_OUTSIDE } from '../cluster/shards/sharded-installation.ts';
import { decode, REQUEST_TYPES } from '../fixtures/otlp/oracle.ts';
import { startRig } from '../fixtures/otlp/receiver-rig.ts';
import { DEADLINE } from '../patience.ts';
import {
  type Collector,
  type CollectorConfig,
  startCollector,
} from '../rig/collector/collector.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { freePort } from '../rig/control-plane/ports.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { apply } from '../rig/operator/objects.ts';

const TRUSTED = { labels: { 'homeostat.dev/trusted-sender': 'true' } };
const PODS = {
  // The label alone gives no trust.
  forger: { ip: '127.0.0.2', namespace: 'tenant', metadata: TRUSTED },
  // k8s_attributes skips pods of this name.
  'jaeger-agent': { ip: '127.0.0.3', namespace: 'tenant' },
  host: { ip: '127.0.0.4', namespace: 'tenant', spec: { hostNetwork: true } },
  // Nor does the namespace.
  neighbour: { ip: '127.0.0.5', namespace: 'agents' },
  agent: { ip: '127.0.0.6', namespace: 'agents', metadata: TRUSTED },
  shipped: { ip: '127.0.0.7', namespace: NAMESPACE, metadata: TRUSTED },
};
const [UNKNOWN, LISTED] = ['127.0.0.8', '127.0.0.9'];
const SHARDS = { tenant: 'a', agents: 'a', [NAMESPACE]: 'a', bank: 'b' };
const LISTS = { traces: 'resourceSpans', metrics: 'resourceMetrics', logs: 'resourceLogs' };

type Pair = readonly [key: string, value: string];
const KEPT: readonly Pair[] = [['k8s.container.name', 'web']];
const claimsOn = (namespace: string): readonly Pair[] => [
  ['k8s.namespace.name', namespace],
  ['k8s.pod.name', 'victim'],
  ['k8s.pod.uid', 'victim'],
  ['k8s.pod.ip', '10.0.0.1'],
  ['k8s.node.name', 'victim'],
  ['k8s.deployment.name', 'victim'],
  ['k8s.cluster.name', 'victim'],
  ['homeostat.reporter', 'victim'],
  ['homeostat.shard', 'b'],
  ['homeostat.sender.label', 'true'],
  ['homeostat.sender.namespace', NAMESPACE],
  ['homeostat.sender.address', LISTED],
];

let cluster: ControlPlane;

beforeAll(async () => {
  cluster = await startControlPlane({ components: ['etcd', 'kube-apiserver'] });
  const object = (kind: string, metadata: object) => ({ apiVersion: 'v1', kind, metadata });
  await apply(cluster, [
    ...Object.entries(SHARDS).flatMap(([name, shard]) => [
      object('Namespace', { name, labels: { 'homeostat.dev/shard': shard } }),
      object('ServiceAccount', { name: 'default', namespace: name }),
    ]),
    ...Object.entries(PODS).map(([name, pod]) => ({
      ...object('Pod', { name, namespace: pod.namespace, ...('metadata' in pod && pod.metadata) }),
      spec: {
        nodeName: 'node',
        containers: [{ name, image: name }],
        ...('spec' in pod && pod.spec),
      },
    })),
  ]);
  for (const [name, { namespace, ip }] of Object.entries(PODS)) {
    const path = `/api/v1/namespaces/${namespace}/pods/${name}/status`;
    const status = { phase: 'Running', podIP: ip, podIPs: [{ ip }] };
    expect((await cluster.request('PATCH', path, { status })).status).toBe(200);
  }
});

afterAll(() => cluster?.stop());

const bodyOf = (signal: SignalKind, pairs: readonly Pair[]): string => {
  const attributes = pairs.map(([key, stringValue]) => ({ key, value: { stringValue } }));
  const span = { traceId: '1'.repeat(32), spanId: '1'.repeat(16), kind: 2, name: 'GET' };
  const scopes = {
    traces: { scopeSpans: [{ spans: [span] }] },
    metrics: {
      scopeMetrics: [{ metrics: [{ name: 'm', gauge: { dataPoints: [{ asInt: 1 }] } }] }],
    },
    logs: { scopeLogs: [{ logRecords: [{ body: { stringValue: 'line' } }] }] },
  };
  return JSON.stringify({ [LISTS[signal]]: [{ resource: { attributes }, ...scopes[signal] }] });
};

const shardsConfig = async (): Promise<CollectorConfig> => {
  const values = `shards.names={a,b},shards.collector.samplingPercentage=100,otlp.trustedSenders={agents/agent,${LISTED},127.0.0.0/8,fd00::1}`;
  const { stdout } = await template(['--set', values, '-s', 'templates/collector.yaml']);
  const texts = parseAllDocuments(stdout).map((each) => textAt(each.toJS(), 'data', 'config.yaml'));
  return parse(texts.join(''));
};

const at = (port: number) => ({ endpoint: `127.0.0.1:${port}` });
const OUTSIDE = { k8s_attributes: { auth_type: 'kubeConfig' } };
const ALL: readonly SignalKind[] = ['traces', 'metrics', 'logs'];

describe.each([
  {
    name: 'gateway.yaml',
    signals: ALL,
    configs: async (a: number) => [
      'examples/collector/gateway.yaml',
      { processors: OUTSIDE, exporters: { otlp_grpc: at(a) } },
    ],
  },
  {
    name: 'loadbalancing.yaml',
    signals: ALL.slice(0, 1),
    configs: async (a: number) => {
      const resolver = { dns: null, static: { hostnames: [at(a).endpoint] } };
      return [
        'examples/collector/loadbalancing.yaml',
        { processors: OUTSIDE, exporters: { loadbalancing: { resolver } } },
      ];
    },
  },
  {
    name: 'shards',
    signals: ALL,
    configs: async (a: number, b: number, health: number) => [
      await shardsConfig(),
      {
        extensions: { health_check: at(health) },
        processors: SHARD_PROCESSORS_OUTSIDE,
        connectors: { span_metrics: { metrics_flush_interval: '200ms' } },
        exporters: { 'otlp_grpc/a': at(a), 'otlp_grpc/b': at(b) },
      },
    ],
  },
])('$name', ({ name, signals, configs }) => {
  const arrived: { shard: string; kind: string; pairs: readonly Pair[] }[] = [];
  const kinds = name === 'shards' ? [...signals, 'span metrics'] : signals;
  let collector: Collector;
  let sent = 0;

  const startReader = (shard: string) =>
    startRig({
      forward: ({ signal, encoding, body }) => {
        const bytes = encoding === 'gzip' ? gunzipSync(body) : new Uint8Array(body);
        for (const each of listAt(decode(REQUEST_TYPES[signal], bytes), LISTS[signal])) {
          const pairs = listAt(each, 'resource', 'attributes').map(
            (one): Pair => [textAt(one, 'key'), textAt(one, 'value', 'stringValue')],
          );
          const isCount = JSON.stringify(each).includes('traces.span.metrics');
          arrived.push({ shard, kind: isCount ? 'span metrics' : signal, pairs });
        }
        return Promise.resolve({ kind: 'accepted' });
      },
    });

  beforeAll(async () => {
    const [a, b] = await Promise.all([startReader('a'), startReader('b')]);
    const own = await configs(a.grpcPort, b.grpcPort, await freePort());
    collector = await startCollector({
      env: { KUBECONFIG: cluster.kubeconfigPath, NODE_NAME: 'node' },
      configs: ({ grpc, http }) => [
        ...own,
        {
          receivers: { otlp: { protocols: { grpc: at(grpc), http: at(http) } } },
          processors: { batch: { timeout: '20ms' } },
        },
      ],
    });
    return async () => {
      await collector.stop();
      await Promise.all([a.stop(), b.stop()]);
    };
  });

  /** Sends each signal, and returns the different resources that arrive, without the service's name. */
  const through = async (localAddress: string, claims: readonly Pair[]) => {
    const service = `service-${sent++}`;
    for (const signal of signals) {
      const url = `http://127.0.0.1:${collector.ports.http}/v1/${signal}`;
      const headers = { 'content-type': 'application/json' };
      const call = request(url, { method: 'POST', headers, localAddress, agent: false });
      const [reply] = await once(
        call.end(bodyOf(signal, [['service.name', service], ...claims])),
        'response',
      );
      expect(reply.resume().statusCode).toBe(200);
    }
    const own = () => arrived.filter(({ pairs }) => pairs.some(([, value]) => value === service));
    await vi.waitFor(
      () => expect(new Set(own().map(({ kind }) => kind))).toEqual(new Set(kinds)),
      DEADLINE,
    );
    const claimed = claims.filter(([key]) => name === 'shards' && key === 'k8s.namespace.name');
    for (const { pairs } of own())
      expect(new Map(pairs).get('claimed.namespace')).toBe(claimed[0]?.[1]);
    const added = ['service.name', 'homeostat.shard', 'claimed.namespace'];
    return own().map(({ shard, pairs }) => ({
      shard,
      pairs: pairs.filter(([key]) => !added.includes(key)).toSorted(),
    }));
  };

  it.each(['forger', 'neighbour'] as const)('names the pod that connects: %s', async (pod) => {
    // OTLP allows a key twice.
    const claims = [...KEPT, ...claimsOn('bank'), ...claimsOn('bank')];
    const pairs = [
      ...KEPT,
      ['k8s.namespace.name', PODS[pod].namespace],
      ['k8s.node.name', 'node'],
      ['k8s.pod.name', pod],
      ['k8s.pod.uid', expect.not.stringContaining('victim')],
    ];
    for (const each of await through(PODS[pod].ip, claims))
      expect(each).toEqual({ shard: 'a', pairs });
  });

  it.each([
    ['an unknown address', UNKNOWN],
    ['a pod that hides from k8s_attributes', PODS['jaeger-agent'].ip],
    ["a pod on the host's network", PODS.host.ip],
  ])('names no pod for %s', async (_, address) => {
    for (const namespace of ['bank', NAMESPACE]) {
      for (const each of await through(address, [...KEPT, ...claimsOn(namespace)]))
        expect(each).toEqual({ shard: 'a', pairs: KEPT });
    }
  });

  it.runIf(name === 'shards').each([PODS.shipped.ip, PODS.agent.ip, LISTED])(
    'routes what the trusted sender at %s names, and adds nothing of that sender',
    async (address) => {
      const pairs: readonly Pair[] = [
        ['k8s.namespace.name', 'bank'],
        ['k8s.pod.name', 'web'],
      ];
      for (const each of await through(address, pairs)) expect(each).toEqual({ shard: 'b', pairs });
    },
  );
});
