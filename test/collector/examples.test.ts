// SPDX-License-Identifier: Apache-2.0
/**
 * Each configuration of examples/collector, as it is, in a real Collector with telemetry going
 * through: only addresses are replaced. kubeletstats needs a kubelet; the scenario test has one.
 */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { engineSink } from '../../src/analysis/engine.ts';
import type { SignalKind } from '../../src/base/domain/telemetry/telemetry.ts';
import { Ingest } from '../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../src/ingestion/otlp/semantics/normalise.ts';
import { decode, type Message, REQUEST_TYPES } from '../fixtures/otlp/oracle.ts';
import { startRig } from '../fixtures/otlp/receiver-rig.ts';
import { DEADLINE } from '../patience.ts';
import {
  type CollectorConfig,
  type CollectorPorts,
  startCollector,
} from '../rig/collector/collector.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { runTelemetrygen } from '../rig/otlp-senders/telemetrygen.ts';
import { Watched } from '../unit/analysis/watched.ts';

const EXAMPLES = join(import.meta.dirname, '../../examples/collector');
const SIGNALS = ['traces', 'metrics', 'logs'] as const;

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

const example = (name: string): string => join(EXAMPLES, `${name}.yaml`);

/** A receiver of ours that keeps every request as an independent decoder reads it. */
const startReader = async () => {
  const requests: { readonly signal: SignalKind; readonly message: Message }[] = [];
  const rig = await startRig({
    forward: (job) => {
      const body = job.encoding === 'gzip' ? gunzipSync(job.body) : new Uint8Array(job.body);
      requests.push({ signal: job.signal, message: decode(REQUEST_TYPES[job.signal], body) });
      return Promise.resolve({ kind: 'accepted' });
    },
  });
  closers.push(() => rig.stop());
  const text = (signal: SignalKind): string =>
    JSON.stringify(
      requests.filter((each) => each.signal === signal).map(({ message }) => message),
      (_key, value) => (value?.type === 'Buffer' ? Buffer.from(value.data).toString('hex') : value),
    );
  return { ...rig, requests, text };
};

const start = async (
  configs: (ports: CollectorPorts) => readonly CollectorConfig[],
  env: Readonly<Record<string, string>> = {},
) => {
  const collector = await startCollector({ configs, env });
  closers.push(() => collector.stop());
  return collector;
};

const otlpAt = ({ grpc, http }: CollectorPorts) => ({
  receivers: {
    otlp: {
      protocols: {
        grpc: { endpoint: `127.0.0.1:${grpc}` },
        http: { endpoint: `127.0.0.1:${http}` },
      },
    },
  },
});

const sendAll = async (port: number): Promise<void> => {
  await runTelemetrygen({ signal: 'traces', port, count: 10 });
  await runTelemetrygen({ signal: 'metrics', port, count: 10 });
  await runTelemetrygen({ signal: 'logs', port, count: 10 });
};

const complaints = async (collector: Awaited<ReturnType<typeof start>>): Promise<unknown[]> =>
  (await collector.log()).filter(({ level }) => level === 'warn' || level === 'error');

/** A pod that lives, as far as the API server knows, at the address from which telemetrygen calls. */
const createPod = async ({ request }: ControlPlane): Promise<string> => {
  // No controller makes it here.
  const account = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'default' } };
  await request('POST', '/api/v1/namespaces/default/serviceaccounts', account);
  const path = '/api/v1/namespaces/default/pods';
  const { status, body } = await request<{ metadata: { uid: string } }>('POST', path, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web-1' },
    spec: { nodeName: 'node-1', containers: [{ name: 'web', image: 'simulated' }] },
  });
  expect(status, JSON.stringify(body)).toBe(201);
  const patched = await request('PATCH', `${path}/web-1/status`, {
    status: { phase: 'Running', podIP: '127.0.0.1', podIPs: [{ ip: '127.0.0.1' }] },
  });
  expect(patched.status, JSON.stringify(patched.body)).toBe(200);
  return body.metadata.uid;
};

/** The address at which the etcd of a control plane serves clients and its metrics. */
const etcdAddress = async ({ component }: ControlPlane): Promise<string> => {
  const line = await readFile(`/proc/${component('etcd').pid}/cmdline`, 'utf8');
  const [, address] = /--listen-client-urls=http:\/\/([\d.:]+)/.exec(line) ?? [];
  if (address === undefined) throw new Error(`no address in ${line}`);
  return address;
};

describe('examples/collector', () => {
  let cluster: ControlPlane;
  beforeAll(async () => {
    cluster = await startControlPlane({ components: ['etcd', 'kube-apiserver'] });
  });
  afterAll(() => cluster?.stop());

  it('holds what is tested here, and what needs a kubelet', () => {
    expect(readdirSync(EXAMPLES).toSorted()).toEqual([
      'etcd-pods.yaml',
      'etcd.yaml',
      'gateway-deployment.yaml',
      'gateway.yaml',
      'kubeletstats-daemonset.yaml',
      'kubeletstats.yaml',
      'kustomization.yaml',
      'loadbalancing.yaml',
      'sidecar.yaml',
      'volumes.yaml',
    ]);
  });

  it('gateway.yaml says which pod sent it, as the API server knows it', async () => {
    const uid = await createPod(cluster);
    const reader = await startReader();
    const collector = await start(
      (ports) => [
        example('gateway'),
        otlpAt(ports),
        {
          // Outside a cluster there is no ServiceAccount.
          processors: { k8s_attributes: { auth_type: 'kubeConfig' } },
          exporters: { otlp_grpc: { endpoint: `127.0.0.1:${reader.grpcPort}` } },
        },
      ],
      { KUBECONFIG: cluster.kubeconfigPath },
    );
    await sendAll(collector.ports.grpc);
    await vi.waitFor(() => {
      for (const signal of SIGNALS) {
        expect(reader.text(signal), signal).toContain(uid);
        expect(reader.text(signal), signal).toContain('web-1');
        expect(reader.text(signal), signal).toContain('"k8s.namespace.name"');
      }
    }, DEADLINE);
    expect(await complaints(collector)).toEqual([]);
  });

  it('sidecar.yaml says which container it is, from its environment', async () => {
    const rig = await startRig();
    closers.push(() => rig.stop());
    const env = {
      POD_NAMESPACE: 'shop',
      POD_NAME: 'web-1',
      POD_UID: '5b0c-uid',
      APP_CONTAINER: 'web',
    };
    const collector = await start(
      (ports) => [
        example('sidecar'),
        otlpAt(ports),
        { exporters: { otlp_http: { endpoint: rig.http } } },
      ],
      env,
    );
    await sendAll(collector.ports.grpc);
    await runTelemetrygen({
      signal: 'metrics',
      port: collector.ports.http,
      transport: 'http',
      count: 5,
      args: ['--otlp-metric-name=container.memory.working_set'],
    });
    await vi.waitFor(() => {
      const gauges = rig.sink.batches.flatMap((batch) => batch.gauges);
      expect(gauges[0]?.claim).toMatchObject({
        namespace: 'shop',
        podName: 'web-1',
        podUid: '5b0c-uid',
        container: 'web',
      });
      expect(new Set(rig.sink.batches.map(({ signal }) => signal))).toEqual(new Set(SIGNALS));
    }, DEADLINE);
    expect(rig.counters().rejectedItems).toEqual({ traces: 0, metrics: 0, logs: 0 });
    expect(await complaints(collector)).toEqual([]);
  });

  it('etcd.yaml reads a real etcd, and nothing but what tells of quorum and partitions', async () => {
    const reader = await startReader();
    const etcd = await etcdAddress(cluster);
    const collector = await start(
      () => [
        example('etcd'),
        { exporters: { otlp_grpc: { endpoint: `127.0.0.1:${reader.grpcPort}` } } },
      ],
      { ETCD_TARGETS: `[${etcd}]` },
    );
    await vi.waitFor(() => {
      const text = reader.text('metrics');
      for (const name of [
        'etcd_server_has_leader',
        'etcd_server_is_leader',
        'etcd_server_leader_changes_seen_total',
        'etcd_server_proposals_committed_total',
        'etcd_server_proposals_applied_total',
        'etcd_server_proposals_pending',
        'etcd_server_proposals_failed_total',
        'etcd_server_heartbeat_send_failures_total',
        'etcd_disk_wal_fsync_duration_seconds',
      ]) {
        expect(text, name).toContain(`"${name}"`);
      }
      expect(text).toContain(etcd);
    }, DEADLINE);
    const names = new Set(
      [...reader.text('metrics').matchAll(/"name":"(\w+)","description"/g)].map(([, name]) => name),
    );
    expect([...names].filter((name) => name?.startsWith('go_'))).toEqual([]);
    expect(await complaints(collector)).toEqual([]);
  });

  it('loadbalancing.yaml brings all spans of a trace to the same receiver', async () => {
    const readers = [await startReader(), await startReader()];
    const hostnames = readers.map(({ grpcPort }) => `127.0.0.1:${grpcPort}`);
    const collector = await start(
      (ports) => [
        example('loadbalancing'),
        otlpAt(ports),
        {
          processors: { k8s_attributes: { auth_type: 'kubeConfig' } },
          exporters: { loadbalancing: { resolver: { dns: null, static: { hostnames } } } },
        },
      ],
      { KUBECONFIG: cluster.kubeconfigPath },
    );
    const TRACES = 60;
    const { grpc: port } = collector.ports;
    await runTelemetrygen({ signal: 'traces', port, count: TRACES, args: ['--child-spans=3'] });
    const tracesOf = ({ text }: (typeof readers)[number]): readonly string[] =>
      [...text('traces').matchAll(/"traceId":"([^"]+)"/g)].map(([, id]) => id ?? '');
    await vi.waitFor(() => expect(readers.flatMap(tracesOf)).toHaveLength(4 * TRACES), DEADLINE);
    const [first, second] = readers.map((reader) => new Set(tracesOf(reader)));
    expect(first?.size).toBeGreaterThan(0);
    expect(second?.size).toBeGreaterThan(0);
    expect([...(first ?? [])].filter((id) => second?.has(id))).toEqual([]);
    expect((first?.size ?? 0) + (second?.size ?? 0)).toBe(TRACES);
    expect(await complaints(collector)).toEqual([]);
  });
});

it('volumes.yaml brings a full claim to the detector, and no other volume', async () => {
  const pod = { namespace: 'shop', name: 'b', uid: 'b' };
  const volumes = [
    { name: 'data', persistentVolumeClaim: { claimName: 'data-0' } },
    { name: 'scratch', emptyDir: {} },
  ];
  const volume = [
    { name: 'data', capacityBytes: 100, availableBytes: 3 },
    { name: 'scratch', capacityBytes: 100, availableBytes: 0 },
  ];
  const pods = { items: [{ metadata: pod, spec: { volumes } }] };
  const summary = { pods: [{ podRef: pod, volume }] };
  const kubelet = createServer(({ url }, answer) =>
    answer.end(JSON.stringify(url === '/pods' ? pods : summary)),
  );
  await once(kubelet.listen(0, '127.0.0.1'), 'listening');
  closers.push(() => kubelet.close());
  const web = new Watched('VolumeFilling', { startMs: Date.now() });
  const sink = engineSink(web.engine, { wallMs: Date.now });
  const ingest = new Ingest({ normaliser: new Normaliser(), sink, limitBytes: 1 << 20 });
  const rig = await startRig({ forward: (job) => ingest.accept(job) });
  closers.push(() => rig.stop());
  const endpoint = `http://127.0.0.1:${(kubelet.address() as AddressInfo).port}`;
  await start(
    () => [
      example('kubeletstats'),
      example('volumes'),
      {
        receivers: { kubelet_stats: { auth_type: 'none', endpoint, collection_interval: '1s' } },
        exporters: { otlp_grpc: { endpoint: `127.0.0.1:${rig.grpcPort}` } },
      },
    ],
    { K8S_NODE_IP: '127.0.0.1' },
  );
  await vi.waitFor(() => {
    web.engine.tick(Date.now());
    expect(web.evidence?.summary).toBe('web: 97 % of the space of volume data-0 used');
  }, DEADLINE);
});
